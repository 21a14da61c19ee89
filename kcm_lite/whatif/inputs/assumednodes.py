"""Give the generated nodes the labels and resources that the running version of an upgrade needs.

That version runs today, so its cluster has such nodes. Workloads with conflicting requirements get
separate pools of nodes.
"""

import math
from collections.abc import Container, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace

from kcm_lite.api.apps import Deployment, StatefulSet
from kcm_lite.api.core import Pod, PodSpec
from kcm_lite.api.meta import Object
from kcm_lite.api.meta import replace as changed
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.scheduling.interpodaffinity import pod_terms
from kcm_lite.api.scheduling.nodeaffinity import label_demands, matches_node
from kcm_lite.api.scheduling.resources import pod_limits, pod_requests
from kcm_lite.api.scheduling.topologyspread import spreads
from kcm_lite.sim.actions.newpods import pod_template
from kcm_lite.sim.diagnosis.services import pod_from_template
from kcm_lite.sim.input.durations import START
from kcm_lite.sim.nodes.machines import node_object, own_labels
from kcm_lite.sim.nodes.shape import CAPACITY
from kcm_lite.sim.report.wording import first_names
from kcm_lite.sim.scenario.parse import MOST_NODES, Scenario
from kcm_lite.sim.scheduler.scoring import HOSTNAME

MAX_POOL_SIZE = 100

HEADROOM = 10
"""A node with an assumed resource has this many times what the whole running version requests."""

type Labels = Mapping[str, tuple[str, ...]]
"""The values of each label, which a pool's nodes get round-robin."""


@dataclass
class _Pool:
    labels: Labels
    users: list[PodSpec] = field(default_factory=list)


def with_assumed_nodes(scenario: Scenario, objects: Iterable[Object], *, fixed: bool) -> Scenario:
    """Return the scenario with nodes that suit the objects, and a note about them.

    Args:
        scenario: The scenario. The labels that the user has set take precedence.
        objects: The manifests of the running version.
        fixed: Whether the user has set the number of nodes.
    """
    given, workloads = scenario.node.labels, [*_workloads(objects)]
    own = scenario.node.labels_of(1)
    default = node_object(1, scenario=scenario.namespace, now=START).metadata.labels
    size = max([scenario.nodes, *(_nodes_needed(*pair, scenario.nodes) for pair in workloads)])

    def suits(labels: Labels, spec: PodSpec) -> bool:
        return matches_node(spec, "", {**default, **{k: v[0] for k, v in labels.items()}, **own})

    pools = [_Pool({k: (v,) for k, v in own_labels("").items() if k != HOSTNAME})]
    for pod, _ in workloads:
        needed = _labels_needed(pod, default, size)
        if not suits(needed, pod.spec):  # it names a node, or contradicts the user's labels
            continue
        for pool in (*pools, spare := _Pool({})):
            merged = {**needed, **pool.labels}
            if merged == pool.labels and suits(merged, pod.spec):
                pool.users += [pod.spec] if pod.spec.affinity else []
                break
            if all(suits(merged, spec) for spec in (pod.spec, *pool.users)):
                pool.labels, pool.users = merged, [*pool.users, pod.spec]
                pools += [spare] if pool is spare else []
                break
    values = {
        key: dict.fromkeys(value for pool in pools for value in pool.labels.get(key, ()))
        for key in dict.fromkeys(key for pool in pools for key in pool.labels if key not in given)
    }
    values = {key: found for key, found in values.items() if [*found] != [default.get(key)]}
    count = scenario.nodes if fixed else min(size * len(pools), MOST_NODES)
    resources = _resources_needed(workloads, count, scenario.node.allocatable)
    if not values and not resources and count == scenario.nodes:
        return scenario
    labels = {key: tuple(_values(pools, key, size)) for key in values}
    listed = ", ".join(f"{key}={first_names([*found], '|')}" for key, found in values.items())
    features = [f"the labels {listed}"] * bool(values) + [f"enough {name}" for name in resources]
    note = (
        f"assumed {count} nodes{' with ' * bool(features)}{' and '.join(features)}, which the "
        "running version needs; to change this, use --nodes, --node-label or Node manifests"
    )
    allocatable = {**resources, **scenario.node.allocatable}
    shape = changed(scenario.node, labels={**labels, **given}, allocatable=allocatable)
    return replace(scenario, nodes=count, node=shape, notes=(*scenario.notes, note))


def _resources_needed(
    workloads: Iterable[tuple[Pod, int]], nodes: int, given: Container[str]
) -> dict[str, str]:
    """Return an ample amount of each resource of which the default nodes have too little."""
    requests: dict[str, list[tuple[int, int]]] = {}
    for pod, replicas in workloads:
        # An extended resource usually has only a limit, which its request defaults to.
        extended = {k: v for k, v in pod_limits(pod.spec).items() if k not in CAPACITY}
        for name, amount in {**extended, **pod_requests(pod.spec)}.items():
            requests.setdefault(name, []).append((amount.milli_value(), replicas))
    found = {}
    for name, amounts in requests.items():
        total, own = sum(a * n for a, n in amounts), parse_quantity(CAPACITY.get(name, 0))
        if name not in given and max(total / (nodes or 1), max(amounts)[0]) > own.milli_value():
            found[name] = str(HEADROOM * math.ceil(total / 1000))
    return found


def _values(pools: list[_Pool], key: str, size: int) -> Iterator[str | None]:
    """Yield a label's value for each node. The pools take turns, so any node count covers them."""
    for index in range(size):
        for pool in pools:
            values = pool.labels.get(key) or (None,)
            yield values[index % len(values)]


def _workloads(objects: Iterable[Object]) -> Iterator[tuple[Pod, int]]:
    """Yield a pod of each workload, with its replica count."""
    for obj in objects:
        if isinstance(obj, Pod):
            yield obj, 1
        elif (template := pod_template(obj)) is not None:
            replicas = obj.spec.replicas if isinstance(obj, Deployment | StatefulSet) else 1
            yield pod_from_template(template, obj.metadata.namespace), replicas or 1


def _nodes_needed(pod: Pod, replicas: int, available: int) -> int:
    """Return how many nodes a workload needs for its anti-affinity and ``minDomains``."""
    apart = any(term.matches(pod, {}) for term in pod_terms(pod).apart)
    needed = replicas + 1 if apart and replicas > available else 1  # with room for a surge
    return min(max([needed, *(spread.min_domains for spread in spreads(pod))]), MAX_POOL_SIZE)


def _labels_needed(pod: Pod, default: Mapping[str, str], size: int) -> Labels:
    """Return the labels that a pod selects, and those of the topologies that it is placed by."""
    terms, constraints = pod_terms(pod), spreads(pod)
    keys = [term.topology_key for term in terms.near] + [c.topology_key for c in constraints]
    keys = [key for key in keys if key not in default]  # one domain is enough for these
    keys += [term.topology_key for term in terms.apart]
    keys += [spread.topology_key for spread in constraints if spread.min_domains > 1]
    labels = dict.fromkeys(keys, tuple(f"domain-{number}" for number in range(1, size + 1)))
    for key, operator, values in reversed([*label_demands(pod.spec)]):  # the first term decides
        if operator == "In" and values:
            labels[key] = (default[key],) if default.get(key) in values else values
        elif operator == "Exists" and key not in default:
            labels.setdefault(key, ("true",))
    return {key: values for key, values in labels.items() if key != HOSTNAME}
