"""Invariants for node health, pod eviction and PodDisruptionBudgets."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from kcm_lite.api.core import Node, Pod
from kcm_lite.api.meta import Object
from kcm_lite.api.policy import PodDisruptionBudget
from kcm_lite.api.selectors import SelectorError, label_selector_as_selector
from kcm_lite.controllers.nodelifecycle.types import AGENT as NODE_LIFECYCLE
from kcm_lite.controllers.nodelifecycle.types import node_condition
from kcm_lite.controllers.podgc import AGENT as POD_GC
from kcm_lite.controllers.podgc import OUT_OF_SERVICE
from kcm_lite.controllers.tainteviction import AGENT as TAINT_EVICTION
from kcm_lite.controllers.tainteviction import no_execute_taints, stay
from kcm_lite.reconcile.podutil import is_pod_ready, is_pod_terminal
from kcm_lite.sim.checks.world import Rule, World
from kcm_lite.trace import ApiWrite


def _node(world: World, name: str) -> Node | None:
    found = (o for o in world.objects.values() if isinstance(o, Node))
    return next((node for node in found if node.metadata.name == name), None)


def _vouched(world: World, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    if w.agent == NODE_LIFECYCLE and _is_ready(w.new) and not _is_ready(w.old):
        assert w.new is not None
        yield w.new, "was declared ready without a heartbeat from its kubelet"


def _is_ready(node: Object | None) -> bool:
    ready = node_condition(node.status, "Ready") if isinstance(node, Node) else None
    return ready is not None and ready.status == "True"


def _evicted(world: World, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    if w.agent != TAINT_EVICTION or w.verb != "delete" or not isinstance(w.old, Pod):
        return
    node = _node(world, w.old.spec.node_name)
    taints = no_execute_taints(node)
    if taints and stay(taints, w.old.spec.tolerations) is None:
        yield w.old, f"was evicted from {w.old.spec.node_name}, whose taints it tolerates forever"


def _forced(world: World, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    old = w.old
    if w.agent != POD_GC or not isinstance(old, Pod) or is_pod_terminal(old):
        return
    node = _node(world, old.spec.node_name)
    if old.metadata.deletion_timestamp is not None and not old.spec.node_name:
        return
    if node is not None and not any(t.key == OUT_OF_SERVICE for t in node.spec.taints):
        yield old, f"was force-deleted although its node {old.spec.node_name} exists"


def _noted(world: World, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    old = w.old
    if w.subresource != "eviction" or not isinstance(old, Pod) or not is_pod_ready(old):
        return
    if old.metadata.deletion_timestamp is not None or old.status.phase != "Running":
        return
    for pdb in world.objects.values():
        if not isinstance(pdb, PodDisruptionBudget):
            continue
        if pdb.metadata.namespace != w.namespace or not _selects(pdb, old):
            continue
        if old.metadata.name not in pdb.status.disrupted_pods:
            yield old, f"was evicted without being recorded in {pdb.metadata.name}"


def _selects(pdb: PodDisruptionBudget, pod: Pod) -> bool:
    try:
        return label_selector_as_selector(pdb.spec.selector).matches(pod.metadata.labels)
    except SelectorError:
        return False


RULES: Mapping[str, tuple[str, Rule]] = {
    "vouched": ("the node controller never declares a node ready", _vouched),
    "evicted": ("no pod is evicted for taints that it tolerates forever", _evicted),
    "forced": ("a pod is never force-deleted while its node exists and is in service", _forced),
    "noted": ("a ready pod is evicted only if its PodDisruptionBudget allows it", _noted),
}
"""The description and check function of each invariant, by name."""
