"""Which of the feasible nodes a pod gets."""

import random
from collections import Counter

import pytest

from kcm_lite.api.core import Pod
from kcm_lite.api.meta import ObjectMeta
from kcm_lite.api.selectors import selector_from_set
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.kubelet.podstatus import PodState
from kcm_lite.sim.nodes.shape import NodeShape
from kcm_lite.sim.scheduler import occupancy as _occupancy
from kcm_lite.sim.scheduler import ranking as _ranking
from kcm_lite.sim.scheduler import scheduler as _scheduler
from kcm_lite.sim.scheduler.filters import filter_by_node, first_failure
from kcm_lite.sim.scheduler.occupancy import Occupancy
from kcm_lite.sim.scheduler.scoring import (
    Candidate,
    node_traits,
    preferences_of,
    resource_score,
    scores,
)
from kcm_lite.sim.scheduler.siblings import Siblings
from tests.support.manifests import deployment, manifest, workload
from tests.support.placement import (
    APPS,
    REQUIRED,
    SOFT_TAINT,
    ZONE,
    best_nodes,
    cluster_with,
    node,
    pod,
    prefers,
    prefers_nodes,
    priority_class,
    random_node,
    random_rules,
    service,
    spread,
    term,
)
from tests.support.trials import trials

NODES = [node("a", "1"), node("b", "1"), node("x", "2"), node("y", "2", disk="ssd")]
NAMED = [{"matchFields": [{"key": "metadata.name", "operator": "In", "values": [n]}]} for n in "ax"]
CASES = {
    "no preference": ([pod()], "abxy"),
    "the emptiest node": ([pod("p", "a", cpu="2"), pod("q", "x", memory="4Gi"), pod()], "by"),
    "a Service spreads over zones": ([service(), pod("p", "a"), pod()], "xy"),
    "a Service spreads over nodes": ([service(), pod("p", "a"), pod("q", "x"), pod()], "by"),
    "own constraints replace the defaults": (
        [service(), pod("p", "a"), pod(topologySpreadConstraints=[spread("red")])],
        "bxy",
    ),
    "a node without the topology key is last": (
        [pod("p", "y"), pod(topologySpreadConstraints=[spread("red", "disk")])],
        "y",
    ),
    "node affinity": ([pod("p", "y"), pod(affinity=prefers_nodes("disk", "ssd"))], "y"),
    "pod affinity": ([pod("p", "a", "blue"), pod(affinity=prefers("blue"))], "a"),
    "pod anti-affinity": ([pod("p", "a"), pod(affinity=prefers("red", ZONE, -1))], "xy"),
    "an existing pod repels": ([pod("p", "x", affinity=prefers("red", ZONE, -1)), pod()], "ab"),
    "an existing pod attracts": ([pod("p", "x", affinity=prefers("red")), pod()], "x"),
    "an existing pod's required affinity attracts": (
        [pod("p", "x", affinity={"podAffinity": {REQUIRED: [term("red")]}}), pod()],
        "x",
    ),
    "named nodes are scored": (
        [pod("p", "a"), pod(affinity={"nodeAffinity": {REQUIRED: {"nodeSelectorTerms": NAMED}}})],
        "x",
    ),
}


@pytest.mark.parametrize("case", CASES)
def test_the_best_nodes(case):
    objects, best = CASES[case]
    assert best_nodes(cluster_with(*NODES, *objects)) == set(best)


@pytest.mark.parametrize(("tolerations", "best"), [([], "b"), ([{"operator": "Exists"}], "a")])
def test_a_prefer_no_schedule_taint_outweighs_free_resources(tolerations, best):
    nodes = node("a", taints=[SOFT_TAINT]), node("b")
    cluster = cluster_with(*nodes, pod("p", "b", cpu="3"), pod(tolerations=tolerations))
    assert best_nodes(cluster) == {best}


@pytest.mark.parametrize(("cpu", "memory", "best"), [("1", "0", "b"), ("0", "2Gi", "a")])
def test_a_pod_goes_where_it_evens_out_cpu_and_memory(cpu, memory, best):
    existing = pod("p", "a", cpu="2", memory="0"), pod("q", "b", cpu="0", memory="4Gi")
    cluster = cluster_with(node("a"), node("b"), *existing, pod(cpu=cpu, memory=memory))
    assert best_nodes(cluster) == {best}


@pytest.mark.parametrize("kind", ["ReplicaSet", "StatefulSet"])
def test_a_replacement_goes_to_the_node_without_a_sibling(kind):
    cluster = Cluster(3)
    cluster.apply(workload(kind, replicas=3))
    cluster.run_for(20)
    (middle,) = (p for p in cluster.objects(Pod) if p.spec.node_name == "node-2")
    cluster.delete(f"pod/{middle.metadata.name}")
    cluster.run_for(20)
    assert sorted(p.spec.node_name for p in cluster.objects(Pod)) == ["node-1", "node-2", "node-3"]


