"""A release decides about the API, too: what it knows, refuses and drops."""

from typing import Any

import pytest

from kcm_lite import workload
from kcm_lite.api.apps import StatefulSet
from kcm_lite.api.batch import Job
from kcm_lite.api.core import Pod
from kcm_lite.api.kinds.notices import collect
from kcm_lite.api.policy import PodDisruptionBudget
from kcm_lite.manager.featuregates import FeatureGates
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.engine.releases import api_note
from kcm_lite.sim.input.check import BadInput
from kcm_lite.sim.manifests.reading import Inert, read_manifest
from tests.support.library import cluster_after
from tests.support.manifests import job, manifest, pod_with, service, stateful_set
from tests.support.simulate import simulate


def cluster(release: str) -> Cluster:
    return Cluster(api=FeatureGates.for_release(release), controllers=[])


def dropped_by(made: Cluster, what: Any) -> list[str]:
    with collect() as notices:
        made.apply(what)
    return notices.dropped


def stored_job(release: str, **spec: Any) -> Any:
    made = cluster(release)
    made.apply(job(completionMode="Indexed", **spec))
    return made.objects(Job)[0].spec


def test_a_release_refuses_what_it_does_not_know() -> None:
    with pytest.raises(BadInput, match=r"LimitPerIndex: unknown field in 1\.27: .* it in 1\.28"):
        stored_job("1.27", backoffLimitPerIndex=1)


def test_a_release_drops_fields_whose_gate_was_off() -> None:
    rules = [
        {"action": "FailIndex", "onExitCodes": {"operator": "In", "values": [3]}},
        {"action": "Ignore", "onExitCodes": {"operator": "In", "values": [4]}},
    ]
    more: dict[str, Any] = {"backoffLimit": None, "podFailurePolicy": {"rules": rules}}
    with pytest.warns(UserWarning, match="JobBackoffLimitPerIndex is disabled in 1.28") as caught:
        then = stored_job("1.28", backoffLimitPerIndex=1, maxFailedIndexes=1, **more)
    assert len(caught) == 2, "no warning about podReplacementPolicy, which only a default sets"
    assert (then.backoff_limit_per_index, then.max_failed_indexes) == (None, None)
    assert then.backoff_limit == 6
    assert [rule.action for rule in then.pod_failure_policy.rules] == ["Ignore"]
    now = stored_job("1.29", backoffLimitPerIndex=1, maxFailedIndexes=1, **more)
    assert (now.backoff_limit_per_index, now.max_failed_indexes) == (1, 1)
    assert now.backoff_limit == 2**31 - 1
    assert len(now.pod_failure_policy.rules) == 2


def test_a_sidecar_was_an_init_container() -> None:
    sidecar = {"name": "s", "image": "i", "restartPolicy": "Always"}
    pod = {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "p"},
        "spec": {"containers": [{"name": "c", "image": "i"}], "initContainers": [sidecar]},
    }
    found = {}
    for release in ("1.28", "1.29"):
        made = cluster(release)
        assert len(dropped_by(made, pod)) == (release == "1.28")
        found[release] = made.objects(Pod)[0].spec.init_containers[0].restart_policy
    assert found == {"1.28": None, "1.29": "Always"}


def test_claims_and_unready_pods_had_no_policies() -> None:
    policy = {"whenDeleted": "Delete", "whenScaled": "Delete"}
    budget = {
        "apiVersion": "policy/v1",
        "kind": "PodDisruptionBudget",
        "metadata": {"name": "b"},
        "spec": {"minAvailable": 1, "unhealthyPodEvictionPolicy": "AlwaysAllow"},
    }
    found = {}
    for release in ("1.26", "1.27"):
        made = cluster(release)
        both = [stateful_set(persistentVolumeClaimRetentionPolicy=policy), budget]
        assert len(dropped_by(made, both)) == (2 if release == "1.26" else 0)
        claims = made.objects(StatefulSet)[0].spec.persistent_volume_claim_retention_policy
        evictions = made.objects(PodDisruptionBudget)[0].spec.unhealthy_pod_eviction_policy
        found[release] = claims and claims.when_deleted, evictions
    assert found == {"1.26": ("Retain", None), "1.27": ("Delete", "AlwaysAllow")}


def test_before_1_25_the_api_server_has_the_fields_of_the_default_release() -> None:
    assert stored_job("1.24", backoffLimitPerIndex=1).backoff_limit_per_index == 1
    alpha = Cluster(api=FeatureGates.for_release("1.24", {"MaxUnavailableStatefulSet": True}))
    rolling = {"rollingUpdate": {"maxUnavailable": 2}}
    assert not dropped_by(alpha, stateful_set(updateStrategy=rolling))
    assert not api_note("1.25")
    assert api_note("1.24") == ("only the controllers emulate 1.24; the API server emulates 1.36",)


