"""Counterexamples for the pages in book/reference. Each test's name starts with its page."""

import random
from unittest.mock import Mock

import pytest

from kcm_lite import Cluster, VirtualClock, workload
from kcm_lite.api.core import ConfigMap
from kcm_lite.api.meta import ObjectMeta
from kcm_lite.client.informer import SharedInformerFactory
from kcm_lite.client.reflector import Backoff
from kcm_lite.manager.featuregates import FeatureGates
from kcm_lite.manager.start import gates_for
from kcm_lite.mini import manager
from kcm_lite.mini.options import new_config
from kcm_lite.sim import Sandbox
from kcm_lite.sim.faults.types import NodeDeath
from kcm_lite.sim.scenario.run import run_scenario
from kcm_lite.trace import ApiWrite
from tests.support import metrics
from tests.support.metrics import Lab
from tests.support.sim import scenario


@pytest.mark.parametrize(("release", "counted"), [("1.31", False), ("1.32", True)])
def test_versions_sidecar_restarts(release, counted):
    assert gates_for(FeatureGates.for_release(release)).replica_set.sidecar_restarts is counted


@pytest.mark.parametrize(
    ("release", "counts"),
    [
        ("1.24", ["to 1", "to 0", "to 3"]),
        ("1.25", ["to 1", "to 0 from 1", "to 3 from 0"]),
        ("1.31", ["to 1", "to 0 from 1", "to 3 from 0"]),
        ("1.32", ["from 0 to 1", "from 1 to 0", "from 0 to 3"]),
    ],
)
def test_versions_scaling_events(release, counts):
    cluster = Cluster(release=release, controllers=["deployment"])
    cluster.apply(workload("Deployment", "web", replicas=1))
    cluster.run_for(1)
    for replicas in (0, 3):
        cluster.scale("deploy/web", replicas)
        cluster.run_for(1)
    messages = [event["message"] for event in cluster.read_all("events")]
    assert [message.split(" ", 5)[-1] for message in messages] == counts


def detection_time(release, settings=(), **timing):
    fault = NodeDeath(node=1, at=20, **timing)
    cluster = Cluster(release=release, settings=dict(settings), faults=[fault])
    cluster.run_for(100)
    writes = cluster.trace.of(ApiWrite, resource="nodes", agent="node-controller")
    return round(min(write.t for write in writes) - fault.at)


def test_versions_grace_period_of_a_node():
    today = detection_time("1.32")
    assert detection_time("1.31") == today - 10
    assert detection_time("1.31", {"node-monitor-grace-period": 50.0}) == today


def test_versions_do_not_change_a_custom_detection_time():
    assert detection_time("1.31", detected_after=20) == detection_time("1.32", detected_after=20)


def failure_policy(action):
    return {"rules": [{"action": action, "onExitCodes": {"operator": "In", "values": [1]}}]}


PER_INDEX = {"completionMode": "Indexed", "completions": 1, "backoffLimitPerIndex": 5}


def run(manifest, seconds, **options):
    cluster = Cluster(**options)
    cluster.apply(manifest)
    cluster.run_for(seconds)
    return cluster


def reasons(cluster, ref):
    return {c["type"]: c["reason"] for c in cluster.read(ref)["status"].get("conditions", ())}


@pytest.mark.parametrize(
    ("spec", "defaults"),
    [
        (PER_INDEX, (2**31 - 1, "TerminatingOrFailed")),
        ({"podFailurePolicy": failure_policy("FailJob")}, (6, "Failed")),
    ],
)
def test_defaults_of_a_job_depend_on_other_fields(spec, defaults):
    stored = run(workload("Job", "work", **spec), 0).read("job/work")["spec"]
    assert (stored["backoffLimit"], stored["podReplacementPolicy"]) == defaults


def test_defaults_a_relist_can_wait_a_minute():
    backoff = Backoff(VirtualClock(), random.Random(0))
    assert 55 < max(backoff.step() for _ in range(100)) <= 60


def test_conditions_restarts_only_have_to_reach_the_backoff_limit():
    job = workload("Job", "work", command="sleep 5; exit 1", backoffLimit=2)
    job["spec"]["template"]["spec"]["restartPolicy"] = "OnFailure"
    cluster = run(job, 120)
    pods = [write.new for write in cluster.trace.of(ApiWrite, resource="pods") if write.new]
    assert max(c.restart_count for pod in pods for c in pod.status.container_statuses) == 2
    assert reasons(cluster, "job/work")["Failed"] == "BackoffLimitExceeded"


