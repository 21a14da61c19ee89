"""Under random changes and faults, a tracker leads to the same trace as the plain computation.

Each test runs one seeded history twice. To try more seeds, run
``python -m tests.package.controllers.test_trackers 0 500``.
"""

import math
import random
import sys
from contextlib import contextmanager, suppress
from dataclasses import replace as changed
from unittest import mock

import pytest

import kcm_lite
from kcm_lite.api.core import Node, PersistentVolumeClaim, Pod
from kcm_lite.api.errors import StatusError
from kcm_lite.api.meta import Condition, ObjectMeta, replace
from kcm_lite.api.services import EndpointSlice
from kcm_lite.controllers.context import TODAY
from kcm_lite.controllers.job import sync as job_sync
from kcm_lite.controllers.statefulset.types import StatefulSetGates
from kcm_lite.manager.featuregates import FeatureGates
from kcm_lite.notebook.live import SESSION
from kcm_lite.reconcile import trackers
from kcm_lite.reconcile.trackers import mirrors
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.faults import types as faults
from tests.support.notebooks import exported_cell, read
from tests.support.releases import release
from tests.support.storage import volume
from tests.support.trials import chosen
from tests.support.volumes import MANUAL, database

LABELS = {"app": "web"}
ZONE = "topology.kubernetes.io/zone"
PORT = {"name": "http", "port": 80, "targetPort": "http"}
CLAIM = {
    "metadata": {"name": "data"},
    "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
}


def container(version=1, port=8080):
    ports = [{"name": "http", "containerPort": port}]
    return {"name": "web", "image": f"web:{version}", "ports": ports}


def manifest(api_version, kind, **spec):
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": "web"}, "spec": spec}


def workload(kind, **spec):
    template = {"metadata": {"labels": LABELS}, "spec": {"containers": [container()]}}
    return manifest("apps/v1", kind, selector={"matchLabels": LABELS}, template=template, **spec)


SERVICE = manifest("v1", "Service", selector=LABELS, ports=[PORT])
BUDGET = manifest(
    "policy/v1", "PodDisruptionBudget", selector={"matchLabels": LABELS}, maxUnavailable=3
)

STATEFUL_SET_GATES = [
    StatefulSetGates(max_unavailable=True),
    StatefulSetGates(),
    release("1.37")["gates"].stateful_set,
]


class History:
    """A cluster with one workload. The public methods are the random changes."""

    kind = ""
    nodes = 4

    def __init__(self, seed):
        self.rng = rng = random.Random(seed)
        self.ref = f"{self.kind.lower()}/web"
        self.cluster = Cluster(
            nodes=self.nodes,
            seed=seed,
            qps=rng.choice([5, 20, 0]),
            burst=5,
            profile={"readyAfter": rng.choice([1, 3]), "terminationGrace": rng.choice([0, 2])},
            settings={"max-endpoints-per-slice": rng.choice([2, 3, 5, 100])},
            gates=changed(TODAY, stateful_set=STATEFUL_SET_GATES[seed % 3]),
            api=FeatureGates.for_release("1.36", {"MaxUnavailableStatefulSet": True}),
        )
        self.cluster.apply(self._manifests())

    def _run(self, steps=30):
        changes = [name for name in dir(type(self)) if name[0] != "_"]
        changes = [name for name in changes if callable(getattr(self, name))]
        self.cluster.run_for(self.rng.choice([2, 40]))
        for _ in range(steps):
            with suppress(StatusError, IndexError):  # the target may not exist
                getattr(self, self.rng.choice([*changes, "roll_out", "roll_out"]))()
            self.cluster.run_for(self.rng.choice([0, 0.01, 0.3, 2, 6, 20]))
        self.cluster.run_for(150)
        records = [*self.cluster.trace.records]
        self.cluster.close()
        return records

    def _any(self, kind):
        return self.rng.choice(self.cluster.objects(kind))

    def _patch_any(self, kind, patch):
        meta = self._any(kind).metadata
        self.cluster.server.patch(kind, meta.namespace, meta.name, patch, patch_type="merge")

    def _patch_spec(self, ref, *choices):
        self.cluster.patch(ref, {"spec": self.rng.choice(choices)})

    def _delete_any(self, kind):
        meta = self._any(kind).metadata
        self.cluster.server.delete(kind, meta.namespace, meta.name)

    def roll_out(self):
        new = container(self.rng.randrange(4), self.rng.choice([8080] * 5 + [8081]))
        self._patch_spec(self.ref, {"template": {"spec": {"containers": [new]}}})

    def change_timing_or_history(self):
        waits = ({"minReadySeconds": seconds} for seconds in (0, 4, 10))
        self._patch_spec(self.ref, *waits, {"revisionHistoryLimit": 0})

    def recreate_workload(self):
        self.cluster.delete(self.ref, propagation=self.rng.choice(["Orphan", "Background"]))
        self.cluster.run_for(self.rng.choice([0, 8]))
        self.cluster.apply(self._manifests())

    def relabel_pod(self):
        label = self.rng.choice(["app", "tier", "statefulset.kubernetes.io/pod-name"])
        self._patch_any(Pod, {"metadata": {"labels": {label: self.rng.choice(["web", "db"])}}})

    def orphan_pod(self):
        self._patch_any(Pod, {"metadata": {"ownerReferences": None}})

    def delete_pod(self):
        self._delete_any(Pod)

    def disturb_pods(self):
        effect = self.rng.choice(["fail", "evict", "notReady"])
        self._inject(faults.PodChaos, every=(1, 1), effect=effect, lasts=3)

    def change_node(self):
        labels = {self.rng.choice([ZONE, "pool"]): self.rng.choice(["a", "b", None])}
        self._patch_any(Node, {"metadata": {"labels": labels}})

    def add_or_delete_node(self):
        if self.rng.random() < 0.4:
            self._delete_any(Node)
        else:
            self.cluster.create(Node(metadata=ObjectMeta(name=f"node-{self.rng.randint(1, 14)}")))

    def _inject(self, fault, **keys):
        self.cluster.inject(fault(at=self.cluster.now, **keys))

    def break_watch(self):
        resource = self.rng.choice(["pods", "nodes", None])
        self._inject(faults.DropWatch, expired=True, resource=resource, lasts=4)

    def inject_fault(self):
        fault, keys = self.rng.choice(
            [
                (faults.CrashManager, {}),
                (faults.WatchLag, {"seconds": (0.5, 2), "lasts": 10}),
                (faults.CallError, {"error": "internal", "rate": 0.3, "lasts": 5}),
                (faults.ClockSkew, {"ahead": -30, "lasts": 15}),
            ]
        )
        self._inject(fault, **keys)


