"""Where pods go: upstream's filters, the turn among fit nodes, and pods that fit nowhere."""

from collections.abc import Iterable, Mapping
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kcm_lite import workload
from kcm_lite.api.codec.serial import decode
from kcm_lite.api.core import Event, Node, Pod
from kcm_lite.api.meta import replace
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.scheduler.filters import NOT_NAMED, FilterFailure, first_failure
from kcm_lite.sim.scheduler.podinfo import demands_of
from tests.support.library import cluster_after
from tests.support.workloads import condition_reasons

ZONES = {"a": {"zone": "1"}, "b": {"zone": "1"}, "x": {"zone": "2"}, "y": {"zone": "2"}}
"""Four nodes in two zones; each also has the label ``node`` with its name."""


def node(name: str, labels: Mapping[str, str] = {}, **spec: Any) -> Node:
    has = {"cpu": "4", "memory": "8Gi", "pods": 10, **spec.pop("has", {})}
    made = decode(
        {
            "apiVersion": "v1",
            "kind": "Node",
            "metadata": {"name": name, "labels": {"node": name, **labels}},
            "spec": spec,
            "status": {"capacity": has, "conditions": [{"type": "Ready", "status": "True"}]},
        }
    )
    assert isinstance(made, Node)
    return made


def pod(name: str = "new", on: str = "", labels: str = "foo", **spec: Any) -> Pod:
    """A pod; ``labels`` are keys without values."""
    meta = {"name": name, "labels": dict.fromkeys(labels.split(), "")}
    meta["namespace"] = spec.pop("namespace", "default")
    container = {"name": "c", "image": "app:1", **spec.pop("container", {})}
    spec = {"containers": [container], "nodeName": on, **spec}
    made = decode({"apiVersion": "v1", "kind": "Pod", "metadata": meta, "spec": spec})
    assert isinstance(made, Pod)
    return made


def cluster(nodes: Iterable[Node], pods: Iterable[Pod] = ()) -> Cluster:
    made = Cluster(0, controllers=())
    for each in (*nodes, *pods):
        made.create(each)
    return made


def zones() -> list[Node]:
    return [node(name, labels) for name, labels in ZONES.items()]


def obstacles(made: Cluster, new: Pod) -> dict[str, FilterFailure | None]:
    """Return the reasons why a pod does not fit each node, by node name."""
    demands, occupancy = demands_of(new.spec), made.kubelets.scheduler.occupancy
    occupancy.refresh()
    return {
        machine.name: first_failure(occupancy, machine, new, demands)
        if demands.names is None or machine.name in demands.names
        else FilterFailure((NOT_NAMED,), True)
        for machine in made.machines.by_name.values()
    }


def fit(made: Cluster, new: Pod) -> str:
    """Return the names of the nodes that a pod fits on."""
    found = obstacles(made, new)
    return " ".join(name for name, obstacle in found.items() if obstacle is None)


def on(where: str, labels: str = "foo", **spec: Any) -> list[Pod]:
    """Pods on the nodes that ``where`` names, a letter each."""
    return [pod(f"{labels[:1]}{i}", name, labels, **spec) for i, name in enumerate(where)]


# --- spread


def spread(key: str = "zone", skew: int = 1, select: str = "foo", **more: Any) -> dict[str, Any]:
    selector = {"matchExpressions": [{"key": select, "operator": "Exists"}]}
    return {
        "maxSkew": skew,
        "topologyKey": key,
        "whenUnsatisfiable": "DoNotSchedule",
        "labelSelector": selector,
        **more,
    }


@pytest.mark.parametrize(
    ("there", "constraints", "fits"),
    [
        ("", [spread()], "a b x y"),
        ("aabyyy", [spread()], "a b x y"),
        ("xy", [spread()], "a b"),
        ("xy", [spread(labelSelector=None)], "a b x y"),
        ("xy", [spread(labelSelector={})], "a b x y"),
        ("aabyyy", [spread("node")], "x"),
        ("aabyyy", [spread("node", 2)], "b x"),
        ("aabyyy", [spread("rack")], ""),
        ("aabyyy", [spread(), spread("node")], "x"),
        ("aabyyyy", [spread(), spread("node")], ""),
        ("aabbx", [spread("node", 2, minDomains=5)], "x y"),
        ("aabbx", [spread("node", 2, minDomains=4)], "x y"),
        ("aabbxy", [spread("node", 2, minDomains=4)], "a b x y"),
        ("aby", [spread("zone", 2, minDomains=3)], "x y"),
        ("aby", [spread("zone", 2, minDomains=1)], "a b x y"),
    ],
)
def test_pods_spread(there: str, constraints: list[dict[str, Any]], fits: str) -> None:
    made = cluster(zones(), on(there))
    assert fit(made, pod(topologySpreadConstraints=constraints)) == fits


