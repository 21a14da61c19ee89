"""Helm's comments show which old objects belong to the release that ``--apply`` upgrades."""

import json
from pathlib import Path

import pytest

from kcm_lite import Cluster
from tests.support.manifests import (
    annotated,
    config_map,
    crd,
    deployment,
    helm_hook,
    job,
    manifest,
    widget,
)
from tests.support.simulate import container, edited, simulate

pytestmark = pytest.mark.usefixtures("in_tmp_path")

WEB = deployment(1)
STORAGE = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
CLAIM = manifest("v1", "PersistentVolumeClaim", "data", spec=STORAGE)
NAMESPACE = manifest("v1", "Namespace", "extra")
QUOTA = manifest("v1", "ResourceQuota", spec={"hard": {"pods": "2"}})
PRIORITY = manifest("scheduling.k8s.io/v1", "PriorityClass", "high", value=10)


def chart(name, *documents):
    return "".join(f"---\n# Source: {name}/templates/a.yaml\n{json.dumps(d)}\n" for d in documents)


def crds(name, *documents):
    return chart(name, *documents).replace("/templates/", "/crds/")


def task(event, command="true"):
    return helm_hook(container(job(), command=[command]), event)


def labeled(raw, release):
    return edited(raw, "metadata", labels={"app.kubernetes.io/instance": release})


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
    report = check(chart("shop", WEB), chart("shop", WEB) + plain(PRIORITY))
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


def test_mixed_input_runs_if_a_crd_leaves_the_crds_folder():
    old = crds("shop", crd("shop", {})) + chart("shop", WEB)
    assert check(old, chart("shop", WEB) + plain(PRIORITY)).code == 0


def test_a_post_renderer_can_leave_the_comment_only_on_hooks():
    hook = chart("shop", helm_hook(config_map(), "pre-upgrade"))
    report = check(plain(WEB, CLAIM) + hook, plain(WEB) + hook, "--apply-with", "helm3")
    assert (report.code, deleted(report)) == (1, ["PersistentVolumeClaim/data"])


@pytest.mark.parametrize("new", [plain(WEB), chart("shop", WEB)], ids=["plain", "rendered"])
def test_a_chart_stays_beside_a_release_without_comments(new):
    report = check(plain(WEB, config_map()) + chart("db", CLAIM), new, "--apply-with", "helm")
    assert (report.code, deleted(report)) == (0, ["ConfigMap/a"])


def test_a_plain_document_in_both_versions_does_not_hide_a_renamed_chart():
    new = chart("store", deployment(1, "store")) + plain(PRIORITY)
    assert check(chart("shop", WEB, CLAIM) + plain(PRIORITY), new).code == 2


def test_the_release_includes_what_a_post_renderer_of_helm_4_adds():
    def added(raw):
        return f"---\n# Source: generated-by-postrender-2.yaml\n{json.dumps(raw)}\n"

    report = check(added(CLAIM) + chart("shop", WEB), added(config_map()) + chart("shop", WEB))
    assert (report.code, deleted(report)) == (1, ["PersistentVolumeClaim/data"])


def test_a_matching_chart_is_the_release_even_if_it_keeps_no_object():
    report = check(chart("shop", CLAIM) + plain(WEB), chart("shop", WEB))
    assert report.code == 1 and "invalid ownership metadata" in report.out


@pytest.mark.parametrize("other", ["", chart("db", config_map())], ids=["alone", "beside a chart"])
def test_a_post_rendered_release_can_rename_all_of_its_objects(other):
    hook = chart("shop", helm_hook(config_map("hook"), "pre-upgrade"))
    new = plain(deployment(1, "store")) + hook
    report = check(plain(WEB, CLAIM) + hook + other, new, "--apply-with", "helm3")
    assert (report.code, deleted(report)) == (1, ["PersistentVolumeClaim/data", "Deployment/web"])


def test_a_claim_stays_beside_a_chart_that_has_only_hooks():
    hook = chart("shop", helm_hook(config_map(), "pre-upgrade"))
    report = check(hook + plain(CLAIM), hook)
    assert (report.code, deleted(report)) == (0, [])


def test_a_shared_quota_does_not_hide_a_chart_whose_objects_kustomize_renames():
    new = plain(deployment(1, "store"), QUOTA)
    report = check(chart("shop", WEB, CLAIM) + plain(QUOTA), new, "--apply-with", "helm")
    assert (report.code, deleted(report)) == (1, ["PersistentVolumeClaim/data", "Deployment/web"])


def test_a_renamed_chart_cannot_take_over_a_quota():
    new = chart("store", deployment(1, "store"), QUOTA)
    report = check(chart("shop", WEB, CLAIM) + plain(QUOTA), new)
    assert report.code == 1 and "invalid ownership metadata" in report.out


def test_mixed_input_needs_the_tool_if_any_rendered_object_leaves():
    report = check(chart("shop", WEB, config_map()), chart("shop", WEB) + plain(PRIORITY))
    assert report.code == 2 and "ConfigMap/a (old.yaml: document 2" in report.err


