"""Counterexamples that the pages from *Startup in depth* to *The work queue* must allow for."""

import json
import random
from contextlib import closing

import pytest

from kcm_lite.api.apps import DaemonSet
from kcm_lite.api.batch import Job
from kcm_lite.api.core import Pod
from kcm_lite.api.errors import NotFound
from kcm_lite.api.meta import DeleteOptions
from kcm_lite.apiserver.patch import strategic_merge
from kcm_lite.apiserver.server import route
from kcm_lite.client.ratelimit import BucketRateLimiter
from kcm_lite.client.workqueue import DelayingQueue
from kcm_lite.clock import VirtualClock
from kcm_lite.manager.endpoints import CONFIGZ, Endpoints, handle_get
from kcm_lite.manager.featuregates import FeatureGates
from kcm_lite.manager.groups import KubeControllerManagerConfiguration as Component
from kcm_lite.manager.settings import set_defaults, to_internal, to_versioned
from kcm_lite.manager.start import new_context, run
from kcm_lite.manager.validation import InvalidOptions
from kcm_lite.notebook import follow_calls, workload
from kcm_lite.sim import Cluster
from kcm_lite.sim.manager.replicas import Replicas, manager_config
from tests.notebook.solutions import load_strictly


def test_startup_in_depth_a_builder_fails_before_the_informers_start(tmp_path):
    cluster = Cluster(controllers=())
    config = manager_config(f"--root-ca-file={tmp_path / 'missing'}")
    context = new_context(config, cluster.transport, cluster.clock, rng=random.Random(0))
    with pytest.raises(InvalidOptions):
        cluster.clock.run(run(context))
    assert context.controllers.informers.informers
    assert not context.crew.tasks


def test_options_in_depth_the_solution_accepts_the_keys_of_kubernetes():
    file = {
        "Generic": {"ClientConnection": {"qps": 50}, "LeaderElection": {"leaderElect": False}},
        "AttachDetachController": {"disableForceDetachOnTimeout": True},
    }
    options = load_strictly(file, [])
    assert options.generic.client_connection.qps == 50
    assert not options.generic.leader_election.leader_elect
    assert options.attach_detach_controller.disable_force_detach_on_timeout


def test_options_in_depth_a_go_name_still_overrides_the_default():
    before = set_defaults(Component, {"Generic": {"ClientConnection": {"QPS": 50}}})
    after = set_defaults(Component, {})
    after["Generic"]["ClientConnection"]["QPS"] = 50
    for versioned in (before, after):
        assert to_internal(Component, versioned).generic.client_connection.qps == 50


def test_options_in_depth_zero_workers_count_as_omitted():
    file = {
        "JobController": {"ConcurrentJobSyncs": 0},
        "NodeLifecycleController": {"NodeEvictionRate": 0},
    }
    versioned = set_defaults(Component, file)
    assert versioned["JobController"]["ConcurrentJobSyncs"] == 5
    assert versioned["NodeLifecycleController"]["NodeEvictionRate"] == 0


@pytest.mark.parametrize(("release", "expected"), [("1.36", False), ("1.37", True)])
def test_options_in_depth_the_disruption_group_is_new_in_1_37(release, expected):
    endpoints = Endpoints(Component(), str, "secret", _gates=FeatureGates.for_release(release))
    served = json.loads(handle_get(endpoints, "/configz", "Bearer secret").body)
    assert ("DisruptionController" in served[CONFIGZ]) is expected


def test_api_server_a_strategic_patch_replaces_a_list_without_a_merge_key():
    pod = {"spec": {"tolerations": [{"key": "a"}]}}
    patch = {"spec": {"tolerations": [{"key": "b"}]}}
    assert strategic_merge(pod, patch, "core.v1.Pod") == patch


def test_api_server_a_service_has_no_generation():
    cluster = Cluster(controllers=())
    service = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"}}
    for port in (80, 81):
        cluster.apply(service | {"spec": {"ports": [{"port": port}]}})
    assert not cluster.object("service/web").metadata.generation