def test_conditions_an_index_can_fail_with_retries_left():
    policy = failure_policy("FailIndex")
    job = workload("Job", "work", command="exit 1", podFailurePolicy=policy, **PER_INDEX)
    cluster = run(job, 30)
    assert reasons(cluster, "job/work")["Failed"] == "FailedIndexes"
    assert cluster.created("pods") == 1


def test_conditions_a_completed_rollout_stays_complete_without_its_pods():
    profile = {"version": 2, "exit": {"after": 5, "code": 1}}
    cluster = run(workload("Deployment", "web", progressDeadlineSeconds=10), 90, profile=profile)
    assert reasons(cluster, "deploy/web") == {
        "Progressing": "NewReplicaSetAvailable",
        "Available": "MinimumReplicasUnavailable",
    }


def test_glossary_annotations_change_the_generation_of_a_deployment():
    cluster = run(workload("Deployment", "web"), 5)
    cluster.patch("deploy/web", {"metadata": {"annotations": {"team": "shop"}}})
    assert cluster.read("deploy/web")["metadata"]["generation"] == 2


@pytest.mark.parametrize(("command", "pods"), [("exit 1", 7), ("sleep 2; exit 1", 2)])
def test_deviations_an_instant_failure_has_no_backoff_before_1_27(command, pods):
    cluster = run(workload("Job", "work", command=command), 10, release="1.26")
    assert cluster.created("pods") == pods


@pytest.mark.parametrize(("kind", "ready"), [(Sandbox, [True]), (Cluster, [])])
def test_deviations_the_kubelet_ignores_no_execute_taints(kind, ready):
    cluster = kind()
    cluster.patch("node/node-1", {"spec": {"taints": [{"key": "a", "effect": "NoExecute"}]}})
    spec = {"nodeName": "node-1", "containers": [{"name": "app", "image": "app:1"}]}
    cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"}, "spec": spec})
    cluster.run_for(10)
    statuses = [pod["status"]["containerStatuses"][0] for pod in cluster.read_all("pods")]
    assert [status["ready"] for status in statuses] == ready


def test_glossary_a_partition_counts_from_the_first_ordinal():
    strategy = {"rollingUpdate": {"partition": 1}}
    spec = {"replicas": 2, "ordinals": {"start": 5}, "updateStrategy": strategy}
    cluster = run(workload("StatefulSet", "db", **spec), 10)
    cluster.set_image("sts/db", "app:2")
    cluster.run_for(20)
    images = [cluster.object(f"pod/db-{n}").spec.containers[0].image for n in (5, 6)]
    assert images == ["app:1", "app:2"]


@pytest.mark.parametrize(("mode", "listed"), [("NonIndexed", True), ("Indexed", False)])
def test_glossary_an_indexed_success_is_never_uncounted(mode, listed):
    job = workload("Job", "work", command="sleep 1", completionMode=mode, completions=1)
    cluster = run(job, 10)
    writes = cluster.trace.of(ApiWrite, resource="jobs", subresource="status", code=200)
    assert any(write.new.status.uncounted_terminated_pods.succeeded for write in writes) is listed
    assert "Complete" in reasons(cluster, "job/work")


def test_api_a_deleted_pod_can_still_succeed():
    cluster = run(workload("Job", "work", command="sleep 10"), 5)
    cluster.delete("job/work")
    cluster.run_for(30)
    pods = [write.new for write in cluster.trace.of(ApiWrite, resource="pods") if write.new]
    assert pods[-1].status.phase == "Succeeded"


def test_glossary_a_backoff_limit_of_zero_needs_a_restart():
    job = workload("Job", "work", command="sleep 5; exit 1", backoffLimit=0)
    job["spec"]["template"]["spec"]["restartPolicy"] = "OnFailure"
    cluster = run(job, 4)
    assert reasons(cluster, "job/work") == {}
    cluster.run_for(30)
    assert reasons(cluster, "job/work")["Failed"] == "BackoffLimitExceeded"


@pytest.mark.parametrize(
    ("strategy", "reason"),
    [("RollingUpdate", "MinimumReplicasAvailable"), ("Recreate", "MinimumReplicasUnavailable")],
)
def test_conditions_recreate_needs_every_replica(strategy, reason):
    web = workload("Deployment", "web", replicas=4, strategy={"type": strategy})
    profile = {"overrides": [{"match": {"index": 1}, "neverReady": True}]}
    assert reasons(run(web, 5, profile=profile), "deploy/web")["Available"] == reason


def test_deviations_the_scheduler_ignores_resource_claims():
    job = workload("Job", "work", command="true")
    job["spec"]["template"]["spec"]["resourceClaims"] = [
        {"name": "gpu", "resourceClaimName": "missing"}
    ]
    assert "Complete" in reasons(run(job, 5), "job/work")


