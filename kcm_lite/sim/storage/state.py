"""Index a cluster's PVCs, volumes and StorageClasses, and decide which of them count.

Manifests often rely on storage that is managed elsewhere. A PVC is therefore assumed to be bound
and usable on every node, unless the cluster has what it takes to bind it.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from itertools import islice
from typing import Any, cast

import msgspec

from kcm_lite.api.codec.serial import convert
from kcm_lite.api.core import PersistentVolumeClaim
from kcm_lite.api.meta import Object, OpenObject, object_key, replace
from kcm_lite.api.objects.storage import (
    BETA_STORAGE_CLASS,
    BIND_COMPLETED,
    CSI_DRIVER,
    PERSISTENT_VOLUME,
    PROVISIONED_BY,
    STORAGE_CLASS,
    STORAGE_PROVISIONER,
    VOLUME_ATTACHMENT,
    claim_class,
    claim_key_of,
    default_class,
    phase_of,
    spec_of,
    volume_class,
)
from kcm_lite.api.request import WatchEvent
from kcm_lite.api.scheduling.volumes import is_candidate
from kcm_lite.apiserver.server import APIServer
from kcm_lite.sim.manifests.reading import Inert, Loaded

BINDER = "persistentvolume-binder-controller"
ATTACH_DETACH = "persistentvolume-attach-detach-controller"
EPHEMERAL = "ephemeral-volume-controller"

DEFAULT = "a default StorageClass exists"
"""The assumption about a PVC that names no class."""
BOUND = "volume claims are bound"
"""The assumption about a PVC that no controller is there to create or bind."""

VOLUMES, CLASSES = "volumes", "classes"
"""Listeners get these instead of a PVC's key when an unclaimed volume or a StorageClass changes."""

_MATCHED = ("capacity", "accessModes", "volumeMode", "nodeAffinity", "volumeAttributesClassName")


def is_bound(claim: PersistentVolumeClaim) -> bool:
    """Return whether the binder has finished binding a PVC."""
    return bool(claim.spec.volume_name) and BIND_COMPLETED in claim.metadata.annotations


