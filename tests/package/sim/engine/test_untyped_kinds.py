"""Kinds without a Python class take the same path into the store as all others."""

import json

import pytest

from kcm_lite import Cluster, plot
from kcm_lite.api import Invalid, NotFound, Pod, to_wire
from kcm_lite.cli import main
from kcm_lite.sim import violations
from kcm_lite.testing import assert_expected
from kcm_lite.trace import ApiWrite
from kcm_lite.whatif.results import as_json, not_simulated
from tests.support.manifests import crd, cron_job, deployment, manifest, secret, widget
from tests.support.sim import run
from tests.support.simulate import simulate, upgrade

SIZE = {"type": "integer", "maximum": 5, "default": 1}
SPEC = {"type": "object", "properties": {"size": SIZE, "color": {"type": "string"}}}
COLUMN = {"name": "Size", "type": "integer", "jsonPath": ".spec.size"}
SCHEMA = {"properties": {"spec": SPEC, "status": {"type": "string"}}}
WIDGETS = crd("test", SCHEMA, additionalPrinterColumns=[COLUMN])


def test_a_secret_can_be_read_patched_and_deleted(bare_cluster):
    bare_cluster.apply(secret(password="x"))
    assert [(row["NAME"], row["DATA"]) for row in bare_cluster.get("secrets")] == [("a", "1")]
    bare_cluster.patch("secret/a", {"data": {"password": None}})
    assert not to_wire(bare_cluster.object("secret/a")).get("data")
    bare_cluster.delete("secret/a")
    assert not bare_cluster.get("secrets")


def test_a_custom_resource_has_the_columns_and_defaults_of_its_crd(bare_cluster):
    bare_cluster.apply([WIDGETS, widget("test", spec={})])
    assert list(bare_cluster.get("widgets")) == [{"NAME": "a", "SIZE": "1"}]
    with pytest.raises(ValueError, match="or apply its CRD first"):
        Cluster().get("widgets")


def test_a_second_apply_keeps_what_others_set_and_removes_what_it_dropped(bare_cluster):
    bare_cluster.apply([WIDGETS, widget("test", spec={"color": "red"}, status="old")])
    bare_cluster.patch("widget/a", {"spec": {"size": 4}})
    bare_cluster.apply(widget("test", spec={}, status="new"))
    live = to_wire(bare_cluster.object("widget/a"))
    assert (live["spec"], live["status"]) == ({"size": 4}, "new")


def test_a_rejected_object_is_traced_and_not_listed(bare_cluster):
    with pytest.raises(Invalid, match="less than or equal to 5"):
        bare_cluster.apply([WIDGETS, widget("test", spec={"size": 99})])
    assert [write.code for write in bare_cluster.trace.of(ApiWrite, resource="widgets")] == [422]
    assert [inert.kind for inert in bare_cluster.inert] == ["CustomResourceDefinition"]


def test_a_custom_resource_may_precede_its_crd(bare_cluster):
    objects = [widget("test", spec={}), WIDGETS]
    bare_cluster.apply(objects)
    assert len(bare_cluster.get("widgets")) == 1
    assert len(run(objects=objects).cluster.get("widgets")) == 1


def test_a_custom_resource_without_a_crd_is_not_called_stored(bare_cluster):
    result = bare_cluster.apply([secret(), widget("test")])
    assert result.lines[1] == "Widget/a skipped, because its CRD is missing"
    assert not_simulated(bare_cluster) == [
        "stored, not simulated: Secret/a",
        "skipped, because the CRD is missing: Widget/a",
    ]


@pytest.mark.usefixtures("in_tmp_path")
def test_a_group_without_a_dot_is_no_missing_crd():
    misspelled = deployment() | {"apiVersion": "app/v1"}
    report = upgrade([deployment()], [misspelled], "--fail-on=regression")
    assert report.code != 0
    assert 'in version "app/v1" (use apps/v1)' in report.err
    stored_scenario = run(objects=[misspelled], until=1)
    assert not_simulated(stored_scenario.cluster) == [
        "skipped, because app/v1 does not exist (use apps/v1): Deployment/web"
    ]


@pytest.mark.usefixtures("in_tmp_path")
def test_an_old_api_version_is_no_missing_crd():
    old = cron_job() | {"apiVersion": "batch/v1beta1"}
    reason = "because the simulator does not serve the old API version batch/v1beta1 (use batch/v1)"
    for report in (simulate([old], "--release=1.24"), upgrade([old], [old], "--release=1.24")):
        assert reason in report.out
        assert "CRD" not in report.out