def manifest(kind, version="v1", **fields):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": "web"}} | fields


def bare_pod(**spec):
    return manifest("Pod", spec={"containers": [{"name": "app", "image": "app:1"}]} | spec)


def test_versions_a_field_that_is_not_dropped_can_still_be_unknown():
    pod = bare_pod()
    hooks = pod["spec"]["containers"][0]["lifecycle"] = {"preStop": {"sleep": {"seconds": 1}}}
    assert (
        run(pod, 0, release="1.29").read("pod/web")["spec"]["containers"][0]["lifecycle"] == hooks
    )
    with pytest.raises(ValueError, match="sleep"):
        run(pod, 0, release="1.25")


@pytest.mark.parametrize(("release", "default"), [("1.36", None), ("1.37", 1)])
def test_versions_only_1_37_adds_max_unavailable(release, default):
    spec = run(workload("StatefulSet", "db"), 0, release=release).read("sts/db")["spec"]
    assert spec["updateStrategy"]["rollingUpdate"].get("maxUnavailable") == default


def test_glossary_a_stuck_rollout_keeps_more_than_the_history_limit():
    web = workload("Deployment", "web", revisionHistoryLimit=0, strategy={"type": "Recreate"})
    cluster = run(web, 5, profile={"readyAfter": 60})
    cluster.set_image("deploy/web", "app:2")
    cluster.run_for(40)
    assert sorted(each["spec"]["replicas"] for each in cluster.read_all("rs")) == [0, 1]
    cluster.run_for(60)
    assert len(cluster.read_all("rs")) == 1


def test_glossary_max_surge_does_not_count_terminating_pods():
    strategy = {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}
    cluster = run(workload("Deployment", "web", command="sleep 999", strategy=strategy), 5)
    cluster.set_image("deploy/web", "app:2")
    cluster.run_for(5)
    assert len(cluster.read_all("pods")) == 2


def test_glossary_recreate_does_not_wait_outside_a_rollout():
    web = workload("Deployment", "web", command="sleep 999", strategy={"type": "Recreate"})
    cluster = run(web, 5)
    cluster.delete(f"pod/{cluster.read_all('pods')[0]['metadata']['name']}")
    cluster.run_for(5)
    assert len(cluster.read_all("pods")) == 2


def test_glossary_a_stateful_set_needs_no_storage():
    cluster = run(workload("StatefulSet", "db"), 5)
    assert cluster.read("sts/db")["status"]["readyReplicas"] == 1
    assert not cluster.read_all("pvc")


def test_glossary_toleration_seconds_needs_no_execute():
    toleration = {"key": "a", "effect": "NoSchedule", "tolerationSeconds": 5}
    with pytest.raises(ValueError, match="NoExecute"):
        run(bare_pod(tolerations=[toleration]), 0)


def test_deviations_a_limit_is_the_default_request():
    pod = bare_pod()
    pod["spec"]["containers"][0]["resources"] = {"limits": {"cpu": "2"}}
    stored = run(pod, 0).read("pod/web")["spec"]["containers"][0]
    assert stored["resources"]["requests"] == {"cpu": "2"}


def test_deviations_only_custom_yaml_tags_are_rejected():
    text = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: web}\ndata: {a: !!binary YQ==}"
    assert "a" in run(text, 0).read("cm/web")["data"]
    with pytest.raises(ValueError, match="!custom"):
        run(text.replace("!!binary", "!custom"), 0)


def test_deviations_a_windows_user_name_is_checked_but_not_its_format():
    run(bare_pod(securityContext={"windowsOptions": {"runAsUserName": r"a\b\c"}}), 0)
    with pytest.raises(ValueError, match="runAsUserName"):
        run(bare_pod(securityContext={"windowsOptions": {"runAsUserName": ""}}), 0)


def test_deviations_a_manifest_is_decoded_strictly():
    with pytest.raises(ValueError, match="typo"):
        run(bare_pod(typo=1), 0)


@pytest.mark.parametrize(
    ("provisioner", "phase"),
    [("example.com/disk", "Bound"), ("kubernetes.io/no-provisioner", "Pending")],
)
def test_deviations_the_driver_replaces_only_external_provisioners(provisioner, phase):
    storage = manifest("StorageClass", "storage.k8s.io/v1", provisioner=provisioner)
    spec = {
        "storageClassName": "web",
        "accessModes": ["ReadWriteOnce"],
        "resources": {"requests": {"storage": "1Gi"}},
    }
    cluster = run([storage, manifest("PersistentVolumeClaim", spec=spec)], 5)
    assert cluster.read("pvc/web")["status"]["phase"] == phase


