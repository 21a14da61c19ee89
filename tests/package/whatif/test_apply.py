"""``simulate OLD --apply NEW``, and the exit codes of ``--fail-on``."""

import copy
import io
import json

import pytest

from kcm_lite import workload
from kcm_lite.cli import main
from kcm_lite.sim.kubectl import RESTARTED_AT
from tests.support.manifests import (
    autoscaler,
    config_map,
    crd,
    cron_job,
    daemon_set,
    deployment,
    job,
    manifest,
    pod,
    secret,
    service,
    stateful_set,
    widget,
)
from tests.support.simulate import container, edited, pod_spec, save, simulate, upgrade

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("in_tmp_path")]


def results(report):
    return {entry["subject"]: entry["result"] for entry in report.data["changes"][0]["applied"]}


def test_the_report_says_what_is_created_changed_and_restarted():
    old = [deployment(4), deployment(1, "api"), stateful_set(), config_map("gone")]
    new = [deployment(4, image="app:2"), deployment(2, "api"), stateful_set(), secret()]
    report = upgrade(old, new, "--fail-on", "any")
    assert (report.code, report.err) == (0, "")
    assert """
applied new.yaml at 00:30.0: 1 created, 2 changed, 1 unchanged
  created: Secret/a
  changed: Deployment/web (spec.template), Deployment/api (spec.replicas)
  unchanged: StatefulSet/db
  restarts: Deployment/web
  not in the new manifests, and not deleted by kubectl apply: ConfigMap/gone
""" in report.out  # fmt: skip
    web = report.verdict("Deployment/web")
    assert (web["state"], web["started"], web["lowestAvailable"]) == ("finished", 30, 3)
    assert report.object("ConfigMap", "gone")


def test_explicit_defaults_are_not_a_change():
    same = deployment(paused=False, minReadySeconds=0)
    report = upgrade([deployment(), secret(k="v")], [same, secret(k="v")])
    assert set(results(report).values()) == {"unchanged"}
    assert "restarts: no workload\nDeployment/web has no new rollout\n" in report.out


def test_a_field_that_the_new_manifest_drops_is_removed():
    report = upgrade([deployment(minReadySeconds=5)], [deployment()])
    assert "minReadySeconds" not in report.object("Deployment", "web")["spec"]


def test_a_rollout_that_hangs_fails_only_its_check():
    old = [container(deployment(), resources={"requests": {"cpu": "1"}})]
    new = [container(deployment(), resources={"requests": {"cpu": "100"}})]
    assert upgrade(old, new, "--fail-on", "outage,rejected").code == 0
    report = upgrade(old, new, "--fail-on", "stuck")
    assert report.code == 1
    assert report.err.startswith("kcm-lite: --fail-on stuck: Deployment/web is stuck: Progress")
    assert "held up by: 1 pod not scheduled" in report.out


def test_a_rejected_object_does_not_stop_the_others():
    old = [stateful_set(serviceName="a"), deployment()]
    new = [stateful_set(serviceName="b"), deployment(image="app:2")]
    report = upgrade(old, new, "--fail-on", "rejected")
    assert report.code == 1
    assert results(report) == {"StatefulSet/db": "rejected", "Deployment/web": "changed"}
    assert "rejected: StatefulSet/db (new.yaml: document 1, line 1): The StatefulSet" in report.out


def test_a_changed_job_is_rejected_briefly_and_a_hook_gets_a_hint():
    hook = edited(job(), "metadata", annotations={"helm.sh/hook": "pre-upgrade"})
    report = upgrade([hook], [container(hook, image="app:2")])
    changed = "changed: spec.template.spec.containers[0].image"
    assert f"Invalid value: {{...}}: field is immutable; {changed}; helm upgrade" in report.out


@pytest.mark.parametrize("extra", [[], [service()]])
def test_recreate_is_an_outage_with_or_without_a_service(extra):
    old, new = (deployment(image=image, strategy={"type": "Recreate"}) for image in ("a:1", "a:2"))
    report = upgrade([old, *extra], [new, *extra], "--fail-on", "outage")
    assert report.code == 1
    assert "Deployment/web had no available pod at 00:30.0" in report.err
    assert len(report.data["outages"]) == len(extra)


