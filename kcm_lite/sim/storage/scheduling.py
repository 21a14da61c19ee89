"""Find the nodes on which a pod's PVCs can be used, and reserve volumes for those that wait.

See: the scheduler's plugins ``VolumeRestrictions``, ``VolumeBinding`` and ``VolumeZone``.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import partial
from typing import Any, NamedTuple

import msgspec

from kcm_lite.api.core import PersistentVolumeClaim, Pod
from kcm_lite.api.meta import Object, OpenObject
from kcm_lite.api.objects.storage import (
    NO_PROVISIONER,
    SELECTED_NODE,
    claim_class,
    claim_key_of,
    foreign_claim,
    pod_claims,
    request_of,
    spec_of,
    waits_for_consumer,
    with_annotations,
)
from kcm_lite.api.scheduling.volumes import bound_to, is_accessible, preference
from kcm_lite.api.selectors import Labels
from kcm_lite.sim.nodes.machines import Machines
from kcm_lite.sim.storage.state import BINDER, Storage, is_bound

UNBOUND_IMMEDIATE = "pod has unbound immediate PersistentVolumeClaims"

ZONE, REGION = "topology.kubernetes.io/zone", "topology.kubernetes.io/region"
TOPOLOGY_LABELS = {
    "failure-domain.beta.kubernetes.io/zone": ZONE,
    "failure-domain.beta.kubernetes.io/region": REGION,
    ZONE: ZONE,
    REGION: REGION,
}
"""The labels that tie a volume to a zone or region, and the current name of each."""

type Nodes = frozenset[str] | None
"""A set of node names, or None for all nodes."""


class Claims(NamedTuple):
    """The state of a pod's PVCs.

    Attributes:
        problem: Why the pod cannot run on any node, if that is the case.
        volumes: The volumes of the bound PVCs.
        delayed: The PVCs that wait for the pod's node to be chosen, the smallest first.
        exclusive: The keys of the ReadWriteOncePod PVCs.
        competes: Whether the outcome depends on volumes that are still unclaimed.
    """

    problem: str = ""
    volumes: Sequence[OpenObject] = ()
    delayed: Sequence[PersistentVolumeClaim] = ()
    exclusive: tuple[str, ...] = ()
    competes: bool = False


class VolumeDemands(NamedTuple):
    """What the current state of a pod's PVCs requires.

    Attributes:
        problem: Why the pod cannot run on any node, if that is the case.
        exclusive: The keys of the PVCs that no other pod may be using.
        affinity: The nodes that satisfy the node affinity of the bound volumes.
        bindable: The nodes on which the unbound PVCs can get volumes.
        nodes: The nodes in ``affinity`` and ``bindable`` that match the bound volumes' zone labels.
    """

    problem: str
    exclusive: tuple[str, ...]
    affinity: Nodes
    bindable: Nodes
    nodes: Nodes


def claims_of(storage: Storage, pod: Pod) -> Claims:
    """Look up the PVCs of a pod, leaving out those that are assumed to be bound."""
    volumes, delayed, exclusive = [], [], []
    missing, unusable, unbound, lost = [], [], [], []
    competes = False
    for name, source in pod_claims(pod):
        key, ephemeral = f"{pod.metadata.namespace}/{name}", "ephemeral" in source
        claim, assumed = storage.claims.get(key), storage.assumption(key, ephemeral=ephemeral)
        subject = f'persistentvolumeclaim "{name}"'
        if claim is None:
            if not assumed and ephemeral:
                unusable.append(f"waiting for ephemeral volume controller to create the {subject}")
            elif not assumed:
                missing.append(f"{subject} not found")
            continue
        if "ReadWriteOncePod" in claim.spec.access_modes:
            exclusive.append(key)
        volume = f'persistentvolume "{claim.spec.volume_name}"'
        if claim.status.phase == "Lost" and not assumed:
            unusable.append(f"{subject} bound to non-existent {volume}")
        elif claim.metadata.deletion_timestamp is not None:
            unusable.append(f"{subject} is being deleted")
        elif ephemeral and (why := foreign_claim(pod, claim)):
            unusable.append(why)
        elif not claim.spec.volume_name and waits_for_consumer(class_of(storage, claim)):
            delayed.append(claim)
        elif assumed:
            continue
        elif not is_bound(claim):
            unbound.append(UNBOUND_IMMEDIATE)
            competes |= bool(storage.missing_class(claim))  # assumed once no volume is left
        elif claim.spec.volume_name in storage.volumes:
            volumes.append(storage.volumes[claim.spec.volume_name])
        else:
            lost.append(f"{volume} not found")
    if problems := [*missing, *unusable, *unbound, *lost]:
        return Claims(problems[0], competes=competes)
    delayed = sorted({claim.metadata.name: claim for claim in delayed}.values(), key=request_of)
    return Claims("", volumes, delayed, tuple(exclusive), bool(delayed))


def class_of(storage: Storage, claim: PersistentVolumeClaim) -> OpenObject | None:
    """Return a PVC's StorageClass, if it exists."""
    return storage.classes.get(claim_class(claim)) if storage.classes else None


def allows(storage_class: OpenObject, labels: Labels) -> bool:
    """Return whether a class's ``allowedTopologies`` include a node with these labels."""
    terms = storage_class.extra.get("allowedTopologies")
    return not terms or any(_matches(t.get("matchLabelExpressions") or (), labels) for t in terms)


def _matches(expressions: Sequence[Mapping[str, Any]], labels: Labels) -> bool:
    return bool(expressions) and all(
        labels.get(each.get("key", "")) in (each.get("values") or ()) for each in expressions
    )


