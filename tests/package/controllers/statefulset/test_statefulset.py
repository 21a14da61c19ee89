"""StatefulSets: order, updates, claims and revisions, beyond the recorded runs and vectors."""

from collections.abc import Iterator
from contextlib import contextmanager
from itertools import groupby
from typing import Any

import pytest

from kcm_lite import workload
from kcm_lite.api.apps import ControllerRevision, StatefulSet
from kcm_lite.api.core import Event, PersistentVolumeClaim, Pod
from kcm_lite.api.errors import Invalid
from kcm_lite.api.meta import Condition, replace
from kcm_lite.manager.featuregates import FeatureGates
from kcm_lite.manager.start import gates_for
from kcm_lite.reconcile.owners import controlling_owner
from kcm_lite.reconcile.podutil import is_pod_ready
from kcm_lite.reconcile.revisions import REVISION_LABEL
from kcm_lite.sim.checks.invariants import violations
from kcm_lite.sim.cluster import Cluster
from kcm_lite.testing import assert_expected
from kcm_lite.trace import ApiWrite
from tests.support.library import cluster_after
from tests.support.metrics import Lab
from tests.support.releases import release
from tests.support.simulate import container

CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}


def manifest(replicas: int = 3, image: str = "app:1", **spec: Any) -> dict[str, Any]:
    pods = {"labels": {"app": "db"}}
    template = {"metadata": pods, "spec": {"containers": [{"name": "c", "image": image}]}}
    more = {"selector": {"matchLabels": {"app": "db"}}, "template": template} | spec
    return {
        "apiVersion": "apps/v1",
        "kind": "StatefulSet",
        "metadata": {"name": "db"},
        "spec": {"replicas": replicas, **more},
    }


@contextmanager
def running(raw: dict[str, Any], **cluster: Any) -> Iterator[Cluster]:
    made = Cluster(**cluster)
    made.apply(raw)
    made.run_for(20)
    yield made
    made.close()


def images(cluster: Cluster) -> dict[str, str]:
    pods = {p.metadata.name: p for p in cluster.objects(Pod)}
    return {name: pods[name].spec.containers[0].image for name in sorted(pods)}


def revisions(cluster: Cluster) -> dict[int, str]:
    found = cluster.objects(ControllerRevision)
    return {r.revision: r.data["spec"]["template"]["spec"]["containers"][0]["image"] for r in found}


def deleted_together(cluster: Cluster, since: float) -> int:
    """How many pods at most were away at once."""
    most = 0
    for _ in range(200):
        cluster.run_for(0.1)
        most = max(most, 4 - sum("1/1" in row for row in cluster.get("pods").rows))
    return most


def test_on_delete_waits_for_somebody_to_delete() -> None:
    with running(manifest(updateStrategy={"type": "OnDelete"})) as cluster:
        cluster.set_image("sts/db", {"c": "app:2"})
        cluster.run_for(20)
        assert set(images(cluster).values()) == {"app:1"}
        cluster.delete("pod/db-1")
        cluster.run_for(20)
        assert images(cluster) == {"db-0": "app:1", "db-1": "app:2", "db-2": "app:1"}