class Storage:
    """The storage objects of a cluster, by key.

    Args:
        strict: Assume no object, as in a real cluster.

    Attributes:
        controllers: The controllers that are known to run. Pods wait only for these. A controller
            in another process is added when it first acts.
        on_change: Called with the key of a PVC after it or its volume has changed, or with
            `VOLUMES` or `CLASSES`.
    """

    def __init__(self, server: APIServer, *, strict: bool = False) -> None:
        def table(kind: type[Object]) -> Mapping[str, Any]:
            return server.store.tables[kind].objects

        self.claims: Mapping[str, PersistentVolumeClaim] = table(PersistentVolumeClaim)
        self.volumes: Mapping[str, OpenObject] = table(PERSISTENT_VOLUME)
        self.classes: Mapping[str, OpenObject] = table(STORAGE_CLASS)
        self.drivers: Mapping[str, OpenObject] = table(CSI_DRIVER)
        self.strict = strict
        self.controllers: set[str] = set()
        self.on_change: list[Callable[[str], None]] = []
        self._mentioned: set[tuple[str, str]] = set()  # by kind and key: never assumed to exist
        self._has_default = False
        self._indexed: dict[str, OpenObject] = {}
        self._reserved: dict[str, dict[str, OpenObject]] = {}  # by PVC and name
        self._unclaimed: dict[str, dict[bytes, dict[str, OpenObject]]] = {}  # by class and shape
        server.subscribe(PersistentVolumeClaim, self._on_claim)
        server.subscribe(PERSISTENT_VOLUME, self._on_volume)
        server.subscribe(STORAGE_CLASS, self._on_class)
        server.subscribe(VOLUME_ATTACHMENT, self._on_attachment)

    # ---- assumptions

    def expect(self, objects: Iterable[Loaded]) -> None:
        """Stop assuming that the given objects exist, because they will be created later."""
        for obj in objects:
            if isinstance(obj, PersistentVolumeClaim):
                self._mention(obj)
            elif isinstance(obj, Inert):
                for kind in (PERSISTENT_VOLUME, STORAGE_CLASS):
                    if (obj.api_version, obj.kind) == (kind.API_VERSION, kind.KIND):
                        self._mention(convert(obj.raw, kind))

    def _mention(self, obj: Object) -> None:
        if self.strict:
            return
        self._mentioned.add((obj.KIND, object_key(obj)))
        if isinstance(obj, STORAGE_CLASS):
            self._has_default |= default_class([obj]) is not None
        elif isinstance(obj, PERSISTENT_VOLUME) and PROVISIONED_BY not in obj.metadata.annotations:
            # Volumes that are created by hand often name a class that has no object.
            self._mentioned.add((STORAGE_CLASS.KIND, volume_class(obj)))

    def assumption(
        self, key: str, *, ephemeral: bool = False, former: PersistentVolumeClaim | None = None
    ) -> str:
        """Return what is assumed about a PVC, or an empty string if its actual state counts.

        The result is `DEFAULT`, `BOUND`, or the ``Kind/name`` of an object that is missing.

        Args:
            former: The PVC to judge if it has been deleted.
        """
        claim = self.claims.get(key, former)
        if claim is None and ephemeral:
            return "" if EPHEMERAL in self.controllers else BOUND
        if claim is None:
            return self._missing(PersistentVolumeClaim.KIND, key)
        if BINDER not in self.controllers and not is_bound(claim):
            return BOUND
        if claim.spec.volume_name:
            return self._missing(PERSISTENT_VOLUME.KIND, claim.spec.volume_name)
        missing = self.missing_class(claim)
        return "" if missing and self.volumes and any(self.candidates(claim)) else missing

    def missing_class(self, claim: PersistentVolumeClaim) -> str:
        """Return the `assumption` that applies to an unbound PVC if no volume suits it."""
        annotated = BETA_STORAGE_CLASS in claim.metadata.annotations
        if claim.spec.storage_class_name is None and not annotated:
            return "" if self.strict or self._has_default else DEFAULT
        missing = self._missing(STORAGE_CLASS.KIND, claim_class(claim))
        return BOUND if missing and not claim_class(claim) else missing

    def _missing(self, kind: str, key: str) -> str:
        known = self.strict or (kind, key) in self._mentioned
        return "" if known else f"{kind}/{key.rpartition('/')[2]}"

    # ---- volumes

    def reserved_for(self, claim: PersistentVolumeClaim) -> list[OpenObject]:
        """Return the suitable volumes whose ``claimRef`` names a PVC."""
        named = self._reserved.get(object_key(claim), {}).values()
        return [volume for volume in named if is_candidate(volume, claim)]

    def candidates(self, claim: PersistentVolumeClaim, each: int = 1) -> Iterator[OpenObject]:
        """Yield the volumes that suit a PVC, but only ``each`` of any that are interchangeable."""
        if reserved := self.reserved_for(claim):
            yield from reserved
            return
        for alike in self._unclaimed.get(claim_class(claim), {}).values():
            yield from (v for v in islice(alike.values(), each) if is_candidate(v, claim))

    def unclaimed(self, class_name: str) -> Iterator[OpenObject]:
        """Yield the volumes of a class that have no ``claimRef``."""
        for alike in self._unclaimed.get(class_name, {}).values():
            yield from alike.values()

    def _groups(self, volume: OpenObject) -> tuple[dict[Any, dict[str, OpenObject]], str | bytes]:
        """Return the index that a volume belongs in, and its key there."""
        if claim := claim_key_of(volume):
            return self._reserved, claim
        spec = spec_of(volume)
        shape = msgspec.json.encode([volume.metadata.labels, *map(spec.get, _MATCHED)])
        return self._unclaimed.setdefault(volume_class(volume), {}), shape

    # ---- watch events

    def _on_volume(self, event: WatchEvent) -> None:
        volume = cast(OpenObject, event.object)
        name, phase = volume.metadata.name, phase_of(volume)
        self._mention(volume)
        if (old := self._indexed.pop(name, None)) is not None:
            index, key = self._groups(old)
            del index[key][name]
            if not index[key]:
                del index[key]
            if phase != phase_of(old):
                self.controllers.add(BINDER)
        if event.type != "DELETED":
            self._indexed[name] = volume
            index, key = self._groups(volume)
            # In a real cluster, the volumes were there before the workloads that come with them.
            new = phase in ("", "Pending")
            listed = replace(volume, status={"phase": "Available"}) if new else volume
            index.setdefault(key, {})[name] = listed
        for claim in dict.fromkeys(claim_key_of(v) for v in (old, volume) if v is not None):
            self._notify(claim or VOLUMES)

    def _on_claim(self, event: WatchEvent) -> None:
        claim = event.object
        if event.type == "DELETED":
            self._mention(claim)
        elif event.type == "MODIFIED" and STORAGE_PROVISIONER in claim.metadata.annotations:
            self.controllers.add(BINDER)
        self._notify(object_key(claim))

    def _notify(self, key: str) -> None:
        for listener in self.on_change:
            listener(key)

    def _on_class(self, event: WatchEvent) -> None:
        self._mention(event.object)
        self._notify(CLASSES)

    def _on_attachment(self, event: WatchEvent) -> None:
        if self.strict:  # only a served cluster can have a controller in another process
            self.controllers.add(ATTACH_DETACH)
