"""Autoscalers in a cluster: load in, replicas out, and what they say when they cannot."""

import random
from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any

import pytest

from kcm_lite.api.autoscaling import HPAScalingRules
from kcm_lite.api.codec.serial import convert
from kcm_lite.api.core import Event, Pod
from kcm_lite.api.errors import Invalid
from kcm_lite.client.resourcemetrics import PodMetric
from kcm_lite.controllers.horizontalpodautoscaler.behavior import stabilize
from kcm_lite.controllers.horizontalpodautoscaler.calculator import StartUp, group_pods, requests_of
from kcm_lite.controllers.horizontalpodautoscaler.types import Memory, Sample
from kcm_lite.sim.checks.invariants import violations
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.diagnosis.workloads import autoscaler_outcomes
from kcm_lite.sim.input.check import BadInput
from kcm_lite.sim.scenario.run import run_scenario
from kcm_lite.trace import ApiWrite
from tests.support import manifests
from tests.support.faults import read_fault
from tests.support.library import cluster_after
from tests.support.releases import release
from tests.support.sim import scenario
from tests.support.simulate import pod_spec, simulate_scenario

TARGETS = {
    "Deployment": "apps/v1",
    "ReplicaSet": "apps/v1",
    "ReplicationController": "v1",
    "StatefulSet": "apps/v1",
}


def workload(replicas: int = 2, kind: str = "Deployment", **resources: Any) -> dict[str, Any]:
    resources = resources or {"requests": {"cpu": "500m"}}
    pod = {"containers": [{"name": "c", "image": "app:1", "resources": resources}]}
    template = {"metadata": {"labels": {"app": "web"}}, "spec": pod}
    labels: Any = {"app": "web"}
    selector = labels if kind == "ReplicationController" else {"matchLabels": labels}
    spec = {"replicas": replicas, "selector": selector, "template": template}
    if kind == "StatefulSet":
        spec["serviceName"] = "web"
    return {"apiVersion": TARGETS[kind], "kind": kind, "metadata": {"name": "web"}, "spec": spec}


def autoscaler(kind: str = "Deployment", name: str = "web", **spec: Any) -> dict[str, Any]:
    target = {"type": "Utilization", "averageUtilization": 50}
    spec = {
        "scaleTargetRef": {"apiVersion": TARGETS[kind], "kind": kind, "name": "web"},
        "minReplicas": 2,
        "maxReplicas": 10,
        "metrics": [{"type": "Resource", "resource": {"name": "cpu", "target": target}}],
    } | spec
    meta = {"name": name}
    return {
        "apiVersion": "autoscaling/v2",
        "kind": "HorizontalPodAutoscaler",
        "metadata": meta,
        "spec": spec,
    }


def cpu(total: Any, **more: Any) -> dict[str, Any]:
    return {"target": "deployment/web", "metric": "cpu", "total": total} | more


def run(
    total: Any, until: float, replicas: int = 2, load: Mapping[str, Any] = {}, **spec: Any
) -> Cluster:
    cluster = Cluster(load=[cpu(total, **load)])
    cluster.apply([workload(replicas), autoscaler(**spec)])
    cluster.run_until(until)
    return cluster


def replicas_of(cluster: Cluster, ref: str = "deployment/web") -> int:
    return int(cluster.object(ref).spec.replicas)


def conditions(cluster: Cluster) -> dict[str, str]:
    found = cluster.object("hpa/web").status.conditions
    return {c.type: f"{c.status} {c.reason}" for c in found}


def test_replicas_follow_the_load_up_at_once_and_down_after_five_minutes() -> None:
    cluster = run({0: "500m", 60: 2, 120: 2, 130: "500m"}, 200)
    assert replicas_of(cluster) == 8
    cluster.run_until(420)
    assert replicas_of(cluster) == 8
    assert conditions(cluster)["AbleToScale"] == "True ScaleDownStabilized"
    cluster.run_until(600)
    assert replicas_of(cluster) == 2


