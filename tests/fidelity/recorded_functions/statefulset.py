"""Vectors of the StatefulSet controller: one update of a set whose pods are in any state."""

import asyncio
from dataclasses import dataclass, field
from typing import Any, cast

import msgspec

from kcm_lite.api.apps import ControllerRevision, StatefulSet
from kcm_lite.api.codec.serial import encode
from kcm_lite.api.core import PersistentVolumeClaim, Pod
from kcm_lite.api.meta import ObjectMeta, replace
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import Cache
from kcm_lite.clock import VirtualClock
from kcm_lite.controllers.statefulset.sync import update_stateful_set
from kcm_lite.controllers.statefulset.types import StatefulSetController
from kcm_lite.reconcile.consistency import ConsistencyStore
from kcm_lite.reconcile.podcontrol import PodControl
from kcm_lite.reconcile.revisions import template_data
from tests.fidelity.recorded_functions._fakes import JSON, NOW, Queue, Recorder


@dataclass
class Server:
    """Notes what it is asked, and refuses the creation of some pods."""

    refuses: list[str]
    created: list[JSON] = field(default_factory=list)
    deleted: list[str] = field(default_factory=list)
    updated: list[JSON] = field(default_factory=list)
    statuses: list[JSON] = field(default_factory=list)

    async def create(self, pod: Pod) -> Pod:
        meta, spec = pod.metadata, pod.spec
        if meta.name in self.refuses:
            raise OSError("quota exceeded")
        self.created.append(
            {
                "hostname": spec.hostname,
                "image": spec.containers[0].image,
                "labels": meta.labels,
                "name": meta.name,
                "subdomain": spec.subdomain,
            }
        )
        return pod

    async def delete(self, kind: type[Pod], namespace: str, name: str) -> None:
        self.deleted.append(name)

    async def update(self, pod: Pod) -> Pod:
        self.updated.append({"labels": pod.metadata.labels, "name": pod.metadata.name})
        return pod

    async def update_status(self, sts: StatefulSet) -> StatefulSet:
        self.statuses.append(encode(sts)["status"])
        return sts


def revision(sts: StatefulSet, name: str, image: str, number: int) -> ControllerRevision:
    template = sts.spec.template
    containers = tuple(replace(c, image=image) for c in template.spec.containers)
    template = replace(template, spec=replace(template.spec, containers=containers))
    meta = ObjectMeta(name=name, namespace="ns", labels=template.metadata.labels)
    return ControllerRevision(metadata=meta, data=template_data(template), revision=number)


def stateful_set_update(given: JSON) -> JSON:
    """One ``UpdateStatefulSet``; there are revisions of an old and of a new image."""
    clock, server = VirtualClock(NOW), Server(given["create_fails"])
    sts = msgspec.convert(given["stateful_set"], StatefulSet, strict=False)
    pods = [msgspec.convert(raw, Pod, strict=False) for raw in given["pods"]]
    images = ["new"] if given["only_new"] else ["old", "new"]
    revisions = [revision(sts, f"s-{v}", f"img:{v}", n) for n, v in enumerate(images, 1)]
    ssc = StatefulSetController(
        client=cast(Client, server),
        recorder=cast(EventRecorder, Recorder()),
        pod_control=cast(PodControl, None),
        sets=Cache(StatefulSet),
        pods=Cache(Pod),
        claims=Cache(PersistentVolumeClaim),
        revisions=Cache(ControllerRevision),
        queue=Queue("statefulset", clock),
        consistency=ConsistencyStore({}),
        clock=clock,
    )
    status: Any = None
    error = None
    try:
        found = asyncio.run(update_stateful_set(ssc, sts, pods, revisions))
        status = encode(replace(sts, status=found))["status"]
    except OSError as failure:
        error = str(failure)
    ordered = sts.spec.pod_management_policy != "Parallel"
    return {
        "created": server.created if ordered else sorted(server.created, key=lambda p: p["name"]),
        "deleted": server.deleted if ordered else sorted(server.deleted),
        "error": error,
        "status": status,
        "status_updates": server.statuses,
        "updated": server.updated,
    }


ADAPTERS = {"stateful_set_update": stateful_set_update}