@pytest.mark.parametrize(("gate", "away"), [(False, 1), (True, 2)])
@pytest.mark.filterwarnings("ignore:.*maxUnavailable is ignored")
def test_an_update_takes_several_pods_at_a_time_only_with_its_gate(gate: bool, away: int) -> None:
    rolling = {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": 2}}
    gates = FeatureGates().set(f"MaxUnavailableStatefulSet={str(gate).lower()}")
    raw = manifest(4, updateStrategy=rolling, podManagementPolicy="Parallel")
    with running(raw, api=gates, gates=gates_for(gates)) as cluster:
        kept = cluster.object("sts/db").spec.update_strategy.rolling_update.max_unavailable
        assert kept == (2 if gate else None)
        cluster.set_image("sts/db", {"c": "app:2"})
        assert deleted_together(cluster, 20) == away
        assert set(images(cluster).values()) == {"app:2"}


def test_a_template_that_comes_back_is_an_old_revision_with_a_new_number() -> None:
    with running(manifest(1)) as cluster:
        for image in ("app:2", "app:1"):
            cluster.set_image("sts/db", {"c": image})
            cluster.run_for(10)
        assert revisions(cluster) == {2: "app:2", 3: "app:1"}
        assert "was revision 1, now 3" in str(cluster.explain("sts/db"))


def test_old_revisions_go_when_there_are_too_many() -> None:
    with running(manifest(1, revisionHistoryLimit=1)) as cluster:
        for n in range(2, 6):
            cluster.set_image("sts/db", {"c": f"app:{n}"})
            cluster.run_for(10)
        assert revisions(cluster) == {4: "app:4", 5: "app:5"}


def test_a_name_that_is_taken_gets_another_hash() -> None:
    with running(manifest(1)) as cluster:
        (first,) = cluster.objects(ControllerRevision)
        name = first.metadata.name
    with running({**manifest(1), "metadata": {"name": "other"}}) as cluster:
        stranger = {
            "apiVersion": "apps/v1",
            "kind": "ControllerRevision",
            "metadata": {"name": name},
            "revision": 1,
            "data": {"a": 1},
        }
        cluster.apply([stranger, manifest(1)])
        cluster.run_for(10)
        status = cluster.object("sts/db").status
        assert (status.collision_count, status.ready_replicas) == (1, 1)
        assert status.current_revision != name


@pytest.mark.parametrize(
    ("policy", "after_scale", "after_delete"),
    [
        ({}, 3, 3),
        ({"whenScaled": "Delete"}, 1, 1),
        ({"whenDeleted": "Delete"}, 3, 0),
        ({"whenScaled": "Delete", "whenDeleted": "Delete"}, 1, 0),
    ],
)
def test_claims_stay_or_go_as_asked(
    policy: dict[str, str], after_scale: int, after_delete: int
) -> None:
    raw = manifest(
        volumeClaimTemplates=[{"metadata": {"name": "data"}, "spec": CLAIM}],
        persistentVolumeClaimRetentionPolicy=policy,
    )
    with running(raw) as cluster:
        assert len(cluster.objects(PersistentVolumeClaim)) == 3
        cluster.scale("sts/db", 1)
        cluster.run_for(20)
        assert len(cluster.objects(PersistentVolumeClaim)) == after_scale
        cluster.delete("sts/db")
        cluster.run_for(20)
        assert len(cluster.objects(PersistentVolumeClaim)) == after_delete


def test_a_deleted_claim_comes_back_with_its_pod() -> None:
    raw = manifest(1, volumeClaimTemplates=[{"metadata": {"name": "data"}, "spec": CLAIM}])
    with running(raw) as cluster:
        before = cluster.object("pvc/data-db-0").metadata.uid
        cluster.delete("pvc/data-db-0")
        cluster.run_for(5)
        cluster.delete("pod/db-0")
        cluster.run_for(20)
        assert cluster.object("pvc/data-db-0").metadata.uid != before
        assert cluster.object("sts/db").status.ready_replicas == 1


def test_a_claim_that_somebody_else_controls_is_left_alone() -> None:
    claim = {
        "apiVersion": "v1",
        "kind": "PersistentVolumeClaim",
        "metadata": {"name": "data-db-0"},
        "spec": CLAIM,
    }
    owner = {
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "name": "o",
        "uid": "$UID",
        "controller": True,
    }
    mine = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "o"}}
    claim["metadata"] = {"name": "data-db-0", "ownerReferences": [owner]}
    raw = manifest(
        1,
        volumeClaimTemplates=[{"metadata": {"name": "data"}, "spec": CLAIM}],
        persistentVolumeClaimRetentionPolicy={"whenDeleted": "Delete"},
    )
    with running(mine) as cluster:
        cluster.apply([claim, raw])
        cluster.run_for(10)
        (ref,) = cluster.object("pvc/data-db-0").metadata.owner_references
        assert ref.kind == "ConfigMap"
        reasons = [row["REASON"] for row in cluster.get("events")]
        assert "ConflictingController" in reasons