def test_a_pod_that_is_not_counted_itself_may_join_a_fuller_domain() -> None:
    made = cluster(zones(), on("aabyyy"))
    assert fit(made, pod(labels="bar", topologySpreadConstraints=[spread("node")])) == "b x"


def test_each_constraint_has_its_own_pods() -> None:
    made = cluster(zones(), [*on("a"), *on("y", "bar")])
    both = [spread(), spread("node", select="bar")]
    assert fit(made, pod(labels="foo bar", topologySpreadConstraints=both)) == "x"


@pytest.mark.parametrize(
    ("policy", "fits"),
    [
        ({}, "a y"),  # b and x are no domains, so a has one pod and y none
        ({"nodeAffinityPolicy": "Ignore"}, "y"),
    ],
)
def test_which_nodes_are_domains_by_affinity(policy: dict[str, str], fits: str) -> None:
    made = cluster(zones(), on("axx"))
    names = [{"key": "node", "operator": "In", "values": ["a", "y"]}]
    required = {"nodeSelectorTerms": [{"matchExpressions": names}]}
    affinity = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": required}}
    constraint = spread("node", 1 if policy else 2, **policy)
    assert fit(made, pod(affinity=affinity, topologySpreadConstraints=[constraint])) == fits


@pytest.mark.parametrize(("policy", "fits"), [("Ignore", ""), ("Honor", "a b")])
def test_which_nodes_are_domains_by_taints(policy: str, fits: str) -> None:
    taint = {"key": "k", "effect": "NoSchedule"}
    made = cluster([node("a"), node("b"), node("x", taints=[taint])], on("ab"))
    constraint = spread("node", nodeTaintsPolicy=policy)
    assert fit(made, pod(topologySpreadConstraints=[constraint])) == fits


def test_a_node_without_the_label_is_no_domain() -> None:
    made = cluster([node("a", {"zone": "1"}), node("b"), node("x", {"zone": "2"})], on("abbx"))
    found = obstacles(made, pod(topologySpreadConstraints=[spread()]))
    assert found["a"] is None and found["x"] is None
    assert found["b"] is not None and found["b"].final
    assert found["b"].reasons == (
        "node(s) didn't match pod topology spread constraints (missing required label)",
    )


# --- other pods


def term(key: str = "zone", select: str = "foo", **more: Any) -> dict[str, Any]:
    selector = {"matchExpressions": [{"key": select, "operator": "Exists"}]}
    return {"topologyKey": key, "labelSelector": selector, **more}


def near(*terms: dict[str, Any]) -> dict[str, Any]:
    return {"podAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": list(terms)}}


