"""Generate the kubeconfig for a served cluster."""

from __future__ import annotations

from base64 import b64encode
from pathlib import Path
from typing import Any

from kcm_lite._files import is_stream, write_file
from kcm_lite.api._codec.yaml import dump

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
        path.write_text(text, encoding="utf-8")
    else:
        # Scripts wait for the file to exist, and then read it immediately.
        write_file(str(path), text, mode=0o600)
