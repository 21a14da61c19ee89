# Generated from the book's first part by tools/tangle.py; edit it there.
"""Log each write of a sync, but no bodies, which could be Secrets."""

import re
from collections.abc import Awaitable, Callable
from contextvars import ContextVar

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


class LoggedSend:
    """Takes the place of a client's `send` method, and logs its requests."""

    def __init__(self, send: Callable[..., Awaitable[Object]]) -> None:
        self.send = send
        self.shows_status = False  # whether status writes are for `info` too

    async def __call__(
        self, method: str, path: str, body: Object | None = None, **more: object
    ) -> Object:
        """Send a request, and log it if it succeeds. The worker logs a failure."""
        response = await self.send(method, path, body, **more)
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
        send = vars(client).get("send")
        if not isinstance(send, LoggedSend):  # two `logged` can get the same client
            send = vars(client)["send"] = LoggedSend(client.send)
        send.shows_status |= shows_status

        controller = build(client, informers)
        sync = controller.sync

        async def logged_sync(controller: Controller, key: str) -> None:
            SYNCING.set(f"{controller.kind} {key}")
            log.debug("Syncing %s", SYNCING.get())
            await sync(controller, key)

        if getattr(sync, "__module__", "") != __name__:  # it is not logged yet
            controller.sync = logged_sync
        return controller

    return build_logged