class DeploymentHistory(History):
    kind = "Deployment"

    def _manifests(self):
        return [workload(self.kind, replicas=12), SERVICE, BUDGET]

    def scale(self):
        self.cluster.scale(self.ref, self.rng.randrange(18))

    def change_service(self):
        self._patch_spec(
            "service/web",
            {"selector": {"tier": self.rng.choice(["web", None, None])}},
            {"ports": [PORT, {"name": "admin", "port": 81}][: self.rng.randint(1, 2)]},
            {"publishNotReadyAddresses": self.rng.random() < 0.5},
            {"trafficDistribution": "PreferSameZone"},
        )

    def relabel_service(self):
        self.cluster.patch("service/web", {"metadata": {"labels": {"tier": self.rng.choice("ab")}}})

    def change_budget(self):
        self._patch_spec(
            "poddisruptionbudget/web",
            {"selector": {"matchLabels": {"tier": self.rng.choice(["web", None, None])}}},
            {"maxUnavailable": None, "minAvailable": self.rng.choice([4, "50%"])},
        )

    def grant_evictions(self):
        budget, now = self.cluster.object("poddisruptionbudget/web"), self.cluster.clock.timestamp()
        granted = {self._any(Pod).metadata.name: now for _ in range(3)}
        status = replace(budget.status, disrupted_pods=granted)
        self.cluster.server.update(replace(budget, status=status), subresource="status")

    def recreate_service_or_budget(self):
        again = self.rng.choice([SERVICE, BUDGET])
        self.cluster.delete(f"{again['kind'].lower()}/web")
        self.cluster.apply(again)

    def delete_slice(self):
        self._delete_any(EndpointSlice)

    def edit_slice(self):
        found, other = self._any(EndpointSlice), self._any(EndpointSlice)
        own = found.endpoints
        endpoints = self.rng.choice([(), own[1:], own[::-1], own + other.endpoints[:1]])
        self.cluster.server.update(replace(found, endpoints=endpoints))


class StatefulSetHistory(History):
    kind = "StatefulSet"

    def _manifests(self):
        policy = self.rng.choice(["OrderedReady", "Parallel"])
        spec = {"podManagementPolicy": policy, "volumeClaimTemplates": [CLAIM]}
        return [workload(self.kind, replicas=9, serviceName="web", **spec), SERVICE]

    def scale(self):
        self._patch_spec(
            self.ref, {"replicas": self.rng.randrange(5, 14)}, {"ordinals": {"start": 2}}
        )

    def change_strategy(self):
        rolling = {"partition": self.rng.randrange(7), "maxUnavailable": self.rng.choice([1, 3])}
        rolls = {"updateStrategy": {"type": "RollingUpdate", "rollingUpdate": rolling}}
        on_delete = {"updateStrategy": {"type": "OnDelete", "rollingUpdate": None}}
        self._patch_spec(self.ref, rolls, rolls, rolls, on_delete)

    def change_retention(self):
        policy = {self.rng.choice(["whenDeleted", "whenDeleted", "whenScaled"]): "Delete"}
        self._patch_spec(self.ref, {"persistentVolumeClaimRetentionPolicy": policy})

    def orphan_claim(self):
        self._patch_any(PersistentVolumeClaim, {"metadata": {"ownerReferences": None}})

    def delete_claim(self):
        self._delete_any(PersistentVolumeClaim)