@pytest.mark.parametrize(("percent", "pods"), [(55, 10), (45, 10), (56, 12)])
def test_ten_percent_off_the_target_change_nothing(percent: int, pods: int) -> None:
    cluster = run(f"{10 * percent * 5}m", 400, 10, maxReplicas=100)
    assert replicas_of(cluster) == pods


def test_a_tolerance_of_its_own() -> None:
    rules = {"scaleUp": {"tolerance": "0.5"}}
    assert replicas_of(run("600m", 120, behavior=rules)) == 2
    assert replicas_of(run("600m", 120)) == 3


def test_the_flags_of_the_manager_count() -> None:
    def size(*flags: str) -> int:
        raw = {"objects": [workload(), autoscaler()], "load": [cpu("600m")], "until": 50}
        return replicas_of(run_scenario(scenario(**raw, managerFlags=[*flags])).cluster)

    assert size() == 3
    assert size("--horizontal-pod-autoscaler-tolerance=0.5") == 2
    assert size("--horizontal-pod-autoscaler-sync-period=60s") == 2


def test_a_workload_out_of_bounds_is_put_back_whatever_its_load() -> None:
    assert replicas_of(run(0, 20, 1)) == 2
    assert replicas_of(run(0, 20, 20)) == 10


def test_a_workload_that_was_scaled_to_zero_is_left_alone() -> None:
    cluster = run(5, 60, 0)
    assert replicas_of(cluster) == 0
    assert conditions(cluster)["ScalingActive"] == "False ScalingDisabled"


@pytest.mark.parametrize("kind", list(TARGETS))
def test_whatever_has_a_scale_is_scaled(kind: str) -> None:
    cluster = Cluster()
    cluster.apply([workload(20, kind), autoscaler(kind)])
    cluster.run_until(20)
    assert replicas_of(cluster, f"{kind.lower()}/web") == 10


def test_other_metrics() -> None:
    per_pod = {"type": "AverageValue", "averageValue": "100"}
    about = {"kind": "Ingress", "name": "shop", "apiVersion": "networking.k8s.io/v1"}
    metrics = [
        {"type": "Pods", "pods": {"metric": {"name": "requests"}, "target": per_pod}},
        {
            "type": "Object",
            "object": {"describedObject": about, "metric": {"name": "hits"}, "target": per_pod},
        },
        {"type": "External", "external": {"metric": {"name": "queue"}, "target": per_pod}},
    ]
    loads = [
        {"target": "deployment/web", "metric": "requests", "total": 300},
        {"object": "ingress/shop", "metric": "hits", "total": 500},
        {"metric": "queue", "total": 400},
    ]
    for count, pods in ((1, 3), (2, 5), (3, 5)):
        cluster = Cluster(load=loads)
        cluster.apply([workload(2), autoscaler(metrics=metrics[:count])])
        cluster.run_until(120)
        assert replicas_of(cluster) == pods
    (row,) = cluster.get("hpa")
    assert row["TARGETS"] == "60/100, 100/100 (avg) + 1 more..."


def test_between_two_windows_the_number_of_pods_stays() -> None:
    rules = HPAScalingRules(stabilization_window_seconds=300)
    memory = Memory([Sample(10, 21), Sample(60, 16)])
    assert stabilize(memory, rules, rules, current=17, desired=15, now=120, window=300) == 17


def test_it_says_what_it_lacks() -> None:
    cluster = Cluster()
    cluster.apply([workload(), autoscaler()])
    cluster.run_until(60)
    assert conditions(cluster)["ScalingActive"] == "False FailedGetResourceMetric"
    cluster = Cluster(load=[cpu(1)])
    cluster.apply([workload(limits={"memory": "1Gi"}), autoscaler()])
    cluster.run_until(60)
    events = [e.message for e in cluster.objects(Event)]
    assert any("missing request for cpu in container c of Pod web-" in m for m in events)
    cluster.apply(autoscaler(name="rival"))
    cluster.run_until(120)
    assert conditions(cluster)["ScalingActive"] == "False AmbiguousSelector"


