"""Counterexamples that limit what pages 21 to 31 and the list of cases can claim."""

import asyncio
import json
import runpy
from contextlib import ExitStack, closing

import pytest
import yaml

from kcm_lite import Cluster
from kcm_lite.api import load_documents
from kcm_lite.api.batch import Job
from kcm_lite.api.core import Event, Pod
from kcm_lite.api.scheme import unregister
from kcm_lite.api.services import EndpointSlice
from kcm_lite.clock import RunLimit, VirtualClock
from kcm_lite.controllers.registry import unregister_controller
from kcm_lite.reconcile.podutil import is_pod_ready
from kcm_lite.sim import Sandbox
from kcm_lite.sim.input.check import BadInput
from kcm_lite.sim.scenario.parse import parse_scenario
from kcm_lite.sim.scenario.run import run_scenario
from kcm_lite.trace import ApiWrite, Decision, SyncEnd
from tests.support.tools import ROOT

CONTAINER = {"name": "c", "image": "app:1", "resources": {"requests": {"cpu": "100m"}}}
JOB_TEMPLATE = {"spec": {"restartPolicy": "Never", "containers": [CONTAINER]}}
ZONE = "topology.kubernetes.io/zone"


def manifest(version, kind, **spec):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": "web"}, "spec": spec}


def workload(kind, **spec):
    template = {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [CONTAINER]}}
    selector = {"matchLabels": {"app": "web"}}
    return manifest("apps/v1", kind, selector=selector, template=template, **spec)


def autoscaler(**target):
    return manifest(
        "autoscaling/v2",
        "HorizontalPodAutoscaler",
        scaleTargetRef={"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"},
        maxReplicas=30,
        metrics=[{"type": "Resource", "resource": {"name": "cpu", "target": target}}],
    )


def test_page_21_a_delayed_requeue_ends_the_wait_for_min_ready_seconds():
    with Cluster(controllers=["statefulset"]) as cluster:
        cluster.apply(workload("StatefulSet", replicas=2, minReadySeconds=20))
        cluster.run_until(20)
        assert len(cluster.objects(Pod)) == 1
        cluster.run_until(25)
        assert len(cluster.objects(Pod)) == 2


def test_page_21_an_unready_node_keeps_its_daemon_pod_but_gets_no_new_one():
    with Cluster(nodes=2) as cluster:
        cluster.apply(workload("DaemonSet"))
        cluster.run_for(10)
        cluster.kubelets.fall_silent("node-1")
        cluster.run_for(400)
        (pod,) = [pod for pod in cluster.objects(Pod) if pod.spec.node_name == "node-1"]
        assert pod.metadata.deletion_timestamp is None
        cluster.delete(f"pod/{pod.metadata.name}", grace_period_seconds=0)
        cluster.run_for(60)
        assert [pod.spec.node_name for pod in cluster.objects(Pod)] == ["node-2"]


@pytest.mark.parametrize(("schedule", "jobs"), [("0 * * * *", 1), ("0 9-17 * * *", 0)])
def test_page_22_an_uneven_schedule_can_lose_its_last_missed_run(schedule, jobs):
    spec = {"schedule": schedule, "jobTemplate": {"spec": {"template": JOB_TEMPLATE}}}
    with Cluster(controllers=["cronjob"]) as cluster:
        cluster.run_until(12 * 3600)
        cluster.apply(manifest("batch/v1", "CronJob", suspend=True, **spec))
        cluster.run_until(20 * 3600)
        cluster.patch("cronjob/web", {"spec": {"suspend": False}})
        cluster.run_for(60)
        assert len(cluster.objects(Job)) == jobs


def test_page_23_removing_replicas_scales_to_one_pod_once():
    with Cluster(controllers=[]) as cluster:
        cluster.apply(workload("Deployment", replicas=2))
        for expected in (1, 8):
            cluster.scale("deployment/web", 8)
            cluster.apply(workload("Deployment"))
            assert cluster.object("deployment/web").spec.replicas == expected


def test_page_23_one_high_sample_keeps_doubling_the_count():
    cpus = {0: 0.1, 55: 0.1, 56: 10, 65: 10, 66: 0.1}
    with Cluster(load=[{"target": "deployment/web", "metric": "cpu", "total": cpus}]) as cluster:
        cluster.apply(workload("Deployment", replicas=2))
        cluster.apply(autoscaler(type="Utilization", averageUtilization=50))
        cluster.run_until(150)
        assert cluster.object("deployment/web").spec.replicas == 30


