"""Internals that the Endpoints, EndpointSlice and mirroring controllers share."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from functools import lru_cache

from kcm_lite.api._objects.frozen import frozen
from kcm_lite.api.meta import ObjectMeta, replace
from kcm_lite.api.services import EndpointSlice
from kcm_lite.reconcile._sync.decisions import Traced, record_decision


def stamped(meta: ObjectMeta, labels: Mapping[str, str], annotations: dict[str, str]) -> ObjectMeta:
    """Return ``meta`` with these labels and annotations, in maps that consecutive writes share.

    The API server does not have to validate or copy a frozen map that it has seen before.
    """
    shared = _shared_maps(tuple(labels.items()), tuple(annotations.items()))
    if shared.labels is meta.labels and shared.annotations is meta.annotations:
        return meta
    return replace(meta, labels=shared.labels, annotations=shared.annotations)


@lru_cache(maxsize=1024)
def _shared_maps(
    labels: tuple[tuple[str, str], ...], annotations: tuple[tuple[str, str], ...]
) -> ObjectMeta:
    return frozen(ObjectMeta(labels=dict(labels), annotations=dict(annotations)))


def record_slices(source: Traced, agent: str, key: str, *slices: Iterable[EndpointSlice]) -> None:
    """Record in the trace which slices a controller created, updated and deleted, in this order."""
    if source.trace is None or not source.trace.detail:
        return  # counting the endpoints is expensive
    for what, group in zip(("new", "changed", "deleted"), slices, strict=True):
        for written in group:
            ready = sum(bool(e.conditions.ready) for e in written.endpoints)
            text = f"{what}: {len(written.endpoints)} endpoints, {ready} ready"
            record_decision(source, agent, key, "slice", text)
