"""Pods that the API server accepts, but that cannot start or become ready with any image."""

import copy

import pytest

from kcm_lite import Cluster
from kcm_lite.api import Pod
from kcm_lite.api.errors import Forbidden
from kcm_lite.sim.kubelet.kubelet import MAX_REJECTIONS
from kcm_lite.sim.kubelet.startchecks import image_error
from tests.support.manifests import deployment, job, manifest, pod_with
from tests.support.simulate import container, save, simulate

pytestmark = pytest.mark.slow

WEB = "Deployment/web"
NAMED = {"httpGet": {"port": "web"}}
PRIVILEGED = {"securityContext": {"privileged": True}}
BASELINE = manifest("v1", "Namespace", "default")
BASELINE["metadata"]["labels"] = {"pod-security.kubernetes.io/enforce": "baseline"}
VOLUME = {"volumes": [{"name": "v", "emptyDir": {}}]}


@pytest.fixture(autouse=True)
def in_a_new_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def changed(workload, fields, spec):
    out = container(workload, **fields)
    out["spec"]["template"]["spec"] |= copy.deepcopy(spec)
    return out


def upgrade(fields, spec, old=None, others=()):
    save("new.yaml", [changed(deployment(image="app:2"), fields, spec)])
    return simulate([*others, old or deployment()], "--apply", "new.yaml", "--fail-on", "stuck")


def sysctl(name):
    return {"securityContext": {"sysctls": [{"name": name, "value": "1"}]}}


def sub_path(expression, **env):
    mount = {"name": "v", "mountPath": "/v", "subPathExpr": expression}
    return {"volumeMounts": [mount], "env": [{"name": k, "value": v} for k, v in env.items()]}


def init(**fields):
    return {"initContainers": [{"name": "init", "image": "init:1", **fields}]}


ROOT = {"securityContext": {"runAsUser": 0}}
NON_ROOT = {"securityContext": {"runAsNonRoot": True}}
LIMIT = {"resourceFieldRef": {"containerName": "gone", "resource": "limits.cpu"}}
DEFECTS = [
    ({"image": "app:<no value>"}, {}, "InvalidImageName"),
    ({}, init(image="Init"), "(library/Init) must be lowercase"),
    (ROOT, NON_ROOT, "runAsUser breaks non-root policy"),
    ({}, NON_ROOT | init(**ROOT), "breaks non-root policy (container: init)"),
    ({"readinessProbe": NAMED}, {}, 'uses the port name "web"'),
    ({"startupProbe": NAMED}, {}, "never ready: the startup probe"),
    ({}, init(restartPolicy="Always", startupProbe=NAMED), "the startup probe of init"),
    ({"lifecycle": {"postStart": NAMED}}, {}, "the postStart hook"),
    ({"lifecycle": {"postStart": {"exec": {"command": ["false"]}}}}, {}, "always fails"),
    ({"env": [{"name": "CPU", "valueFrom": LIMIT}]}, {}, "container gone not found"),
    (sub_path("$(B)/$(A)", B=""), VOLUME, "missing value for A, B"),
    (sub_path("$(A)/x", A=".."), VOLUME, "must not contain '..'"),
    (sub_path("$(A)", A="/x"), VOLUME, "must not be an absolute path"),
    ({}, {"setHostnameAsFQDN": True, "subdomain": "s" * 30}, "is too long"),
    ({}, sysctl("net.core.somaxconn"), "SysctlForbidden"),
    ({}, {"os": {"name": "windows"}}, "PodOSNotSupported"),
]


@pytest.mark.parametrize(("fields", "spec", "cause"), DEFECTS)
def test_the_rollout_is_stuck_and_the_report_names_the_cause(fields, spec, cause):
    report = upgrade(fields, spec)
    assert (report.code, report.verdict(WEB)["state"]) == (1, "stuck")
    assert cause in " ".join(report.out.split())
    assert sum(o["kind"] == "Pod" for o in report.data["objects"]) <= MAX_REJECTIONS + 4


@pytest.mark.parametrize(
    ("fields", "spec", "note"),
    [
        ({}, NON_ROOT, "numeric non-root user"),
        ({}, {"readinessGates": [{"conditionType": "example.com/ok"}]}, "readiness gates"),
        ({"imagePullPolicy": "Never"}, {}, "never pulled"),
        ({"livenessProbe": NAMED}, {}, "a probe that cannot run"),
        ({"readinessProbe": NAMED, "ports": [{"name": "web", "containerPort": 80}]}, {}, ""),
        ({"securityContext": {"runAsNonRoot": False, "runAsUser": 0}}, NON_ROOT, ""),
        (sub_path("$(A)") | {"envFrom": [{"configMapRef": {"name": "a"}}]}, VOLUME, ""),
        (sub_path("$$(A)/$(B)", B="b"), VOLUME, ""),
        ({}, {"setHostnameAsFQDN": True, "subdomain": "s"}, ""),
        ({}, sysctl("net/ipv4/tcp_syncookies") | {"os": {"name": "linux"}}, ""),
    ],
)
def test_what_can_work_raises_no_alarm(fields, spec, note):
    report = upgrade(fields, spec)
    assert (report.code, report.verdict(WEB)["state"]) == (0, "finished")
    assert note in " ".join(report.out.split())