def test_namespaces_and_crds_go_first():
    space = manifest("v1", "Namespace", "shop")
    inside = edited(config_map(), "metadata", namespace="shop")
    unknown = manifest("other.example.com/v1", "Gadget")
    report = upgrade([deployment()], [widget("first"), inside, unknown, crd("first", {}), space])
    assert [*results(report).items()] == [
        ("Namespace/shop", "created"),
        ("CustomResourceDefinition/widgets.first.example.com", "created"),
        ("Widget/a", "created"),
        ("ConfigMap/a", "created"),
        ("Gadget/a", "skipped"),
    ]


def test_changed_configuration_warns_unless_its_pods_restart_and_shows_no_secret():
    def uses(image):
        return container(deployment(image=image), envFrom=[{"secretRef": {"name": "a"}}])

    old = [uses("app:1"), secret(password="hunter2")]
    report = upgrade(old, [uses("app:1"), secret(password="hunter3")], "--html", "out.html")
    warning = "Secret/a changed, but the pods that use it do not restart: Deployment/web"
    with open("out.html", encoding="utf-8") as page:
        html = page.read()
    assert warning in report.out and warning in html
    for text in (report.out, json.dumps(report.data | {"not_simulated": []}), html):
        assert "hunter" not in text and "aHVudGVy" not in text
    assert "warning" not in upgrade(old, [uses("app:2"), secret(password="hunter3")]).out


def test_a_template_that_replaces_no_pods_is_not_a_restart():
    old = stateful_set(updateStrategy={"type": "OnDelete"})
    out = upgrade([old], [container(old, image="app:2")]).out
    assert "restarts: no workload" in out and "not replaced: updateStrategy.type is OnDelete" in out


@pytest.mark.parametrize("make", [deployment, stateful_set, daemon_set])
def test_pod_options_describe_only_the_new_template(make):
    old = make()
    new = container(old, env=[{"name": "MODE", "value": "new"}])  # the image stays the same
    report = upgrade([old], [new], "--fail-ready", "100%", "--fail-on", "stuck")
    assert report.code == 1 and report.data["changes"][0]["t"] == 30
    assert "1 pod running but not ready" in report.out


def test_replacements_from_the_old_template_stay_healthy():
    options = "--fail-ready", "100%", "--do", "deletePod, pick: oldest, at: 60"
    report = upgrade([deployment()], [deployment(image="app:2")], *options)
    assert report.object("Deployment", "web")["status"]["availableReplicas"] == 3


def test_pod_options_reach_every_changed_workload_unless_one_is_the_target():
    old = [deployment(1), deployment(1, "api")]
    new = [deployment(1, image="app:2"), deployment(1, "api", "app:2"), job()]
    report = upgrade(old, new, "--ready", "20s", "--duration", "50s")
    assert [round(v["seconds"]) for v in report.data["verdicts"]] == [21, 21, 52]
    report = upgrade(old, new, "--ready", "20s", "--target", "deploy/api")
    assert [round(v["seconds"]) for v in report.data["verdicts"]] == [2, 21, 12]


@pytest.mark.parametrize("other", [cron_job(), autoscaler(minReplicas=2)])
def test_the_old_manifests_settle_although_the_cluster_is_never_idle(other):
    probe = {"tcpSocket": {"port": 80}, "initialDelaySeconds": 100}
    old = container(deployment(2), readinessProbe=probe, resources={"requests": {"cpu": "1"}})
    web = upgrade([old, other], [container(old, image="app:2"), other]).verdict("Deployment/web")
    assert (web["state"], web["started"], web["lowestAvailable"]) == ("finished", 102, 2)


def test_a_workload_that_was_already_stuck_does_not_fail_the_change():
    stuck = deployment(1, "broken", image="app:")
    report = upgrade([stuck, deployment()], [stuck, deployment(image="app:2")], "--fail-on", "any")
    assert report.code == 0
    assert report.verdict("Deployment/web")["state"] == "finished"
    assert "this rollout started before --apply" in report.out
    changed = container(stuck, args=["2"])
    assert upgrade([stuck], [changed], "--fail-on", "any").code == 1


