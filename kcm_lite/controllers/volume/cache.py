"""An informer cache that also shows the controller's own writes.

Without it, the binder could give a volume to a second claim, and the attach/detach controller could
attach a volume to a second node, before the watch delivers the first write.

See: client-go ``tools/cache/mutation_cache.go``.
"""

from kcm_lite.api.meta import Object, object_key
from kcm_lite.client.cache import IndexFunc
from kcm_lite.client.informer import Cache
from kcm_lite.reconcile.retry import is_newer


class MutationCache[O: Object]:
    """Overlays an informer cache with the written objects that it has not observed yet."""

    def __init__(self, informer: Cache[O]) -> None:
        self._indexer = informer.indexer
        self._written: dict[str, O] = {}

    def record(self, obj: O) -> O:
        """Remember the API server's response to a write, and return it."""
        self._unobserved()[object_key(obj)] = obj
        return obj

    def get(self, key: str) -> O | None:
        """Return the newest known state of an object, or None."""
        return self._unobserved().get(key) or self._indexer.get(key)

    def select(self, index: IndexFunc, value: str) -> list[O]:
        """Return the objects for which ``index`` returns ``value``, sorted by key."""
        name = f"{index.__module__}.{index.__name__}"
        self._indexer.add_indexer(name, index)
        found = {object_key(obj): obj for obj in self._indexer.by_index(name, value)}
        for key, obj in self._unobserved().items():
            found.pop(key, None)
            if value in index(obj):
                found[key] = obj
        return [found[key] for key in sorted(found)]

    def _unobserved(self) -> dict[str, O]:
        observed = self._indexer.resource_version
        for key, obj in [*self._written.items()]:
            if not is_newer(obj.metadata.resource_version, observed):
                del self._written[key]
        return self._written