@pytest.mark.parametrize(("name", "code"), [("net.core.somaxconn", 0), ("vm.max_map_count", 1)])
def test_a_sysctl_of_the_old_version_is_allowed_if_it_is_namespaced(name, code):
    report = upgrade({}, sysctl(name), old=changed(deployment(), {}, sysctl(name)))
    assert report.code == code
    assert (f"allow the unsafe sysctl {name}" in " ".join(report.out.split())) == (code == 0)


def test_a_standalone_pod_with_the_label_of_another_system_is_rejected():
    pod = pod_with()
    pod["metadata"]["labels"] = {"kubernetes.io/os": "windows"}
    report = simulate([pod], "--fail-on", "stuck")
    assert report.code == 1
    assert report.object("Pod", "p")["status"]["reason"] == "PodOSSelectorNodeLabelDoesNotMatch"


@pytest.mark.parametrize(("mode", "code"), [("Block", 1), ("Filesystem", 0)])
def test_a_block_volume_cannot_be_mounted(mode, code):
    size = {"requests": {"storage": "1Gi"}}
    spec = {"accessModes": ["ReadWriteMany"], "volumeMode": mode, "resources": size}
    claim = manifest("v1", "PersistentVolumeClaim", "data", spec=spec)
    volumes = [{"name": "v", "persistentVolumeClaim": {"claimName": "data"}}]
    mounts = [{"name": "v", "mountPath": "/v"}]
    report = upgrade({"volumeMounts": mounts}, {"volumes": volumes}, others=[claim])
    assert report.code == code
    assert ("not started: volume v has volumeMode Block" in report.out) == bool(code)


@pytest.mark.parametrize("scheduled", [False, True])
def test_a_failed_job_names_the_cause(scheduled):
    workload = changed(job(), {}, {"os": {"name": "windows"}})
    if scheduled:
        spec = {"schedule": "*/5 * * * *", "jobTemplate": {"spec": workload["spec"]}}
        workload = manifest("batch/v1", "CronJob", "c", spec=spec)
    report = simulate([workload], "--fail-on", "stuck")
    assert report.code == 1
    assert "rejected by the kubelet: PodOSNotSupported" in report.out


def test_a_job_does_not_need_its_readiness_probe():
    assert simulate([container(job(), readinessProbe=NAMED)], "--fail-on", "any").code == 0


def test_a_valid_image_repairs_a_pod():
    cluster = Cluster(profile={"version": 2})
    cluster.apply(pod_with())
    for image, status in [("app:", "InvalidImageName"), ("app:2", "Running")]:
        cluster.run_for(5)
        cluster.set_image("pod/p", {"*": image})
        cluster.run_for(5)
        assert [row["STATUS"] for row in cluster.get("pods")] == [status]


def test_pod_security_rejects_the_new_pods():
    report = upgrade(PRIVILEGED, {}, others=[BASELINE])
    assert report.code == 1
    assert "violates PodSecurity" in report.out and "ignored" not in report.out


def test_pod_security_spares_only_the_pods_that_were_admitted_before():
    cluster = Cluster(profile={"version": 2})
    cluster.apply(BASELINE)
    with pytest.raises(Forbidden):
        cluster.apply(pod_with(PRIVILEGED))
    cluster.apply(pod_with(PRIVILEGED, priority=0))
    cluster.run_for(5)
    assert [pod.status.phase for pod in cluster.objects(Pod)] == ["Running"]


@pytest.mark.parametrize(
    ("image", "error"),
    [
        ("localhost:5000/a/b__c--d.e:V1_2-x", ""),
        ("Registry/app", ""),
        ("[::1]:5000/app", ""),
        (f"app:1@sha256:{'a' * 64}", ""),
        ("app:", "invalid reference format"),
        ("/app:1", "invalid reference format"),
        ("example.com//app", "invalid reference format"),
        ("https://example.com/app", "invalid reference format"),
        ("app:1.0+build", "invalid reference format"),
        ("app:1:2", "invalid reference format"),
        ("app@sha256:abc", "invalid reference format"),
        (f"app:{'1' * 129}", "invalid reference format"),
        (f"app@sha256:{'a' * 63}", "invalid checksum digest length"),
        (f"app@sha256:{'A' * 64}", "invalid checksum digest format"),
        (f"app@md5:{'a' * 32}", "unsupported digest algorithm"),
        ("a" * 250, "repository name must not be more than 255 characters"),
    ],
)
def test_image_names(image, error):
    assert image_error(image) == error
