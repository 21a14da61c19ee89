"""Generate the kubeconfig for a served cluster."""

from __future__ import annotations

import os
from base64 import b64encode
from pathlib import Path
from typing import Any

from kcm_lite._files import is_stream, open_stream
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
    if is_stream(path):
        with open_stream(path) as stream:
            stream.write(text.encode())
        return
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600)
    with os.fdopen(descriptor, "w", encoding="utf-8") as file:
        path.chmod(0o600)  # an existing file may be readable by others
        file.write(text)