def test_a_custom_kind_with_a_built_in_name_needs_its_group(bare_cluster):
    definition = json.dumps(WIDGETS).replace("Widget", "CronJob").replace("widget", "cronjob")
    bare_cluster.apply([json.loads(definition), widget("test", spec={}) | {"kind": "CronJob"}])
    ref = "cronjob.test.example.com/a"
    with pytest.raises(NotFound, match=f'means the built-in kind; use "{ref}"'):
        bare_cluster.wait("cronjob/a")
    with pytest.raises(NotFound, match=f'means the built-in kind; use "{ref}"'):
        plot(bare_cluster, "cronjob/a")
    with pytest.raises(ValueError, match=r"the custom kind CronJob\.test\.example\.com neither"):
        bare_cluster.wait(ref)
    with pytest.raises(ValueError, match="has a custom kind; name one of these built-in kinds"):
        plot(bare_cluster, ref)
    assert bare_cluster.wait(ref, lambda obj: obj["spec"]["size"] == 1) == 0
    assert_expected(bare_cluster, {"object": ref, "path": "spec.size", "equals": 1})


def test_a_version_that_the_crd_lacks_is_rejected(bare_cluster):
    with pytest.raises(NotFound, match=r'kind "Widget" in version "test\.example\.com/v2"'):
        bare_cluster.apply([WIDGETS, widget("test") | {"apiVersion": "test.example.com/v2"}])


def test_generated_names_do_not_depend_on_untyped_objects():
    def pod_names(*others):
        cluster = Cluster()
        cluster.apply([*others, deployment()])
        cluster.run_for(5)
        return [pod.metadata.name for pod in cluster.objects(Pod)]

    assert pod_names(secret(), WIDGETS, widget("test")) == pod_names() != []


def test_a_crd_that_is_too_large_for_the_annotation_is_applied_on_the_server(bare_cluster):
    for text in ("a", "b"):
        bare_cluster.apply(crd("test", {"description": text * 300_000}))
    (version,) = to_wire(bare_cluster.object("crd/widgets.test.example.com"))["spec"]["versions"]
    assert version["schema"]["openAPIV3Schema"]["description"][0] == "b"
    assert "too large for client-side apply" in str(bare_cluster.timeline())


def test_actions_and_assertions_accept_untyped_kinds():
    actions = [
        {"at": 1, "do": "create", "object": secret("new")},
        {"at": 2, "do": "create", "object": secret("new")},
        {"at": 3, "do": "apply", "object": widget("test", spec={"size": 99})},
        {"at": 4, "do": "delete", "kind": "Secret", "name": "a"},
    ]
    expect = [
        {"at": 3, "object": "Secret/a", "exists": True},
        {"object": "Secret/a", "exists": False},
        {"writes": {"resource": "secrets", "verb": "create", "code": 201}, "count": 2},
        {"refused": {"action": "apply"}},
    ]
    done = run(objects=[WIDGETS, secret()], actions=actions, expect=expect)
    assert [refusal.reason for refusal in done.refused] == ["AlreadyExists", "Invalid"]
    assert done.ok
    assert not violations(done.cluster.trace)


def test_the_timeline_never_shows_the_values_of_a_secret():
    change = {"at": 1, "do": "apply", "object": secret(password="hunter3")}
    done = run(objects=[secret(password="hunter2")], actions=[change])
    assert str(done.cluster.timeline()).endswith("Secret/a: user sets data.password")
    assert "aHVudGVy" not in json.dumps(as_json(done)["timeline"])


@pytest.mark.parametrize(("owner", "references"), [("web", 1), ("absent", 0)])
def test_an_exported_secret_is_not_collected_for_a_stale_owner_uid(
    tmp_path, capsys, owner, references
):
    ref = {"apiVersion": "apps/v1", "kind": "Deployment", "name": owner, "uid": "stale"}
    owned = manifest("v1", "Secret") | {"metadata": {"name": "a", "ownerReferences": [ref]}}
    check = {"object": "Secret/a", "path": "metadata.ownerReferences[0].uid"}
    expect = [{"object": "Secret/a", "exists": True}, check | {"exists": bool(references)}]
    documents = [owned, deployment(), {"id": "default", "until": 10, "expect": expect}]
    path = tmp_path / "export.yaml"
    path.write_text("\n---\n".join(map(json.dumps, documents)))
    assert main(["simulate", str(path)]) == 0, capsys.readouterr().out


def test_a_scenario_can_name_the_kinds_of_its_crds():
    patch = {"do": "patch", "kind": "Widget", "name": "a", "type": "merge"}
    done = run(
        objects=[WIDGETS, widget("test", spec={"size": 1})],
        actions=[patch | {"at": 1, "patch": {"spec": {"size": 2}}}],
        expect=[{"object": "Widget/a", "path": "spec.size", "equals": 2}],
    )
    assert done.ok
    with pytest.raises(ValueError, match='kind "Widget" is not simulated'):
        run(expect=[{"object": "Widget/a", "exists": False}])
