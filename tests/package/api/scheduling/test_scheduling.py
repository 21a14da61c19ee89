"""What a pod demands of a node: taints, labels, ports, resources, other pods."""

from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kcm_lite.api.codec.serial import convert, decode
from kcm_lite.api.core import Pod, PodSpec, Taint, Toleration
from kcm_lite.api.scheduling.hostports import HostPort, collide, host_ports
from kcm_lite.api.scheduling.interpodaffinity import pod_terms
from kcm_lite.api.scheduling.nodeaffinity import matches_node, named_nodes
from kcm_lite.api.scheduling.resources import (
    insufficient,
    pod_limits,
    pod_requests,
    requested_amounts,
)
from kcm_lite.api.scheduling.taints import tolerates, untolerated
from kcm_lite.api.scheduling.topologyspread import spreads

# --- taints

DEDICATED = Taint(key="dedicated", value="db", effect="NoSchedule")


@pytest.mark.parametrize(
    ("fields", "fits"),
    [
        ({"key": "dedicated", "value": "db"}, True),
        ({"key": "dedicated", "value": "db", "operator": "Equal", "effect": "NoSchedule"}, True),
        ({"key": "dedicated", "value": "web"}, False),
        ({"key": "dedicated", "operator": "Exists"}, True),
        ({"key": "dedicated", "operator": "Exists", "effect": "NoExecute"}, False),
        ({"operator": "Exists"}, True),
        ({"operator": "Exists", "effect": "NoExecute"}, False),
        ({"key": "gpu", "operator": "Exists"}, False),
        ({"value": "db"}, True),  # refused by validation, but this is what upstream says
        ({"key": "dedicated", "value": "db", "operator": "Near"}, False),
    ],
)
def test_a_toleration_is_for_a_taint(fields: dict[str, Any], fits: bool) -> None:
    assert tolerates(Toleration(**fields), DEDICATED) is fits


@pytest.mark.parametrize(
    ("operator", "bound", "value", "fits"),
    [
        ("Gt", "5", "6", True),
        ("Gt", "5", "5", False),
        ("Lt", "5", "4", True),
        ("Lt", "-1", "-2", True),
        ("Lt", "5", "04", False),
        ("Gt", "5", "six", False),
        ("Gt", "5", "9223372036854775808", False),
    ],
)
def test_numbers_are_compared_only_if_the_gate_is_on(
    operator: str, bound: str, value: str, fits: bool
) -> None:
    toleration = Toleration(key="load", operator=operator, value=bound)
    taint = Taint(key="load", value=value, effect="NoSchedule")
    assert tolerates(toleration, taint, comparisons=True) is fits
    assert not tolerates(toleration, taint)


def test_only_hard_taints_keep_pods_away() -> None:
    soft = Taint(key="old", effect="PreferNoSchedule")
    evicting = Taint(key="broken", effect="NoExecute")
    assert untolerated((soft,), ()) is None
    assert untolerated((soft, evicting, DEDICATED), ()) is evicting
    assert untolerated((evicting, DEDICATED), (Toleration(operator="Exists"),)) is None


# --- labels and names of nodes


def affine(*terms: dict[str, Any], **spec: Any) -> PodSpec:
    required = {"nodeSelectorTerms": list(terms)}
    node = {"requiredDuringSchedulingIgnoredDuringExecution": required}
    return PodSpec(affinity={"nodeAffinity": node}, **spec)


def expression(key: str, operator: str, *values: str) -> dict[str, Any]:
    return {"matchExpressions": [{"key": key, "operator": operator, "values": list(values)}]}


def by_name(operator: str, *values: str) -> dict[str, Any]:
    field = {"key": "metadata.name", "operator": operator, "values": list(values)}
    return {"matchFields": [field]}


LABELS = {"zone": "a", "cpus": "8", "disk": ""}


