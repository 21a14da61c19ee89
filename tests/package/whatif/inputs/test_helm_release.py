"""Helm's comments show which old objects belong to the release that ``--apply`` upgrades."""

import json
from pathlib import Path

import pytest

from kcm_lite import Cluster
from tests.support.manifests import annotated, config_map, crd, deployment, helm_hook, manifest
from tests.support.simulate import container, simulate

pytestmark = pytest.mark.usefixtures("in_tmp_path")

WEB = deployment(1)
STORAGE = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
CLAIM = manifest("v1", "PersistentVolumeClaim", "data", spec=STORAGE)
NAMESPACE = manifest("v1", "Namespace", "extra")
QUOTA = manifest("v1", "ResourceQuota", spec={"hard": {"pods": "2"}})
PRIORITY = manifest("scheduling.k8s.io/v1", "PriorityClass", "high", value=10)


def chart(name, *documents):
    return "".join(f"---\n# Source: {name}/templates/a.yaml\n{json.dumps(d)}\n" for d in documents)


def plain(*documents):
    return "".join(f"---\n{json.dumps(d)}\n" for d in documents)


def check(old, new, *options):
    Path("old.yaml").write_text(old, encoding="utf-8")
    Path("new.yaml").write_text(new, encoding="utf-8")
    return simulate([], "old.yaml", "--apply", "new.yaml", *options)


def deleted(report):
    return [entry["subject"] for entry in report.data["changes"][0]["helm"]["deleted"]]


@pytest.mark.parametrize(("replicas", "code"), [(5, 1), (2, 0)])
def test_a_quota_beside_the_chart_still_applies(replicas, code):
    new = chart("shop", deployment(replicas))
    report = check(chart("shop", WEB) + plain(QUOTA), new, "--until", "45")
    assert (report.code, deleted(report)) == (code, [])
    assert "not a part of the release: ResourceQuota/a" in report.out


def test_a_quota_beside_an_export_still_applies():
    with Cluster() as cluster:
        cluster.apply(annotated(WEB, {"meta.helm.sh/release-name": "shop"}))
        cluster.run_for(10)
        export = plain(*cluster.read_all("deployments"))
    new = chart("shop", deployment(5), config_map())
    report = check(export + plain(QUOTA, config_map()), new, "--until", "45")
    assert (report.code, deleted(report)) == (1, [])
    assert [failure["check"] for failure in report.data["failures"]] == ["stuck"]


@pytest.mark.parametrize(
    ("other", "gone"),
    [
        (plain(CLAIM, NAMESPACE), []),
        (chart("db", CLAIM), []),
        (chart("shop", CLAIM), ["PersistentVolumeClaim/data"]),
        (chart("shop/charts/db", CLAIM), ["PersistentVolumeClaim/data"]),
    ],
    ids=["plain", "another chart", "the chart", "a subchart"],
)
def test_helm_deletes_only_what_its_release_had(other, gone):
    report = check(chart("shop", WEB) + other, chart("shop", WEB))
    assert (report.code, deleted(report)) == (len(gone), gone)


def test_a_renamed_chart_has_every_rendered_document():
    report = check(chart("shop", WEB, CLAIM) + plain(NAMESPACE), chart("store", WEB))
    assert (report.code, deleted(report)) == (1, ["PersistentVolumeClaim/data"])


def test_without_comments_the_release_has_every_old_document():
    assert deleted(check(plain(WEB, CLAIM), chart("shop", WEB))) == ["PersistentVolumeClaim/data"]


@pytest.mark.parametrize("other", [plain(CLAIM), chart("db", CLAIM)], ids=["plain", "chart"])
def test_the_chart_cannot_take_over_an_object_beside_it(other):
    report = check(chart("shop", WEB) + other, chart("shop", WEB, CLAIM))
    assert report.code == 1 and "invalid ownership metadata" in report.out


def test_an_object_beside_the_chart_does_not_choose_its_merge():
    twice = container(deployment(1, "other"), env=[{"name": "A", "value": "1"}] * 2)
    recreate = deployment(1, strategy={"type": "Recreate"})
    report = check(chart("shop", WEB) + plain(twice), chart("shop", recreate))
    assert [failure["check"] for failure in report.data["failures"]] == ["rejected"]


@pytest.mark.parametrize("gap", ["---\n", "---\n\n# a note\n--- # another\n", "---\r\n"])
def test_a_document_inherits_the_comment_across_separators(gap):
    new = chart("shop", WEB) + f"---\n# Source: shop/templates/a.yaml\n{gap}"
    report = check(chart("shop", WEB, CLAIM, config_map()), new + json.dumps(config_map()))
    assert (report.code, deleted(report)) == (1, ["PersistentVolumeClaim/data"])


def test_a_document_does_not_inherit_the_comment_across_another_one():
    report = check(chart("shop", WEB, config_map()), chart("shop", WEB) + plain(PRIORITY))
    assert report.code == 0 and "helm" not in report.data["changes"][0]


@pytest.mark.parametrize("lost", [CLAIM, NAMESPACE, crd("shop", {})], ids=lambda raw: raw["kind"])
def test_mixed_input_that_may_lose_data_needs_the_tool(lost):
    versions = chart("shop", WEB, lost) + plain(PRIORITY), chart("shop", WEB) + plain(PRIORITY)
    subject = f"{lost['kind']}/{lost['metadata']['name']}"
    report = check(*versions)
    assert report.code == 2
    assert f"{subject} (old.yaml: document 2" in report.err and "--apply-with helm" in report.err
    assert check(*versions, "--apply-with", "kubectl").code == 0
    report = check(*versions, "--apply-with", "helm")
    assert (report.code, deleted(report), report.data["failures"]) == (1, [subject], [])


@pytest.mark.parametrize(
    "other",
    [
        plain(CLAIM),
        chart("db", CLAIM),
        chart("shop", annotated(CLAIM, {"helm.sh/resource-policy": "keep"})),
        chart("shop", helm_hook(CLAIM, "pre-install")),
    ],
    ids=["plain", "another chart", "kept", "hook"],
)
def test_mixed_input_runs_if_helm_would_keep_the_data_too(other):
    assert check(chart("shop", WEB) + other, chart("shop", WEB) + plain(PRIORITY)).code == 0


def test_a_chart_can_be_the_background_of_plain_manifests():
    assert check(chart("db", CLAIM) + plain(WEB), plain(deployment(2))).code == 0
