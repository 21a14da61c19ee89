"""What an upgrade damages although its rollouts finish."""

import copy

import pytest

from tests.support.manifests import (
    annotated,
    autoscaler,
    config_map,
    cron_job,
    deployment,
    helm_hook,
    job,
    manifest,
    secret,
    service,
    stateful_set,
)
from tests.support.simulate import container, pod_spec, upgrade

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("in_tmp_path")]

HELM = ("--apply-with", "helm")


def damage(old, new, *options):
    """Return the one finding of an upgrade, which must be a regression that ``any`` lets pass."""
    report = upgrade(old, new, "--fail-on", "regression", *options)
    (text,) = report.data["damage"]
    assert (report.code, report.data["failures"]) == (1, [])
    assert report.out.startswith(f"FAILED (regression): 1 finding\n  damage: {text}\n")
    return text


def is_clean(old, new, *options):
    report = upgrade(old, new, "--fail-on", "any,damage", *options)
    return (report.code, report.err) == (0, "")


def listening(image="app:1", **ports):
    declared = [{"name": name, "containerPort": port} for name, port in ports.items()]
    return container(deployment(image=image), ports=declared)


def exposing(**targets):
    ports = [
        {"name": n, "port": 80 + i, "targetPort": t} for i, (n, t) in enumerate(targets.items())
    ]
    return service(ports=ports)


# ---- Services


@pytest.mark.parametrize("check", ["outage", "regression"])
def test_a_port_that_loses_its_endpoints_is_an_outage(check):
    front = exposing(a="http", b="admin")
    old, new = listening(http=8080, admin=9090), listening(http=8080, ops=9090)
    report = upgrade([old, front], [new, front], "--fail-on", check)
    assert report.code == 1
    assert ": port 81 of Service/web had no ready endpoint from 00:3" in report.err
    (outage,) = report.data["outages"]
    assert (outage["port"], outage["periods"][0][1]) == (81, None)


def test_two_ports_with_one_number_have_separate_outages():
    def dns(udp_name):
        udp = {"name": udp_name, "containerPort": 53, "protocol": "UDP"}
        return container(deployment(), ports=[udp, {"name": "tcp", "containerPort": 53}])

    ports = [
        {"name": n, "port": 53, "targetPort": n, "protocol": n.upper()} for n in ("udp", "tcp")
    ]
    front = service(ports=ports)
    report = upgrade([dns("udp"), front], [dns("dns"), front], "--fail-on", "regression")
    assert ": port 53/UDP of Service/web had no ready endpoint from 00:3" in report.err


def test_renaming_a_target_port_on_both_sides_has_a_gap():
    old, new = [listening(http=8080), exposing(a="http")], [listening(web=8080), exposing(a="web")]
    (outage,) = upgrade(old, new).data["outages"]
    assert (outage["port"], round(outage["seconds"])) == (80, 2)


def test_adding_removing_and_renaming_service_ports_is_no_outage():
    pods = listening(http=8080, admin=9090)
    assert is_clean([pods, exposing(a="http", b="admin")], [pods, exposing(renamed="http")])
    assert is_clean([pods, exposing(a="http")], [pods, exposing(a="http", b="admin", c="unknown")])


def test_an_outage_of_a_whole_service_is_not_repeated_for_its_ports():
    front = exposing(a=1, b=2)
    report = upgrade([deployment(), front], [deployment(0), front])
    assert [outage["port"] for outage in report.data["outages"]] == [None]


def test_a_target_port_that_the_pods_no_longer_declare():
    old = [listening(http=8080), exposing(a=8080)]
    text = damage(old, [listening(http=8081), exposing(a=8080)])
    assert text.startswith("Service/web sends port 80 to 8080, which its pods do not declare")
    assert is_clean(old, [listening(http=8081), exposing(a=8081)])
    assert is_clean([deployment(), exposing(a=8080)], [deployment(), exposing(a=8081)])


def ingress(name, port):
    backend = {"service": {"name": name, "port": {"number": port}}}
    return manifest("networking.k8s.io/v1", "Ingress", spec={"defaultBackend": backend})


def test_an_ingress_that_loses_its_backend():
    old = [deployment(), service(), ingress("web", 80)]
    moved = [deployment(), service(ports=[{"port": 8080}]), old[2]]
    assert "routes to unknown port 80 of Service web" in damage(old, moved)
    renamed = [deployment(), service("storefront"), old[2]]
    assert "routes to Service web, which does not exist" in damage(old, renamed, *HELM)
    assert is_clean(old, [*old[:2], ingress("defined-elsewhere", 80)])
    alias = manifest("v1", "Service", spec={"type": "ExternalName", "externalName": "a.example"})
    assert is_clean(old, [*old[:2], alias, ingress("a", 80)])


def test_a_deleted_service_whose_pods_still_run():
    old, renamed = [deployment(), service()], [deployment(), service("storefront")]
    assert damage(old, renamed, *HELM).startswith("the upgrade deletes Service/web although its")
    assert damage(old, [deployment()], *HELM).endswith("keep it until they have moved")
    assert is_clean(old, renamed)  # kubectl deletes nothing