@pytest.mark.parametrize(
    ("target", "replicas"),
    [
        ({"type": "Utilization", "averageUtilization": 50}, 4),
        ({"type": "AverageValue", "averageValue": "50m"}, 3),
    ],
)
def test_page_23_the_usage_assumed_for_a_missing_metric_depends_on_the_target(target, replicas):
    load = {"target": "deployment/web", "metric": "cpu", "total": "40m", "unmeasured": 2}
    with Cluster(load=[load]) as cluster:
        cluster.apply([workload("Deployment", replicas=4), autoscaler(**target)])
        cluster.run_until(400)
        assert cluster.object("deployment/web").spec.replicas == replicas


def test_page_24_a_partition_without_evictions_leaves_no_ready_endpoint():
    service = manifest("v1", "Service", selector={"app": "web"}, ports=[{"port": 80}])
    with Cluster(nodes=1) as cluster:
        cluster.apply([workload("Deployment"), service])
        cluster.run_for(10)
        assert is_pod_ready(cluster.objects(Pod)[0])
        cluster.kubelets.fall_silent("node-1")
        cluster.run_for(400)
        (endpoint,) = cluster.objects(EndpointSlice)[0].endpoints
        assert not endpoint.conditions.ready
        assert not endpoint.conditions.terminating


STORAGE = """
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: standard, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
provisioner: disk.example.com
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: classless}
spec:
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  csi: {driver: disk.example.com, volumeHandle: disk-1}
"""
CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}


@pytest.mark.parametrize(("spec", "binds"), [({}, False), ({"storageClassName": ""}, True)])
def test_page_26_only_an_empty_class_avoids_the_default(spec, binds):
    with Cluster() as cluster:
        cluster.apply(STORAGE)
        cluster.apply(manifest("v1", "PersistentVolumeClaim", **CLAIM, **spec))
        cluster.run_for(20)
        assert (cluster.object("pvc/web").spec.volume_name == "classless") == binds


def test_page_26_a_binding_also_writes_both_statuses():
    with Cluster() as cluster:
        cluster.apply(STORAGE)
        cluster.run_until(10)
        cluster.apply(manifest("v1", "PersistentVolumeClaim", **CLAIM, storageClassName=""))
        cluster.run_for(5)
        writes = cluster.trace.of(ApiWrite, agent="persistent-volume-binder", code=200)
        assert [(w.resource, w.subresource) for w in writes if w.t >= 10] == [
            ("persistentvolumes", ""),
            ("persistentvolumes", "status"),
            ("persistentvolumeclaims", ""),
            ("persistentvolumeclaims", "status"),
        ]


def deployment_with_claim():
    deployment = workload("Deployment")
    mount = {"volumeMounts": [{"name": "data", "mountPath": "/data"}]}
    deployment["spec"]["template"]["spec"] = {
        "containers": [CONTAINER | mount],
        "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "web"}}],
    }
    return deployment


def test_page_26_deleting_the_old_pod_can_end_the_deadlock():
    with Cluster() as cluster:
        cluster.apply(STORAGE)
        cluster.apply(manifest("v1", "PersistentVolumeClaim", **CLAIM, storageClassName=""))
        cluster.apply(deployment_with_claim())
        cluster.run_for(20)
        (old,) = cluster.objects(Pod)
        cluster.patch(f"node/{old.spec.node_name}", {"spec": {"unschedulable": True}})
        cluster.set_image("deploy/web", {"c": "app:2"})
        cluster.run_for(60)
        assert len(cluster.objects(Pod)) == 2
        cluster.delete(f"pod/{old.metadata.name}")
        cluster.run_for(100)
        (new,) = cluster.objects(Pod)
        assert is_pod_ready(new)
        assert new.spec.node_name != old.spec.node_name


def test_page_28_under_watch_lag_the_stale_cache_check_precedes_expectations():
    lag = {"fault": "watchLag", "resource": "pods", "seconds": 3}
    with Cluster(controllers=["replicaset"], faults=[lag]) as cluster:
        cluster.run_for(5)
        cluster.apply(workload("ReplicaSet", replicas=2))
        cluster.run_for(10)
        assert any("not as new" in sync.error for sync in cluster.trace.of(SyncEnd))
        assert not any(cluster.trace.of(Decision, what="wait"))


