"""ControllerRevisions have the emulated version's form, and those of the other form still match."""

import pytest

from kcm_lite.api.apps import ControllerRevision
from kcm_lite.api.codec.serial import to_wire
from kcm_lite.api.core import Pod
from kcm_lite.sim.cluster import Cluster
from tests.support.manifests import daemon_set, manifest, stateful_set

CLAIM = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
VOLUME = {"name": "a", "ephemeral": {"volumeClaimTemplate": {"spec": CLAIM}}}
WORKLOADS = pytest.mark.parametrize(
    "workload", [stateful_set(1), daemon_set()], ids=lambda each: each["kind"]
)


def revisions_of(release, *objects):
    """Return the revisions that some objects lead to, and the revision labels of the pods."""
    with Cluster(1, release=release) as cluster:
        cluster.apply(list(objects))
        cluster.run_for(10)
        labels = [pod.metadata.labels["controller-revision-hash"] for pod in cluster.objects(Pod)]
        return cluster.objects(ControllerRevision), labels


def test_the_names_are_those_of_a_real_1_33():
    """These are from kube-controller-manager v1.33.4."""
    scratch = stateful_set(1, "scratch")
    scratch["spec"]["template"]["spec"]["volumes"] = [VOLUME]
    revisions, _ = revisions_of("1.33", stateful_set(1), scratch)
    assert {each.metadata.name for each in revisions} == {"db-584c77b646", "scratch-c9dd6f559"}


@WORKLOADS
@pytest.mark.parametrize(("release", "has_null"), [("1.22", True), ("1.33", True), ("1.34", False)])
def test_the_template_has_a_null_timestamp_before_1_34(workload, release, has_null):
    (revision,), _ = revisions_of(release, workload)
    metadata = revision.data["spec"]["template"]["metadata"]
    assert (("creationTimestamp", None) in metadata.items()) == has_null


@pytest.mark.slow
@WORKLOADS
@pytest.mark.parametrize("release", ["1.33", "1.34"])
@pytest.mark.parametrize("has_null", [True, False])
def test_an_existing_revision_of_either_form_stays_in_use(workload, release, has_null):
    (written,), _ = revisions_of("1.34", workload)
    data = to_wire(written.data)
    if has_null:
        data["spec"]["template"]["metadata"]["creationTimestamp"] = None
    existing = manifest("apps/v1", "ControllerRevision", "earlier", data=data, revision=1)
    existing["metadata"]["labels"] = dict(workload["spec"]["selector"]["matchLabels"])
    revisions, labels = revisions_of(release, existing, workload)
    assert [each.metadata.name for each in revisions] == labels == ["earlier"]