class DaemonSetHistory(History):
    kind = "DaemonSet"
    nodes = 10

    def _manifests(self):
        return [workload(self.kind, updateStrategy=self._strategy())]

    def _strategy(self):
        limits = self.rng.sample([0, self.rng.choice([1, 2, "30%"])], 2)
        return {"rollingUpdate": dict(zip(["maxSurge", "maxUnavailable"], limits, strict=True))}

    def change_strategy(self):
        self._patch_spec(self.ref, {"updateStrategy": self._strategy()})

    def change_node_selector(self):
        selector = {"pool": self.rng.choice(["a", None, None])}
        self._patch_spec(self.ref, {"template": {"spec": {"nodeSelector": selector}}})

    def taint_nodes(self):
        for _ in range(3):
            taint = {"key": "dedicated", "effect": self.rng.choice(["NoSchedule", "NoExecute"])}
            self._patch_any(Node, {"spec": {"taints": self.rng.choice([[taint], None])}})


class JobHistory(History):
    kind = "Job"

    def _manifests(self):
        job = workload(self.kind, parallelism=6, backoffLimit=100, manualSelector=True)
        job["spec"]["template"]["spec"]["restartPolicy"] = "Never"
        return [job | {"apiVersion": "batch/v1"}]

    def roll_out(self):  # a Job's template is immutable
        self._patch_spec(self.ref, {"parallelism": self.rng.randrange(9)})

    def change_timing_or_history(self):
        self._patch_spec(self.ref, {"suspend": True}, {"suspend": False})


class ShortPodsJobHistory(JobHistory):
    """A Job that collects finished pods, which the other changes then delete or relabel."""

    def _manifests(self):
        [job] = super()._manifests()
        job["spec"] |= {"completions": 300, "backoffLimit": 1000}
        job["spec"]["template"]["spec"]["containers"][0]["command"] = ["sleep", "3"]
        if self.rng.random() < 0.5:
            job["spec"]["completionMode"] = "Indexed"
        return [job]


HISTORIES = [
    DeploymentHistory,
    JobHistory,
    ShortPodsJobHistory,
    StatefulSetHistory,
    DaemonSetHistory,
]


@contextmanager
def tracking_from(min_tracked):
    """Use the trackers from this size on, even if their record is stale. Infinity disables all."""
    edited = ["kcm_lite.reconcile.refmanager"] if min_tracked == math.inf else ()
    with (
        mock.patch.object(trackers, "MIN_TRACKED", min_tracked),
        mock.patch.object(mirrors, "changed_modules", lambda: frozenset(edited)),
    ):
        yield


def trace_of(history, seed, min_tracked):
    with tracking_from(min_tracked):
        return history(seed)._run()


@pytest.mark.slow
@pytest.mark.parametrize("seed", chosen(range(6), usual=[0, 3]))
@pytest.mark.parametrize("history", HISTORIES)
def test_trackers_do_not_change_the_trace(history, seed):
    # With the higher threshold, a controller switches between the two computations as it runs.
    tracked = trace_of(history, seed, 10 if seed % 4 == 3 else 0)
    plain = trace_of(history, seed, math.inf)
    for with_tracker, without in zip(tracked, plain, strict=True):
        # The garbage collector's keys compare by identity.
        assert with_tracker == without or repr(with_tracker) == repr(without)


def surge_past_a_tainted_node(cluster):
    strategy = {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}
    cluster.apply(workload("DaemonSet", updateStrategy=strategy))
    cluster.run_for(20)
    cluster.patch("node/node-2", {"spec": {"taints": [{"key": "a", "effect": "NoSchedule"}]}})
    cluster.set_image("daemonset/web", {"web": "web:2"})


def set_the_clock_back(cluster):
    cluster.apply(workload("StatefulSet", replicas=3, minReadySeconds=5))
    cluster.run_for(40)
    cluster.inject(faults.ClockSkew(at=cluster.now, ahead=-30, lasts=15))
    cluster.run_for(1)
    cluster.patch("pod/web-0", {"metadata": {"labels": {"tier": "web"}}})


def wait_for_volumes(cluster):
    volumes = [volume(f"pv-{i}", storageClassName="manual") for i in range(3)]
    cluster.apply([MANUAL, *volumes, database(8, "manual", podManagementPolicy="Parallel")])
    cluster.run_for(20)
    cluster.delete("pvc/data-db-6")
    cluster.run_for(5)
    cluster.set_image("statefulset/db", {"main": "app:2"})
    cluster.run_for(20)
    cluster.apply([volume(f"more-{i}", storageClassName="manual") for i in range(5)])