def test_deviations_only_the_default_nodes_report_1_36():
    cluster = run(bare_pod(), 1, release="1.30")
    cluster.apply(manifest("Node", status={"nodeInfo": {"kubeletVersion": "v1.29.0"}}))
    cluster.run_for(5)
    versions = {node["status"]["nodeInfo"]["kubeletVersion"] for node in cluster.read_all("nodes")}
    assert versions == {"v1.36.2", "v1.29.0"}


def test_deviations_a_small_job_counts_a_pod_that_finished_before_its_adoption():
    selector = {"matchLabels": {"app": "web"}}
    job = workload("Job", "web", command="true", manualSelector=True, selector=selector)
    pod = manifest("Pod", spec=job["spec"]["template"]["spec"])
    pod["metadata"]["labels"] = {"app": "web"}
    with Sandbox().start(manager.run, new_config()) as sandbox:
        for each in (pod, job):
            sandbox.apply(each)
            sandbox.run_for(5)
        assert sandbox.read("job/web")["status"]["succeeded"] == sandbox.created("pods") == 1


def test_deviations_an_old_version_lacks_a_removed_kind():
    cluster = run(manifest("PodSecurityPolicy", "policy/v1beta1"), 0, release="1.24")
    with pytest.raises(Exception, match="is not simulated"):
        cluster.get("podsecuritypolicies")


def test_all_52_controllers_only_an_implemented_name_can_omit_the_suffix():
    Cluster(controllers=["job"])
    with pytest.raises(ValueError, match="selinux-warning"):
        Cluster(controllers=["selinux-warning"])


def test_how_pods_behave_an_init_container_reads_its_variables():
    init = {
        "name": "init",
        "image": "app:1",
        "command": ["sh", "-c", "exit $CODE"],
        "env": [{"name": "CODE", "value": "7"}],
    }
    status = run(bare_pod(initContainers=[init], restartPolicy="Never"), 5).read("pod/web")[
        "status"
    ]
    assert status["initContainerStatuses"][0]["state"]["terminated"]["exitCode"] == 7


def test_flags_a_zone_that_is_entirely_down_is_evicted_at_the_normal_rate():
    cluster = Cluster(nodes=4, faults=[NodeDeath(node=n, at=10) for n in (1, 2, 3)])
    cluster.patch("node/node-4", {"metadata": {"labels": {"topology.kubernetes.io/zone": "other"}}})
    cluster.run_for(100)
    taints = [taint for n in (1, 2, 3) for taint in cluster.object(f"node/node-{n}").spec.taints]
    assert [taint.effect for taint in taints].count("NoExecute") == 3


def test_api_a_persistent_volume_is_inert_although_a_controller_acts_on_it():
    spec = {
        "capacity": {"storage": "1Gi"},
        "accessModes": ["ReadWriteOnce"],
        "hostPath": {"path": "/data"},
    }
    cluster = run(manifest("PersistentVolume", spec=spec), 5)
    assert [each.kind for each in cluster.inert] == ["PersistentVolume"]
    assert cluster.read("pv/web")["status"]["phase"] == "Available"


def test_api_a_field_can_have_several_errors():
    with pytest.raises(ValueError) as error:
        run(bare_pod(hostname="_" * 64), 0)
    assert str(error.value).count("spec.hostname") == 2


def test_how_pods_behave_a_trivial_probe_does_not_wait_for_the_application():
    pod = bare_pod()
    pod["spec"]["containers"][0]["readinessProbe"] = {"exec": {"command": ["true"]}}
    cluster = run(pod, 20, profile={"version": 2, "readyAfter": 60})
    assert cluster.object("pod/web").status.container_statuses[0].ready


def test_glossary_a_drain_leaves_daemon_pods():
    objects = [workload("DaemonSet", "agent"), workload("ReplicaSet", "web")]
    drain = {"at": 5, "do": "drain", "node": 1}
    cluster = run_scenario(scenario(objects=objects, nodes=1, until=20, actions=[drain])).cluster
    evictions = cluster.trace.of(ApiWrite, subresource="eviction")
    assert [write.name.split("-")[0] for write in evictions] == ["web"]


@pytest.mark.parametrize(("spec", "pods"), [({}, 3), ({"backoffLimitPerIndex": 3}, 2)])
def test_glossary_a_success_does_not_reset_a_backoff_per_index(spec, pods):
    failure = {"match": {"jobIndex": 0}, "exit": {"after": 1, "code": 1}}
    job = workload("Job", "web", completionMode="Indexed", completions=2, parallelism=2, **spec)
    cluster = run(job, 7, profile={"exit": {"after": 3}, "overrides": [failure]})
    assert cluster.object("job/web").status.succeeded == 1
    assert cluster.created("pods") == pods