def export(objects):
    """Return what ``kubectl get -o yaml`` prints after kubectl has scaled and restarted web."""
    data = simulate(objects, "--scale", "5", "--do", "restart", "--target", "deploy/web").data
    kinds = ("Deployment", "ReplicaSet", "Pod", "Service", "EndpointSlice", "Job")
    return [obj for obj in data["objects"] if obj["kind"] in kinds]


def test_an_export_keeps_the_fields_that_other_clients_set():
    written = [deployment(), service()]
    del written[0]["spec"]["replicas"]
    live = export([edited(obj, "metadata", namespace="shop") for obj in written])
    report = upgrade(live, written, "--fail-on", "any")
    assert (report.code, set(results(report).values())) == (0, {"unchanged"})
    assert report.object("Deployment", "web")["spec"]["replicas"] == 5
    assert "applied to shop" in report.out and "not deleted" not in report.out


def test_an_edited_export_can_be_applied():
    live = export([deployment(), service(), job()])
    new = [container(o, image="app:2") if o["kind"] == "Deployment" else o for o in live]
    report = upgrade(live, copy.deepcopy(new), "--fail-on", "any")
    assert (report.code, results(report)["Deployment/web"]) == (0, "changed")
    assert (len(results(report)), results(report)["Job/batch"]) == (3, "unchanged")


def test_several_paths_and_standard_input_are_one_change(monkeypatch):
    monkeypatch.setattr("sys.stdin", io.StringIO(json.dumps(config_map("c"))))
    save("folder/a.yaml", [config_map("a")])
    report = simulate([pod()], "--apply", "folder", save("b.yaml", [config_map("b")]), "--apply=-")
    assert "applied folder, b.yaml, - at 00:30.0: 3 created" in report.out


def test_the_same_object_twice_points_to_apply():
    report = simulate([deployment()], save("new.yaml", [deployment(image="app:2")]))
    assert report.out.endswith("run: kcm-lite simulate in.yaml --apply new.yaml\n")
    elsewhere = edited(deployment(), "metadata", namespace="other")
    assert "--apply" not in simulate([deployment(), elsewhere]).out


@pytest.mark.parametrize(
    ("new", "options", "message"),
    [
        ([deployment(-1)], [], "new.yaml: document 1, line 1: spec.replicas"),
        ([], [], "new.yaml: no manifests found"),
        ([{"id": "a", "until": 5}], [], "line 1: this document is a scenario"),
        ([pod()], ["--apply", "nowhere"], "nowhere: No such file or directory"),
        ([pod()], ["--apply", "-", "-"], "standard input (-) can be read only once"),
        ([pod()], ["--until", "10"], "--until: the run would end before --apply"),
        ([pod()], ["--ready", "5"], "--ready: this option describes the pods of --apply"),
        ([pod()], ["--scenario", "example:drain"], "--apply: this option cannot be used"),
    ],
)
def test_bad_input(new, options, message):
    report = upgrade([deployment()], new, *options)
    assert report.code == 2 and message in report.err


def test_an_unknown_check_lists_the_known_ones(capsys):
    with pytest.raises(SystemExit):
        main(["simulate", "example:web", "--fail-on", "stuk"])
    assert 'got "stuk", want any, or one or more of regression, stuck' in capsys.readouterr().err


def test_a_service_that_never_worked_fails_the_check_only_if_it_is_new():
    broken = [container(deployment(), command=["false"]), service()]
    assert upgrade([secret()], broken, "--fail-on", "outage").code == 1
    report = upgrade(broken, [*broken, secret()], "--fail-on", "outage")
    assert (report.code, "never had a ready endpoint" in report.out) == (0, True)


@pytest.mark.parametrize(
    ("new", "replicas"),
    [(workload("Deployment", "web", replicas=2), 2), (workload("Deployment", "web"), 1)],
)
def test_a_scaled_count_is_lost_if_either_manifest_has_one(new, replicas):
    report = upgrade(
        [workload("Deployment", "web", replicas=2)],
        [new],
        "--at",
        "20",
        "--do",
        "scale, replicas: 4, at: 10",
    )
    assert report.object("Deployment", "web")["spec"]["replicas"] == replicas