def test_the_older_version_is_read() -> None:
    cluster = Cluster(load=[cpu(1)])
    old = autoscaler(targetCPUUtilizationPercentage=50) | {"apiVersion": "autoscaling/v1"}
    del old["spec"]["metrics"]
    cluster.apply([workload(), old])
    cluster.run_until(120)
    assert replicas_of(cluster) == 4


def test_what_the_server_refuses() -> None:
    cluster = Cluster()
    with pytest.raises(BadInput, match="must be greater than or equal to `minReplicas`"):
        cluster.apply(autoscaler(minReplicas=20))
    with pytest.raises(BadInput, match="apiVersion must specify API group"):
        cluster.apply(autoscaler(scaleTargetRef={"kind": "Deployment", "name": "web"}))
    cluster.apply(autoscaler())
    with pytest.raises(Invalid, match="must be greater than or equal to 1"):
        cluster.patch("hpa/web", {"spec": {"minReplicas": 0}})


@pytest.mark.parametrize(
    ("load", "message"),
    [
        ({"metric": "cpu", "total": 1}, '"cpu" needs a target'),
        (cpu("much"), 'total: got "much", want a quantity'),
        (cpu({"soon": 1}), 'total.soon: got "soon", want'),
        (cpu({}), "total: the mapping is empty"),
        (cpu(1, target="web"), 'got "web", want KIND/NAME'),
        (cpu(1, target="job/web"), "Job is not a scalable workload"),
        (cpu(1, object="a/b"), "cannot be combined with object"),
        (cpu(1, pods=3), "pods"),
    ],
)
def test_a_load_that_makes_no_sense(load: dict[str, Any], message: str) -> None:
    with pytest.raises(BadInput) as caught:
        Cluster(load=[load])
    assert message in str(caught.value)


def messages(cluster: Cluster) -> dict[str, str]:
    return {event.reason: event.message for event in cluster.objects(Event)}


def hits(kind: str, **target: Any) -> dict[str, Any]:
    source = {"metric": {"name": "hits"}, "target": target}
    if kind == "Object":
        source["describedObject"] = {"kind": "Ingress", "name": "shop"}
    return {"type": kind, kind.lower(): source}


@pytest.mark.parametrize(
    ("kind", "field"),
    [("Value", "averageValue"), ("AverageValue", "value"), ("Utilization", "value")],
)
def test_an_object_target_without_the_field_of_its_type_is_reported(kind: str, field: str) -> None:
    cluster = Cluster(load=[{"object": "ingress/shop", "metric": "hits", "total": 9}])
    cluster.apply([workload(), autoscaler(metrics=[hits("Object", type=kind, **{field: "1"})])])
    cluster.run_until(20)
    assert replicas_of(cluster) == 2
    assert messages(cluster)["FailedGetObjectMetric"].startswith("invalid object metric source")


@pytest.mark.parametrize(
    ("metric", "context"),
    [
        (hits("Object", type="Value", value=1), ""),
        (hits("Object", type="AverageValue", averageValue=1), "failed to get hits object metric: "),
        (hits("External", type="Value", value=1), "failed to get external metric hits: "),
        (
            hits("External", type="AverageValue", averageValue=1),
            "failed to get hits external metric: ",
        ),
    ],
)
def test_the_summary_of_failures_has_upstreams_words(metric: dict[str, Any], context: str) -> None:
    found = messages(run(0, 20, metrics=[metric]))
    cause = found[f"FailedGet{metric['type']}Metric"]
    assert cause.startswith("unable to get")
    assert found["FailedComputeMetricsReplicas"].endswith(f" metric value: {context}{cause}")


def test_a_failed_status_write_does_not_hide_failed_metrics() -> None:
    cluster = run(0, 1, metrics=[hits("External", type="Value", value=1)])
    fault = {"fault": "callError", "error": "internal", "resource": "hpa", "verb": "update"}
    cluster.inject(read_fault(fault))
    cluster.run_until(20)
    assert {"FailedUpdateStatus", "FailedComputeMetricsReplicas"} <= messages(cluster).keys()