def short_pods_job(completions, **spec):
    job = kcm_lite.workload("Job", "work", completions=completions, parallelism=5, **spec)
    job["spec"]["template"]["spec"]["containers"][0]["command"] = ["sleep", "3"]
    return job


def release_a_counted_pod(cluster):
    cluster.apply(short_pods_job(50))
    cluster.run_for(20)
    name = cluster.objects(Pod)[0].metadata.name
    cluster.patch(f"pod/{name}", {"metadata": {"labels": None}})


def match_a_failure_policy_after_counting(cluster):
    rule = {"action": "FailJob", "onPodConditions": [{"type": "Corrupt"}]}
    cluster.apply(short_pods_job(50, podFailurePolicy={"rules": [rule]}))
    cluster.run_for(20)
    pod = cluster.objects(Pod)[0]
    corrupt = (Condition(type="Corrupt", status="True"),)
    status = replace(pod.status, phase="Failed", conditions=corrupt)
    cluster.server.update(replace(pod, status=status), subresource="status")


RARE_CASES = [
    surge_past_a_tainted_node,
    set_the_clock_back,
    wait_for_volumes,
    release_a_counted_pod,
    match_a_failure_policy_after_counting,
]


@pytest.mark.slow
@pytest.mark.parametrize("version", ["1.36", "1.37"])
@pytest.mark.parametrize("case", RARE_CASES)
def test_trackers_do_not_change_the_trace_of_a_rare_case(case, version):
    traces = []
    for min_tracked in 0, math.inf:
        with tracking_from(min_tracked):
            cluster = Cluster(nodes=6, **release(version))
            case(cluster)
            cluster.run_for(100)
            traces.append([*map(repr, cluster.trace.records)])
            cluster.close()
    assert traces[0] == traces[1]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "plain"),
    [
        ("Deployment", "endpoints.subsets_of"),
        ("Deployment", "endpointslice.sync.wanted_endpoints"),
        ("Deployment", "disruption.get_pods_for_budget"),
        ("Deployment", "replicaset.sync.claim_pods"),
        ("StatefulSet", "statefulset.sync.manage_replicas"),
        ("DaemonSet", "daemonset.sync.pods_by_node"),
    ],
)
def test_an_ordinary_rollout_does_not_need_the_plain_computation(kind, plain):
    size = trackers.MIN_TRACKED
    cluster = Cluster(nodes=size)
    spec = {} if kind == "DaemonSet" else {"replicas": size}
    cluster.apply([workload(kind, **spec), SERVICE, BUDGET])
    cluster.settle(until=1000)
    with mock.patch(f"kcm_lite.controllers.{plain}", side_effect=RuntimeError) as function:
        cluster.patch(f"{kind.lower()}/web", {"spec": {"minReadySeconds": 1}})
        cluster.create(replace(cluster.objects(Pod)[0], metadata=ObjectMeta(name="other")))
        cluster.set_image(f"{kind.lower()}/web", {"web": "web:2"})
        cluster.run_for(1000)
    images = [pod.spec.containers[0].image for pod in cluster.objects(Pod)]
    cluster.close()
    assert (images.count("web:2"), function.call_count) == (size, 0)


def pods_examined_by_job(completions):
    cluster = Cluster()
    cluster.apply(short_pods_job(completions))
    with mock.patch.object(job_sync, "new_sync_state", wraps=job_sync.new_sync_state) as function:
        cluster.wait("job/work")
    cluster.close()
    return sum(len(call.args[2]) for call in function.call_args_list)


@pytest.mark.slow
def test_a_job_does_not_examine_its_counted_pods_again():
    assert pods_examined_by_job(500) <= 12 * pods_examined_by_job(50)


def test_an_edit_to_the_plain_computation_changes_a_large_cluster():
    old, new = "creating = 1 if is_ordered(sts) else burst", "creating = 0"
    cell = exported_cell(
        read("kubernetes/21_statefulset_daemonset"), "controllers.statefulset.replicas", old
    )
    try:
        SESSION.run_cell(cell.source.replace(old, new), "<cell>", {})
        cluster = Cluster()
        cluster.apply(workload("StatefulSet", replicas=trackers.MIN_TRACKED))
        cluster.run_for(10)
        cluster.close()
    finally:
        SESSION.restore()
    assert cluster.object("statefulset/web").status.observed_generation == 1
    assert not cluster.objects(Pod)


if __name__ == "__main__":
    for seed in range(*map(int, sys.argv[1:])):
        for history in HISTORIES:
            print(history.kind, seed, flush=True)
            test_trackers_do_not_change_the_trace(history, seed)
