"""The quota controller counts again when something is gone; admission counts what comes."""

from typing import Any

import pytest

from kcm_lite.api.core import PersistentVolumeClaim, ResourceQuota
from kcm_lite.api.errors import Forbidden
from kcm_lite.sim.cluster import Cluster
from kcm_lite.trace import SyncStart
from tests.support.manifests import manifest, pod, replica_set, service
from tests.support.sim import run


def quota(hard: dict[str, str], **spec: Any) -> dict[str, Any]:
    meta = {"name": "q"}
    return {
        "apiVersion": "v1",
        "kind": "ResourceQuota",
        "metadata": meta,
        "spec": {"hard": hard, **spec},
    }


def used(cluster: Cluster) -> dict[str, str]:
    return dict(cluster.object("quota/q").status.used)


def test_a_quota_binds_what_follows_in_the_same_manifest() -> None:
    cluster = Cluster()
    with pytest.raises(Forbidden, match="exceeded quota: q, requested: pods=1, used: pods=1"):
        cluster.apply([quota({"pods": "1"}), pod("a"), pod("b")])
    cluster.run_for(5)
    assert used(cluster) == {"pods": "1"}


def claim(name: str, size: str) -> dict[str, Any]:
    spec = {
        "accessModes": ["ReadWriteOnce"],
        "storageClassName": "fast",
        "resources": {"requests": {"storage": size}},
    }
    return {
        "apiVersion": "v1",
        "kind": "PersistentVolumeClaim",
        "metadata": {"name": name},
        "spec": spec,
    }


def test_all_that_is_limited_is_counted_and_given_back() -> None:
    hard = {
        "pods": "5",
        "requests.cpu": "2",
        "services.nodeports": "2",
        "requests.storage": "3Gi",
        "fast.storageclass.storage.k8s.io/requests.storage": "2Gi",
        "count/configmaps": "3",
    }
    busy = pod("busy")
    busy["spec"]["containers"][0]["resources"] = {"requests": {"cpu": "500m"}}
    ports = {"type": "NodePort", "ports": [{"port": 80}]}
    service = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "s"}, "spec": ports}
    settings = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "m"}}
    cluster = Cluster()
    cluster.apply([quota(hard), busy, service, settings, claim("a", "1Gi")])
    cluster.run_for(5)
    assert list(used(cluster).values()) == ["1", "500m", "1", "1Gi", "1Gi", "1"]
    with pytest.raises(Forbidden, match="exceeded quota"):
        cluster.apply(claim("b", "1500Mi"))
    for what in ("pod/busy", "svc/s", "cm/m", "pvc/a"):
        cluster.delete(what)
    cluster.run_for(60)
    assert set(used(cluster).values()) == {"0"}


def test_pods_outside_the_scopes_do_not_count() -> None:
    cluster = Cluster()
    cluster.apply([quota({"pods": "1"}, scopes=["Terminating"]), replica_set(3)])
    cluster.run_for(5)
    assert used(cluster) == {"pods": "0"}


def test_a_changed_limit_is_taken_over() -> None:
    cluster = Cluster()
    cluster.apply([quota({"pods": "1"}), pod()])
    cluster.run_for(5)
    cluster.patch("quota/q", {"spec": {"hard": {"pods": "3", "count/configmaps": "1"}}})
    cluster.run_for(1)
    assert used(cluster) == {"pods": "1", "count/configmaps": "0"}


# ---- updates


def test_a_service_that_changes_its_type_is_charged_and_refunded() -> None:
    cluster = Cluster()
    cluster.apply([quota({"services": "2", "services.nodeports": "1"}), service("a"), service("b")])
    cluster.run_for(1)
    cluster.patch("svc/a", {"spec": {"type": "NodePort"}})
    cluster.patch("svc/a", {"metadata": {"labels": {"costs": "nothing"}}})
    assert used(cluster) == {"services": "2", "services.nodeports": "1"}
    with pytest.raises(Forbidden, match=r"requested: services\.nodeports=1, used"):
        cluster.patch("svc/b", {"spec": {"type": "NodePort"}})
    cluster.run_for(1)
    cluster.patch("svc/a", {"spec": {"type": "ClusterIP"}})
    cluster.run_for(1)
    assert used(cluster) == {"services": "2", "services.nodeports": "0"}