@pytest.mark.parametrize("kind", [Job, DaemonSet])
def test_api_server_some_workloads_have_no_scale_subresource(kind):
    with pytest.raises(NotFound):
        route(kind, "get", "scale")


@pytest.mark.parametrize(("grace", "phases"), [(30, {"Succeeded", "Failed"}), (0, {"Running"})])
def test_deletion_a_pod_gets_a_final_phase_only_with_a_grace_period(grace, phases):
    cluster = Cluster(controllers=["replicaset"])
    cluster.apply(workload("ReplicaSet", "web", replicas=1))
    cluster.run_for(10)
    events = []
    cluster.server.subscribe(Pod, events.append)
    name = cluster.objects(Pod)[0].metadata.name
    cluster.server.delete(Pod, "default", name, DeleteOptions(grace_period_seconds=grace))
    cluster.run_for(40)
    (removed,) = (event.object for event in events if event.type == "DELETED")
    assert removed.status.phase in phases


def test_deletion_removing_the_last_finalizer_is_stored_during_a_grace_period():
    cluster = Cluster(controllers=["replicaset"])
    cluster.apply(workload("ReplicaSet", "web", replicas=1))
    cluster.run_for(10)
    pod = f"pod/{cluster.objects(Pod)[0].metadata.name}"
    cluster.patch(pod, {"metadata": {"finalizers": ["example.com/bucket"]}})
    cluster.delete(pod)
    cluster.patch(pod, {"metadata": {"finalizers": None}})
    assert cluster.object(pod).metadata.deletion_timestamp
    assert not cluster.object(pod).metadata.finalizers


def test_options_in_depth_a_flag_of_zero_workers_is_not_defaulted():
    component = manager_config("--concurrent-deployment-syncs=0").config.component
    assert component.deployment_controller.concurrent_deployment_syncs == 0


def test_deletion_also_changes_the_generation_and_the_grace_period():
    cluster = Cluster(controllers=())
    cluster.apply(workload("ReplicaSet", "web"))
    cluster.patch("rs/web", {"metadata": {"finalizers": ["example.com/bucket"]}})
    cluster.delete("rs/web")
    metadata = cluster.object("rs/web").metadata
    assert (metadata.generation, metadata.deletion_grace_period_seconds) == (2, 0)


@pytest.mark.parametrize("blocks", [False, True])
def test_deletion_in_the_foreground_waits_only_for_blocking_dependents(blocks):
    cluster = Cluster(controllers=["garbage-collector"])
    cluster.apply(workload("Job", "web"))
    uid = cluster.object("job/web").metadata.uid
    owner = {"apiVersion": "batch/v1", "kind": "Job", "name": "web", "uid": uid}
    metadata = {
        "name": "held",
        "finalizers": ["example.com/bucket"],
        "ownerReferences": [owner | {"blockOwnerDeletion": blocks}],
    }
    cluster.apply({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata})
    cluster.run_for(5)
    cluster.delete("job/web", propagation="Foreground")
    cluster.run_for(5)
    assert cluster.object("configmap/held").metadata.deletion_timestamp
    assert bool(cluster.objects(Job)) == blocks


def test_overview_the_trace_has_writes_but_no_reads():
    cluster = Cluster(controllers=())
    cluster.apply(workload("Job", "web"))
    cluster.run_for(1)
    client = cluster.client_for("reader")
    before = len(cluster.trace.records)
    cluster.clock.run(client.list(Job))
    assert len(cluster.trace.records) == before
    cluster.clock.run(client.delete(Job, "default", "web"))
    assert len(cluster.trace.records) > before


