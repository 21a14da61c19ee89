"""Stand in for the CSI drivers of all StorageClasses: provision, expand, delete and attach volumes.

See: kubernetes-csi ``external-provisioner``, ``external-resizer`` and ``external-attacher``.
"""

from collections.abc import Iterable
from contextlib import suppress
from functools import partial
from typing import Any, cast

from kcm_lite.api.codec.serial import convert
from kcm_lite.api.core import PersistentVolumeClaim
from kcm_lite.api.errors import AlreadyExists, StatusError
from kcm_lite.api.meta import OpenObject, object_key, replace
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.objects.storage import (
    DEFAULT_CLASS,
    PERSISTENT_VOLUME,
    PROVISIONED_BY,
    SELECTED_NODE,
    STORAGE_CLASS,
    STORAGE_PROVISIONER,
    VOLUME_ATTACHMENT,
    capacity_of,
    default_class,
    phase_of,
    request_of,
    spec_of,
    waits_for_consumer,
    with_annotations,
    with_claim_ref,
)
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.request import WatchEvent
from kcm_lite.api.scheduling.volumes import bound_to
from kcm_lite.api.selectors import Labels
from kcm_lite.apiserver.requests.quiet import separate_uids
from kcm_lite.apiserver.server import APIServer
from kcm_lite.client.events import EventLog, EventNames, Occurrence, make_event
from kcm_lite.clock import Clock
from kcm_lite.sim.nodes.machines import Machine, Machines
from kcm_lite.sim.storage.scheduling import ZONE, allows, class_of
from kcm_lite.sim.storage.state import Storage, is_bound

PROVISIONER, RESIZER, ATTACHER = "csi-provisioner", "csi-resizer", "csi-attacher"

STANDARD_CLASS = {
    "apiVersion": "storage.k8s.io/v1",
    "kind": "StorageClass",
    "metadata": {"name": "standard", "annotations": {DEFAULT_CLASS: "true"}},
    "provisioner": "disk.kcm-lite.local",
    "volumeBindingMode": "WaitForFirstConsumer",
    "allowVolumeExpansion": True,
}