def test_an_ingress_that_was_already_broken_does_not_hide_a_deleted_service():
    others = [deployment(), ingress("web", 81)]
    report = upgrade(
        [*others, service()], [*others, service("a")], "--fail-on", "regression", *HELM
    )
    assert (report.code, "the upgrade deletes Service/web" in report.err) == (1, True)


def test_a_service_that_a_hook_creates_again_is_not_deleted():
    hook = helm_hook(service(), "post-install,post-upgrade")
    report = upgrade([deployment(), service()], [deployment(), hook], "--fail-on", "damage", *HELM)
    assert (report.code, report.data["changes"][0]["warnings"]) == (0, [])


def test_terminating_pods_do_not_make_a_deleted_service_damage():
    slow = container(deployment(), lifecycle={"preStop": {"exec": {"command": ["sleep", "25"]}}})
    others = [stateful_set(1)]
    assert is_clean([*others, slow, service()], others, *HELM, "--at", "30", "--until", "40")


@pytest.mark.parametrize(
    "removed", [[deployment(), service()], [service()]], ids=["with its pods", "without pods"]
)
def test_other_deleted_services_get_a_warning(removed):
    others = [stateful_set(1)]
    report = upgrade([*others, *removed], others, "--fail-on", "any,damage", *HELM)
    text = "the clients of deleted Services are not checked: Service/web"
    assert (report.code, report.data["changes"][0]["warnings"]) == (0, [text])
    assert f"warning: {text}" in report.out


# ---- the next pod


def reading(workload, kind="configMap", name="a", key="mode"):
    source = {f"{kind}KeyRef": {"name": name, "key": key}}
    return container(workload, env=[{"name": "MODE", "valueFrom": source}])


@pytest.mark.parametrize("workload", [deployment(), stateful_set(), cron_job(schedule="@yearly")])
@pytest.mark.parametrize(("field", "kind"), [("configMap", "ConfigMap"), ("secret", "Secret")])
def test_a_removed_key_breaks_the_next_pod(workload, field, kind):
    user = reading(workload, field)
    old, new = ([manifest("v1", kind, data={key: "YQ=="}), user] for key in ("mode", "profile"))
    assert "cannot start: couldn't find key mode in" in damage(old, new)
    assert "rollout restart" not in upgrade(old, new).out  # that advice would cause the hang


def test_a_deleted_dependency_breaks_the_next_pod():
    user = pod_spec(reading(deployment()), serviceAccountName="a")
    settings, account = config_map(mode="a"), manifest("v1", "ServiceAccount")
    old = [user, settings, account]
    assert damage(old, [user, account], *HELM).endswith('cannot start: configmap "a" not found')
    assert damage(old, [user, settings], *HELM).endswith("the upgrade deletes ServiceAccount/a")
    assert "ServiceAccount/a exists" not in upgrade(old, [user, settings], *HELM).out
    assert is_clean(old, [user])  # kubectl deletes nothing


def test_a_template_that_no_pod_has_used_yet():
    old = stateful_set(updateStrategy={"type": "OnDelete"})
    assert "couldn't parse image name" in damage([old], [container(old, image="app:")])


@pytest.mark.parametrize(
    ("mistake", "cause"),
    [
        ({"image": "app:"}, "couldn't parse image name"),
        ({"readinessProbe": {"httpGet": {"port": "http"}}}, "the readiness probe of"),
    ],
)
def test_waiting_for_a_node_does_not_hide_a_broken_template(mistake, cause):
    old = container(deployment(), ports=[{"containerPort": 80, "hostPort": 80}])
    report = upgrade([old], [container(old, **mistake)], "--fail-on", "regression")
    assert report.code == 1
    assert "the next pod of Deployment/web cannot start: " in report.err and cause in report.err


def test_the_pods_of_a_cron_job_need_not_become_ready():
    old = cron_job(schedule="@yearly")
    new = container(old, readinessProbe={"httpGet": {"port": "http"}})
    assert is_clean([old, deployment()], [new, deployment()])


def test_a_memory_limit_in_millibytes():
    def limited(amount):
        return [container(deployment(), resources={"limits": {"memory": amount}})]

    assert damage(limited("1Gi"), limited("512m")).endswith("limit of 512m, less than 1Mi")
    assert is_clean(limited("1Gi"), limited("512Mi"))


def test_a_reference_that_leaves_an_object_of_the_manifests():
    old = [secret(mode="a"), reading(deployment(), "secret")]
    other = reading(deployment(), "secret", name="b")
    assert "now uses Secret/b, which the manifests do not define" in damage(old, [old[0], other])
    assert is_clean(old, [old[0], secret("b", mode="a"), other])
    assert is_clean(old, [other], *HELM)  # the chart now expects an existing Secret


def test_a_deleted_volume_claim():
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    claim = manifest("v1", "PersistentVolumeClaim", spec=spec)
    text = damage([claim, deployment()], [deployment()], *HELM)
    assert text.startswith("the upgrade deletes PersistentVolumeClaim/a, and by default its data")
    kept = annotated(claim, {"helm.sh/resource-policy": "keep"})
    assert is_clean([kept, deployment()], [deployment()], *HELM)