def test_page_29_only_run_reports_a_deadlock_beside_background_work():
    async def resync():
        while True:
            await clock.sleep(3600, background=True)

    with closing(VirtualClock()) as clock:
        clock.spawn(resync(), name="resync")
        clock.spawn(asyncio.Event().wait(), name="blocked")
        assert clock.settle() == 0
        with pytest.raises(RunLimit):
            clock.run(asyncio.Event().wait())


def test_page_29_idle_nodes_do_not_write_their_leases():
    with Cluster() as cluster:
        cluster.run_for(600)
        assert [w for w in cluster.trace.of(ApiWrite, resource="leases") if w.t > 10] == []


def test_list_of_cases_a_standalone_replicaset_ignores_the_spread_of_its_pods():
    case = yaml.safe_load((ROOT / "book/cases/rs-node-spread.yaml").read_bytes())
    del case["objects"][-1]["metadata"]["ownerReferences"]
    run = run_scenario(parse_scenario(load_documents(yaml.safe_dump(case))[0]))
    assert [pod.spec.node_name for pod in run.cluster.objects(Pod)] == ["node-1", "node-1"]


def test_page_21_a_surge_does_not_keep_an_unready_old_pod():
    strategy = {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}
    with Cluster(nodes=1, controllers=["daemonset"], profile={"neverReady": True}) as cluster:
        cluster.apply(workload("DaemonSet", updateStrategy=strategy))
        cluster.run_for(5)
        cluster.set_image("daemonset/web", {"c": "app:2"})
        cluster.run_for(40)
        assert [pod.spec.containers[0].image for pod in cluster.objects(Pod)] == ["app:2"]


@pytest.mark.parametrize(("suspend", "requeued"), [(False, True), (True, False)])
def test_page_22_a_suspended_cronjob_is_not_requeued(suspend, requeued):
    spec = {"schedule": "* * * * *", "jobTemplate": {"spec": {"template": JOB_TEMPLATE}}}
    with Cluster(controllers=["cronjob"]) as cluster:
        cluster.apply(manifest("batch/v1", "CronJob", suspend=suspend, **spec))
        cluster.run_until(70)
        assert any(sync.t > 10 for sync in cluster.trace.of(SyncEnd)) == requeued


@pytest.mark.parametrize(("deadline", "jobs"), [(None, 2), (10, 1)])
def test_page_22_a_forbidden_run_stays_due_only_until_its_deadline(deadline, jobs):
    spec = {
        "schedule": "* * * * *",
        "concurrencyPolicy": "Forbid",
        "startingDeadlineSeconds": deadline,
        "jobTemplate": {"spec": {"template": JOB_TEMPLATE}},
    }
    with Cluster(controllers=["cronjob", "job"], profile={"exit": {"after": 90}}) as cluster:
        cluster.apply(manifest("batch/v1", "CronJob", **spec))
        cluster.run_until(170)
        assert len(cluster.objects(Job)) == jobs


def test_page_26_a_volume_without_the_uid_stays_reserved_for_the_name():
    claim = manifest("v1", "PersistentVolumeClaim", **CLAIM, storageClassName="")
    with Cluster() as cluster:
        cluster.apply(STORAGE)
        cluster.apply(claim)
        cluster.run_for(20)
        cluster.delete("pvc/web")
        cluster.run_for(20)
        cluster.patch("pv/classless", {"spec": {"claimRef": {"uid": None}}})
        for name, phase in [("other", "Pending"), ("web", "Bound")]:
            cluster.apply(claim | {"metadata": {"name": name}})
            cluster.run_for(20)
            assert cluster.object(f"pvc/{name}").status.phase == phase


@pytest.mark.parametrize(("policy", "pods"), [("OrderedReady", 1), ("Parallel", 2)])
def test_page_21_ordering_and_claims_are_optional(policy, pods):
    with Cluster(controllers=["statefulset"], profile={"neverReady": True}) as cluster:
        cluster.apply(workload("StatefulSet", replicas=2, podManagementPolicy=policy))
        cluster.run_for(5)
        assert cluster.created("pods") == pods
        assert cluster.created("persistentvolumeclaims") == 0