APP = {"name": "c", "image": "app:1"}
PROXY = {"name": "proxy", "image": "envoy:1"}
PROBE = {"tcpSocket": {"port": 80}}


def export_of(workload, *, is_annotated=False):
    """Return a workload as the server stores it, with its defaults."""
    stored = simulate([workload], "--until=1").object(
        workload["kind"], workload["metadata"]["name"]
    )
    del stored["status"]
    return stored if is_annotated else edited(stored, "metadata", annotations={})


def kept(old, new, *options):
    warnings = upgrade([old], [new], *options).data["changes"][0]["warnings"]
    return [text.partition(",")[0] for text in warnings]


@pytest.mark.parametrize(
    ("new", "more", "path"),
    [
        (deployment(1), {"containers": [APP, PROXY]}, "containers[proxy] in Deployment/web"),
        (cron_job(), {"initContainers": [PROXY]}, "initContainers[proxy] in CronJob/"),
        (deployment(1), {"containers": [APP | {"env": [{"name": "A"}]}]}, "containers[c].env[A]"),
        (daemon_set(), {"containers": [APP | {"livenessProbe": PROBE}]}, "containers[c].liveness"),
    ],
)
def test_the_report_names_what_kubectl_cannot_remove_from_an_export(new, more, path):
    (warning,) = kept(export_of(pod_spec(new, **more)), new)
    assert warning.startswith(f"kubectl apply keeps {path}")


def test_a_removal_that_works_and_the_servers_defaults_get_no_warning():
    old = pod_spec(deployment(1), containers=[APP, PROXY])
    assert kept(old, deployment(1)) == []
    assert kept(pod_spec(deployment(1), serviceAccountName="default"), deployment(1)) == []
    assert kept(export_of(old, is_annotated=True), deployment(1)) == []
    assert kept(export_of(old), deployment(1), "--apply-with=helm3") == []
    env = [{"name": "NODE", "valueFrom": {"fieldRef": {"fieldPath": "spec.nodeName"}}}]
    full = container(old, env=env, ports=[{"containerPort": 80}], readinessProbe=PROBE)
    full = pod_spec(full, serviceAccountName="default", volumes=[{"name": "cache"}])
    export = export_of(container(full, securityContext={}))
    assert kept(export, container(full, image="app:2")) == []


def with_metadata(workload, **fields):
    """Return a workload with more fields in its template's metadata."""
    template = workload["spec"]["template"]
    return edited(workload, "spec", template=edited(template, "metadata", **fields))


KEPT = {
    "labels[tier]": with_metadata(deployment(1), labels={"app": "web", "tier": "a"}),
    "annotations[inject]": with_metadata(deployment(1), annotations={"inject": "true"}),
    "strategy": deployment(1, strategy={"type": "Recreate"}),
}


@pytest.mark.parametrize("path", KEPT)
def test_the_report_names_kept_metadata_and_a_kept_strategy(path):
    old, new = KEPT[path], deployment(1)
    assert kept(export_of(old), new) == [f"kubectl apply keeps {path} in Deployment/web"]
    assert kept(export_of(old, is_annotated=True), new) == []
    assert kept(export_of(old), old) == []
    assert kept(old, new) == []


def test_a_part_of_a_strategy_can_stay():
    old = deployment(1, strategy={"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}})
    new = deployment(1, strategy={"rollingUpdate": {"maxSurge": 2}})
    assert kept(export_of(old), new) == ["kubectl apply keeps strategy in Deployment/web"]
    assert kept(old, new) == []


def test_a_restart_and_the_labels_of_a_job_get_no_warning():
    restarted = with_metadata(deployment(1), annotations={RESTARTED_AT: "2026-01-01T00:00:00Z"})
    assert kept(export_of(restarted), deployment(1)) == []
    assert kept(job(), job()) == []
    assert kept(export_of(job()), job()) == []


def test_a_rejected_manifest_has_only_its_error():
    assert (
        kept(export_of(pod_spec(job(), initContainers=[PROXY])), container(job(), image="b")) == []
    )