@pytest.mark.parametrize("ttl", [None, 20])
def test_all_52_controllers_only_a_job_with_a_ttl_gets_a_timer(ttl):
    lab = Lab()
    lab.apply(workload("Job", "web", command="true", ttlSecondsAfterFinished=ttl), 10)
    assert lab.cluster.object("job/web").status.completion_time
    # The work queue counts each delayed add as a retry.
    assert (("ttl_jobs_to_delete",) in lab.values("workqueue_retries_total")) == bool(ttl)


def test_all_52_controllers_aggregation_uses_server_side_apply():
    role = manifest("ClusterRole", "rbac.authorization.k8s.io/v1")
    rules = [{"apiGroups": [""], "resources": ["pods"], "verbs": ["get"]}]
    part = role | {"metadata": {"name": "part"}, "rules": rules}
    cluster = run([part, role | {"aggregationRule": {"clusterRoleSelectors": [{}]}}], 2)
    entries = cluster.read("clusterrole/web")["metadata"]["managedFields"]
    operations = {entry["manager"]: entry["operation"] for entry in entries}
    assert operations["clusterrole-aggregation-controller"] == "Apply"


def test_deviations_a_simulated_informer_lists_everything_at_once(monkeypatch):
    cluster = Cluster(controllers=[])
    for number in range(501):  # one more than a page of client-go
        cluster.server.create(
            ConfigMap(metadata=ObjectMeta(name=f"c{number}", namespace="default"))
        )
    monkeypatch.setattr(cluster.server, "handle", Mock(wraps=cluster.server.handle))
    informers = SharedInformerFactory(cluster.client_for("test"), cluster.clock, watch_list=False)
    informer = informers.informer(ConfigMap)
    informers.start()
    cluster.run_for(1)
    assert len(informer.indexer.list()) == 501
    assert [call.args[0].verb for call in cluster.server.handle.call_args_list].count("list") == 1


def test_deviations_node_lifecycle_has_only_work_queue_metrics(monkeypatch):
    name = "node-lifecycle-controller"
    monkeypatch.setattr(metrics, "ALL_BUILDS", {name: metrics.ALL_BUILDS[name]})
    lines = Lab().registry.expose().splitlines()
    assert {line.split("_")[0] for line in lines if not line.startswith("#")} == {"workqueue"}


@pytest.mark.parametrize(("release", "exposed"), [("1.25", True), ("1.26", False)])
def test_deviations_the_rate_limiter_gauges_end_after_1_25(release, exposed):
    lab = Lab(gates=gates_for(FeatureGates.for_release(release)), qps=20)
    assert ("rate_limiter_use" in lab.registry.expose()) == exposed


@pytest.mark.parametrize(("script", "remaining"), [("sleep 20", 1), ("sleep $DELAY", 0)])
def test_how_pods_behave_the_variables_of_a_hook_are_unknown(script, remaining):
    pod = bare_pod()
    pod["spec"]["containers"][0] |= {
        "env": [{"name": "DELAY", "value": "20"}],
        "lifecycle": {"preStop": {"exec": {"command": ["sh", "-c", script]}}},
    }
    cluster = run(pod, 5)
    cluster.delete("pod/web")
    cluster.run_for(15)
    assert len(cluster.read_all("pods")) == remaining


def test_deviations_the_argument_of_is_less_than_is_type_checked():
    def crd(argument):
        rule = {"rule": f"quantity('1').isLessThan({argument})"}
        schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-validations": [rule]}}
        spec = {
            "group": "example.com",
            "scope": "Namespaced",
            "names": {"kind": "Disk", "plural": "disks"},
            "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}],
        }
        metadata = {"name": "disks.example.com"}
        return manifest(
            "CustomResourceDefinition", "apiextensions.k8s.io/v1", metadata=metadata, spec=spec
        )

    run(crd("quantity('3')"), 0)
    with pytest.raises(ValueError, match="no matching overload"):
        run(crd("3"), 0)


def test_deviations_hpa_conditions_have_no_observed_generation():
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}
    spec = {"scaleTargetRef": target, "maxReplicas": 3}
    autoscaler = manifest("HorizontalPodAutoscaler", "autoscaling/v2", spec=spec)
    cluster = run([workload("Deployment", "web"), autoscaler], 20, release="1.37")
    conditions = cluster.read("hpa/web")["status"]["conditions"]
    assert {each.get("observedGeneration") for each in conditions} == {None}
