# Generated from the book's first part by tools/tangle.py; edit it there.
"""Log each write of a sync, but no bodies, which could be Secrets."""

import re
from contextvars import ContextVar
from typing import Any

from . import log
from .client import API_VERSIONS, Client, plural_of
from .controller import Builder, Controller
from .informer import Informers
from .objects import Object, key_of

VERBS = {"POST": "created", "PUT": "updated", "PATCH": "patched", "DELETE": "deleted"}
SYNCING = ContextVar("syncing", default="Outside a sync")  # a kind and a key


def name_target(path: str, response: Object) -> str:
    """Return the kind and the key of the object that was written, or else the path."""
    if "name" in response.get("metadata", {}):
        return f"{response['kind']} {key_of(response)}"

    for kind in API_VERSIONS:  # most deletions do not return the object
        if key := re.search(f"(?:/namespaces/(.+))?/{plural_of(kind)}/([^/]+)$", path):
            return f"{kind} {'/'.join(filter(None, key.groups()))}"
    return path


class LoggingClient(Client):
    """Logs the requests of another client."""

    def __init__(self, inner: Client, shows_status: bool) -> None:
        super().__init__(inner.connection)
        self.inner = inner
        self.shows_status = shows_status  # whether status writes are for `info` too

    def __getattr__(self, name: str) -> Any:
        """Offer whatever else the other client has, such as its `qps`."""
        return getattr(self.inner, name)

    async def send(self, method: str, path: str, body: Object | None = None) -> Object:
        """Send a request, and log it if it succeeds. The worker logs a failure."""
        response = await self.inner.send(method, path, body)
        options = body if body and method == "DELETE" else {}
        if method not in VERBS or "dryRun=" in path or options.get("dryRun"):
            log.debug("%s: %s %s", SYNCING.get(), method, path)
            return response

        path, _, _ = path.partition("?")
        target = name_target(path, response)
        write_log = log.info
        if path.endswith(f"/{response.get('metadata', {}).get('name')}/status"):
            target = f"the status of {target}"
            write_log = log.info if self.shows_status else log.debug
        elif method in ("PUT", "PATCH") and response.get("kind") == "ReplicaSet":
            target += f" (replicas: {response['spec']['replicas']})"
        write_log("%s: %s %s", SYNCING.get(), VERBS[method], target)
        return response


def logged(build: Builder, shows_status: bool = False) -> Builder:
    """Return a builder for the same controller, which logs its syncs and requests."""

    def build_logged(client: Client, informers: Informers) -> Controller:
        if isinstance(client, LoggingClient):  # an outer `logged` already does that
            client.shows_status |= shows_status
            return build(client, informers)

        controller = build(LoggingClient(client, shows_status), informers)
        sync = controller.sync

        async def logged_sync(controller: Controller, key: str) -> None:
            SYNCING.set(f"{controller.kind} {key}")
            log.debug("Syncing %s", SYNCING.get())
            await sync(controller, key)

        controller.sync = logged_sync
        return controller

    return build_logged