def test_page_21_a_surge_needs_a_max_unavailable_of_zero():
    daemon_set = workload("DaemonSet", updateStrategy={"rollingUpdate": {"maxSurge": 1}})
    with Cluster(controllers=[]) as cluster, pytest.raises(BadInput, match="maxUnavailable"):
        cluster.apply(daemon_set)


def test_page_22_a_rejected_job_leaves_an_event():
    spec = {"schedule": "* * * * *", "jobTemplate": {"spec": {"template": JOB_TEMPLATE}}}
    fault = {"fault": "callError", "error": "internal", "resource": "jobs", "verb": "create"}
    with Cluster(controllers=["cronjob"], faults=[fault]) as cluster:
        cluster.apply(manifest("batch/v1", "CronJob", **spec))
        cluster.run_until(61)
        assert "FailedCreate" in {event.reason for event in cluster.objects(Event)}


def test_page_23_the_ratio_multiplies_the_pods_and_not_the_desired_replicas():
    with Cluster(load=[{"target": "deployment/web", "metric": "cpu", "total": "200m"}]) as cluster:
        cluster.apply(manifest("v1", "ResourceQuota", hard={"pods": "2"}))
        cluster.apply(workload("Deployment", replicas=3))
        cluster.apply(autoscaler(type="Utilization", averageUtilization=50))
        cluster.run_until(100)
        assert len(cluster.objects(Pod)) == 2
        assert cluster.object("deployment/web").spec.replicas == 4


def test_page_23_the_rate_limits_scaling_without_a_policy():
    with Cluster(load=[{"target": "deployment/web", "metric": "cpu", "total": 1}]) as cluster:
        cluster.apply(workload("Deployment"))
        cluster.apply(autoscaler(type="Utilization", averageUtilization=50))
        cluster.wait("hpa/web", "ScalingLimited")
        assert "ScaleUpLimit" in {c.reason for c in cluster.object("hpa/web").status.conditions}


def test_page_23_a_scale_subresource_must_report_a_selector():
    scale = {"specReplicasPath": ".spec.replicas", "statusReplicasPath": ".status.replicas"}
    schema = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    version = {"name": "v1", "served": True, "storage": True, "subresources": {"scale": scale}}
    crd = manifest(
        "apiextensions.k8s.io/v1",
        "CustomResourceDefinition",
        group="example.com",
        scope="Namespaced",
        names={"kind": "Pool", "plural": "pools"},
        versions=[version | {"schema": {"openAPIV3Schema": schema}}],
    )
    hpa = autoscaler(type="Utilization", averageUtilization=50)
    hpa["spec"]["scaleTargetRef"] |= {"apiVersion": "example.com/v1", "kind": "Pool"}
    with Cluster() as cluster:
        cluster.apply(crd | {"metadata": {"name": "pools.example.com"}})
        cluster.apply([manifest("example.com/v1", "Pool", replicas=2), hpa])
        cluster.run_for(20)
        assert "InvalidSelector" in {c.reason for c in cluster.object("hpa/web").status.conditions}


def test_page_24_a_silent_zone_is_tainted_while_another_zone_is_healthy():
    with Cluster(nodes=2) as cluster:
        for name in ("node-1", "node-2"):
            cluster.patch(f"node/{name}", {"metadata": {"labels": {ZONE: name}}})
        for name, tainted in [("node-1", True), ("node-2", False)]:
            cluster.kubelets.fall_silent(name)
            cluster.run_for(80)
            taints = cluster.object("node/node-1").spec.taints
            assert any(taint.effect == "NoExecute" for taint in taints) == tainted


def test_page_24_a_finished_pod_outlasts_its_node_by_over_40_seconds_and_does_not_fail():
    with Cluster(nodes=1, profile={"exit": {"after": 1}}) as cluster:
        cluster.apply(manifest("v1", "Pod", **JOB_TEMPLATE["spec"]))
        cluster.run_for(5)
        cluster.delete("node/node-1")
        cluster.run_for(90)
        (deletion,) = cluster.trace.of(ApiWrite, resource="pods", verb="delete")
        assert deletion.t > 50
        assert deletion.old.status.phase == "Succeeded"


