"""``simulate --apply-with helm``. tests/fidelity checks the order of writes."""

import pytest

from kcm_lite import workload
from tests.support.manifests import (
    annotated,
    config_map,
    cron_job,
    deployment,
    job,
    manifest,
    secret,
    service,
    stateful_set,
)
from tests.support.manifests import helm_hook as hook
from tests.support.simulate import container, edited, save, simulate

pytestmark = pytest.mark.usefixtures("in_tmp_path")

OLD, NEW = deployment(2), deployment(2, image="app:2")
MIGRATE = hook(job("migrate"), "pre-upgrade")
USES_SETTINGS = {"envFrom": [{"configMapRef": {"name": "settings"}}]}


def upgrade(old, new, *options, tool="helm"):
    flags = "--apply", save("new.yaml", new), "--apply-with", tool, "--fail-on", "any"
    return simulate(old, *flags, *options)


def helm(report):
    return report.data["changes"][0]["helm"]


def subjects(entries):
    return [entry["subject"] for entry in entries]


def exported(raw, release="demo"):
    raw = edited(raw, "metadata", uid=raw["metadata"].get("uid", "uid"), namespace="default")
    return annotated(raw, {"meta.helm.sh/release-name": release}) if release else raw


def test_a_hook_job_is_created_anew_and_the_rollout_waits_for_it():
    old = hook(job("migrate"), "pre-install,pre-upgrade")
    report = upgrade([OLD, old], [NEW, container(old, image="app:2")])
    assert report.code == 0, report.err
    first, second = helm(report)["hooks"]
    assert (first["event"], second["event"]) == ("pre-install", "pre-upgrade")
    assert report.verdict("Deployment/web")["started"] >= second["ended"] > second["started"]
    assert "pre-upgrade hooks: Job/migrate (succeeded)" in report.out


def test_a_pre_upgrade_hook_cannot_use_a_new_config_map():
    report = upgrade([OLD], [config_map("settings"), NEW, container(MIGRATE, **USES_SETTINGS)])
    assert report.code == 1
    assert "stuck: helm upgrade failed at 05:30.0: pre-upgrade hook Job/migrate" in report.err
    assert subjects(helm(report)["notApplied"]) == ["ConfigMap/settings", "Deployment/web"]


def test_an_upgrade_does_not_create_what_a_new_install_hook_defines():
    settings = hook(config_map("settings"), "pre-install")
    report = upgrade([OLD], [settings, container(NEW, **USES_SETTINGS)])
    assert report.code == 1
    assert "does not run: ConfigMap/settings (pre-install)" in report.out


def test_a_failed_hook_fails_the_upgrade_and_nothing_is_deleted():
    failing = hook(job("migrate", backoffLimit=0), "pre-upgrade", "hook-failed")
    report = upgrade([OLD, secret()], [NEW, failing], "--exit-code", "1")
    assert (report.code, helm(report)["status"]) == (1, "failed")
    assert "Job/migrate (failed, deleted)" in report.out
    assert subjects(report.data["changes"][0]["notDeleted"]) == ["Secret/a"]


@pytest.mark.parametrize("others", [[], [cron_job()]])
def test_the_run_lasts_until_the_last_hook_has_finished(others):
    hooks = [hook(job(name, ttlSecondsAfterFinished=0), "post-upgrade") for name in "abc"]
    report = upgrade([OLD, *others], [NEW, *others, *hooks], "--duration", "100s")
    assert [h["state"] for h in helm(report)["hooks"]] == ["succeeded"] * 3


@pytest.mark.parametrize("event", ["pre-install", "pre-upgrade"])
def test_a_run_that_ends_during_a_hook_does_not_pass(event):
    slow = hook(container(job(), command=["sleep", "200"]), event)
    report = upgrade([OLD, slow], [NEW, slow], "--until", "60")
    assert report.code == 1
    assert "is still waiting for a hook" in report.out
    assert "is still waiting for a hook" in report.err


def test_an_upgrade_waits_for_the_installation_to_finish():
    slow = hook(container(job(), command=["sleep", "40"]), "pre-install")
    report = upgrade([OLD, slow], [NEW, slow, MIGRATE], "--at", "5")
    assert report.code == 0, report.err
    install, migration = helm(report)["hooks"]
    assert migration["started"] >= install["ended"] > 40
    (running,) = report.object("Deployment", "web")["spec"]["template"]["spec"]["containers"]
    assert running["image"] == "app:2"


def test_an_upgrade_that_fails_early_lists_even_the_unchanged_objects():
    failing = hook(job("migrate", backoffLimit=0), "pre-upgrade")
    report = upgrade([OLD, secret()], [NEW, secret(), config_map("b"), failing], "--exit-code", "1")
    assert {*subjects(helm(report)["notApplied"])} == {"Deployment/web", "Secret/a", "ConfigMap/b"}


def test_a_failed_install_hook_is_only_a_warning():
    failing = hook(container(job(backoffLimit=0), command=["false"]), "pre-install")
    report = upgrade([OLD, failing], [NEW, failing])
    assert report.code == 0, report.err
    assert "installed although their pre-install hook Job/batch failed" in report.out