@pytest.mark.parametrize(
    ("terms", "fits"),
    [
        ([expression("zone", "In", "a", "b")], True),
        ([expression("zone", "In", "b")], False),
        ([expression("zone", "NotIn", "a")], False),
        ([expression("rack", "NotIn", "a")], True),
        ([expression("disk", "Exists")], True),
        ([expression("rack", "Exists")], False),
        ([expression("rack", "DoesNotExist")], True),
        ([expression("cpus", "Gt", "7")], True),
        ([expression("cpus", "Gt", "8")], False),
        ([expression("cpus", "Lt", "9")], True),
        ([expression("zone", "Gt", "1")], False),
        ([expression("cpus", "Gt", "7", "9")], False),
        ([expression("cpus", "Gt")], False),
        ([expression("zone", "Resembles", "a")], False),
        ([expression("rack", "Exists"), expression("zone", "In", "a")], True),
        ([{}], False),
        ([], False),
        ([{}, expression("zone", "In", "a")], True),
        ([by_name("In", "node-1")], True),
        ([by_name("In", "node-2")], False),
        ([by_name("NotIn", "node-1")], False),
        ([by_name("NotIn", "node-2")], True),
        ([by_name("In", "node-1", "node-2")], False),
        ([by_name("Exists")], False),
        ([by_name("In", "node-1") | expression("zone", "In", "b")], False),
        ([by_name("In", "node-1") | expression("zone", "In", "a")], True),
        ([{"matchFields": [{"key": "spec.x", "operator": "In", "values": ["a"]}]}], False),
    ],
)
def test_node_affinity(terms: list[dict[str, Any]], fits: bool) -> None:
    assert matches_node(affine(*terms), "node-1", LABELS) is fits


def test_selector_and_affinity_must_both_match() -> None:
    term = expression("zone", "In", "a")
    assert matches_node(PodSpec(), "node-1", {})
    assert matches_node(PodSpec(node_selector={"zone": "a", "disk": ""}), "node-1", LABELS)
    assert not matches_node(PodSpec(node_selector={"zone": "a", "rack": "1"}), "node-1", LABELS)
    assert matches_node(affine(term, node_selector={"disk": ""}), "node-1", LABELS)
    assert not matches_node(affine(term, node_selector={"disk": "ssd"}), "node-1", LABELS)


@pytest.mark.parametrize(
    ("terms", "names"),
    [
        ([], None),
        ([expression("zone", "In", "a")], None),
        ([by_name("In", "node-1")], ("node-1",)),
        ([by_name("In", "node-1"), by_name("In", "node-2")], ("node-1", "node-2")),
        ([by_name("In", "node-1"), expression("zone", "In", "a")], None),
        ([by_name("NotIn", "node-1")], None),
        (
            [
                {
                    "matchFields": [
                        *by_name("In", "x")["matchFields"],
                        *by_name("In", "y")["matchFields"],
                    ]
                }
            ],
            (),
        ),
    ],
)
def test_the_only_nodes_that_a_pod_may_go_to(
    terms: list[dict[str, Any]], names: tuple[str, ...] | None
) -> None:
    assert named_nodes(affine(*terms)) == names


# --- ports


def test_host_ports_of_what_runs_side_by_side() -> None:
    port = {"containerPort": 80, "hostPort": 80}
    spec = convert(
        {
            "containers": [{"name": "a", "ports": [port, {"containerPort": 81}]}],
            "initContainers": [
                {"name": "i", "ports": [{"containerPort": 1, "hostPort": 1}]},
                {
                    "name": "s",
                    "restartPolicy": "Always",
                    "ports": [
                        {"containerPort": 2, "hostPort": 2, "protocol": "UDP", "hostIP": "1.1.1.1"}
                    ],
                },
            ],
        },
        PodSpec,
    )
    assert host_ports(spec) == (("1.1.1.1", "UDP", 2), ("0.0.0.0", "TCP", 80))


