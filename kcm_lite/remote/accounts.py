"""A separate service account token per controller, for ``--use-service-account-credentials``.

See: upstream ``pkg/controller/client_builder_dynamic.go``.
"""

import time
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from typing import Any

import msgspec

from kcm_lite.api.errors import AlreadyExists, NotFound
from kcm_lite.client.kubeconfig import Access
from kcm_lite.remote.credentials import Credentials, Identity
from kcm_lite.remote.requests import Call

NAMESPACE = "kube-system"
SECONDS = 3600
RENEWED_AFTER = 0.8  # fraction of the token's lifetime

type Ask = Callable[[Call], Awaitable[Any]]
"""Sends a request with the controller manager's own credentials."""


class ServiceAccounts:
    """Service account credentials, by user agent.

    Args:
        ask: Sends a request with the controller manager's own credentials.
        names: The service account name for each user agent.
    """

    def __init__(self, ask: Ask, names: Mapping[str, str]) -> None:
        self._by_agent = {agent: AccountCredentials(ask, name) for agent, name in names.items()}

    def credentials(self, agent: str) -> Credentials | None:
        """Return the credentials for a user agent, or None if it has no service account."""
        return self._by_agent.get(agent)


class AccountCredentials(Credentials):
    """The tokens of a service account."""

    def __init__(self, ask: Ask, name: str) -> None:
        super().__init__(Access(""))
        self._ask, self.name = ask, name

    async def identify(self) -> Identity:
        """Request a token, creating the service account if it does not exist."""
        path = f"/api/v1/namespaces/{NAMESPACE}/serviceaccounts"
        request = {
            "apiVersion": "authentication.k8s.io/v1",
            "kind": "TokenRequest",
            "spec": {"expirationSeconds": SECONDS},
        }
        call = Call("POST", f"{path}/{self.name}/token", {}, msgspec.json.encode(request))
        try:
            found = await self._ask(call)
        except NotFound:
            meta = {"name": self.name, "namespace": NAMESPACE}
            account = {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": meta}
            with suppress(AlreadyExists):
                await self._ask(Call("POST", path, {}, msgspec.json.encode(account)))
            found = await self._ask(call)
        until = time.monotonic() + SECONDS * RENEWED_AFTER
        return Identity(f"Bearer {found['status']['token']}", until=until)

    @property
    def renewable(self) -> bool:
        """Whether rejected credentials can be refreshed."""
        return True
