# Generated from book/kubernetes/17_expectations_in_depth.ipynb by tools/tangle.py; edit it there.

"""Read your own writes: skip a sync if a cache is older than the controller's last write.

>>> store = ConsistencyStore({"pods": lambda: "41"})
>>> store.wrote_at("default/web", "uid-1", "pods", "42")
>>> try:
...     store.ensure_ready("default/web")
... except ConsistencyError as error:
...     print(error)
read version: 41 is not as new as written version: 42 for group resource pods

See: chapter *Expectations in depth*; upstream ``pkg/controller/util/consistency``.
"""

from collections.abc import Callable, Mapping
from typing import Any

from kcm_lite.api.core import Pod
from kcm_lite.api.meta import OwnerReference
from kcm_lite.client.metrics import Family
from kcm_lite.reconcile.retry import is_newer


# %% book/kubernetes/17_expectations_in_depth.ipynb#98756e21
class ConsistencyError(Exception):
    """An informer cache does not contain the controller's latest write yet.

    Attributes:
        read: The resource version that the cache has reached.
        wrote: The resource version of the write.
        resource: The group resource, such as ``pods`` or ``replicasets.apps``.
    """

    def __init__(self, read: str, wrote: str, resource: str) -> None:
        super().__init__(
            f"read version: {read} is not as new as written version: {wrote} "
            f"for group resource {resource}"
        )
        self.read, self.wrote, self.resource = read, wrote, resource


# %% book/kubernetes/17_expectations_in_depth.ipynb#368dec3f
class ConsistencyStore:
    """The latest resource version that a controller has written, by owner and resource.

    Args:
        caches: For each resource, a function that returns its cache's resource version.
            Other resources are not checked, so an empty mapping disables the check.
    """

    __slots__ = ("_caches", "_writes")

    def __init__(self, caches: Mapping[str, Callable[[], str]]) -> None:
        self._caches = dict(caches)
        self._writes: dict[str, tuple[str, dict[str, str]]] = {}  # owner's key -> uid, versions

    def wrote_at(self, owner: str, uid: str, resource: str, version: str) -> None:
        """Record a write made on behalf of ``owner``, unless a newer one is recorded."""
        recorded_uid, versions = self._writes.get(owner, (None, {}))
        if recorded_uid != uid:  # the first write, or the owner has been recreated
            versions = {}
            self._writes[owner] = uid, versions
        if not is_newer(versions.get(resource, ""), version):
            versions[resource] = version

    def clear(self, owner: str, uid: str = "") -> None:
        """Drop the writes for ``owner``. If ``uid`` is given, it must match."""
        if owner in self._writes:
            recorded_uid, _ = self._writes[owner]
            if not uid or uid == recorded_uid:
                del self._writes[owner]

    def ensure_ready(self, owner: str) -> None:
        """Check that the caches contain the writes for ``owner``, then drop those records.

        Raises:
            ConsistencyError: A cache is stale.
        """
        _, versions = self._writes.get(owner, ("", {}))
        for resource, wrote in versions.items():
            read = self._caches[resource]() if resource in self._caches else ""
            if read and is_newer(wrote, read):  # a cache without a version is not checked
                raise ConsistencyError(read, wrote, resource)
        self.clear(owner)


# %% book/kubernetes/17_expectations_in_depth.ipynb#5e1fb0c7
def ensure_ready(consistency: ConsistencyStore, key: str, stale_syncs: Family[Any] | None) -> None:
    """Raise ``ConsistencyError`` if a cache is stale, and count the skipped sync."""
    try:
        consistency.ensure_ready(key)
    except ConsistencyError as error:
        if stale_syncs is not None:
            resource, _, group = error.resource.partition(".")
            stale_syncs.with_labels(group, resource).inc()
        raise


def note_write(consistency: ConsistencyStore, pod: Pod, ref: OwnerReference | None) -> None:
    """Record a pod write under the key of the pod's owner."""
    if ref is not None:
        meta = pod.metadata
        owner = f"{meta.namespace}/{ref.name}"
        consistency.wrote_at(owner, ref.uid, "pods", meta.resource_version)
