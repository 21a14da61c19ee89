"""Explain why pods are unschedulable at the end of a run, and suggest fixes."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from kcm_lite.api.core import Node, Pod, PodSpec, Taint
from kcm_lite.api.scheduling.interpodaffinity import pod_terms
from kcm_lite.api.scheduling.nodeaffinity import label_demands, named_nodes, requirement
from kcm_lite.api.scheduling.resources import pod_requests
from kcm_lite.api.scheduling.taints import untolerated
from kcm_lite.api.scheduling.topologyspread import spreads
from kcm_lite.api.selectors import Selector, SelectorError
from kcm_lite.sim.cluster import Cluster

MOST_NAMES, MOST_HINTS = 3, 4
FLAGS = {"cpu": "--node-cpu", "memory": "--node-memory", "pods": "--node-pods"}
USUAL_PODS = 110
"""The kubelet's default limit on pods per node."""


class Unplaced(NamedTuple):
    """Pods that are unschedulable for the same reason.

    Attributes:
        pods: The pod names.
        why: The scheduler's message.
        hints: Suggested fixes, one per line.
    """

    pods: tuple[str, ...]
    why: str
    hints: tuple[str, ...]

    def lines(self) -> list[str]:
        """Format the reason and hints as lines of text."""
        more = ", ..." if len(self.pods) > MOST_NAMES else ""
        names = ", ".join(self.pods[:MOST_NAMES]) + more
        count = f"{len(self.pods)} {'pod' if len(self.pods) == 1 else 'pods'}"
        return [f"cannot schedule {count} ({names}): {self.why}", *(f"  {h}" for h in self.hints)]


def unplaced(cluster: Cluster) -> list[Unplaced]:
    """Return the unschedulable pods, grouped by reason."""
    nodes = cluster.objects(Node)
    there = {node.metadata.name for node in nodes}
    groups: dict[tuple[str, tuple[str, ...]], list[str]] = {}
    for pod in cluster.objects(Pod, namespace=""):
        name = pod.spec.node_name
        if name and name not in there and pod.status.phase == "Pending":
            why = f"spec.nodeName refers to node {name}, which does not exist"
            groups.setdefault((why, ()), []).append(pod.metadata.name)
        elif not name and (why := _why(pod)):
            hints = tuple(dict.fromkeys(_hints(pod, why, nodes)))[:MOST_HINTS]
            groups.setdefault((why, hints), []).append(pod.metadata.name)
    return [Unplaced(tuple(names), why, hints) for (why, hints), names in groups.items()]


def _why(pod: Pod) -> str:
    for condition in pod.status.conditions:
        if condition.type == "PodScheduled" and condition.status == "False":
            if condition.reason == "SchedulingGated":
                gates = ", ".join(str(gate.get("name")) for gate in pod.spec.scheduling_gates)
                return f"blocked by scheduling gates: {gates}"
            return condition.message.partition(" preemption:")[0]
    return ""


def _hints(pod: Pod, why: str, nodes: tuple[Node, ...]) -> Iterator[str]:
    spec = pod.spec
    if not nodes:
        return
    yield from _names(spec, nodes)
    yield from _labels(spec, nodes)
    if "taint" in why:
        yield from _taints(spec, nodes)
    if "anti-affinity" in why or "topology spread" in why:
        yield from _domains(pod, nodes)
    yield from _sizes(spec, why, nodes)


def _names(spec: PodSpec, nodes: tuple[Node, ...]) -> Iterator[str]:
    there = {node.metadata.name for node in nodes}
    for name in named_nodes(spec) or ():
        if name not in there:
            yield f"node {name} does not exist"


def _labels(spec: PodSpec, nodes: tuple[Node, ...]) -> Iterator[str]:
    """Yield a hint for each required label that no node has."""
    for key, operator, values in label_demands(spec):
        try:
            test = Selector((requirement({"key": key, "operator": operator, "values": values}),))
        except SelectorError:
            continue
        if operator not in ("In", "Exists") or any(test.matches(n.metadata.labels) for n in nodes):
            continue
        label = f"{key}={values[0]}" if values and values[0] else key
        flag = f"--node-label {key}={values[0] if values else ''}"
        yield f"no node has the label {label}; add it to all nodes with {flag}"


def _taints(spec: PodSpec, nodes: tuple[Node, ...]) -> Iterator[str]:
    """Yield a hint for each taint that the pod does not tolerate."""
    found: dict[str, list[str]] = {}
    for node in nodes:
        taint = untolerated(node.spec.taints, spec.tolerations)
        if taint is not None:
            found.setdefault(_text(taint), []).append(node.metadata.name)
    for taint_text, names in found.items():
        more = ", ..." if len(names) > MOST_NAMES else ""
        yield f"no toleration for the taint {taint_text} on {', '.join(names[:MOST_NAMES])}{more}"


def _domains(pod: Pod, nodes: tuple[Node, ...]) -> Iterator[str]:
    """Yield a hint for each topology key that has too few domains to spread pods across."""
    keys = [term.topology_key for term in pod_terms(pod).apart]
    keys += [spread.topology_key for spread in spreads(pod)]
    for key in dict.fromkeys(keys):
        values = {node.metadata.labels.get(key) for node in nodes}
        if values == {None}:
            yield f"no node has the label {key}; add it with --node-label {key}=a,b,c"
        elif len(values) == 1 and len(nodes) > 1:
            yield f"all nodes have the same {key}; vary it with --node-label {key}=a,b,c"


def _text(taint: Taint) -> str:
    return f"{taint.key}{'=' if taint.value else ''}{taint.value}:{taint.effect}"


def _sizes(spec: PodSpec, why: str, nodes: tuple[Node, ...]) -> Iterator[str]:
    """Compare the pod's requests with node capacity for each insufficient resource."""
    requests = {name: str(amount) for name, amount in pod_requests(spec).items()}
    short = [name for name in requests if f"Insufficient {name}" in why]
    if "Too many pods" in why:
        short.append("pods")
    if not short:
        return
    asked = ", ".join(f"{name} {requests[name]}" for name in short if name in requests)
    sizes = dict.fromkeys(_listed(node.status.allocatable, short) for node in nodes)
    has = "; ".join([*sizes][:MOST_NAMES]) + ("; ..." if len(sizes) > MOST_NAMES else "")
    who = "each node has" if len(sizes) == 1 else "the nodes have"
    flags = ", ".join(FLAGS[name] for name in short if name in FLAGS)
    change = f"{flags} or " if flags else ""
    yield (
        f"{f'each pod requests {asked}, ' if asked else ''}{who} {has} "
        f"(change this with {change}Node manifests)"
    )


def _listed(allocatable: Mapping[str, Any], names: list[str]) -> str:
    amounts = {name: allocatable.get(name) for name in names}
    return ", ".join(f"{n} {a}" if a is not None else f"no {n}" for n, a in amounts.items())


def crowded(cluster: Cluster) -> list[str]:
    """Return a warning if the fullest node exceeds the kubelet's default pod limit."""
    places = cluster.kubelets.scheduler.occupancy.places
    name = max(places, key=lambda n: len(places[n].pods), default="")
    count = len(places[name].pods) if name else 0
    machine = cluster.machines.by_name.get(name)
    if machine is None or count <= USUAL_PODS or machine.allocatable.get("pods", 0) < 10**6:
        return []
    return [
        f"{name} runs {count} pods; the kubelet's default limit is {USUAL_PODS} "
        f"(--node-pods {USUAL_PODS} sets that limit)"
    ]