def test_the_work_per_pod_does_not_grow_with_the_cluster(monkeypatch):
    calls, resources = Counter(), _ranking.Ranking._resources

    def counted(ranking, machine):
        calls[machine.name] += 1
        return resources(ranking, machine)

    monkeypatch.setattr(_ranking.Ranking, "_resources", counted)
    cluster = Cluster(60, qps=0, node=NodeShape(labels={ZONE: ("a", "b", "c")}))
    cluster.apply([service("web"), deployment(180)])
    cluster.run_for(5)
    assert set(Counter(p.spec.node_name for p in cluster.objects(Pod)).values()) == {3}
    assert 180 <= calls.total() <= 60 + 180


def recount(cluster):
    occupancy = Occupancy(cluster.machines)
    for seen in cluster.kubelets.pods.values():
        copy = PodState(seen.pod, seen.index, seen.behaviour, demands=seen.demands)
        if seen.place is not None:
            occupancy.add(copy)
        elif not seen.pod.spec.node_name:
            occupancy.nominate(copy, seen.pod.status.nominated_node_name)
    occupancy.refresh()
    return occupancy


def plain_pick(cluster, new, demands, turn):
    """Count all pods anew, then filter and score every node by itself."""
    occupancy = recount(cluster)
    nodes = [m for m in cluster.machines.by_name.values() if not filter_by_node(m, demands)]
    candidates = [
        Candidate(
            m.name,
            [i],
            node_traits(m, new.spec),
            resource_score(m, occupancy.place(m.name), demands),
        )
        for i, m in enumerate(nodes)
        if not first_failure(occupancy, m, new, demands)
    ]
    if not candidates:
        return None
    if any(c.node == new.status.nominated_node_name for c in candidates):
        return new.status.nominated_node_name
    totals = scores(candidates, preferences_of(occupancy, Siblings(cluster.server), new))
    best = [c for c, total in zip(candidates, totals, strict=True) if total == max(totals)]
    return min(best, key=lambda c: (c.positions[0] - turn) % len(nodes)).node


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(trials(12, full=40)))
def test_the_incremental_choice_equals_the_plain_computation(seed, monkeypatch):
    rng = random.Random(seed)
    if seed % 4 == 0:
        monkeypatch.setattr(_occupancy, "MAX_LOG_LENGTH", 4)
        monkeypatch.setattr(_occupancy, "MAX_TALLIES", 5)
        monkeypatch.setattr(_scheduler, "MAX_RANKINGS", 2)
    nodes = [random_node(rng, f"n{i}") for i in range(10)]
    cluster = cluster_with(*nodes, priority_class("high", 1))
    scheduler, picks = cluster.kubelets.scheduler, []
    pick, diagnose = scheduler.pick, scheduler.diagnose

    def checked(new, forced, demands):
        expected = plain_pick(cluster, new, demands, scheduler.turn)
        picks.append((pick(new, forced, demands), expected))
        return picks[-1][0]

    def checked_diagnosis(new, forced, demands):
        diagnosis = diagnose(new, forced, demands)
        plain = _scheduler.Scheduler(cluster.machines, recount(cluster)).diagnose(new, forced)
        assert diagnosis[:2] == plain[:2]
        return diagnosis

    monkeypatch.setattr(scheduler, "pick", checked)
    monkeypatch.setattr(scheduler, "diagnose", checked_diagnosis)
    templates = [
        {"app": rng.choice(APPS), "cpu": rng.choice(["", "500m", "2"]), **random_rules(rng)}
        for _ in range(4)
    ]
    templates[0] |= {"priorityClassName": "high", "cpu": "3"}
    for step in range(70):
        pods, dice = cluster.objects(Pod), rng.random()
        if dice < 0.75 or not pods:
            cluster.apply(pod(f"p{step}", **rng.choice(templates)))
        elif dice < 0.85:
            cluster.delete(f"pod/{rng.choice(pods).metadata.name}")
        elif dice < 0.92:
            labels = {"app": rng.choice(APPS)}
            cluster.patch(f"pod/{rng.choice(pods).metadata.name}", {"metadata": {"labels": labels}})
        elif dice < 0.96:
            cluster.apply(service(rng.choice(APPS)))
        else:
            labels = {rng.choice([ZONE, "disk"]): rng.choice(["a", "hdd", None])}
            cluster.patch(f"node/n{rng.randrange(10)}", {"metadata": {"labels": labels}})
        cluster.run_for(0.3)
    assert len(picks) > 30
    assert [got for got, _ in picks] == [expected for _, expected in picks]


def test_the_index_of_services_finds_all_that_select_a_pod():
    rng, cluster, selectors = random.Random(0), Cluster(controllers=()), {}
    siblings = Siblings(cluster.server)

    def labels():
        return {key: rng.choice("xy") for key in rng.sample("abc", rng.randint(1, 3))}

    for _ in range(200):
        name = f"s{rng.randrange(5)}"
        if selectors.pop(name, None):
            cluster.delete(f"service/{name}")
        if rng.random() < 0.8:
            selectors[name] = labels()
            spec = {"selector": selectors[name], "ports": [{"port": 80}]}
            cluster.apply(manifest("v1", "Service", name, spec=spec))
        own = labels()
        matching = (s for s in selectors.values() if s.items() <= own.items())
        expected = selector_from_set({k: v for s in matching for k, v in s.items()})
        new = Pod(metadata=ObjectMeta(namespace="default", labels=own))
        assert set(siblings.selector(new).requirements) == set(expected.requirements or ())