@pytest.mark.parametrize(
    ("old", "event", "code"),
    [
        (chart("shop", WEB), "pre-upgrade", 2),
        (chart("shop", WEB), "post-upgrade", 2),
        (chart("shop", WEB), "pre-install", 0),
        ("", "post-install", 2),
        ("", "pre-upgrade", 0),
    ],
)
def test_mixed_input_needs_the_tool_if_helm_would_run_a_hook(old, event, code):
    report = check(old, chart("shop", WEB, task(event)) + plain(PRIORITY))
    assert report.code == code
    assert ("Job/batch (new.yaml: document 2" in report.err) == bool(code)


def test_an_unchanged_hook_needs_the_tool_only_if_its_chart_changes():
    hook = task("pre-upgrade")
    unnamed = [edited(hook, "metadata", name="", generateName=name) for name in ("a-", "b-")]
    same = chart("shop", WEB, hook, *unnamed)
    old = same + plain(PRIORITY, config_map(a="1"), CLAIM)
    assert check(old, same + plain(PRIORITY, config_map(a="2"))).code == 0
    assert check(old, chart("shop", deployment(2), hook, *unnamed) + plain(PRIORITY)).code == 2


def test_a_plain_file_can_change_beside_a_chart_that_names_only_some_namespaces():
    custom = edited(widget("shop"), "metadata", namespace="")
    same = chart("shop", crd("shop", {}), edited(WEB, "metadata", namespace="shop"), custom)
    assert check(same + plain(PRIORITY), same + plain(PRIORITY | {"description": "a"})).code == 0


@pytest.mark.parametrize(
    ("event", "code"), [("pre-install", 1), ("post-install", 1), ("pre-upgrade", 0)]
)
def test_a_first_install_runs_only_the_install_hooks(event, code):
    report = check("", chart("shop", WEB, task(event, "false")), "--all")
    assert report.code == code
    assert f"helm install {'failed' if code else 'returned'} at" in report.out
    assert "helm upgrade" not in report.out and report.out.count("helm install: started") == 1
    hooks = report.data["changes"][0]["helm"]["hooks"]
    assert [hook["event"] for hook in hooks] == [event] * code


def test_a_first_install_can_end_during_its_hook():
    report = check("", chart("shop", WEB, helm_hook(job(), "pre-install")), "--until", "31")
    assert report.data["changes"][0]["helm"]["status"] == "pending-install"
    assert "the install did not get that far" in report.out and "upgrade" not in report.out


@pytest.mark.parametrize(
    "resource", [widget("shop"), helm_hook(widget("shop"), "pre-install")], ids=["object", "hook"]
)
def test_a_first_install_starts_with_the_crds_folder(resource):
    definition = crd("shop", {"x-kubernetes-preserve-unknown-fields": True})
    report = check("", crds("shop", definition) + chart("shop", resource))
    assert (report.code, report.data["changes"][0]["warnings"]) == (0, [])
    assert "Widget/a" in report.out


@pytest.mark.parametrize(("kept", "gone"), [([CLAIM], []), ([], ["PersistentVolumeClaim/data"])])
def test_one_of_two_charts_can_be_renamed(kept, gone):
    other = chart("web", WEB)
    report = check(
        other + chart("db", config_map(), CLAIM), other + chart("sql", config_map(), *kept)
    )
    assert (report.code, deleted(report)) == (len(gone), gone)


def test_an_omitted_chart_stays_beside_a_renamed_one():
    report = check(chart("shop", WEB) + chart("db", CLAIM), chart("store", WEB))
    assert (report.code, deleted(report)) == (0, [])


def test_if_no_name_matches_an_unknown_chart_may_replace_any_other():
    new = chart("store", WEB) + chart("sql", config_map())
    assert check(chart("shop", WEB) + chart("db", CLAIM), new).code == 1


@pytest.mark.parametrize(
    ("old", "new", "gone"),
    [
        ("db", "db", ["PersistentVolumeClaim/data"]),
        ("db", "cache", []),
        ("release-name", "release-name", []),
    ],
)
def test_one_of_two_charts_can_be_replaced_within_its_release(old, new, gone):
    other = chart("web", WEB)
    report = check(
        other + chart("db", labeled(CLAIM, old)), other + chart("sql", labeled(config_map(), new))
    )
    assert (report.code, deleted(report)) == (len(gone), gone)


def test_a_shared_crd_or_hook_does_not_make_a_rename():
    def both(name):
        return chart("web", WEB) + crds(name, crd("shop", {})) + chart(name, task("pre-install"))

    report = check(both("db") + chart("db", CLAIM), both("cache"))
    assert (report.code, deleted(report)) == (0, [])


@pytest.mark.parametrize(("folder", "code"), [(crds, 0), (chart, 1)])
def test_helm_deletes_a_crd_only_if_it_was_a_template(folder, code):
    report = check(folder("shop", crd("shop", {})) + chart("shop", WEB), chart("shop", WEB))
    assert (report.code, len(deleted(report))) == (code, code)
    assert ("not a part of the release: CustomResourceDefinition/" in report.out) == (not code)


@pytest.mark.parametrize(
    ("folder", "schema", "warns"),
    [(crds, {"description": "a"}, True), (crds, {}, False), (chart, {"description": "a"}, False)],
)
def test_a_change_in_the_crds_folder_is_applied_with_a_warning(folder, schema, warns):
    report = check(folder("shop", crd("shop", {})), folder("shop", crd("shop", schema)))
    assert (report.code, "crds directory" in report.out) == (0, warns)
    assert (" changed: CustomResourceDefinition/" in report.out) == bool(schema)
