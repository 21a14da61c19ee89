"""Ask the API server who sent a request to the manager's HTTPS endpoints, and whether to allow it.

See: k8s.io/apiserver ``pkg/server/options``, ``DelegatingAuthenticationOptions`` and
``DelegatingAuthorizationOptions``.
"""

import asyncio
from contextlib import AsyncExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import msgspec

from kcm_lite.api.codec.pem import der_blocks
from kcm_lite.apiserver.auth.users import MASTERS
from kcm_lite.client.kubeconfig import BadKubeconfig, read_access
from kcm_lite.manager.config import Config
from kcm_lite.manager.users import User
from kcm_lite.manager.validation import InvalidOptions, Problem
from kcm_lite.remote.manager.transport import ManagerTransport
from kcm_lite.remote.requests import Call
from kcm_lite.remote.transport import HttpTransport

TIMEOUT = 10.0


@dataclass(frozen=True)
class Delegation:
    """Implements `Authority`. Its methods block, so call them outside the event loop's thread."""

    loop: asyncio.AbstractEventLoop
    client_ca: bytes
    authentication: HttpTransport | None
    authorization: HttpTransport | None

    def authenticate(self, token: str) -> User | None:
        """Return a bearer token's user, or None if the token is not valid."""
        if self.authentication is None:
            return None
        status = self._review(self.authentication, "authentication", "TokenReview", token=token)
        if not status.get("authenticated"):
            return None
        return msgspec.convert(status["user"], User)

    def allows(self, user: User, path: str) -> bool:
        """Whether a user may read a path."""
        if MASTERS in user.groups:
            return True
        if self.authorization is None:
            return False
        status = self._review(
            self.authorization,
            "authorization",
            "SubjectAccessReview",
            user=user.username,
            uid=user.uid,
            groups=user.groups,
            extra=user.extra,
            nonResourceAttributes={"verb": "get", "path": path},
        )
        return bool(status.get("allowed"))

    def _review(self, transport: HttpTransport, group: str, kind: str, **spec: Any) -> Any:
        version = f"{group}.k8s.io/v1"
        body = msgspec.json.encode({"apiVersion": version, "kind": kind, "spec": spec})
        request = transport.ask(Call("POST", f"/apis/{version}/{kind.lower()}s", {}, body))
        future = asyncio.run_coroutine_threadsafe(request, self.loop)
        try:
            return future.result(TIMEOUT)["status"]
        finally:
            future.cancel()


async def delegate(config: Config, stack: AsyncExitStack) -> Delegation | None:
    """Return the delegation that the flags ask for. ``stack`` closes its connections.

    Raises:
        InvalidOptions: A kubeconfig or the client CA file cannot be used.
    """
    if config.authentication is None or config.authorization is None:
        return None

    async def connect(flag: str, path: str) -> HttpTransport | None:
        if not path:
            return None
        try:
            return await stack.enter_async_context(ManagerTransport(read_access(path)))
        except BadKubeconfig as error:
            raise InvalidOptions([Problem(str(error), flag, value=path)]) from None

    client_ca = b""
    if path := config.authentication.client_ca:
        client_ca = b"".join(der_blocks(Path(path).read_bytes(), b"CERTIFICATE"))
        if not client_ca:
            problem = Problem("the file contains no PEM certificate", "client-ca-file", value=path)
            raise InvalidOptions([problem])
    return Delegation(
        asyncio.get_running_loop(),
        client_ca,
        await connect("authentication-kubeconfig", config.authentication.remote_kubeconfig_file),
        await connect("authorization-kubeconfig", config.authorization.remote_kubeconfig_file),
    )
