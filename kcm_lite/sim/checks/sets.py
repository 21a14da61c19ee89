"""Invariants of the StatefulSet and DaemonSet controllers."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping
from typing import TypeVar

from kcm_lite.api.apps import DaemonSet, StatefulSet
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import Object
from kcm_lite.controllers.daemonset.manage import surge_count
from kcm_lite.controllers.daemonset.placement import target_node
from kcm_lite.controllers.daemonset.types import AGENT as DAEMON_SET
from kcm_lite.controllers.statefulset.identity import first_ordinal, ordinal, ordinals
from kcm_lite.controllers.statefulset.types import AGENT as STATEFUL_SET
from kcm_lite.sim.checks.world import LAG, Rule, World
from kcm_lite.trace import ApiWrite

O = TypeVar("O", bound=Object)  # noqa: E741 - an object


def _created(world: World, w: ApiWrite, agent: str, kind: type[O]) -> tuple[Pod, O] | None:
    """Return a newly created pod and its owner, unless the owner's spec has just changed."""
    if w.agent != agent or w.old is not None or not isinstance(w.new, Pod):
        return None
    owner = world.owner(w.new)
    if not isinstance(owner, kind):
        return None
    if w.t - world.changed.get(owner.metadata.uid, -math.inf) <= LAG:
        return None  # the sync may have used the previous spec
    return w.new, owner


def _numbered(world: World, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    found = _created(world, w, STATEFUL_SET, StatefulSet)
    if found is None:
        return
    pod, sts = found
    if ordinal(pod) not in ordinals(sts):
        last = first_ordinal(sts) + (sts.spec.replicas or 0) - 1
        yield sts, f"creates {pod.metadata.name}, although its highest ordinal is {last}"


def _in_order(world: World, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    found = _created(world, w, STATEFUL_SET, StatefulSet)
    if found is None:
        return
    pod, sts = found
    if sts.spec.pod_management_policy == "Parallel":
        return
    names = {
        world.objects[uid].metadata.name
        for uid in world.pods.get(sts.metadata.uid, ())
        if uid in world.objects
    }
    for number in range(first_ordinal(sts), ordinal(pod)):
        name = f"{sts.metadata.name}-{number}"
        if name not in names and w.t - world.left.get(sts.metadata.uid, -math.inf) > LAG:
            yield sts, f"creates {pod.metadata.name} while there is no {name}"
            return


def _one_a_node(world: World, w: ApiWrite) -> Iterator[tuple[Object, str]]:
    found = _created(world, w, DAEMON_SET, DaemonSet)
    if found is None:
        return
    pod, ds = found
    node, most = target_node(pod), 1 + (surge_count(ds, 1) > 0)
    others = [world.objects.get(uid) for uid in world.pods.get(ds.metadata.uid, ())]
    there = sum(isinstance(other, Pod) and target_node(other) == node for other in others)
    if there + 1 > most:
        yield ds, f"has {there + 1} active pods on {node}, maximum {most}"


RULES: Mapping[str, tuple[str, Rule]] = {
    "numbered": ("a StatefulSet creates pods only within its ordinal range", _numbered),
    "in order": ("an OrderedReady StatefulSet never skips an ordinal", _in_order),
    "one a node": ("a DaemonSet has one active pod per node, or two with surge", _one_a_node),
}
"""The description and check function of each invariant, by name."""