def test_a_failed_read_does_not_end_the_retries_of_a_rescale() -> None:
    cluster = run(0, 10, 20)
    fault = {"fault": "callError", "resource": "deployments", "agent": "horizontal-pod-autoscaler"}
    cluster.inject(read_fault(fault | {"error": "conflict", "verb": "update", "times": 4}))
    cluster.run_until(15.02)  # between two tries
    assert replicas_of(cluster) == 20
    cluster.inject(read_fault(fault | {"error": "internal", "verb": "get"}))
    cluster.run_until(20)
    assert replicas_of(cluster) == 10


@pytest.mark.parametrize(("pause", "pods"), [(1, 2), (20, 8)])
def test_an_autoscaler_replaced_between_two_syncs_keeps_its_window(pause: int, pods: int) -> None:
    cluster = run("500m", 200, 8)
    cluster.delete("hpa/web")
    cluster.run_for(pause)
    cluster.apply(autoscaler())
    cluster.run_until(350)
    assert replicas_of(cluster) == pods


def test_the_edge_of_a_tolerance_is_rounded_as_upstream_rounds_it() -> None:
    rules = {"scaleDown": {"tolerance": "0.7", "stabilizationWindowSeconds": 0}}
    assert replicas_of(run("750m", 100, 10, behavior=rules)) == 10  # 15 % against 50 %


def test_requests_of_a_whole_pod_include_its_containers_and_its_overhead() -> None:
    spec = workload()["spec"]["template"]["spec"]
    spec |= {"resources": {"requests": {"memory": "1"}}, "overhead": {"memory": "2"}}
    pods = [convert({"metadata": {"name": "p"}, "spec": spec}, Pod)]
    assert requests_of(pods, "cpu") == {"p": 500}
    assert requests_of(pods, "memory") == {"p": 3000}
    with pytest.raises(ValueError, match="missing pod-level request for storage in Pod p"):
        requests_of(pods, "storage")


@pytest.mark.parametrize("ready", [True, False])
def test_a_ready_condition_without_a_time_counts_as_old(ready: bool) -> None:
    now = datetime(2026, 1, 1, tzinfo=UTC)
    condition = {"type": "Ready", "status": str(ready)}
    status = {"phase": "Running", "startTime": "2026-01-01T00:00:00Z", "conditions": [condition]}
    pod = convert({"metadata": {"name": "p"}, "status": status}, Pod)
    assert group_pods([pod], {"p": PodMetric(1, now, 15)}, "cpu", now, StartUp()).ready == ready


def test_more_unmeasured_pods_than_pods_leave_no_metric() -> None:
    cluster = run("500m", 100, load={"unmeasured": 3})
    assert conditions(cluster)["ScalingActive"] == "False FailedGetResourceMetric"


@pytest.mark.parametrize(
    ("name", "message"),
    [("CPU", "standard resource for containers"), ("requests.a.io/b", "extended resource name")],
)
def test_a_container_metric_needs_a_resource_of_containers(name: str, message: str) -> None:
    target = {"type": "Utilization", "averageUtilization": 50}
    source = {"name": name, "container": "c", "target": target}
    with pytest.raises(BadInput, match=message):
        run(0, 0, metrics=[{"type": "ContainerResource", "containerResource": source}])


def test_an_empty_group_before_the_slash_is_refused() -> None:
    with pytest.raises(BadInput, match="apiVersion must specify API group"):
        run(0, 0, scaleTargetRef={"apiVersion": "/v1", "kind": "Deployment", "name": "web"})


POOLS = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: pools.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Pool, plural: pools}
  versions:
  - name: v1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
    subresources:
      scale: {specReplicasPath: .spec.size, statusReplicasPath: .status.size}