@pytest.mark.parametrize("zone", [None, "a"])
def test_page_25_a_zone_hint_needs_a_zone(zone):
    spec = {"selector": {"app": "web"}, "ports": [{"port": 80}]}
    with Cluster(nodes=1) as cluster:
        cluster.patch("node/node-1", {"metadata": {"labels": {ZONE: zone}}})
        cluster.apply(manifest("v1", "Service", trafficDistribution="PreferSameZone", **spec))
        cluster.apply(workload("ReplicaSet"))
        cluster.run_for(5)
        (endpoint,) = cluster.objects(EndpointSlice)[0].endpoints
        assert bool(endpoint.hints) == bool(zone)


def test_page_25_a_terminating_pod_can_stay_ready():
    with Cluster(controllers=[], profile={"terminationGrace": 3}) as cluster:
        cluster.apply(manifest("v1", "Pod", containers=[CONTAINER]))
        cluster.run_for(5)
        cluster.delete("pod/web")
        cluster.run_for(2.5)
        assert is_pod_ready(cluster.object("pod/web"))


@pytest.mark.parametrize("name", ["", "standard"])
def test_page_26_only_a_claim_with_a_class_gets_a_provisioner(name):
    spec = CLAIM | {"accessModes": ["ReadWriteMany"], "storageClassName": name}
    with Cluster() as cluster:
        cluster.apply([STORAGE, manifest("v1", "PersistentVolumeClaim", **spec)])
        cluster.run_for(5)
        annotations = cluster.object("pvc/web").metadata.annotations
        assert ("volume.kubernetes.io/storage-provisioner" in annotations) == bool(name)


@pytest.mark.parametrize(("modes", "chosen"), [([], "reserved"), (["ReadOnlyMany"], "classless")])
def test_page_26_a_reservation_outranks_class_and_size_but_not_access_modes(modes, chosen):
    _, volume = yaml.safe_load_all(STORAGE)
    volume["metadata"]["name"] = "reserved"
    volume["spec"] |= {
        "accessModes": ["ReadWriteOnce", *modes],
        "capacity": {"storage": "2Gi"},
        "claimRef": {"namespace": "default", "name": "web"},
        "storageClassName": "other",
    }
    with Cluster() as cluster:
        cluster.apply([STORAGE, volume])
        cluster.run_for(5)
        cluster.apply(manifest("v1", "PersistentVolumeClaim", **CLAIM, storageClassName=""))
        cluster.run_for(5)
        assert cluster.object("pvc/web").spec.volume_name == chosen


def test_page_26_a_rolling_update_on_one_node_has_no_deadlock():
    with Cluster(nodes=1) as cluster:
        cluster.apply(STORAGE)
        cluster.apply(manifest("v1", "PersistentVolumeClaim", **CLAIM, storageClassName=""))
        cluster.apply(deployment_with_claim())
        cluster.run_for(20)
        cluster.set_image("deploy/web", {"c": "app:2"})
        cluster.run_for(20)
        assert [pod.spec.containers[0].image for pod in cluster.objects(Pod)] == ["app:2"]


def test_page_29_work_that_began_before_its_timeout_wins_a_tie():
    async def race():
        done = asyncio.Event()
        clock.call_later(1, done.set)
        async with asyncio.timeout(1):
            await done.wait()
        return clock.time()

    with closing(VirtualClock()) as clock:
        assert clock.run(race()) == 1


def test_list_of_cases_parallel_does_not_wait_for_the_new_ordinals():
    with Cluster(controllers=["statefulset"], profile={"readyAfter": 10}) as cluster:
        cluster.apply(workload("StatefulSet", podManagementPolicy="Parallel"))
        cluster.run_for(15)
        cluster.patch("sts/web", {"spec": {"ordinals": {"start": 5}}})
        cluster.run_for(5)
        assert [(p.metadata.name, is_pod_ready(p)) for p in cluster.objects(Pod)] == [
            ("web-5", False)
        ]


def test_list_of_cases_a_surge_pod_is_pending_only_until_an_old_one_has_terminated():
    node = {"allocatable": {"cpu": "100m"}}
    with Cluster(nodes=1, node=node, profile={"terminationGrace": 20}) as cluster:
        cluster.apply(workload("Deployment", strategy={"rollingUpdate": {"maxUnavailable": 1}}))
        cluster.run_for(5)
        cluster.set_image("deploy/web", {"c": "app:2"})
        for phases in (["Pending", "Running"], ["Running"]):
            cluster.run_for(18)
            assert sorted(pod.status.phase for pod in cluster.objects(Pod)) == phases