class Driver:
    """Does the work of every CSI driver, instantly.

    Args:
        delay: Seconds from a change to the driver's write.
        provisions: Whether to create, expand and delete volumes.
        attaches: Whether to complete VolumeAttachments.

    Attributes:
        zonal: Whether it has chosen a zone for a volume whose class does not mention zones.
    """

    def __init__(
        self,
        server: APIServer,
        clock: Clock,
        machines: Machines,
        storage: Storage,
        delay: float,
        *,
        provisions: bool = True,
        attaches: bool = True,
    ) -> None:
        self.provisions, self.attaches = provisions, attaches
        self.zonal = False
        self._server, self._clock, self._machines = server, clock, machines
        self._storage, self._later = storage, partial(clock.call_later, delay)
        self._names = EventNames(clock, PROVISIONER)
        self._next_zone = 0  # spreads volumes with immediate binding across zones
        self._topologies: tuple[object, list[Labels]] = None, []  # for the last class and nodes
        self._failed: dict[str, str] = {}  # the error, by PVC
        self._missing: dict[str, str] = {}  # the volume that each attachment is waiting for
        storage.on_change.append(self._on_claim)
        server.subscribe(PERSISTENT_VOLUME, self._on_volume)
        server.subscribe(VOLUME_ATTACHMENT, self._on_attachment)

    def add_default_class(self) -> None:
        """Create a default StorageClass, unless there is one or nothing would serve it."""
        if self.provisions and default_class(self._storage.classes.values()) is None:
            with separate_uids(self._server), suppress(AlreadyExists):
                self._server.create(convert(STANDARD_CLASS, STORAGE_CLASS), agent=PROVISIONER)

    # ---- provisioning

    def _on_claim(self, key: str) -> None:
        claim = self._storage.claims.get(key)
        if claim is None or claim.metadata.deletion_timestamp is not None:
            self._failed.pop(key, None)
        elif self.provisions and (_needs_volume(claim) or _needs_expansion(claim)):
            self._later(self._sync_claim, key)

    def _sync_claim(self, key: str) -> None:
        claim = self._storage.claims.get(key)
        storage_class = None if claim is None else class_of(self._storage, claim)
        if claim is None or storage_class is None:
            return
        try:
            if _needs_volume(claim) and not self._storage.reserved_for(claim):
                self._provision(claim, storage_class)
            elif _needs_expansion(claim) and storage_class.extra.get("allowVolumeExpansion"):
                self._expand(claim)
        except AlreadyExists:
            return
        except StatusError as error:
            self._fail(claim, storage_class, str(error))

    def _provision(self, claim: PersistentVolumeClaim, storage_class: OpenObject) -> None:
        nodes, selected = self._machines.by_name, claim.metadata.annotations.get(SELECTED_NODE)
        if selected is None and waits_for_consumer(storage_class):
            return
        if selected is not None and selected not in nodes:  # ask the scheduler for another node
            self._server.update(with_annotations(claim, {SELECTED_NODE: None}), agent=PROVISIONER)
            return
        if claim.spec.selector is not None:
            self._fail(claim, storage_class, "claim Selector is not supported")
            return
        topology = self._topology(claim, storage_class, selected)
        self._failed.pop(object_key(claim), None)
        self._server.create(_new_volume(claim, storage_class, topology), agent=PROVISIONER)

    def _topology(
        self, claim: PersistentVolumeClaim, storage_class: OpenObject, node: str | None
    ) -> Labels:
        """Return the labels of the nodes that can access a new volume.

        A disk belongs to one zone, but a shared file system can be mounted anywhere.
        """
        terms = [
            term.get("matchLabelExpressions") or ()
            for term in storage_class.extra.get("allowedTopologies") or ()
        ]
        keys = [*dict.fromkeys(each["key"] for term in terms for each in term)]
        if not keys and "ReadWriteMany" in claim.spec.access_modes:
            return {}
        nodes = self._machines.by_name
        if node is not None:
            topologies = _topologies([nodes[node]], storage_class, keys)
        else:
            state = self._machines.version, storage_class.metadata.resource_version
            if self._topologies[0] != state:
                self._topologies = state, _topologies(nodes.values(), storage_class, keys)
            topologies = self._topologies[1]
        if not topologies:  # no node is in an allowed zone yet
            return {each["key"]: each["values"][0] for term in terms[:1] for each in term}
        self.zonal |= not keys
        self._next_zone += node is None
        return topologies[(self._next_zone - 1) % len(topologies)]

    def _expand(self, claim: PersistentVolumeClaim) -> None:
        volume = self._storage.volumes.get(claim.spec.volume_name)
        if volume is None:
            return
        capacity = {"storage": str(max(request_of(claim), capacity_of(volume)))}
        spec = {**spec_of(volume), "capacity": capacity}
        self._server.update(replace(volume, extra={**volume.extra, "spec": spec}), agent=RESIZER)
        expanded = replace(claim, status=replace(claim.status, capacity=capacity))
        self._server.update(expanded, subresource="status", agent=RESIZER)

    def _fail(self, claim: PersistentVolumeClaim, storage_class: OpenObject, why: str) -> None:
        """Emit an Event about a PVC whenever the reason for its failure changes."""
        key, class_name = object_key(claim), storage_class.metadata.name
        text = f'failed to provision volume with StorageClass "{class_name}": {why}'
        if self._failed.get(key) == text:
            return
        self._failed[key] = text
        name, now = self._names.next(claim.metadata.name), self._clock.timestamp()
        occurrence = Occurrence((), claim, "Warning", "ProvisioningFailed", text, name, now)
        with suppress(StatusError):  # the namespace is being deleted
            event = make_event(PROVISIONER, occurrence, EventLog(1, now, name))
            self._server.create(event, agent=PROVISIONER)

    def error_of(self, key: str) -> str:
        """Return why a PVC's volume could not be provisioned, or an empty string."""
        return self._failed.get(key, "")

    # ---- deleting and attaching

    def _on_volume(self, event: WatchEvent) -> None:
        for attachment, name in self._missing.items():
            if name == event.object.metadata.name:
                self._later(self._attach, attachment)
        volume = cast(OpenObject, event.object)
        if self.provisions and event.type != "DELETED" and _needs_deletion(volume):
            self._later(self._delete, volume.metadata.name)

    def _delete(self, name: str) -> None:
        if name in self._storage.volumes and _needs_deletion(self._storage.volumes[name]):
            with suppress(StatusError):
                self._server.delete(PERSISTENT_VOLUME, "", name, agent=PROVISIONER)

    def _on_attachment(self, event: WatchEvent) -> None:
        if self.attaches and event.type == "ADDED":
            self._later(self._attach, event.object.metadata.name)
        elif event.type == "DELETED":
            self._missing.pop(event.object.metadata.name, None)

    def _attach(self, name: str) -> None:
        with suppress(StatusError):  # it has been deleted
            attachment = self._server.get(VOLUME_ATTACHMENT, "", name)
            volume = value_at(attachment, "spec.source.persistentVolumeName")
            if volume and volume not in self._storage.volumes:
                self._missing[name] = volume
                return
            self._missing.pop(name, None)
            attached = replace(attachment, status={"attached": True})
            self._server.update(attached, subresource="status", agent=ATTACHER)


