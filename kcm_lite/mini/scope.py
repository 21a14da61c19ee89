# Generated from the book's first part by tools/tangle.py; edit it there.
"""With `--namespace`, the manager lists, watches and syncs only one namespace."""

import asyncio
import re
from collections.abc import AsyncIterator

from .client import APIError, Client, Connection, log_failure, path_of
from .controller import Controller
from .objects import Object
from .options import ConfigError

DISCOVERY_DELAY = 5  # seconds between attempts to look up a controller's kind

# An API version's path and a plural, without a namespace or a name
COLLECTION_PATH = re.compile(r"(/api/v1|/apis/[^/]+/[^/]+)/([^/?]+)(\?.*)?")


class NamespacedConnection:
    """Limits lists and watches to one namespace, unless the kind is cluster-scoped."""

    def __init__(self, inner: Connection, namespace: str) -> None:
        self.inner = inner
        self.identity = inner.identity
        self.now = inner.now
        self.namespace = namespace
        self.scopes: dict[tuple[str, str], bool] = {}

    async def is_namespaced(self, root: str, plural: str) -> bool:
        """Look up a resource in discovery, which any authenticated user may read."""
        if (root, plural) not in self.scopes:
            discovery = await Client(self.inner).send("GET", root)
            for resource in discovery["resources"]:
                self.scopes[root, resource["name"]] = resource["namespaced"]

        if (root, plural) not in self.scopes:
            raise APIError({"reason": "NotFound", "message": f"{root} has no {plural}"})
        return self.scopes[root, plural]

    async def limited(self, path: str) -> str:
        """Return the path that a GET request should have."""
        if match := COLLECTION_PATH.fullmatch(path):
            root, plural, query = match.groups(default="")
            if await self.is_namespaced(root, plural):
                return f"{root}/namespaces/{self.namespace}/{plural}{query}"
        return path

    async def request(self, method: str, path: str, body: Object | None) -> Object:
        """Send a request."""
        if method == "GET":
            path = await self.limited(path)
        return await self.inner.request(method, path, body)

    async def stream(self, path: str) -> AsyncIterator[Object]:
        """Send a watch request."""
        async for event in self.inner.stream(await self.limited(path)):
            yield event


async def require_namespaced(connection: NamespacedConnection, kind: str) -> None:
    """Reject a cluster-scoped kind. Like an informer, wait for one that is missing."""
    root, _, plural = path_of(kind).rpartition("/")
    while True:
        try:
            if await connection.is_namespaced(root, plural):
                return
            raise ConfigError(
                f"--namespace: the kind {kind} is cluster-scoped; omit the flag, or "
                "leave that kind's controller out of --controllers"
            )
        except (APIError, OSError) as error:
            log_failure(f"Looking up the kind {kind}", error)
        await asyncio.sleep(DISCOVERY_DELAY)


def skip_other_namespaces(controller: Controller, namespace: str) -> None:
    """Skip the keys of other namespaces, which a cluster-scoped child can enqueue.

    Their objects are not in the cache, so a sync would assume that they were deleted.
    """
    sync = controller.sync

    async def sync_if_ours(controller: Controller, key: str) -> None:
        if "/" not in key or key.startswith(f"{namespace}/"):
            await sync(controller, key)

    controller.sync = sync_if_ours