def apart(*terms: dict[str, Any]) -> dict[str, Any]:
    return {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": list(terms)}}


@pytest.mark.parametrize(
    ("there", "new", "fits"),
    [
        (on("a"), {"affinity": near(term())}, "a b"),
        (on("a"), {"affinity": near(term("node"))}, "a"),
        (on("a"), {"affinity": near(term(select="bar"))}, ""),
        ([], {"affinity": near(term())}, "a b x y"),  # the first of a group is near itself
        ([], {"affinity": near(term()), "labels": "bar"}, ""),
        (on("a"), {"affinity": near(term()), "namespace": "other"}, "a b x y"),
        (on("a"), {"affinity": near(term(namespaces=["default"])), "namespace": "other"}, "a b"),
        (on("a"), {"affinity": near(term("rack"))}, ""),
        # one pod must match all terms: two halves are not enough
        ([*on("a"), *on("b", "bar")], {"affinity": near(term(), term("node", "bar"))}, ""),
        (on("a", "foo bar"), {"affinity": near(term(), term("node", "bar"))}, "a"),
        (on("a"), {"affinity": apart(term())}, "x y"),
        (on("a"), {"affinity": apart(term("node"))}, "b x y"),
        (on("a"), {"affinity": apart(term("rack"))}, "a b x y"),
        ([*on("a"), *on("x", "bar")], {"affinity": apart(term(), term("node", "bar"))}, "y"),
        # who is there may object, too
        (on("a", "bar", affinity=apart(term())), {}, "x y"),
        (on("a", "bar", affinity=apart(term())), {"labels": "bar"}, "a b x y"),
        (on("a", "bar", affinity=apart(term())), {"namespace": "other"}, "a b x y"),
        (on("a", "bar", affinity=apart(term(namespaceSelector={}))), {"namespace": "other"}, "x y"),
        (on("a", "bar", affinity=apart(term("rack"), term("node"))), {}, "b x y"),
    ],
)
def test_pods_near_and_apart(there: list[Pod], new: dict[str, Any], fits: str) -> None:
    assert fit(cluster(zones(), there), pod(**new)) == fits


def test_pods_that_go_take_their_objections_with_them() -> None:
    made = cluster(zones(), on("a", "bar", affinity=apart(term())))
    assert fit(made, pod()) == "x y"
    made.delete("pod/b0", grace_period_seconds=0)
    made.run_for(5)
    assert fit(made, pod()) == "a b x y"


# --- what nodes have


def asking(**requests: Any) -> dict[str, Any]:
    return {"resources": {"requests": requests, "limits": requests}}


@pytest.mark.parametrize(
    ("there", "new", "reasons"),
    [
        ([], {"cpu": "4"}, ()),
        ([], {"cpu": "4001m"}, ("Insufficient cpu",)),
        (["3"], {"cpu": "1500m", "memory": "9Gi"}, ("Insufficient cpu", "Insufficient memory")),
        (["3"], {"cpu": "1"}, ()),
        ([], {"nvidia.com/gpu": "1"}, ("Insufficient nvidia.com/gpu",)),
        (["0"] * 10, {}, ("Too many pods",)),
        (["1"] * 10, {"cpu": "1"}, ("Too many pods", "Insufficient cpu")),
    ],
)
def test_a_node_has_so_much(
    there: list[str], new: dict[str, str], reasons: tuple[str, ...]
) -> None:
    pods = [pod(f"p{i}", "a", container=asking(cpu=cpu)) for i, cpu in enumerate(there)]
    found = obstacles(cluster([node("a")], pods), pod(container=asking(**new)))
    assert (found["a"].reasons if found["a"] else ()) == reasons


def test_pods_that_have_ended_take_nothing() -> None:
    made = Cluster(0, controllers=(), profile={"exit": {"after": 1}})
    made.create(node("a"))
    for name in ("one", "two"):
        made.create(pod(name, restartPolicy="Never", container=asking(cpu="3")))
    made.run_for(1.5)
    assert [p.spec.node_name for p in made.objects(Pod)] == ["a", ""]
    made.run_for(3)
    assert [p.spec.node_name for p in made.objects(Pod)] == ["a", "a"]


def test_a_port_of_the_host_is_there_once() -> None:
    web = {"ports": [{"containerPort": 80, "hostPort": 80}]}
    made = cluster([node("a"), node("b")])
    for name in ("p1", "p2", "p3"):
        made.create(pod(name, container=web))
    made.run_for(5)
    assert [p.spec.node_name for p in made.objects(Pod)] == ["a", "b", ""]
    made.delete("pod/p1")
    made.run_for(5)
    assert made.object("pod/p3").spec.node_name == "a"


# --- what the scheduler says


def pending(made: Cluster, name: str = "new") -> str:
    """Return why a pod is not scheduled, which its status and an event must agree about."""
    (condition,) = made.object(f"pod/{name}").status.conditions
    assert (condition.type, condition.status) == ("PodScheduled", "False")
    assert condition.reason == "Unschedulable"
    (event,) = (e for e in made.objects(Event) if e.involved_object.name == name)
    assert (event.type, event.reason, event.message) == (
        "Warning",
        "FailedScheduling",
        condition.message,
    )
    assert event.source.component == "default-scheduler"
    return str(condition.message)


def test_every_node_has_a_reason() -> None:
    taint = {"key": "k", "effect": "NoSchedule"}
    made = cluster(
        [
            node("a", has={"cpu": "1"}),
            node("b"),
            node("c", taints=[taint]),
            node("d", unschedulable=True),
            node("e", {"old": ""}),
        ],
        [pod("there", "b", container=asking(cpu="3"))],
    )
    selector = {"matchExpressions": [{"key": "old", "operator": "DoesNotExist"}]}
    required = {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [selector]}}
    made.create(pod(container=asking(cpu="2"), affinity={"nodeAffinity": required}))
    made.run_for(1)
    assert pending(made) == (
        "0/5 nodes are available: 1 node(s) didn't match Pod's node affinity/selector, "
        "1 node(s) had untolerated taint(s), 1 node(s) were unschedulable, 2 Insufficient cpu. "
        "no new claims to deallocate, "
        "preemption: 0/5 nodes are available: 1 No preemption victims found for incoming pod, "
        "4 Preemption is not helpful for scheduling."
    )