# ---- disruption budgets


def budget(name="a", **limit):
    spec = {"selector": {"matchLabels": {"app": "web"}}, **limit}
    return manifest("policy/v1", "PodDisruptionBudget", name, spec=spec)


@pytest.mark.parametrize(
    "new",
    [
        [deployment(), budget(maxUnavailable=0)],
        [deployment(), budget(minAvailable="90%")],
        [deployment(2), budget(minAvailable=2)],
    ],
)
def test_a_budget_that_allows_no_eviction(new):
    text = damage([deployment(), budget(minAvailable=2)], new)
    assert text.startswith("PodDisruptionBudget/a allows no eviction of its")


def test_a_budget_for_finished_pods_blocks_no_drain():
    for_job = budget(minAvailable=1, selector={"matchLabels": {"job-name": "once"}})
    assert is_clean([deployment()], [deployment(), job("once"), for_job])


def test_two_budgets_for_the_same_pods():
    old = [deployment(), budget(minAvailable=1)]
    renamed = [deployment(), budget("b", minAvailable=1)]
    assert damage(old, renamed).startswith("the PodDisruptionBudgets a, b select the same pods")
    assert is_clean(old, renamed, *HELM)


def test_damage_that_the_old_version_has_fails_only_its_own_check():
    chart = [deployment(1), budget(minAvailable=1)]
    assert upgrade(chart, chart, "--fail-on", "regression,any").code == 0
    report = upgrade(chart, chart, "--fail-on", "damage")
    assert report.code == 1
    assert report.err.startswith("kcm-lite: --fail-on damage: PodDisruptionBudget/a allows no")


# ---- autoscalers


def scaled(replicas=None, image="app:1", requests=True):
    raw = copy.deepcopy(deployment(replicas, image=image))
    if replicas is None:
        del raw["spec"]["replicas"]
    return container(raw, resources={"requests": {"cpu": "100m"}}) if requests else raw


AUTOSCALER = autoscaler(minReplicas=8, maxReplicas=20)


def test_replicas_in_the_manifest_of_an_autoscaled_workload():
    text = damage([scaled(), AUTOSCALER], [scaled(2), AUTOSCALER])
    assert text.endswith(
        "replicas: 2 in its manifest, so applying it deleted 6 of 8 pods; remove it, "
        "but note that doing so can reset the count to 1 once"
    )
    assert "every apply resets the count" in damage([scaled(8)], [scaled(8), AUTOSCALER])
    assert is_clean([scaled(8)], [scaled(8), autoscaler(minReplicas=8, maxReplicas=8)])


def test_removing_replicas_resets_them_once():
    assert "to 1 and deleted 7 of 8 pods" in damage([scaled(8)], [scaled(), AUTOSCALER])
    assert "deleted 7 of 8" in damage([scaled(8), AUTOSCALER], [scaled(), AUTOSCALER])
    same = upgrade([scaled(1), AUTOSCALER], [scaled(), AUTOSCALER], "--fail-on", "regression")
    assert (same.code, "the old version has it too" in same.out) == (0, True)


def test_only_a_lower_count_than_before_is_a_regression():
    old = [scaled(4), AUTOSCALER]
    assert "deleted 6 of 8" in damage(old, [scaled(2), AUTOSCALER])
    assert upgrade(old, [scaled(5), AUTOSCALER], "--fail-on", "regression").code == 0


def test_helm_4_conflicts_with_an_autoscaler_that_has_scaled():
    flags = *HELM, "--fail-on", "regression"
    report = upgrade([scaled(), AUTOSCALER], [scaled(2), AUTOSCALER], *flags)
    assert 'conflict with "kube-controller-manager" with subresource "scale"' in report.err
    assert is_clean([scaled(2), AUTOSCALER], [scaled(), AUTOSCALER], *HELM)
    old = [scaled(2), AUTOSCALER]
    report = upgrade(old, [scaled(2, "app:2"), AUTOSCALER], *flags)
    assert (report.code, "assumes --force-conflicts" in report.out) == (0, True)
    assert upgrade(old, old, *HELM, "--fail-on", "rejected").code == 1
    assert "InvalidImageName" in upgrade(old, [scaled(2, "app:"), AUTOSCALER], *flags).err


@pytest.mark.parametrize("options", [(), ("--until", "50")])
def test_an_autoscaler_that_waits_for_new_pods_is_healthy(options):
    old, new = [scaled(), AUTOSCALER], [scaled(image="app:2"), AUTOSCALER]
    report = upgrade(old, new, "--fail-on", "any,damage", *options)
    assert (report.code, report.verdict("HorizontalPodAutoscaler/web")["state"]) == (0, "scaling")
    assert "cannot scale" not in report.out
    assert ("the newest pods have no metrics yet" in report.out) is bool(options)


def test_an_autoscaler_that_the_change_breaks():
    old = [scaled(), AUTOSCALER]
    assert "missing request for cpu" in damage(old, [scaled(requests=False), AUTOSCALER])
    target = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "wbe"}
    assert "FailedGetScale" in damage(old, [scaled(), autoscaler(scaleTargetRef=target)])