@pytest.mark.parametrize(
    ("one", "other", "clash"),
    [
        (("0.0.0.0", "TCP", 80), ("0.0.0.0", "TCP", 80), True),
        (("0.0.0.0", "TCP", 80), ("0.0.0.0", "UDP", 80), False),
        (("0.0.0.0", "TCP", 80), ("0.0.0.0", "TCP", 81), False),
        (("127.0.0.1", "TCP", 80), ("0.0.0.0", "TCP", 80), True),
        (("127.0.0.1", "TCP", 80), ("127.0.0.2", "TCP", 80), False),
    ],
)
def test_ports_collide(one: Any, other: Any, clash: bool) -> None:
    assert collide([HostPort(*one)], [HostPort(*other)]) is clash
    assert collide([HostPort(*other)], [HostPort(*one)]) is clash


# --- resources


def container(name: str, cpu: str, *, sidecar: bool = False, **more: Any) -> dict[str, Any]:
    made = {"name": name, "resources": {"requests": {"cpu": cpu}, **more}}
    return made | ({"restartPolicy": "Always"} if sidecar else {})


@pytest.mark.parametrize(
    ("spec", "cpu"),
    [
        ({"containers": [container("a", "1"), container("b", "500m")]}, "1500m"),
        ({"containers": [container("a", "1")], "initContainers": [container("i", "3")]}, "3"),
        (
            {
                "containers": [container("a", "1")],
                "initContainers": [container("i", "1"), container("j", "500m")],
            },
            "1",
        ),
        (  # the sidecar runs on, under everything that follows it
            {
                "containers": [container("a", "1")],
                "initContainers": [container("s", "1", sidecar=True), container("i", "3")],
            },
            "4",
        ),
        (
            {
                "containers": [container("a", "1")],
                "initContainers": [container("i", "3"), container("s", "1", sidecar=True)],
            },
            "3",
        ),
        ({"containers": [container("a", "1")], "overhead": {"cpu": "250m"}}, "1250m"),
        ({"containers": [container("a", "1")], "resources": {"requests": {"cpu": "5"}}}, "5"),
    ],
)
def test_what_a_pod_asks_for(spec: dict[str, Any], cpu: str) -> None:
    assert str(pod_requests(convert(spec, PodSpec))["cpu"]) == cpu


def test_overhead_counts_for_limits_that_are_there() -> None:
    spec = {
        "containers": [container("a", "1", limits={"cpu": "2"})],
        "overhead": {"cpu": "1", "memory": "1Gi"},
    }
    assert {k: str(v) for k, v in pod_limits(convert(spec, PodSpec)).items()} == {"cpu": "3"}


def test_resources_are_counted_in_whole_numbers_and_in_upstreams_order() -> None:
    requests = {"nvidia.com/gpu": 1, "memory": "1Gi", "cpu": "100m", "storage": "1", "a.b/c": 0}
    spec = convert({"containers": [{"name": "a", "resources": {"requests": requests}}]}, PodSpec)
    asked = requested_amounts(spec)
    assert list(asked.items()) == [("cpu", 100), ("memory", 2**30), ("nvidia.com/gpu", 1)]
    has = {"cpu": 1000, "memory": 2**30}
    assert list(insufficient(asked, has, {})) == ["nvidia.com/gpu"]
    assert list(insufficient(asked, has, {"cpu": 901})) == ["cpu", "nvidia.com/gpu"]
    assert list(insufficient(asked, has | {"nvidia.com/gpu": 1}, {"cpu": 900})) == []


@given(st.lists(st.tuples(st.integers(0, 50), st.booleans()), max_size=6), st.integers(0, 50))
def test_a_pod_asks_for_what_its_busiest_moment_takes(
    init: list[tuple[int, bool]], main: int
) -> None:
    """The same as playing the start: sidecars pile up, the others come and go one by one."""
    moments, running = [], 0
    for cpu, stays in init:
        moments.append(running + cpu)
        running += cpu if stays else 0
    moments.append(running + main)
    spec = {
        "containers": [container("main", f"{main}m")],
        "initContainers": [container(f"i{i}", f"{c}m", sidecar=s) for i, (c, s) in enumerate(init)],
    }
    assert pod_requests(convert(spec, PodSpec))["cpu"].milli_value() == max(moments)