---
{apiVersion: example.com/v1, kind: Pool, metadata: {name: web}, spec: {size: 1}}
"""


def test_a_custom_resource_with_a_scale_can_be_the_target() -> None:
    cluster = Cluster()
    cluster.apply(POOLS)
    target = {"apiVersion": "example.com/v1", "kind": "Pool", "name": "web"}
    cluster.apply(autoscaler(scaleTargetRef=target, minReplicas=3))
    cluster.run_for(60)
    assert conditions(cluster)["AbleToScale"].startswith("True")
    pools = cluster.server.kinds.find("example.com/v1", "Pool")
    assert pools is not None
    pool: Any = cluster.server.get(pools.type, "default", "web")
    assert pool.extra["spec"]["size"] == 3


def scaled_for(metric, request, per_pod, seconds):
    """Return the replica counts of a Deployment whose pods each have their own load."""
    web = manifests.deployment(2)
    web["spec"]["template"]["spec"]["containers"][0]["resources"] = {"requests": {metric: request}}
    hpa = manifests.autoscaler()
    hpa["spec"]["metrics"][0]["resource"]["name"] = metric
    cluster = Cluster(load=[{"target": "deployment/web", "metric": metric, "perPod": per_pod}])
    cluster.apply([web, hpa])
    counts = []
    for when in seconds:
        cluster.run_until(when)
        counts.append(cluster.object("deployment/web").spec.replicas)
    return counts


def test_more_pods_do_not_lower_the_memory_of_each():
    assert scaled_for("memory", "100Mi", "70Mi", [20, 600]) == [2, 6]


def test_a_startup_spike_scales_up_until_it_has_passed():
    assert scaled_for("cpu", "1", {"90s": 2, "100s": "10m"}, [90, 900]) == [6, 1]


@pytest.mark.parametrize(
    ("load", "problem"),
    [({"perPod": 1}, "perPod needs a target"), ({}, "set total, perPod or both")],
)
def test_a_load_needs_a_value_and_pods_to_put_it_on(load, problem):
    with pytest.raises(ValueError, match=problem):
        Cluster(load=[{"metric": "queue", **load}])


def test_a_random_load_keeps_the_replicas_within_their_bounds():
    rng = random.Random(0)
    total = {t: rng.choice([0, rng.uniform(0, 6)]) for t in range(0, 900, 60)}
    cluster = Cluster(load=[{"target": "deployment/web", "metric": "cpu", "total": total}])
    cluster.apply(workload())
    cluster.apply(autoscaler(behavior={"scaleDown": {"stabilizationWindowSeconds": 0}}))
    cluster.run_until(900)
    counts = [
        w.new.spec.replicas for w in cluster.trace.of(ApiWrite, resource="deployments", code=200)
    ]
    assert (min(counts), max(counts)) == (2, 10)


# ---- the changes of 1.37

QUEUE = {"metric": {"name": "queue"}, "target": {"type": "AverageValue", "averageValue": "10"}}
TO_ZERO = {"minReplicas": 0, "metrics": [{"type": "External", "external": QUEUE}]}
WITH_SCALE_TO_ZERO = ["1.36 HPAScaleToZero=true", "1.37"]


def scaled_to_zero(version, **spec):
    """Return a cluster whose queue has been empty for long enough. It fills again at 600 s."""
    load = {"metric": "queue", "total": {0: 20, 10: 0, 590: 0, 600: 30}}
    cluster = Cluster(load=[load], **release(version))
    cluster.apply([workload(2), autoscaler(**TO_ZERO, **spec)])
    cluster.run_until(400)
    assert replicas_of(cluster) == 0
    return cluster


def test_min_replicas_of_zero_needs_the_gate():
    with pytest.raises(BadInput, match="must be greater than or equal to 1"):
        Cluster().apply(autoscaler(**TO_ZERO))
    with pytest.raises(BadInput, match="at least one Object or External metric"):
        Cluster(**release("1.37")).apply(autoscaler(minReplicas=0))


@pytest.mark.parametrize("version", WITH_SCALE_TO_ZERO)
def test_scaling_to_zero_and_back(version):
    cluster = scaled_to_zero(version)
    assert conditions(cluster)["ScaledToZero"] == "True ScaledToZero"
    cluster.run_until(700)
    assert replicas_of(cluster) == 3
    assert conditions(cluster)["ScaledToZero"] == "False NotScaledToZero"
    cluster.scale("deployment/web", 0)
    cluster.run_for(60)
    assert replicas_of(cluster) == 0
    assert conditions(cluster)["ScalingActive"] == "False ScalingDisabled"
    assert not violations(cluster.trace)


@pytest.mark.parametrize("version", WITH_SCALE_TO_ZERO)
@pytest.mark.parametrize("spec", [{}, {"behavior": {}}])
def test_a_higher_minimum_scales_up_from_zero(version, spec):
    cluster = scaled_to_zero(version, **spec)
    cluster.patch("hpa/web", {"spec": {"minReplicas": 6}})
    cluster.run_for(20)
    assert replicas_of(cluster) == 6


@pytest.mark.parametrize(
    ("version", "text"),
    [("1.36", "hits: Ingress on default shop/"), ("1.37", "hits on Ingress default/shop: ")],
)
def test_the_error_about_a_missing_object_metric(version, text):
    cluster = Cluster(load=[cpu(0)], release=version)
    cluster.apply([workload(), autoscaler(metrics=[hits("Object", type="Value", value=1)])])
    cluster.run_until(20)
    assert messages(cluster)["FailedGetObjectMetric"].startswith(f"unable to get metric {text}")


@pytest.mark.parametrize(("version", "immediately"), [("1.36", False), ("1.37", True)])
def test_when_a_new_or_changed_autoscaler_is_synced(version, immediately):
    cluster = Cluster(**release(version))
    cluster.apply([workload(20), autoscaler()])
    cluster.run_until(2)
    assert replicas_of(cluster) == (10 if immediately else 20)
    cluster.run_until(20)
    cluster.patch("hpa/web", {"spec": {"maxReplicas": 5}})
    cluster.run_until(22)
    assert replicas_of(cluster) == (5 if immediately else 10)
    cluster.run_until(100)
    hpa = cluster.object("hpa/web")
    generations = hpa.metadata.generation, hpa.status.observed_generation
    assert generations == ((2, 2) if immediately else (0, None))
    assert len([*cluster.trace.of(ApiWrite, resource="horizontalpodautoscalers")]) < 12


@pytest.mark.parametrize(("version", "conflicts"), [("1.36", True), ("1.37", False)])
def test_a_sync_with_a_cache_that_lacks_the_last_status(version, conflicts):
    cluster = Cluster(load=[cpu("500m")], **release(version))
    cluster.apply([workload(2), autoscaler()])
    cluster.run_until(10)
    cluster.inject(read_fault({"fault": "stallWatch", "resource": "hpa", "at": 10, "for": 90}))
    cluster.run_until(150)
    codes = {w.code for w in cluster.trace.of(ApiWrite, resource="horizontalpodautoscalers")}
    assert (409 in codes) is conflicts
    assert conditions(cluster)["ScalingActive"] == "True ValidMetricFound"


def test_an_autoscaler_that_has_not_scaled_to_zero_is_not_reported_as_stuck():
    cluster = Cluster(load=[cpu(2)], **release("1.37"))
    cluster.apply([workload(2), autoscaler()])
    cluster.run_until(120)
    assert conditions(cluster)["ScaledToZero"] == "False NotScaledToZero"
    assert [outcome.data["state"] for outcome in autoscaler_outcomes(cluster)] == ["scaling"]


def cpu_target(**target):
    return [{"type": "Resource", "resource": {"name": "cpu", "target": target}}]


@pytest.mark.usefixtures("in_tmp_path")
@pytest.mark.parametrize(("limits", "usage"), [({"cpu": "1"}, "2"), ({}, "5")])
def test_load_is_capped_only_if_every_container_has_a_limit(limits, usage):
    first = {"name": "app", "image": "app:1", "resources": {"limits": {"cpu": "1"}}}
    report = simulate_scenario(
        pod_spec(
            workload(1),
            containers=[
                first,
                {"name": "extra", "image": "extra:1", "resources": {"limits": limits}},
            ],
        ),
        autoscaler(
            minReplicas=1, maxReplicas=1, metrics=cpu_target(type="AverageValue", averageValue="1")
        ),
        load=[{"metric": "cpu", "target": "deployment/web", "total": 5}],
        until=65,
    )
    (metric,) = report.object("HorizontalPodAutoscaler", "web")["status"]["currentMetrics"]
    assert metric["resource"]["current"]["averageValue"] == usage


def test_one_high_sample_keeps_doubling_the_count():
    cpus = {0: 0.1, 55: 0.1, 56: 10, 65: 10, 66: 0.1}
    with Cluster(load=[cpu(cpus)]) as cluster:
        cluster.apply(workload(2, requests={"cpu": "100m"}))
        cluster.apply(autoscaler(minReplicas=1, maxReplicas=30))
        cluster.run_until(150)
        assert replicas_of(cluster) == 30


@pytest.mark.parametrize(
    ("target", "replicas"),
    [
        ({"type": "Utilization", "averageUtilization": 50}, 4),
        ({"type": "AverageValue", "averageValue": "50m"}, 3),
    ],
)
def test_the_usage_assumed_for_a_missing_metric_depends_on_the_target(target, replicas):
    load = {"target": "deployment/web", "metric": "cpu", "total": "40m", "unmeasured": 2}
    with Cluster(load=[load]) as cluster:
        cluster.apply(
            [
                workload(4, requests={"cpu": "100m"}),
                autoscaler(minReplicas=1, metrics=cpu_target(**target)),
            ]
        )
        cluster.run_until(400)
        assert replicas_of(cluster) == replicas


def test_the_ratio_multiplies_the_pods_and_not_the_desired_replicas():
    with Cluster(load=[cpu("200m")]) as cluster:
        cluster.apply(manifests.manifest("v1", "ResourceQuota", spec={"hard": {"pods": "2"}}))
        cluster.apply(workload(3, requests={"cpu": "100m"}))
        cluster.apply(autoscaler(minReplicas=1, maxReplicas=30))
        cluster.run_until(100)
        assert len(cluster.objects(Pod)) == 2
        assert replicas_of(cluster) == 4


def test_the_rate_limits_scaling_without_a_policy():
    with Cluster(load=[cpu(1)]) as cluster:
        cluster.apply(workload(1, requests={"cpu": "100m"}))
        cluster.apply(autoscaler(minReplicas=1, maxReplicas=30))
        cluster.wait("hpa/web", "ScalingLimited")
        assert "ScaleUpLimit" in {c.reason for c in cluster.object("hpa/web").status.conditions}


def test_a_scale_subresource_must_report_a_selector():
    scale = {"specReplicasPath": ".spec.replicas", "statusReplicasPath": ".status.replicas"}
    schema = {"x-kubernetes-preserve-unknown-fields": True}
    target = {"apiVersion": "pools.example.com/v1", "kind": "Widget", "name": "web"}
    with Cluster() as cluster:
        cluster.apply(manifests.crd("pools", schema, subresources={"scale": scale}))
        cluster.apply(manifests.widget("pools", "web", spec={"replicas": 2}))
        cluster.apply(autoscaler(scaleTargetRef=target))
        cluster.run_for(20)
        assert "InvalidSelector" in {c.reason for c in cluster.object("hpa/web").status.conditions}


@pytest.mark.parametrize(("window", "replicas"), [(None, 2), (0, 1)])
def test_five_minutes_is_only_the_default_window(window, replicas):
    hpa = autoscaler(minReplicas=1, maxReplicas=30)
    hpa["spec"]["behavior"] = {"scaleDown": {"stabilizationWindowSeconds": window}}
    with Cluster(load=[cpu("20m")]) as cluster:
        cluster.apply([workload(2, requests={"cpu": "100m"}), hpa])
        cluster.run_until(100)
        assert replicas_of(cluster) == replicas


def test_hpa_conditions_have_no_observed_generation():
    cluster = cluster_after([workload(), autoscaler()], 20, release="1.37")
    conditions = cluster.read("hpa/web")["status"]["conditions"]
    assert {each.get("observedGeneration") for each in conditions} == {None}