def test_orphans_are_adopted_with_their_revision() -> None:
    with running(manifest(2)) as cluster:
        before = {p.metadata.uid for p in cluster.objects(Pod)}
        cluster.delete("sts/db", propagation="Orphan")
        cluster.run_for(5)
        assert all(not p.metadata.owner_references for p in cluster.objects(Pod))
        cluster.apply(manifest(2))
        cluster.run_for(10)
        pods = cluster.objects(Pod)
        assert {p.metadata.uid for p in pods} == before
        assert all(p.metadata.owner_references for p in pods)
        assert len(cluster.objects(ControllerRevision)) == 1


def test_only_pods_with_a_name_of_the_set_are_adopted() -> None:
    stranger = {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "db-x", "labels": {"app": "db"}},
        "spec": {"containers": [{"name": "c", "image": "i"}]},
    }
    with running(manifest(1)) as cluster:
        cluster.apply(stranger)
        cluster.run_for(10)
        assert not cluster.object("pod/db-x").metadata.owner_references


def test_a_pod_without_its_labels_gets_them_back() -> None:
    with running(manifest(1)) as cluster:
        label = "statefulset.kubernetes.io/pod-name"
        cluster.patch("pod/db-0", {"metadata": {"labels": {label: None}}})
        cluster.run_for(5)
        labels = cluster.object("pod/db-0").metadata.labels
        assert labels[label] == "db-0" and REVISION_LABEL in labels


def test_a_quota_holds_up_the_set_until_it_is_raised() -> None:
    quota = {
        "apiVersion": "v1",
        "kind": "ResourceQuota",
        "metadata": {"name": "q"},
        "spec": {"hard": {"pods": "1"}},
    }
    with running(quota) as cluster:
        cluster.apply(manifest(2))
        cluster.run_for(20)
        assert [*images(cluster)] == ["db-0"]
        assert any(row["REASON"] == "FailedCreate" for row in cluster.get("events"))
        cluster.apply({**quota, "spec": {"hard": {"pods": "5"}}})
        cluster.run_for(120)
        assert [*images(cluster)] == ["db-0", "db-1"]