INGRESS: dict[str, Any] = {
    "apiVersion": "networking.k8s.io/v1",
    "kind": "Ingress",
    "metadata": {"name": "web"},
}


def test_kinds_that_are_only_stored_are_checked() -> None:
    backend = {"service": {"name": "web", "port": {"number": 80}}}
    good = INGRESS | {"spec": {"defaultBackend": backend}}
    assert isinstance(read_manifest(good, namespace="default"), Inert)
    with pytest.raises(BadInput) as caught:
        read_manifest(INGRESS | {"spec": {"rule": [], "ingressClassName": 1}}, namespace="default")
    assert caught.value.lines() == [
        'spec.rule: unknown field (did you mean "rules"?)',
        'spec.ingressClassName: expected str, got int (1): write "1"',
    ]
    with pytest.raises(BadInput, match=r"^spec: Invalid value: .* must be specified$"):
        read_manifest(INGRESS, namespace="default")


def test_every_mistake_in_a_simulated_object_is_named() -> None:
    raw = job(bakoffLimit=1, completions="3")
    with pytest.raises(BadInput) as caught:
        read_manifest(raw, namespace="default")
    assert sorted(caught.value.lines()) == [
        'spec.bakoffLimit: unknown field (did you mean "backoffLimit"?)',
        'spec.completions: expected int, got str ("3"): write 3 without quotes',
    ]


def test_custom_resources_may_have_any_field() -> None:
    raw = {"apiVersion": "example.org/v1", "kind": "Backup", "metadata": {"name": "b"}, "x": 1}
    assert isinstance(read_manifest(raw, namespace="default"), Inert)
    with pytest.raises(BadInput, match=r"^metadata.labels: expected map, got list"):
        read_manifest(raw | {"metadata": {"name": "b", "labels": []}}, namespace="default")


@pytest.mark.parametrize(
    "obj",
    [
        manifest(
            "networking.k8s.io/v1",
            "NetworkPolicy",
            spec={"podSelector": {}, "ingress": [{"from": [{"ipBlock": {"cidr": "10.0.0.1/8"}}]}]},
        ),
        service(type="LoadBalancer", loadBalancerSourceRanges=["010.0.0.0/8"]),
        service(externalIPs=["::ffff:10.0.0.1"]),
    ],
)
def test_an_ambiguous_address_is_rejected_only_since_1_36(obj):
    for release in ("1.22", "1.35"):
        cluster(release).apply(obj)
    with pytest.raises(BadInput, match="must not"):
        Cluster(controllers=[]).apply(obj)


@pytest.mark.usefixtures("in_tmp_path")
@pytest.mark.parametrize(("release", "gated"), [("1.26", True), ("1.27", False)])
def test_stateful_set_ordinals_are_dropped_before_1_27(release, gated):
    database = workload("StatefulSet", "db", replicas=0, ordinals={"start": 3})
    report = simulate([database], "--release", release, "--until", "1")
    assert ("ordinals" not in report.object("StatefulSet", "db")["spec"]) == gated


def test_a_field_that_is_not_dropped_can_still_be_unknown():
    pod = pod_with()
    hooks = pod["spec"]["containers"][0]["lifecycle"] = {"preStop": {"sleep": {"seconds": 1}}}
    assert (
        cluster_after(pod, 0, release="1.29").read("pod/p")["spec"]["containers"][0]["lifecycle"]
        == hooks
    )
    with pytest.raises(ValueError, match="sleep"):
        cluster_after(pod, 0, release="1.25")


@pytest.mark.parametrize(("release", "default"), [("1.36", None), ("1.37", 1)])
def test_only_1_37_adds_max_unavailable(release, default):
    spec = cluster_after(workload("StatefulSet", "db"), 0, release=release).read("sts/db")["spec"]
    assert spec["updateStrategy"]["rollingUpdate"].get("maxUnavailable") == default


def test_only_the_default_nodes_report_1_36():
    cluster = cluster_after(pod_with(), 1, release="1.30")
    cluster.apply(manifest("v1", "Node", "web", status={"nodeInfo": {"kubeletVersion": "v1.29.0"}}))
    cluster.run_for(5)
    versions = {node["status"]["nodeInfo"]["kubeletVersion"] for node in cluster.read_all("nodes")}
    assert versions == {"v1.36.2", "v1.29.0"}


def test_an_old_version_lacks_a_removed_kind():
    cluster = cluster_after(
        manifest("policy/v1beta1", "PodSecurityPolicy", "web"), 0, release="1.24"
    )
    with pytest.raises(Exception, match="is not simulated"):
        cluster.get("podsecuritypolicies")