def test_startup_in_depth_pods_keep_running_without_controllers():
    cluster = Cluster(controllers=())
    replicas = Replicas(cluster, 1, config=manager_config("--controllers=replicaset"))
    cluster.apply(workload("ReplicaSet", "web"))
    cluster.run_for(5)
    replicas.kill("kcm-1")
    cluster.run_for(600)
    assert [pod.status.phase for pod in cluster.objects(Pod)] == ["Running"]


def test_leader_election_a_restart_counts_as_a_transition():
    cluster = Cluster(controllers=())
    replicas = Replicas(cluster, 1, config=manager_config("--controllers=replicaset"))
    cluster.run_for(5)
    replicas.kill("kcm-1")
    replicas.start("kcm-1")
    cluster.run_for(25)
    assert replicas.changes()[-1].transitions == 1


@pytest.mark.parametrize(("renewing", "overlap"), [(False, 10), (True, 0)])
def test_leader_election_the_overlap_depends_on_when_the_leader_froze(renewing, overlap):
    cluster = Cluster(controllers=())
    replicas = Replicas(cluster, 2, config=manager_config("--controllers=replicaset"))
    cluster.run_for(5)
    if renewing:
        replicas.cut("kcm-1")
        cluster.run_for(3)
    replicas.freeze("kcm-1")
    cluster.run_for(30)
    cluster.clock.call_at(cluster.now, replicas.thaw, "kcm-1")
    resumed = cluster.now
    cluster.run_for(15)
    _, new, old = replicas.spans
    assert new.start < resumed
    assert old.end - resumed == pytest.approx(overlap, abs=0.1)


def test_options_in_depth_some_flags_bypass_the_component_config():
    def component(*flags):
        return to_versioned(manager_config(*flags).config.component)

    assert component("-v=4", "--bind-address=127.0.0.1") == component()
    assert component("--concurrent-job-syncs=2") != component()


@pytest.mark.parametrize(("kind", "reports"), [("ReplicaSet", True), ("Job", False)])
def test_api_server_not_every_controller_reports_a_generation(kind, reports):
    cluster = Cluster(controllers=[kind.lower()])
    cluster.apply(workload(kind, "web"))
    cluster.run_for(1)
    assert ("observedGeneration" in cluster.read(f"{kind}/web")["status"]) == reports


@pytest.mark.parametrize(("kind", "tokens"), [("ReplicaSet", True), ("Job", False)])
def test_work_queue_not_every_queue_limits_its_total_retries(monkeypatch, kind, tokens):
    taken = []
    monkeypatch.setattr(BucketRateLimiter, "when", lambda self, key: taken.append(key) or 0)
    fault = {"fault": "callError", "error": "internal", "verb": "create", "resource": "pods"}
    cluster = Cluster(controllers=[kind.lower()], faults=[fault | {"times": 2}])
    cluster.apply(workload(kind, "web"))
    cluster.run_for(10)
    assert cluster.created("pods") == 1
    assert bool(taken) == tokens


def test_follow_the_calls_no_handler_sends_a_request_in_a_rolling_update():
    with Cluster(controllers=["deployment", "replicaset"]) as cluster:
        cluster.apply(workload("Deployment", "web", replicas=10))
        cluster.run_for(10)
        with follow_calls(cluster, show=False) as calls:
            cluster.set_image("deployment/web", {"app": "app:2"})
            cluster.run_for(30)
    requests = {}
    for row in calls.rows:
        if row["depth"] == 0:
            root = row["name"]
        requests[root] = requests.get(root, 0) + row["requests"]
    assert {name for name, sent in requests.items() if sent} == {"syncDeployment", "syncReplicaSet"}
    assert requests["deletePod"] == 0


def test_work_queue_a_superseded_entry_stays_in_the_heap():
    with closing(VirtualClock()) as clock:
        queue = DelayingQueue(clock=clock)
        queue.add_after("web", 10)
        queue.add_after("web", 1)
        assert len(queue._heap) == 2
        clock.run_for(2)
        assert list(queue.order) == ["web"]
        assert not queue._heap