def _topologies(
    nodes: Iterable[Machine], storage_class: OpenObject, keys: list[str]
) -> list[Labels]:
    """Return the distinct topologies of the nodes that a class allows. The default key is zone."""
    found = dict.fromkeys(
        tuple((key, node.labels[key]) for key in keys or [ZONE] if key in node.labels)
        for node in nodes
        if allows(storage_class, node.labels)
    )
    return [dict(labels) for labels in found]


def _needs_volume(claim: PersistentVolumeClaim) -> bool:
    return not claim.spec.volume_name and STORAGE_PROVISIONER in claim.metadata.annotations


def _needs_expansion(claim: PersistentVolumeClaim) -> bool:
    size = claim.status.capacity.get("storage")
    return size is not None and is_bound(claim) and parse_quantity(size) < request_of(claim)


def _needs_deletion(volume: OpenObject) -> bool:
    return (
        phase_of(volume) == "Released"
        and spec_of(volume).get("persistentVolumeReclaimPolicy") == "Delete"
        and PROVISIONED_BY in volume.metadata.annotations
        and volume.metadata.deletion_timestamp is None
    )


def _new_volume(
    claim: PersistentVolumeClaim, storage_class: OpenObject, topology: Labels
) -> OpenObject:
    """Return the volume that a provisioner creates for a PVC."""
    name, provisioner = f"pvc-{claim.metadata.uid}", claim.metadata.annotations[STORAGE_PROVISIONER]
    expressions = [{"key": k, "operator": "In", "values": [v]} for k, v in topology.items()]
    affinity = {"required": {"nodeSelectorTerms": [{"matchExpressions": expressions}]}}
    spec: dict[str, Any] = {
        "capacity": {"storage": str(request_of(claim))},
        "accessModes": list(claim.spec.access_modes),
        "volumeMode": claim.spec.volume_mode,
        "storageClassName": storage_class.metadata.name,
        "volumeAttributesClassName": claim.spec.volume_attributes_class_name,
        "persistentVolumeReclaimPolicy": storage_class.extra.get("reclaimPolicy"),
        "mountOptions": storage_class.extra.get("mountOptions"),
        "csi": {"driver": provisioner.replace("/", ".").replace("_", "-"), "volumeHandle": name},
        "nodeAffinity": affinity if topology else None,
    }
    raw = {
        "apiVersion": "v1",
        "kind": "PersistentVolume",
        "metadata": {"name": name, "annotations": {PROVISIONED_BY: provisioner}},
        "spec": {field: value for field, value in spec.items() if value},
    }
    # With the name already in place, the volume counts as reserved by its creator.
    ref = {"namespace": claim.metadata.namespace, "name": claim.metadata.name}
    return bound_to(with_claim_ref(convert(raw, PERSISTENT_VOLUME), ref), claim)