def zones_of(volume: OpenObject) -> dict[str, list[str]]:
    """Return the zones and regions in a volume's labels, by label."""
    labels = volume.metadata.labels
    return {key: labels[key].split("__") for key in TOPOLOGY_LABELS if key in labels}


def _in_zones(zones: Mapping[str, list[str]], labels: Labels) -> bool:
    """Return whether a node is in a volume's zones. A node without any such label always is."""
    return labels.keys().isdisjoint(TOPOLOGY_LABELS) or all(
        labels.get(key, labels.get(TOPOLOGY_LABELS[key])) in values for key, values in zones.items()
    )


def _common(sets: Iterable[Nodes]) -> Nodes:
    found: Nodes = None
    for each in sets:
        if each is not None and each is not found:
            found = each if found is None else found & each
    return found


class VolumeRules:
    """Translates PVCs into sets of nodes. Volumes with the same constraints share one set."""

    def __init__(self, storage: Storage, machines: Machines) -> None:
        self._storage, self._machines = storage, machines
        self._sets: dict[bytes, frozenset[str]] = {}
        self._version = -1

    def demands(self, claims: Claims) -> VolumeDemands | None:
        """Return where a pod can run, or None if its PVCs do not restrict it."""
        if not any(claims):
            return None
        affinity = _common(map(self._reach, claims.volumes))
        zones = _common(map(self._zones, claims.volumes))
        waits = claims.delayed and BINDER in self._storage.controllers
        bindable = self._bindable(claims.delayed) if waits else None
        nodes = _common((affinity, bindable, zones))
        return VolumeDemands(claims.problem, claims.exclusive, affinity, bindable, nodes)

    def nodes_for(self, volume: OpenObject) -> Nodes:
        """Return the nodes that satisfy a volume's node affinity and zone labels."""
        return _common((self._reach(volume), self._zones(volume)))

    def _reach(self, volume: OpenObject) -> Nodes:
        affinity = spec_of(volume).get("nodeAffinity")
        return self._where(affinity, partial(is_accessible, volume)) if affinity else None

    def _zones(self, volume: OpenObject) -> Nodes:
        zones = zones_of(volume)
        return self._where(zones, partial(_in_zones, zones)) if zones else None

    def _provisionable(self, claim: PersistentVolumeClaim) -> Nodes:
        """Return the nodes for which a PVC's volume can be provisioned."""
        storage_class = class_of(self._storage, claim)
        if storage_class is None or storage_class.extra.get("provisioner") == NO_PROVISIONER:
            return frozenset()
        terms = storage_class.extra.get("allowedTopologies")
        allowed = self._where(terms, partial(allows, storage_class)) if terms else None
        selected = claim.metadata.annotations.get(SELECTED_NODE)
        return allowed if selected is None else _common((frozenset([selected]), allowed))

    def _where(self, rule: object, test: Callable[[Labels], bool]) -> frozenset[str]:
        if self._version != self._machines.version:
            self._version = self._machines.version
            self._sets.clear()
        key = msgspec.json.encode(rule)
        if key not in self._sets:
            nodes = self._machines.by_name.values()
            self._sets[key] = frozenset(m.name for m in nodes if test(m.labels))
        return self._sets[key]

    def _bindable(self, claims: Sequence[PersistentVolumeClaim]) -> Nodes:
        """Return the nodes on which every PVC gets an existing volume or a new one."""
        offers = self._offers(claims)
        allowed = [self._provisionable(claim) for claim in claims]
        if not any(offers):
            return _common(allowed)
        return frozenset(
            node
            for node in self._machines.by_name
            if all(
                volume is not None or nodes is None or node in nodes
                for volume, nodes in zip(_assign(offers, node), allowed, strict=True)
            )
        )

    def _offers(self, claims: Sequence[PersistentVolumeClaim]) -> list[Offers]:
        out: list[Offers] = []
        for claim in claims:
            out.append({})
            if SELECTED_NODE in claim.metadata.annotations:
                continue
            for volume in self._storage.candidates(claim, len(claims)):
                nodes = self._reach(volume)
                for node in (ANY_NODE,) if nodes is None else nodes:
                    out[-1].setdefault(node, []).append(volume)
        return out

    def reservations(self, claims: Sequence[PersistentVolumeClaim], node: str) -> list[Object]:
        """Return the updates that make the binder and the provisioner serve PVCs on a node."""
        updates: list[Object] = []
        for claim, volume in zip(claims, _assign(self._offers(claims), node), strict=True):
            if volume is None and SELECTED_NODE not in claim.metadata.annotations:
                if (nodes := self._provisionable(claim)) is None or node in nodes:
                    updates.append(with_annotations(claim, {SELECTED_NODE: node}))
            elif volume is not None and not claim_key_of(volume):
                updates.append(bound_to(self._storage.volumes[volume.metadata.name], claim))
        return updates

    def is_reserved(self, claim: PersistentVolumeClaim) -> bool:
        """Return whether the scheduler's part in binding a PVC is done."""
        selected = SELECTED_NODE in claim.metadata.annotations
        return selected or bool(self._storage.reserved_for(claim))


ANY_NODE = ""
type Offers = dict[str, list[OpenObject]]
"""The volumes that suit a PVC, by the name of a node that can access them, or by `ANY_NODE`."""


def _assign(offers: Sequence[Offers], node: str) -> list[OpenObject | None]:
    """Give each PVC the smallest volume on a node that no earlier PVC has taken."""
    out: list[OpenObject | None] = []
    for offer in offers:
        here = (*offer.get(node, ()), *offer.get(ANY_NODE, ()))
        out.append(min((v for v in here if v not in out), key=preference, default=None))
    return out
