"""The Python behind the form of "Paste your Deployment"."""

import json

import pytest

from kcm_book.in_pyodide import in_page, paste_form
from tests.support.dumps import dump_after
from tests.support.manifests import autoscaler, deployment, job, stateful_set
from tests.support.simulate import edited, pod_spec
from tests.support.tools import ROOT

pytestmark = pytest.mark.slow

MANIFEST = (ROOT / "examples/deployment.yaml").read_text(encoding="utf-8")
CONTAINERS = [{"name": "istio-proxy", "image": "envoy:1"}, {"name": "app", "image": "app:1"}]
WITH_SIDECAR = pod_spec(deployment(2, "api"), containers=CONTAINERS)


def joined(*documents):
    return "\n---\n".join(map(json.dumps, documents))


SEVERAL = joined(job(), deployment(2), WITH_SIDECAR)


def ask(manifest, **fields):
    return json.loads(in_page.answer(json.dumps({"manifest": manifest, **fields})))


@pytest.fixture(autouse=True)
def elsewhere(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)  # the manifest becomes a file there


def test_the_verdict_on_an_unsettled_dump_starts_with_its_assumption():
    items = dump_after([deployment(2)], 30, profile={"neverReady": True})
    ((line, *_),) = ask(joined(*items))["verdicts"]
    assert line.startswith("Assuming that its 2 unready pods start like new ones, Deployment/web")


def test_a_before_and_an_after_are_an_upgrade():
    found = ask(MANIFEST, after=MANIFEST.replace("shop:1", "shop:2"))
    assert found["changes"][0] == ["PASSED: “New version” causes no regression"]
    assert found["changes"][1][0] == "applied “New version” at 00:30.0: 1 changed"
    assert found["command"] == "kcm-lite simulate manifest.yaml --apply=after.yaml"
    assert ask(MANIFEST, after=" \n")["changes"] == []
    (problem,) = ask(MANIFEST, after="a: [")["problems"]
    assert problem.startswith("New version: document 1, line 2")


@pytest.mark.parametrize(
    ("fields", "change"),
    [
        ({"image": "app:2"}, "container app, image app:1 → app:2"),
        (
            {"image": "e:2", "container": "istio-proxy"},
            "container istio-proxy, image envoy:1 → e:2",
        ),
        (
            {"image": "hub.example/envoy:2"},
            "container istio-proxy, image envoy:1 → hub.example/envoy:2",
        ),
        ({"image": "envoy:2", "container": "app"}, "container app, image app:1 → envoy:2"),
        ({"scale": "3"}, "replicas 2 → 3"),
        ({"more": "--do 'restart, kind: Deployment, name: api'"}, "new pod template"),
        ({"image": "app:2", "scale": "0"}, "container app, image app:1 → app:2; replicas 2 → 0"),
    ],
)
def test_the_answer_leads_with_what_changed(fields, change):
    manifest = joined(deployment(2), WITH_SIDECAR, job(), autoscaler())
    found = ask(manifest, workload="deployment/api", **fields)
    assert found["changes"] == [[f"Deployment/api: {change}"]]
    assert found["verdicts"][0][0].startswith("Deployment/api ")


@pytest.mark.parametrize("count", [2, 6])
def test_each_replica_set_has_its_own_look_in_the_legend(count):
    before = joined(*(WITH_SIDECAR | {"metadata": {"name": f"api-{i}"}} for i in range(count)))
    found = ask(before, after=before.replace("app:1", "app:2"))
    (areas,) = (each["figure"]["data"] for each in found["pictures"] if each["key"] == "sizes")
    assert len({area["line"]["color"] for area in areas[:8]}) == len(areas[:8])
    assert len({(area["line"]["color"], str(area["fillpattern"])) for area in areas}) == 2 * count


def test_a_new_version_names_its_images_below_the_headline():
    before = joined(deployment(2), WITH_SIDECAR)
    found = ask(before, after=before.replace("envoy:1", "envoy:2"))
    assert found["changes"][2:] == [
        ["Deployment/api: container istio-proxy, image envoy:1 → envoy:2"]
    ]
    assert found["verdicts"][0][0].startswith("Deployment/api finished")


def test_a_removed_container_is_named():
    found = ask(
        joined(WITH_SIDECAR), after=joined(pod_spec(WITH_SIDECAR, containers=CONTAINERS[1:]))
    )
    assert found["changes"][-1] == ["Deployment/api: removed container istio-proxy"]


def test_a_container_that_kubectl_keeps_is_named():
    export = edited(WITH_SIDECAR, "metadata", uid="1")
    found = ask(joined(export), after=joined(pod_spec(export, containers=CONTAINERS[1:])))
    assert (
        "kubectl apply keeps containers[istio-proxy] in Deployment/api" in found["changes"][1][-1]
    )


def test_a_controllers_own_scaling_is_no_change():
    found = ask(joined(deployment(1), autoscaler(minReplicas=3)))
    assert found["changes"] == [] and "it had 1 of 3" in str(found["verdicts"])


def test_the_headline_of_a_failed_upgrade_names_no_flag():
    found = ask(MANIFEST, after=MANIFEST.replace("shop:1", "shop:2"), neverReady="100%")
    assert found["changes"][0][0] == "FAILED: “New version” causes 1 regression"


def test_the_page_names_the_unsettled_objects_of_a_dump():
    dump = stateful_set() | {"status": {}}
    dump["metadata"]["uid"] = "1"
    headline, reason, _ = ask(json.dumps(dump), more="--fail-on stuck")["changes"][0]
    assert headline.startswith("CANNOT TELL") and reason.startswith("StatefulSet/")


