"""Assume what the old version of an upgrade needs from its cluster, because it runs today."""

import dataclasses
from collections.abc import Iterable
from typing import NamedTuple

from kcm_lite.api.core import PersistentVolumeClaim, PodSpec
from kcm_lite.api.meta import Object, replace
from kcm_lite.api.objects.storage import request_of
from kcm_lite.api.request import Request
from kcm_lite.apiserver.plugins.chain import enable
from kcm_lite.apiserver.registry import Registry
from kcm_lite.sim.engine.engine import CLUSTER, Engine
from kcm_lite.sim.manifests.references import products_of
from kcm_lite.sim.storage.state import BOUND
from kcm_lite.trace import Note

ABSENT = "an object of the old version is invalid, so it is treated as absent"


class Assumed(NamedTuple):
    """The data of a note about an assumption."""

    text: str


class Invalid(NamedTuple):
    """The data of a note about an old object that the API server has rejected."""

    text: str


def assume_running(cluster: Engine, pods: Iterable[PodSpec]) -> None:
    """Assume the old pods' schedulers, the operators that create Secrets, and volume expansion."""
    cluster.scheduler.names.update(spec.scheduler_name for spec in pods)
    cluster.kubelets.config.excuse = lambda namespace, ref: (
        ref.kind == "Secret" and (namespace, ref.name) in products_of(cluster.inert)
    )
    registry = cluster.server.registry
    resize = next(p for p in registry.plugins if p.name == "PersistentVolumeClaimResize")

    def check(reg: Registry, request: Request, new: Object, old: Object | None) -> None:
        assert isinstance(new, PersistentVolumeClaim) and isinstance(old, PersistentVolumeClaim)
        if cluster.storage.missing_class(old) in ("", BOUND):  # a known class, or none at all
            assert resize.check is not None
            resize.check(reg, request, new, old)
        elif request_of(new) > request_of(old):
            text = f"the StorageClass of PVC {new.metadata.name} allows expansion"
            cluster.trace.write(Note(cluster.now, "assumed", text, Assumed(text)))

    enable(registry, dataclasses.replace(resize, check=check))


def assume_bound(cluster: Engine, old: object, new: object) -> None:
    """Mark a PVC as bound before an update that the API server allows only for such a PVC."""
    if not (isinstance(old, PersistentVolumeClaim) and isinstance(new, PersistentVolumeClaim)):
        return
    before, after = ((request_of(c), c.spec.volume_attributes_class_name) for c in (old, new))
    if old.status.phase == "Pending" and before != after:
        status = replace(old.status, phase="Bound", capacity=old.spec.resources.requests)
        cluster.server.update(replace(old, status=status), subresource="status", agent=CLUSTER)