def test_an_old_object_that_is_rejected_after_a_hook_is_a_warning():
    taken = [edited(service(name), "spec", clusterIP="10.96.0.50") for name in "ab"]
    report = upgrade([hook(job(), "pre-install"), *taken], [NEW, taken[0]])
    assert report.code == 0
    assert "is invalid, so it is treated as absent: in.yaml: document 3" in report.out


def test_removed_objects_are_deleted_unless_they_are_kept():
    kept = annotated(secret("kept"), {"helm.sh/resource-policy": "keep"})
    report = upgrade([OLD, service("web"), kept, secret("gone")], [service("web")])
    assert "outage: Service/web had no ready endpoint" in report.err
    assert subjects(helm(report)["deleted"]) == ["Secret/gone", "Deployment/web"]
    assert subjects(helm(report)["kept"]) == ["Secret/kept"]
    assert [raw["metadata"]["name"] for raw in report.data["not_simulated"]] == ["kept"]


@pytest.mark.parametrize("managed", [True, False])
def test_pods_need_a_service_account_that_helm_has_deleted(managed):
    old, new = deployment(2), deployment(2, image="app:2")
    for raw in old, new:
        raw["spec"]["template"]["spec"]["serviceAccountName"] = "a"
    report = upgrade([old, *[manifest("v1", "ServiceAccount")] * managed], [new])
    assert report.code == managed
    assert ('serviceaccount "a" not found' in report.err) == managed


def test_an_export_loses_what_the_chart_dropped_but_keeps_its_replicas():
    old = container(deployment(5), livenessProbe={"exec": {"command": ["check"]}})
    new = container(NEW, livenessProbe={"httpGet": {"port": 80}})
    del new["spec"]["replicas"]
    others = [exported(config_map(name), name) for name in ("demo", "other")]
    report = upgrade([exported(old), *others, exported(config_map("manual"), "")], [new])
    assert report.code == 0, report.err
    assert report.object("Deployment", "web")["spec"]["replicas"] == 5
    assert subjects(helm(report)["deleted"]) == ["ConfigMap/demo"]


def test_an_exported_object_is_deleted_even_if_the_chart_renames_everything():
    report = upgrade([exported(OLD)], [deployment(2, "site")])
    assert subjects(helm(report)["deleted"]) == ["Deployment/web"]


def test_the_same_chart_changes_nothing_in_its_export():
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    chart = [OLD, stateful_set(), service("web", type="NodePort"), job(), cron_job()]
    chart.append(manifest("v1", "PersistentVolumeClaim", spec=claim))
    running = simulate(chart)
    export = [exported(running.object(raw["kind"], raw["metadata"]["name"])) for raw in chart]
    for raw in export:
        del raw["metadata"]["annotations"]["kubectl.kubernetes.io/last-applied-configuration"]
    report = upgrade(export, chart)
    assert report.code == 0, report.err
    applied = report.data["changes"][0]["applied"]
    assert [(e["result"], e["fields"]) for e in applied] == [("unchanged", [])] * len(chart)


def test_kubectl_points_to_helm_only_for_helms_manifests():
    assert "--apply-with helm" in upgrade([OLD], [NEW, MIGRATE], tool="kubectl").out
    assert "--apply-with helm" not in upgrade([OLD], [NEW], tool="kubectl").out
    assert "--apply-with helm" not in upgrade([OLD], [NEW, MIGRATE]).out


@pytest.mark.parametrize("name", ["hook", "sync-wave"])
def test_the_report_says_that_argo_cd_is_ignored(name):
    report = upgrade([OLD], [annotated(NEW, {f"argocd.argoproj.io/{name}": "1"})])
    warning = "warning: Argo CD's hooks and sync waves are ignored: Deployment/web"
    assert warning in report.out
    assert report.data["warnings"] == [warning]


def test_the_option_requires_apply():
    report = simulate([OLD], "--apply-with", "helm")
    assert report.code == 2
    assert "requires --apply" in report.err


def test_an_export_keeps_a_udp_and_a_tcp_port_with_one_number():
    udp, tcp = {"name": "udp", "port": 53, "protocol": "UDP"}, {"name": "tcp", "port": 53}
    live = exported(service(ports=[udp, tcp | {"protocol": "TCP"}]))
    report = upgrade([live], [service(ports=[udp, tcp])])
    assert report.code == 0, report.err
    assert [p["protocol"] for p in report.object("Service", "web")["spec"]["ports"]] == [
        "UDP",
        "TCP",
    ]


def test_a_hook_can_use_an_object_that_is_assumed_to_exist():
    web, job = (
        container(each, envFrom=[{"secretRef": {"name": "key"}}])
        for each in (
            workload("Deployment", "web", replicas=2),
            workload("Job", "report", backoffLimit=0),
        )
    )
    (change,) = upgrade([web], [secret("key"), web, hook(job, "pre-upgrade")]).data["changes"]
    assert [each["state"] for each in change["helm"]["hooks"]] == ["succeeded"]