def test_a_pod_that_names_its_node() -> None:
    made = cluster(zones())
    fields = [{"key": "metadata.name", "operator": "In", "values": ["gone"]}]
    terms = {"nodeSelectorTerms": [{"matchFields": fields}]}
    required = {"requiredDuringSchedulingIgnoredDuringExecution": terms}
    made.create(pod(affinity={"nodeAffinity": required}))
    made.run_for(1)
    assert pending(made) == (
        "0/4 nodes are available: 4 node(s) didn't satisfy plugin(s) [NodeAffinity]. "
        "no new claims to deallocate, "
        "preemption: 0/4 nodes are available: 4 Preemption is not helpful for scheduling."
    )


def test_without_nodes() -> None:
    made = cluster([])
    made.create(pod())
    made.run_for(1)
    assert pending(made) == "no nodes available to schedule pods"
    made.create(node("a"))
    made.run_for(3)
    assert made.object("pod/new").status.phase == "Running"


def test_a_pod_that_fits_nowhere_keeps_nobody_awake() -> None:
    made = cluster(zones())
    made.create(pod(nodeSelector={"disk": "ssd"}))
    assert made.settle(until=1000) < 2, "nothing is left to happen"
    made.patch("node/x", {"metadata": {"labels": {"disk": "ssd"}}})
    made.run_for(3)
    stored = made.object("pod/new")
    assert (stored.spec.node_name, stored.status.phase) == ("x", "Running")
    assert [c.status for c in stored.status.conditions if c.type == "PodScheduled"] == ["True"]


def test_gates_hold_a_pod_back() -> None:
    made = cluster(zones())
    made.create(pod(schedulingGates=[{"name": "example.com/quota"}]))
    made.run_for(30)
    (condition,) = made.object("pod/new").status.conditions
    assert (condition.reason, made.object("pod/new").spec.node_name) == ("SchedulingGated", "")
    made.patch("pod/new", {"spec": {"schedulingGates": []}})
    made.run_for(3)
    assert made.object("pod/new").status.phase == "Running"


def test_pods_of_one_template_share_the_answer(monkeypatch: pytest.MonkeyPatch) -> None:
    made, template, looked = cluster(zones()), pod(nodeSelector={"disk": "ssd"}), []
    for i in range(50):
        made.create(replace(template, metadata=replace(template.metadata, name=f"p{i}")))
    made.run_for(1)
    scheduler = made.kubelets.scheduler
    look = scheduler._diagnose

    def watched(new: Pod, demands: Any) -> Any:
        looked.append(new)
        return look(new, demands)

    monkeypatch.setattr(scheduler, "_diagnose", watched)
    made.create(node("another"))
    made.run_for(5)
    assert len(looked) == 1


# --- the books


@settings(max_examples=30, deadline=None)
@given(
    st.lists(
        st.tuples(
            st.sampled_from(["create", "delete", "relabel", "label node"]),
            st.integers(0, 9),
            st.sampled_from(["1", "2"]),
        ),
        max_size=25,
    )
)
def test_what_is_kept_up_to_date_is_what_counting_anew_finds(steps: list[Any]) -> None:
    new = pod(topologySpreadConstraints=[spread()], affinity=apart(term("node", "bar")))
    made = cluster(zones())
    fit(made, new)  # from now on there are tallies
    for what, number, value in steps:
        name = f"p{number}"
        there = {p.metadata.name for p in made.objects(Pod)}
        if what == "create" and name not in there:
            rules = apart(term("zone", "never")) if value == "1" else None
            labels = "foo" if number % 2 else "bar"
            made.create(pod(name, labels=labels, affinity=rules, container=asking(cpu="1")))
        elif what == "delete" and name in there:
            made.delete(f"pod/{name}")
        elif what == "relabel" and name in there:
            made.patch(f"pod/{name}", {"metadata": {"labels": {"bar": value}}})
        elif what == "label node":
            made.patch(f"node/{'abxy'[number % 4]}", {"metadata": {"labels": {"zone": value}}})
        made.run_for(0.5)
        fit(made, new)
    if any(p.metadata.deletion_timestamp for p in made.objects(Pod)):
        return  # a pod that is going cannot be made again
    again = cluster(node(n.metadata.name, n.metadata.labels) for n in made.objects(Node))
    for p in made.objects(Pod):
        again.create(
            pod(
                p.metadata.name,
                p.spec.node_name,
                " ".join(p.metadata.labels),
                affinity=p.spec.affinity,
                container=asking(cpu="1"),
            )
        )
    assert fit(made, new) == fit(again, new)


def test_the_scheduler_ignores_resource_claims():
    job = workload("Job", "work", command="true")
    job["spec"]["template"]["spec"]["resourceClaims"] = [
        {"name": "gpu", "resourceClaimName": "missing"}
    ]
    assert "Complete" in condition_reasons(cluster_after(job, 5), "job/work")
