"""Who we are, now: tokens are read again, plugins asked again, when what they gave grows old.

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

from kcm_lite.remote.kubeconfig import Access, ExecPlugin

TOKEN_FILE_SECONDS = 60.0
"""How long a token from a file is good before the file is read again."""

PLUGIN_SECONDS = 30.0
"""How long a plugin may take."""


class NoCredentials(ConnectionError):
    """A plugin or a file gave no credentials; asked again, it may."""


@dataclass(frozen=True)
class Identity:
    """What proves who we are.

    Attributes:
        authorization: The header of that name; empty: none.
        certificate: In PEM form; empty: none.
        key: Its key.
        until: By the monotonic clock: when to ask again.
    """

    authorization: str = field(default="", repr=False)
    certificate: bytes = b""
    key: bytes = field(default=b"", repr=False)
    until: float = inf


class Credentials:
    """The identity that an access gives, renewed in time.

    Args:
        access: Where it comes from.
    """

    def __init__(self, access: Access) -> None:
        self.access = access
        self._now: Identity | None = None
        self._lock = asyncio.Lock()

    async def get(self) -> Identity:
        """Return who we are.

        Raises:
            NoCredentials: A file or a plugin does not say.
        """
        if self._now is None or time.monotonic() >= self._now.until:
            async with self._lock:
                if self._now is None or time.monotonic() >= self._now.until:
                    self._now = await self.identify()
        return self._now

    async def identify(self) -> Identity:
        """Find out who we are, whatever was known."""
        return await identify(self.access)

    @property
    def renewable(self) -> bool:
        """Whether another identity may be had if the server refuses this one."""
        return bool(self.access.token_file or self.access.plugin)

    def refused(self, identity: Identity) -> bool:
        """Forget an identity that the server does not know; report whether to try another one."""
        if self.renewable and self._now is identity:
            self._now = None
        return self.renewable


async def identify(access: Access) -> Identity:
    """Return the identity that an access gives now.

    Raises:
        NoCredentials: A file or a plugin does not say.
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
    """Run a plugin and return what it says.

    Raises:
        NoCredentials: It cannot be run, fails, takes too long, or says something else.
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
        text = f"no answer within {PLUGIN_SECONDS:g} s"
        raise NoCredentials(f"credential plugin {name}: {text}") from None
    if process.returncode:
        said = err.decode(errors="replace").strip() or "it says nothing"
        text = f"ended with exit code {process.returncode}: {said}"
        raise NoCredentials(f"credential plugin {name}: {text}")
    try:
        return _identity(json.loads(out), plugin.api_version)
    except (ValueError, KeyError, TypeError, AttributeError) as error:
        raise NoCredentials(f"credential plugin {name}: no ExecCredential: {error}") from None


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
    """Return how to speak TLS with a server; True if it does not.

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