def test_a_claim_is_charged_for_its_growth_and_for_what_it_was_given() -> None:
    cluster = Cluster()
    fields = {"provisioner": "example.com/disk", "allowVolumeExpansion": True}
    cluster.apply(manifest("storage.k8s.io/v1", "StorageClass", "fast", **fields))
    cluster.apply([quota({"requests.storage": "3Gi"}), claim("a", "1Gi")])

    def report(**status: Any) -> None:
        body = {"status": status}
        cluster.server.patch(PersistentVolumeClaim, "default", "a", body, subresource="status")
        cluster.run_for(1)

    report(phase="Bound")
    with pytest.raises(Forbidden, match=r"requested: requests\.storage=3Gi"):
        cluster.apply(claim("a", "4Gi"))
    cluster.apply(claim("a", "3Gi"))
    assert used(cluster) == {"requests.storage": "3Gi"}
    report(allocatedResources={"storage": "5Gi"})
    assert used(cluster) == {"requests.storage": "5Gi"}


def test_a_pod_that_gets_a_deadline_is_charged_in_its_new_scope() -> None:
    cluster = Cluster()
    cluster.apply([quota({"pods": "1"}, scopes=["Terminating"]), pod("a"), pod("b")])
    cluster.patch("pod/a", {"spec": {"activeDeadlineSeconds": 900}})
    cluster.patch("pod/a", {"spec": {"activeDeadlineSeconds": 800}})
    with pytest.raises(Forbidden, match="exceeded quota"):
        cluster.patch("pod/b", {"spec": {"activeDeadlineSeconds": 900}})


def test_a_pod_from_before_the_quota_can_still_be_labelled() -> None:
    cluster = Cluster()
    cluster.apply([pod("a"), quota({"cpu": "1", "pods": "0"})])
    assert cluster.patch("pod/a", {"metadata": {"labels": {"a": "b"}}}).metadata.labels


# ---- what is counted, and when


def test_claims_count_in_whole_bytes_by_their_classes() -> None:
    old, gold = claim("old", "1500m"), claim("gold", "1Gi")
    old["metadata"]["annotations"] = {"volume.beta.kubernetes.io/storage-class": "slow"}
    del old["spec"]["storageClassName"]
    gold["spec"]["volumeAttributesClassName"] = "gold"
    scope = {"scopeName": "VolumeAttributesClass", "operator": "In", "values": ["gold"]}
    for limit, amount in (
        (quota({"slow.storageclass.storage.k8s.io/requests.storage": "9"}), "2"),
        (quota({"requests.storage": "9Gi"}, scopeSelector={"matchExpressions": [scope]}), "1Gi"),
    ):
        cluster = Cluster()
        cluster.apply([limit, old, gold])
        assert [*used(cluster).values()] == [amount]


def test_nothing_of_a_kind_comes_in_while_one_of_its_counts_is_unknown() -> None:
    cluster = Cluster()
    cluster.apply(quota({"services": "2", "services.nodeports": "1"}))
    body = {"status": {"used": {"services.nodeports": None}}}
    cluster.server.patch(ResourceQuota, "default", "q", body, subresource="status")
    with pytest.raises(Forbidden, match=r"quota: q, resources: services,services\.nodeports"):
        cluster.apply(service())


@pytest.mark.parametrize(("flags", "due"), [([], 300), (["--resource-quota-sync-period=2m"], 120)])
def test_a_pod_that_outlives_its_deletion_is_given_back_at_the_next_full_count(
    flags: list[str], due: int
) -> None:
    cluster = run(
        objects=[quota({"pods": "1"}), pod()],
        version=1,  # in which a pod can outlive its grace period
        kubelet={"terminationGrace": 1000},
        actions=[{"at": 5, "do": "delete", "kind": "Pod", "name": "lone"}],
        managerFlags=flags,
        until=due - 1,
    ).cluster
    assert used(cluster) == {"pods": "1"}
    cluster.run_until(due + 1)
    assert used(cluster) == {"pods": "0"}


@pytest.mark.parametrize("name", ["secrets", "count/secrets"])
def test_secrets_stay_counted_until_they_are_deleted(name: str) -> None:
    cluster = Cluster()
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "s"}}
    cluster.apply([secret, quota({name: "3"})])
    for seconds in (1, 400):
        cluster.run_for(seconds)
        assert used(cluster) == {name: "1"}
    kind = cluster.server.kinds.find("v1", "Secret")
    assert kind is not None
    cluster.server.delete(kind.type, "default", "s")
    cluster.run_for(1)
    assert used(cluster) == {name: "0"}


def test_periodic_counts_find_an_overdue_pod_and_then_rest() -> None:
    cluster = Cluster(profile={"version": 1, "terminationGrace": 10**6})
    cluster.apply([quota({"pods": "1"}), pod("a")])
    cluster.run_until(1000)
    cluster.delete("pod/a", grace_period_seconds=500)  # it counts for twice as long
    cluster.run_until(2099)
    assert used(cluster) == {"pods": "1"}
    cluster.run_until(2101)
    assert used(cluster) == {"pods": "0"}
    cluster.run_until(86_400)
    assert max(s.t for s in cluster.trace.of(SyncStart, key="default/q")) == 2400
