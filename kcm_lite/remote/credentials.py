"""Client credentials, refreshed from token files and exec plugins when they expire.

See: client-go ``plugin/pkg/client/auth/exec`` and ``transport/token_source.go``.
"""

import asyncio
import json
import os
import ssl
import sys
import tempfile
import threading
import time
from asyncio.subprocess import DEVNULL, PIPE
from base64 import b64encode
from dataclasses import dataclass, field
from datetime import datetime
from math import inf
from pathlib import Path
from typing import Any

from kcm_lite.api.codec.pem import der_blocks
from kcm_lite.api.codec.yaml import ManifestError, load_documents
from kcm_lite.client.kubeconfig import Access, ExecPlugin
from kcm_lite.client.log import logger

TOKEN_FILE_SECONDS = 60.0
"""Seconds for which a token file's contents are cached."""

PLUGIN_SECONDS = 30.0
"""Seconds after which a warning says that a credential plugin is still running."""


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
        self._current: Identity | None = None
        self._refresh: asyncio.Task[Identity] | None = None

    async def get(self) -> Identity:
        """Return the current credentials.

        Raises:
            NoCredentials: The token file or plugin did not provide credentials.
        """
        if self._current is not None and time.monotonic() < self._current.until:
            return self._current
        if self._refresh is None or self._refresh.done():
            self._refresh = asyncio.create_task(self.identify())
            self._refresh.add_done_callback(self._remember)
        # A request that times out must not kill a plugin that is waiting for the user to log in.
        return await asyncio.shield(self._refresh)

    def _remember(self, refresh: asyncio.Task[Identity]) -> None:
        if not refresh.cancelled() and refresh.exception() is None:
            self._current = refresh.result()

    async def identify(self) -> Identity:
        """Load new credentials, bypassing the cache."""
        return await identify(self.access)

    @property
    def renewable(self) -> bool:
        """Whether the credentials can be refreshed if the server rejects them."""
        return bool(self.access.token_file or self.access.plugin)

    def refused(self, identity: Identity) -> bool:
        """Discard credentials that the server rejected, and return whether to retry."""
        if self.renewable and self._current is identity:
            self._current = None
        return self.renewable


async def identify(access: Access) -> Identity:
    """Load the credentials that the connection settings specify.

    Raises:
        NoCredentials: The token file or plugin did not provide credentials.
    """
    static = access.token or access.token_file or access.basic or access.certificate
    if access.plugin is not None and not static:
        return await ask(access.plugin)
    until, authorization = inf, ""
    if access.token_file:
        try:
            token, problem = Path(access.token_file).read_text("utf-8").strip(), "the file is empty"
        except OSError as error:
            token, problem = "", str(error.strerror)
        if not (token := token or access.token):
            raise NoCredentials(f"{access.token_file}: {problem}")
        authorization, until = f"Bearer {token}", time.monotonic() + TOKEN_FILE_SECONDS
    elif access.token:
        authorization = f"Bearer {access.token}"
    elif access.basic is not None:
        authorization = f"Basic {b64encode(':'.join(access.basic).encode()).decode()}"
    return Identity(authorization, access.certificate, access.key, until)


async def ask(plugin: ExecPlugin) -> Identity:
    """Run an exec plugin and return its credentials.

    Raises:
        NoCredentials: The plugin could not start, failed or printed invalid output.
    """
    spec: dict[str, Any] = {"interactive": plugin.interactive}
    if plugin.cluster is not None:
        spec["cluster"] = plugin.cluster
    exec_info = {"apiVersion": plugin.api_version, "kind": "ExecCredential", "spec": spec}
    env = {**os.environ, **plugin.env, "KUBERNETES_EXEC_INFO": json.dumps(exec_info, default=str)}
    name = plugin.command[0]
    relay = _StderrRelay()
    try:
        process = await asyncio.create_subprocess_exec(
            *plugin.command,
            stdin=None if plugin.interactive else DEVNULL,
            stdout=PIPE,
            stderr=None if plugin.interactive else relay.write_end,
            env=env,
        )
    except OSError as error:
        hint = f"; {plugin.hint}" if plugin.hint else ""
        raise NoCredentials(f"credential plugin {name}: {error.strerror}{hint}") from None
    finally:
        os.close(relay.write_end)
    warning = asyncio.get_running_loop().call_later(
        PLUGIN_SECONDS, logger.warning, "still waiting for credential plugin %s", name
    )
    try:
        out, _ = await process.communicate()
    finally:
        warning.cancel()
        if process.returncode is None:
            process.kill()
    if process.returncode:
        stderr = await asyncio.to_thread(relay.last_output)
        text = f"exited with status {process.returncode}{stderr and ': '}{stderr}"
        raise NoCredentials(f"credential plugin {name}: {text}")
    try:
        return _identity(_parse_output(out), plugin.api_version)
    except (ValueError, KeyError, TypeError, AttributeError) as error:
        raise NoCredentials(f"credential plugin {name}: invalid ExecCredential: {error}") from None


class _StderrRelay:
    """Shows a plugin's standard error as it is written, and keeps its end for an error message.

    This uses a thread, because a browser that the plugin opens may hold the pipe for hours.
    """

    def __init__(self) -> None:
        self._read_end, self.write_end = os.pipe()
        self._tail = b""
        self._thread = threading.Thread(target=self._copy, name="plugin stderr", daemon=True)
        self._thread.start()

    def _copy(self) -> None:
        with open(self._read_end, "rb", buffering=0) as pipe:
            while chunk := pipe.read(4096):
                self._tail = (self._tail + chunk)[-2000:]
                sys.stderr.write(chunk.decode(errors="replace"))
                sys.stderr.flush()

    def last_output(self) -> str:
        """Return the last output of a plugin that has exited."""
        self._thread.join(1.0)
        return self._tail.decode(errors="replace").strip()


def _parse_output(output: bytes) -> Any:
    """Parse a plugin's output, which client-go accepts as JSON or YAML."""
    if output.lstrip().startswith(b"{"):
        return json.loads(output)
    try:
        return load_documents(output.decode())[0].raw
    except ManifestError, IndexError:  # the parser's message could quote the token
        raise ValueError("the output is not a JSON or YAML object") from None


def _identity(raw: Any, api_version: str) -> Identity:
    if (raw["kind"], raw["apiVersion"]) != ("ExecCredential", api_version):
        raise ValueError(f"got {raw['kind']} of {raw['apiVersion']}, want {api_version}")
    status, until = raw["status"], inf
    token, certificate = status.get("token"), status.get("clientCertificateData") or ""
    if not token and not certificate:
        raise ValueError("it has neither a token nor a certificate")
    if expires := status.get("expirationTimestamp"):
        left = datetime.fromisoformat(expires).timestamp() - time.time()
        until = time.monotonic() + left
    key = (status.get("clientKeyData") or "").encode()
    if bool(certificate) != bool(key):
        raise ValueError("it has only one of clientCertificateData and clientKeyData")
    return Identity(f"Bearer {token}" if token else "", certificate.encode(), key, until)


def ssl_context(access: Access, identity: Identity) -> ssl.SSLContext | bool:
    """Return the TLS context for a server, or True if the server uses plain HTTP.

    Raises:
        ssl.SSLError: A certificate or a key cannot be used.
    """
    if not access.server.lower().startswith("https://"):
        return True
    # ssl rejects PEM text with a comment that is not ASCII.
    authority = b"".join(der_blocks(access.authority, b"CERTIFICATE"))
    if access.authority and not authority:
        raise ssl.SSLError(None, "the certificate authority data contains no PEM certificate")
    context = ssl.create_default_context(cadata=authority or None)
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