def owned(cluster: Cluster) -> dict[str, Any]:
    """The metadata that makes the set the controller of an object."""
    ref = {"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "db", "controller": True}
    return {"ownerReferences": [{**ref, "uid": cluster.object("sts/db").metadata.uid}]}


def test_an_owned_pod_without_a_name_of_the_set_is_released() -> None:
    with running(manifest(1)) as cluster:
        meta = {"name": "db-copy", "labels": {"app": "db"}, **owned(cluster)}
        spec = {"containers": [{"name": "c", "image": "i"}]}
        cluster.apply({"apiVersion": "v1", "kind": "Pod", "metadata": meta, "spec": spec})
        cluster.run_for(5)
        assert not cluster.object("pod/db-copy").metadata.owner_references


def test_a_claim_with_the_right_controller_is_not_rewritten() -> None:
    raw = manifest(
        1,
        volumeClaimTemplates=[{"metadata": {"name": "data"}, "spec": CLAIM}],
        persistentVolumeClaimRetentionPolicy={"whenDeleted": "Delete"},
    )
    with running(raw) as cluster:
        before = cluster.patch("pvc/data-db-0", {"metadata": owned(cluster)})
        cluster.scale("sts/db", 2)
        cluster.run_for(10)
        assert cluster.object("pvc/data-db-0") == before


def older(image: str) -> dict[str, Any]:
    """The data of a revision from a release with other defaults and another serialization."""
    template = manifest(image=image)["spec"]["template"]
    template["metadata"]["creationTimestamp"] = None
    return {"spec": {"template": {**template, "$patch": "replace"}}}


@pytest.mark.parametrize(
    ("data", "reused"),
    [
        (older("app:1"), True),
        (older("app:0"), False),
        ({"spec": 1}, False),
        ({"spec": {"template": {"spec": 1}}}, False),
    ],
)
@pytest.mark.parametrize("gate", [False, True])
def test_a_revision_that_only_lacks_defaults_starts_no_update(
    data: Any, reused: bool, gate: bool
) -> None:
    gates = FeatureGates().set(f"StatefulSetSemanticRevisionComparison={str(gate).lower()}")
    meta = {"name": "db-old", "labels": {"app": "db"}}
    revision = {"apiVersion": "apps/v1", "kind": "ControllerRevision", "metadata": meta}
    with running(revision | {"revision": 1, "data": data}, gates=gates_for(gates)) as cluster:
        cluster.apply(manifest(1))
        cluster.run_for(10)
        used = cluster.object("pod/db-0").metadata.labels[REVISION_LABEL]
        assert (used == "db-old") is (reused and gate)


@pytest.mark.parametrize("gate", [False, True])
@pytest.mark.filterwarnings("ignore:.*maxUnavailable is ignored")
def test_unavailable_pods_are_measured_only_with_the_gate(gate: bool) -> None:
    gates = FeatureGates().set(f"MaxUnavailableStatefulSet={str(gate).lower()}")
    lab = Lab(gates=gates_for(gates), api=gates, profile={"neverReady": True})
    rolling = {"rollingUpdate": {"maxUnavailable": 2}}
    lab.apply(manifest(updateStrategy=rolling, podManagementPolicy="Parallel"), 10)
    for name, value in (("max_unavailable", 2), ("unavailable_replicas", 3)):
        found = lab.values(f"statefulset_controller_statefulset_{name}")
        assert [*found.values()] == ([value] if gate else [])


def test_a_recreated_set_does_not_own_the_pods_of_its_predecessor():
    with running(manifest(1), controllers=["statefulset"]) as cluster:
        pod, cache = cluster.object("pod/db-0"), cluster.informers.informer(StatefulSet)
        assert controlling_owner(pod, cache) == cluster.object("sts/db")
        cluster.delete("sts/db")
        cluster.apply(manifest(1))
        cluster.run_for(1)
        assert cache.indexer.get("default/db") is not None
        assert controlling_owner(pod, cache) is None


# ---- the changes of 1.37

WITH_MAX_UNAVAILABLE = "1.36 MaxUnavailableStatefulSet=true"
WITH_RECREATE = "1.37 StatefulSetRecreateStrategy=true"
RECREATE = {"type": "Recreate"}


def pod_changes(cluster, since):
    """Return the controller's creations and deletions, and the removals of pods, in order."""
    found = []
    for w in cluster.trace.of(ApiWrite, resource="pods"):
        if w.t >= since and w.code < 300:
            if w.agent == "statefulset-controller":
                found.append(f"{w.verb} {w.name}")
            if w.new is None:
                found.append(f"gone {w.name}")
    return found


@pytest.mark.parametrize(
    ("version", "default"), [("1.36", None), (WITH_MAX_UNAVAILABLE, 1), ("1.37", 1)]
)
def test_the_default_of_max_unavailable(version, default):
    with running(manifest(1), **release(version)) as cluster:
        rolling = cluster.object("sts/db").spec.update_strategy.rolling_update
        assert rolling.max_unavailable == default


@pytest.mark.parametrize(("version", "unavailable"), [("1.36", 1), ("1.37", 2)])
@pytest.mark.parametrize("policy", ["OrderedReady", "Parallel"])
@pytest.mark.filterwarnings("ignore:.*maxUnavailable is ignored")
def test_max_unavailable_limits_a_rolling_update(version, unavailable, policy):
    rolling = {"rollingUpdate": {"maxUnavailable": "50%"}}
    raw = manifest(4, updateStrategy=rolling, podManagementPolicy=policy)
    with running(raw, **release(version)) as cluster:
        cluster.set_image("sts/db", {"c": "app:2"})
        assert deleted_together(cluster, 20) == unavailable
        assert set(images(cluster).values()) == {"app:2"}


@pytest.mark.parametrize(
    ("version", "first"),
    [("1.36", ["delete db-3"]), (WITH_MAX_UNAVAILABLE, []), ("1.37", ["delete db-1"])],
)
def test_a_parallel_update_with_an_unavailable_old_pod(version, first):
    broken = {"overrides": [{"match": {"index": 2}, "neverReady": True}]}
    raw = manifest(4, podManagementPolicy="Parallel")
    with running(raw, profile=broken, **release(version)) as cluster:
        cluster.set_image("sts/db", {"c": "app:2"})
        cluster.run_for(60)
        assert pod_changes(cluster, 20)[:1] == first
        assert set(images(cluster).values()) == ({"app:2"} if first else {"app:1"})
        assert "which blocks the rolling update" in str(cluster.explain("sts/db"))


@pytest.mark.parametrize(("version", "completes"), [("1.36", False), ("1.37", True)])
def test_the_current_revision_after_an_on_delete_update(version, completes):
    with running(manifest(1, updateStrategy={"type": "OnDelete"}), **release(version)) as cluster:
        cluster.set_image("sts/db", {"c": "app:2"})
        cluster.delete("pod/db-0")
        cluster.run_for(20)
        status = cluster.object("sts/db").status
        assert (status.current_revision == status.update_revision) is completes


@pytest.mark.parametrize(("version", "kept"), [("1.36", []), ("1.37", ["Custom"])])
def test_a_status_update_and_the_conditions_of_others(version, kept):
    with running(manifest(1), **release(version)) as cluster:
        sts = cluster.object("sts/db")
        status = replace(sts.status, conditions=(Condition(type="Custom", status="True"),))
        cluster.server.update(replace(sts, status=status), subresource="status")
        cluster.scale("sts/db", 2)
        cluster.run_for(10)
        assert [c.type for c in cluster.object("sts/db").status.conditions] == kept


@pytest.mark.parametrize(
    ("version", "strategy", "message"),
    [
        ("1.36", RECREATE, "must be 'RollingUpdate' or 'OnDelete'"),
        ("1.37", RECREATE, "must be 'RollingUpdate' or 'OnDelete'"),
        (WITH_RECREATE, {"type": "Other"}, "must be 'RollingUpdate', 'OnDelete', or 'Recreate'"),
        (WITH_RECREATE, RECREATE | {"rollingUpdate": {}}, "only allowed for updateStrategy"),
    ],
)
def test_the_validation_of_recreate(version, strategy, message):
    valid = manifest(1, updateStrategy={"type": "OnDelete"})
    with running(valid, **release(version)) as cluster, pytest.raises(Invalid, match=message):
        cluster.patch("sts/db", {"spec": {"updateStrategy": strategy}})


@pytest.mark.parametrize("policy", ["OrderedReady", "Parallel"])
def test_recreate_removes_all_old_pods_before_it_creates_one(policy):
    raw = manifest(updateStrategy=RECREATE, podManagementPolicy=policy)
    with running(raw, profile={"terminationGrace": 3}, **release(WITH_RECREATE)) as cluster:
        assert not cluster.object("sts/db").status.conditions
        cluster.set_image("sts/db", {"c": "app:2"})
        cluster.run_for(30)
        steps = [change.split()[0] for change in pod_changes(cluster, 20)]
        assert [step for step, _ in groupby(steps)] == ["delete", "gone", "create"]
        assert images(cluster) == {f"db-{number}": "app:2" for number in range(3)}
        writes = cluster.trace.of(ApiWrite, resource="statefulsets", code=200)
        progress = [
            (c.status, c.reason, c.message) for w in writes for c in w.new.status.conditions
        ]
        assert [*dict.fromkeys(progress)] == [
            ("True", "RecreateInProgress", "Deleting old revision pods"),
            ("True", "RecreateInProgress", "Waiting for new-revision pods to be created"),
            ("False", "RecreateCompleted", "All pods recreated successfully"),
        ]
        status = cluster.object("sts/db").status
        assert status.current_revision == status.update_revision
        assert not violations(cluster.trace)


def test_recreate_recovers_from_a_template_that_never_becomes_ready():
    broken = {"overrides": [{"match": {"image": "app:1"}, "neverReady": True}]}
    raw = manifest(updateStrategy=RECREATE)
    with running(raw, profile=broken, **release(WITH_RECREATE)) as cluster:
        cluster.set_image("sts/db", {"c": "app:2"})
        cluster.run_for(30)
        assert cluster.object("sts/db").status.ready_replicas == 3


def test_a_controller_without_the_gate_does_not_act_on_recreate():
    arguments = release("1.37") | {"api": release(WITH_RECREATE)["api"]}
    with running(manifest(updateStrategy=RECREATE), **arguments) as cluster:
        assert not cluster.objects(Pod)
        assert {event.reason for event in cluster.objects(Event)} >= {"UnknownStrategy"}


@pytest.mark.parametrize(("policy", "ready"), [("OrderedReady", False), ("Parallel", True)])
def test_only_ordered_ready_waits_for_a_broken_pod(policy, ready):
    database = workload("StatefulSet", "db", podManagementPolicy=policy)
    with Cluster() as cluster:
        for raw in (container(database, readinessProbe={"exec": {"command": ["false"]}}), database):
            cluster.apply(raw)
            cluster.run_for(10)
        assert_expected(cluster, {"pods": {"ready": ready}, "count": 1})


def test_a_delayed_requeue_ends_the_wait_for_min_ready_seconds():
    with Cluster(controllers=["statefulset"]) as cluster:
        cluster.apply(manifest(2, minReadySeconds=20))
        cluster.run_until(20)
        assert len(cluster.objects(Pod)) == 1
        cluster.run_until(25)
        assert len(cluster.objects(Pod)) == 2


@pytest.mark.parametrize(("policy", "pods"), [("OrderedReady", 1), ("Parallel", 2)])
def test_ordering_and_claims_are_optional(policy, pods):
    with Cluster(controllers=["statefulset"], profile={"neverReady": True}) as cluster:
        cluster.apply(manifest(2, podManagementPolicy=policy))
        cluster.run_for(5)
        assert cluster.created("pods") == pods
        assert cluster.created("persistentvolumeclaims") == 0


def test_parallel_does_not_wait_for_the_new_ordinals():
    with Cluster(controllers=["statefulset"], profile={"readyAfter": 10}) as cluster:
        cluster.apply(manifest(1, podManagementPolicy="Parallel"))
        cluster.run_for(15)
        cluster.patch("sts/db", {"spec": {"ordinals": {"start": 5}}})
        cluster.run_for(5)
        assert [(p.metadata.name, is_pod_ready(p)) for p in cluster.objects(Pod)] == [
            ("db-5", False)
        ]


def test_a_partition_counts_from_the_first_ordinal():
    strategy = {"rollingUpdate": {"partition": 1}}
    spec = {"replicas": 2, "ordinals": {"start": 5}, "updateStrategy": strategy}
    cluster = cluster_after(workload("StatefulSet", "db", **spec), 10)
    cluster.set_image("sts/db", "app:2")
    cluster.run_for(20)
    images = [cluster.object(f"pod/db-{n}").spec.containers[0].image for n in (5, 6)]
    assert images == ["app:1", "app:2"]


def test_a_stateful_set_needs_no_storage():
    cluster = cluster_after(workload("StatefulSet", "db"), 5)
    assert cluster.read("sts/db")["status"]["readyReplicas"] == 1
    assert not cluster.read_all("pvc")
