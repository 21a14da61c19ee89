"""Generate the kubeconfig for a served cluster, and manage its file.

An existing file is replaced or removed only if ``kcm-lite serve`` wrote it.
"""

import re
import tempfile
from base64 import b64encode
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Annotated, Any, Literal

import msgspec

from kcm_lite.api.codec.yaml import ManifestError, dump, load_documents, read_text
from kcm_lite.util.files import (
    check_overwrite,
    check_writable,
    is_stream,
    naming_errors,
    write_file,
)

NAME = "kcm-lite"


def kubeconfig(url: str, authority: bytes, token: str, namespace: str = "default") -> str:
    """Return the text of a kubeconfig.

    Args:
        url: The server's URL.
        authority: The PEM-encoded CA certificate.
        token: The bearer token.
        namespace: The default namespace for commands.
    """
    cluster = {"server": url, "certificate-authority-data": b64encode(authority).decode()}
    context = {"cluster": NAME, "user": NAME, "namespace": namespace}
    config: dict[str, Any] = {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{"name": NAME, "cluster": cluster}],
        "users": [{"name": NAME, "user": {"token": token}}],
        "contexts": [{"name": NAME, "context": context}],
        "current-context": NAME,
    }
    return dump(config)


def write_private(path: Path, text: str) -> None:
    """Write a file that only its owner can read. A device or pipe keeps its permissions."""
    if path.exists() and not is_stream(path):
        # In place, because the file may be mounted into a container.
        path.chmod(0o600)
        with naming_errors(path):
            path.write_text(text, encoding="utf-8")
    else:
        # Scripts wait for the file to exist, and then read it immediately.
        write_file(str(path), text, mode=0o600)


_MAX_BYTES = 1 << 16  # ours has about 2 kB

_Name = Annotated[str, msgspec.Meta(pattern=f"^{NAME}$")]


class _Strict(msgspec.Struct, rename="kebab", forbid_unknown_fields=True):
    """A part of our kubeconfig. An unknown field was added by the user, and would be lost."""


class _Cluster(_Strict):
    server: Annotated[str, msgspec.Meta(pattern=r"^https://127\.0\.0\.1:\d+$")]
    certificate_authority_data: str


class _NamedCluster(_Strict):
    name: _Name
    cluster: _Cluster


class _NamedUser(_Strict):
    name: _Name
    user: dict[Literal["token"], str]


class _Context(_Strict):
    cluster: _Name
    user: _Name
    namespace: str = ""


class _NamedContext(_Strict):
    name: str  # kubectl config rename-context
    context: _Context


class _OurConfig(_Strict):
    """What `kcm_lite.serve.kubeconfig.kubeconfig` writes, even after kubectl has rewritten it."""

    api_version: Literal["v1"] = msgspec.field(name="apiVersion")
    kind: Literal["Config"]
    clusters: tuple[_NamedCluster]
    users: tuple[_NamedUser] | None = None
    contexts: tuple[_NamedContext] | None = None
    current_context: str = ""
    preferences: dict[Literal["colors"], Any] | None = None


def _is_ours(path: Path) -> bool:
    if path.stat().st_size > _MAX_BYTES:
        return False
    try:
        text = read_text(str(path))
        msgspec.convert([document.raw for document in load_documents(text)], tuple[_OurConfig])
    except ManifestError, msgspec.ValidationError:
        return False
    return not re.search(r"(^|\s)#", text)  # a comment may hold the credentials of another cluster


def check_path(path: Path) -> None:
    """Check that the kubeconfig can be written to a path without losing the user's data.

    Raises:
        OSError: The path is not writable, or writing to it would overwrite the user's data.
    """
    check_writable(str(path), in_place=True)
    what = "a kubeconfig that holds only what kcm-lite serve wrote"
    check_overwrite(path, "--kubeconfig", what, _is_ours)


@contextmanager
def temporary_path(say: Callable[[str], None]) -> Iterator[Path]:
    """Yield a path for the kubeconfig in a new directory, and remove both afterwards."""
    path = Path(tempfile.mkdtemp(prefix="kcm-lite-"), "kubeconfig")
    try:
        yield path
    finally:
        # Tools such as kind and gcloud add their credentials to the file that KUBECONFIG names.
        if path.exists() and not _is_ours(path):
            say(f"Keeping {path}, because it has entries that kcm-lite did not write.")
        else:
            path.unlink(missing_ok=True)
            with suppress(OSError):  # the user has put other files there
                path.parent.rmdir()
