"""Compute a PDB's expected pod count from the desired replicas of its pods' controllers.

See: upstream ``getExpectedScale`` and the finders in ``disruption.go``.
"""

from __future__ import annotations

from collections.abc import Iterable

from kcm_lite.api.core import Pod
from kcm_lite.api.errors import NotFound
from kcm_lite.api.golang import quote
from kcm_lite.api.meta import Object, OwnerReference, controller_of
from kcm_lite.client.clientset import get_scale
from kcm_lite.controllers.disruption.types import DisruptionController


async def get_expected_scale(
    dc: DisruptionController, pods: Iterable[Pod]
) -> tuple[int, list[str]]:
    """Return the controllers' total desired replicas, and the names of unmanaged pods.

    Raises:
        LookupError: A pod's controller cannot be found or has no scale subresource.
    """
    wanted: dict[str, int] = {}
    unmanaged, counted = [], set[str]()  # `wanted` omits ReplicaSets owned by a Deployment
    for pod in pods:
        ref = controller_of(pod)
        if ref is None:
            unmanaged.append(pod.metadata.name)
        elif ref.uid not in counted and ref.uid not in wanted:
            counted.add(ref.uid)
            found = await find_scale(dc, ref, pod.metadata.namespace)
            if found is None:
                raise LookupError(f"found no controllers for pod {quote(pod.metadata.name)}")
            wanted[found[0]] = found[1]
    return sum(wanted.values()), unmanaged


async def find_scale(
    dc: DisruptionController, ref: OwnerReference, namespace: str
) -> tuple[str, int] | None:
    """Return the UID and desired replicas of the owning workload, or None if it is gone.

    Raises:
        LookupError: The owner's kind is unknown or has no scale subresource.
    """
    if (cached := _cached_scale(dc, ref, namespace)) is not None:
        return cached
    resource = dc.kinds.find(ref.api_version, ref.kind)
    if resource is None:
        kind, version = quote(ref.kind), quote(ref.api_version)
        raise LookupError(f"no matches for kind {kind} in version {version}")
    if not resource.has_scale:
        raise LookupError(f"{resource.group_resource} does not implement the scale subresource")
    try:
        scale = await get_scale(dc.client, resource.type, namespace, ref.name)
    except NotFound:
        return None
    return (ref.uid, scale.spec.replicas) if scale.metadata.uid == ref.uid else None


def _cached_scale(
    dc: DisruptionController, ref: OwnerReference, namespace: str
) -> tuple[str, int] | None:
    """Look up an owner's scale in the caches. A ReplicaSet resolves to its Deployment, if any."""
    key = f"{namespace}/{ref.name}"
    if ref.kind == "ReplicationController":
        return _scale(dc.controllers.indexer.get(key), ref)
    if ref.kind == "StatefulSet":
        return _scale(dc.stateful_sets.indexer.get(key), ref)
    if ref.kind != "ReplicaSet" or (rs := dc.sets.indexer.get(key)) is None:
        return None
    above = controller_of(rs)
    if rs.metadata.uid == ref.uid and above is not None and above.kind == "Deployment":
        return _scale(dc.deployments.indexer.get(f"{namespace}/{above.name}"), above)
    return _scale(rs, ref)


def _scale(obj: Object | None, ref: OwnerReference) -> tuple[str, int] | None:
    if obj is None or obj.metadata.uid != ref.uid:
        return None
    replicas = getattr(obj.spec, "replicas", None)  # type: ignore[attr-defined]
    return ref.uid, 1 if replicas is None else replicas