def test_the_page_names_the_option_that_selects_a_newer_release():
    strategy = {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": 2}}
    manifest = json.dumps(stateful_set(updateStrategy=strategy))
    (note,) = (note for note in ask(manifest)["notes"] if "maxUnavailable is ignored" in note)
    assert note.endswith("use --release 1.37 (under “More options”)")
    assert "ignored" not in str(ask(manifest, more="--release 1.37")["notes"])
    assert "use --release 1.37" in str(ask(json.dumps(autoscaler(minReplicas=0)))["problems"])


def test_an_answer_has_verdict_pictures_and_timeline():
    found = ask(MANIFEST, image="shop:2", more="--nodes 4 --start '2s..3s'")
    assert found["verdicts"][0][0].startswith("Deployment/shop finished in")
    assert found["pictures"][0]["heading"] == "Availability"
    assert found["timeline"][0] == ["00:00.0", "Deployment/shop: created by user, replicas 10"]
    command = "kcm-lite simulate manifest.yaml --set-image=shop:2 --nodes 4 --start 2s..3s"
    assert found["command"] == command


def test_the_likeliest_workload_and_container_come_first():
    broken = edited(deployment(2, "broken"), "spec", replicas="many")
    found = json.loads(
        in_page.workloads(json.dumps({"manifest": f"{SEVERAL}\n---\n{joined(broken)}"}))
    )
    assert [each["target"] for each in found] == ["deployment/web", "deployment/api", "job/batch"]
    assert found[1]["containers"] == ["app", "istio-proxy"]


@pytest.mark.parametrize(
    ("image", "target", "first"),
    [
        ("acme/worker:2", "deployment/worker", "main"),
        ("docker.io/acme/worker@sha256:1", "deployment/worker", "main"),
        ("main=acme/worker", "deployment/worker", "main"),
        ("hub:5000/worker:2", "deployment/worker", "setup"),
        ("acme/other:2", "deployment/web", "c"),
        ("", "deployment/web", "c"),
    ],
)
def test_the_images_repository_chooses_the_workload_and_the_container(image, target, first):
    worker = pod_spec(
        deployment(1, "worker"),
        containers=[{"name": "a", "image": "a/worker"}, {"name": "main", "image": "acme/worker:1"}],
        initContainers=[{"name": "setup", "image": "hub:5000/worker"}],
    )
    manifest = joined(deployment(1, image="other/worker:1"), worker)
    default, _ = json.loads(in_page.workloads(json.dumps({"manifest": manifest, "image": image})))
    assert (default["target"], default["containers"][0]) == (target, first)


@pytest.mark.parametrize(
    ("manifest", "fields", "options"),
    [
        (joined(WITH_SIDECAR), {"image": "a:2"}, "--set-image=app=a:2"),
        (joined(WITH_SIDECAR), {"image": "istio-proxy=a:2"}, "--set-image=istio-proxy=a:2"),
        (SEVERAL, {"image": "a:2"}, "--set-image=a:2 --target=deployment/web"),
        (
            SEVERAL,
            {"image": "a:2", "workload": "deployment/api", "container": "istio-proxy"},
            "--set-image=istio-proxy=a:2 --target=deployment/api",
        ),
        (
            SEVERAL,
            {"more": "--crash 5s --until 1m"},
            "--crash 5s --until 1m --target=deployment/web",
        ),
        (SEVERAL, {"more": "--scale 1 --target deploy/api"}, "--scale 1 --target deploy/api"),
        (SEVERAL, {"workload": "job/batch", "image": "a:2", "isExampleImage": True}, ""),
        (SEVERAL, {"after": SEVERAL, "neverReady": "50%"}, "--apply=after.yaml --fail-ready=50%"),
        (
            joined(deployment(2), edited(deployment(2), "metadata", namespace="shop")),
            {"workload": "deployment/shop/web", "scale": "1"},
            "--scale=1 --target=deployment/shop/web",
        ),
    ],
)
def test_the_chosen_workload_and_container_change(manifest, fields, options):
    found = ask(manifest, **fields)
    assert found.get("command") == f"kcm-lite simulate manifest.yaml {options}".strip(), found


@pytest.mark.parametrize(
    ("manifest", "fields", "problem"),
    [
        ("a: [", {}, "Your manifest: document 1, line 2: did not find expected node content"),
        ("", {}, "Your manifest: no manifests or scenario found"),
        (MANIFEST, {"scale": "-1"}, 'Number of pods: got "-1", want a whole number >= 0'),
        (MANIFEST, {"more": "--scale=-1"}, '--scale: got "-1", want a whole number >= 0'),
        (MANIFEST, {"image": "a --scale"}, 'New image: got "a --scale", want [NAME=]IMAGE'),
        (MANIFEST, {"more": "--nodes '5"}, "More options: No closing quotation"),
        (MANIFEST, {"more": "nowhere.yaml"}, "nowhere.yaml: No such file or directory"),
        (
            SEVERAL,
            {"after": SEVERAL, "scale": "1"},
            "Number of pods: found several workloads; "
            "set “Workload” to one of deployment/web, deployment/api",
        ),
    ],
)
def test_a_mistake_names_the_forms_fields(manifest, fields, problem):
    assert ask(manifest, **fields) == {"problems": [problem]}


def test_the_commands_help_keeps_its_flags():
    (text,) = ask(MANIFEST, more="--help")["problems"]
    assert "[--set-image [NAME=]IMAGE]" in text


def test_the_labels_are_those_of_the_page():
    page = (ROOT / "tools/kcm_book/pages/paste.html").read_text(encoding="utf-8")
    assert [label for label in paste_form.LABELS.values() if f">{label}" not in page] == []
