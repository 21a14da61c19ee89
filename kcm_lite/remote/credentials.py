"""Client credentials, refreshed from token files and exec plugins when they expire.

See: client-go ``plugin/pkg/client/auth/exec`` and ``transport/token_source.go``.
"""

from __future__ import annotations

import asyncio
import json
import os
import ssl
import tempfile
import time
from asyncio.subprocess import DEVNULL, PIPE
from base64 import b64encode
from dataclasses import dataclass, field
from datetime import datetime
from math import inf
from pathlib import Path
from typing import Any

from kcm_lite.client._kubeconfig import Access, ExecPlugin

TOKEN_FILE_SECONDS = 60.0
"""Seconds for which a token file's contents are cached."""

PLUGIN_SECONDS = 30.0
"""The timeout for a credential plugin, in seconds."""


class NoCredentials(ConnectionError):
    """A plugin or token file did not provide credentials. A retry may succeed."""


@dataclass(frozen=True)
class Identity:
    """The credentials that authenticate a request.

    Attributes:
        authorization: The value of the Authorization header, if any.
        certificate: The PEM-encoded client certificate, if any.
        key: The certificate's private key.
        until: When to refresh the credentials, on the monotonic clock.
    """

    authorization: str = field(default="", repr=False)
    certificate: bytes = b""
    key: bytes = field(default=b"", repr=False)
    until: float = inf


class Credentials:
    """Caches credentials and refreshes them when they expire.

    Args:
        access: The connection settings that specify the source of the credentials.
    """

    def __init__(self, access: Access) -> None:
        self.access = access
        self._now: Identity | None = None
        self._lock = asyncio.Lock()

    async def get(self) -> Identity:
        """Return the current credentials.

        Raises:
            NoCredentials: The token file or plugin did not provide credentials.
        """
        if self._now is None or time.monotonic() >= self._now.until:
            async with self._lock:
                if self._now is None or time.monotonic() >= self._now.until:
                    self._now = await self.identify()
        return self._now

    async def identify(self) -> Identity:
        """Load new credentials, bypassing the cache."""
        return await identify(self.access)

    @property
    def renewable(self) -> bool:
        """Whether the credentials can be refreshed if the server rejects them."""
        return bool(self.access.token_file or self.access.plugin)

    def refused(self, identity: Identity) -> bool:
        """Discard credentials that the server rejected, and return whether to retry."""
        if self.renewable and self._now is identity:
            self._now = None
        return self.renewable


async def identify(access: Access) -> Identity:
    """Load the credentials that the connection settings specify.

    Raises:
        NoCredentials: The token file or plugin did not provide credentials.
    """
    if access.plugin is not None:
        return await ask(access.plugin)
    until, authorization = inf, ""
    if access.token_file:
        try:
            token = Path(access.token_file).read_text(encoding="utf-8").strip()
        except OSError as error:
            raise NoCredentials(f"{access.token_file}: {error.strerror}") from None
        authorization, until = f"Bearer {token}", time.monotonic() + TOKEN_FILE_SECONDS
    elif access.token:
        authorization = f"Bearer {access.token}"
    elif access.basic is not None:
        authorization = f"Basic {b64encode(':'.join(access.basic).encode()).decode()}"
    return Identity(authorization, access.certificate, access.key, until)


async def ask(plugin: ExecPlugin) -> Identity:
    """Run an exec plugin and return its credentials.

    Raises:
        NoCredentials: The plugin could not start, failed, timed out or printed invalid output.
    """
    spec: dict[str, Any] = {"interactive": False}
    if plugin.cluster is not None:
        spec["cluster"] = plugin.cluster
    about = {"apiVersion": plugin.api_version, "kind": "ExecCredential", "spec": spec}
    env = {**os.environ, **plugin.env, "KUBERNETES_EXEC_INFO": json.dumps(about)}
    name = plugin.command[0]
    try:
        process = await asyncio.create_subprocess_exec(
            *plugin.command, stdin=DEVNULL, stdout=PIPE, stderr=PIPE, env=env
        )
    except OSError as error:
        hint = f"; {plugin.hint}" if plugin.hint else ""
        raise NoCredentials(f"credential plugin {name}: {error.strerror}{hint}") from None
    try:
        out, err = await asyncio.wait_for(process.communicate(), PLUGIN_SECONDS)
    except TimeoutError:
        process.kill()
        await process.wait()
        text = f"timed out after {PLUGIN_SECONDS:g} s"
        raise NoCredentials(f"credential plugin {name}: {text}") from None
    if process.returncode:
        said = err.decode(errors="replace").strip() or "no error output"
        text = f"exited with status {process.returncode}: {said}"
        raise NoCredentials(f"credential plugin {name}: {text}")
    try:
        return _identity(json.loads(out), plugin.api_version)
    except (ValueError, KeyError, TypeError, AttributeError) as error:
        raise NoCredentials(f"credential plugin {name}: invalid ExecCredential: {error}") from None


def _identity(raw: Any, api_version: str) -> Identity:
    if (raw["kind"], raw["apiVersion"]) != ("ExecCredential", api_version):
        raise ValueError(f"got {raw['kind']} of {raw['apiVersion']}, want {api_version}")
    status, until = raw["status"], inf
    token, certificate = status.get("token"), status.get("clientCertificateData", "")
    if not token and not certificate:
        raise ValueError("it has neither a token nor a certificate")
    if expires := status.get("expirationTimestamp"):
        left = datetime.fromisoformat(expires).timestamp() - time.time()
        until = time.monotonic() + left
    key = status.get("clientKeyData", "").encode()
    return Identity(f"Bearer {token}" if token else "", certificate.encode(), key, until)


def ssl_context(access: Access, identity: Identity) -> ssl.SSLContext | bool:
    """Return the TLS context for a server, or True if the server uses plain HTTP.

    Raises:
        ssl.SSLError: A certificate or a key cannot be used.
    """
    if not access.server.startswith("https://"):
        return True
    authority = access.authority.decode() or None
    context = ssl.create_default_context(cadata=authority)
    # Verify as kubectl does, whatever the Python version: accept a CA without key identifiers,
    # which older clusters have, and trust an intermediate CA that the kubeconfig names.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    if not access.verify:
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    if identity.certificate:
        with tempfile.TemporaryDirectory() as folder:  # ssl reads files only
            pair = Path(folder, "pair.pem")
            pair.touch(0o600)
            pair.write_bytes(identity.certificate + b"\n" + identity.key)
            context.load_cert_chain(pair)
    return context