# --- other pods


def pod(labels: dict[str, str], namespace: str = "default", **spec: Any) -> Pod:
    made = decode(
        {
            "apiVersion": "v1",
            "kind": "Pod",
            "metadata": {"name": "p", "namespace": namespace, "labels": labels},
            "spec": {"containers": [], **spec},
        }
    )
    assert isinstance(made, Pod)
    return made


def apart(**term: Any) -> dict[str, Any]:
    term = {"topologyKey": "zone", **term}
    return {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}


WEB = {"matchLabels": {"app": "web"}}


@pytest.mark.parametrize(
    ("term", "namespace", "means"),
    [
        ({"labelSelector": WEB}, "default", True),
        ({"labelSelector": WEB}, "other", False),
        ({"labelSelector": WEB, "namespaces": ["other"]}, "other", True),
        ({"labelSelector": WEB, "namespaces": ["other"]}, "default", False),
        ({"labelSelector": WEB, "namespaceSelector": {}}, "other", True),
        (
            {"labelSelector": WEB, "namespaceSelector": {"matchLabels": {"team": "a"}}},
            "other",
            True,
        ),
        (
            {"labelSelector": WEB, "namespaceSelector": {"matchLabels": {"team": "b"}}},
            "other",
            False,
        ),
        ({"labelSelector": {}}, "default", True),
        ({}, "default", False),
        ({"labelSelector": {"matchLabels": {"app": "!"}}}, "default", False),
        ({"labelSelector": WEB, "matchLabelKeys": ["version"]}, "default", False),
        ({"labelSelector": WEB, "mismatchLabelKeys": ["version"]}, "default", True),
        ({"labelSelector": WEB, "matchLabelKeys": ["absent"]}, "default", True),
        ({"matchLabelKeys": ["version"]}, "default", False),
    ],
)
def test_which_pods_a_term_means(term: dict[str, Any], namespace: str, means: bool) -> None:
    own = pod({"app": "web", "version": "2"}, affinity=apart(**term))
    (found,) = pod_terms(own).apart
    other = pod({"app": "web", "version": "1"}, namespace)
    assert found.matches(other, {"team": "a"}) is means


def test_pods_of_one_template_share_their_terms() -> None:
    one = pod({"app": "web"}, affinity=apart(labelSelector=WEB))
    assert pod_terms(one) is pod_terms(one)
    assert pod_terms(pod({})).apart == ()


def test_spread_constraints_ignore_mismatch_label_keys():
    constraint = {"maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "DoNotSchedule"}
    constraint |= {"labelSelector": WEB, "mismatchLabelKeys": ["version"]}
    incoming = pod({"app": "web", "version": "2"}, topologySpreadConstraints=[constraint])
    assert spreads(incoming)[0].counts(incoming, "default")


def test_only_hard_constraints_spread() -> None:
    constraint = {"maxSkew": 1, "topologyKey": "zone", "labelSelector": WEB}
    both = [
        constraint | {"whenUnsatisfiable": "ScheduleAnyway"},
        constraint | {"whenUnsatisfiable": "DoNotSchedule", "matchLabelKeys": ["version"]},
    ]
    (found,) = spreads(pod({"app": "web", "version": "2"}, topologySpreadConstraints=both))
    assert found.counts(pod({"app": "web", "version": "2"}), "default")
    assert not found.counts(pod({"app": "web", "version": "1"}), "default")
    assert not found.counts(pod({"app": "web", "version": "2"}, "other"), "default")
    assert [found.allows(here, 1, 2, True) for here in (1, 2)] == [True, False]