def test_list_of_cases_ages_are_exact_up_to_1_21():
    case = yaml.safe_load((ROOT / "book/cases/rs-scaledown-log-exact.yaml").read_bytes())

    def victims(release):
        (document,) = load_documents(yaml.safe_dump(case | {"release": release}))
        trace = run_scenario(parse_scenario(document)).cluster.trace
        return [w.name for w in trace.of(ApiWrite, agent="replicaset-controller", verb="delete")]

    assert victims("1.20") == victims("1.21") != victims("1.22")


@pytest.mark.parametrize(("scaled", "replicas"), [(False, 1), (True, 8)])
def test_page_23_server_side_apply_keeps_a_count_that_another_manager_has_set(scaled, replicas):
    path = "/apis/apps/v1/namespaces/default/deployments/web"
    apply = f"{path}?fieldManager=kubectl&force=false"

    async def remove_replicas(connection):
        await connection.request("PATCH", apply, workload("Deployment", replicas=2))
        if scaled:
            larger = workload("Deployment", replicas=8)
            await connection.request("PUT", f"{path}?fieldManager=other", larger)
        return await connection.request("PATCH", apply, workload("Deployment"))

    with closing(Sandbox()) as sandbox:
        assert sandbox.call(remove_replicas)["spec"]["replicas"] == replicas


@pytest.mark.parametrize(("window", "replicas"), [(None, 2), (0, 1)])
def test_page_23_five_minutes_is_only_the_default_window(window, replicas):
    hpa = autoscaler(type="Utilization", averageUtilization=50)
    hpa["spec"]["behavior"] = {"scaleDown": {"stabilizationWindowSeconds": window}}
    with Cluster(load=[{"target": "deployment/web", "metric": "cpu", "total": "20m"}]) as cluster:
        cluster.apply([workload("Deployment", replicas=2), hpa])
        cluster.run_until(100)
        assert cluster.object("deployment/web").spec.replicas == replicas


def test_page_28_duplicate_events_add_no_writes_to_a_simple_rollout():
    def writes(*faults):
        with Cluster(controllers=["deployment", "replicaset"], faults=faults) as cluster:
            cluster.apply(workload("Deployment", replicas=2))
            cluster.run_for(10)
            cluster.set_image("deploy/web", {"c": "app:2"})
            cluster.run_for(10)
            return [(write.verb, write.resource) for write in cluster.trace.of(ApiWrite)]

    assert writes({"fault": "duplicateEvents"}) == writes()


@pytest.mark.parametrize(("restarts", "ready"), [(False, "Unknown"), (True, "True")])
def test_page_24_a_restarted_controller_counts_its_first_status_as_a_heartbeat(restarts, ready):
    def readiness():
        conditions = cluster.object("node/node-1").status.conditions
        return next(each.status for each in conditions if each.type == "Ready")

    with Cluster(faults=[{"fault": "crashManager", "at": 40}] if restarts else []) as cluster:
        cluster.run_for(10)
        cluster.kubelets.fall_silent("node-1")
        # Without a Lease, only the status can count as a heartbeat.
        cluster.delete("lease/node-1", namespace="kube-node-lease")
        cluster.run_until(85)
        assert readiness() == ready
        cluster.run_until(105)
        assert readiness() == "Unknown"


@pytest.mark.parametrize(("lag", "identical"), [(0, True), (1, False)])
def test_page_30_both_versions_behave_identically_without_lag(lag, identical):
    example = ROOT / "examples/fleet"
    page = runpy.run_path(str(example / "controller.py")) | {"Cluster": Cluster}
    for name in ("crd", "web"):
        page[name.upper()] = (example / f"{name}.yaml").read_text(encoding="utf-8")
    notebook = json.loads((ROOT / "book/kubernetes/30_your_own_controller.ipynb").read_bytes())
    for cell in notebook["cells"]:
        source = "".join(cell["source"])
        if "def scale_up_and_down" in source or "def naive_scale" in source:
            exec(source.partition("\nmost =")[0], page)
    with ExitStack() as cleanup:
        page["register_fleet_kind"]()
        cleanup.callback(unregister, page["Fleet"])
        histories = []
        for name in ("naive_scale", "scale"):
            cleanup.callback(unregister_controller, name.replace("_", "-"))
            histories.append([(c.t, c.pods) for c in page["scale_up_and_down"](page[name], lag)])
    assert (histories[0] == histories[1]) == identical
