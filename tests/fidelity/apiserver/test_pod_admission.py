"""ServiceAccount, RuntimeClass and Pod Security admission agree with a real API server."""

import json
import random
import re

import pytest

from tests.support.manifests import manifest
from tests.support.serve import MERGE, collection_of
from tests.support.trials import evenly_spaced

pytestmark = pytest.mark.slow

PREFIX = "pod-security.kubernetes.io/"
TOKEN_PATH = "/var/run/secrets/kubernetes.io/serviceaccount"


def pod(name="a", **spec):
    return manifest("v1", "Pod", name, spec={"containers": [{"name": "a", "image": "a"}], **spec})


def admitted(response):
    """Return the message of a rejection or the admitted spec, and the Pod Security warnings."""
    body = json.loads(re.sub(r"(kube-api-access-)\w{5}", r"\1", response.text))
    warnings = [
        w for w in response.headers.get_all("Warning", ()) if "PodSecurity" in w or "pod" in w
    ]
    return response.status, body.get("message") or body["spec"], warnings


def submit(both, namespace, obj):
    return both.compare("POST", f"{collection_of(obj, namespace)}?dryRun=All", obj, view=admitted)


def test_service_accounts(both, namespace):
    account = manifest("v1", "ServiceAccount", "app", imagePullSecrets=[{"name": "registry"}])
    for client in both:
        client.create(account, namespace)
    own_mount = {
        "name": "b",
        "image": "b",
        "volumeMounts": [{"name": "v", "mountPath": TOKEN_PATH}],
    }
    assert submit(both, namespace, pod(serviceAccountName="nope")).status == 403
    for spec, mounted in [
        ({}, False),  # the fixture's default account opts out
        ({"automountServiceAccountToken": True}, True),
        ({"serviceAccount": "app", "initContainers": [{"name": "i", "image": "i"}]}, True),
        ({"serviceAccountName": "app", "imagePullSecrets": [{"name": "own"}]}, True),
        ({"serviceAccountName": "app", "automountServiceAccountToken": False}, False),
        (
            {"serviceAccountName": "app", "containers": [own_mount], "volumes": [{"name": "v"}]},
            False,
        ),
    ]:
        response = submit(both, namespace, pod(**spec))
        assert (response.status, "kube-api-access-" in response.text) == (201, mounted)


def test_runtime_classes(both, namespace):
    scheduling = {"nodeSelector": {"a": "b"}, "tolerations": [{"key": "a", "operator": "Exists"}]}
    fields = {"handler": "a", "overhead": {"podFixed": {"cpu": "1"}}, "scheduling": scheduling}
    for client in both:
        client.create(manifest("node.k8s.io/v1", "RuntimeClass", namespace, **fields))
    for spec, status in [
        ({"runtimeClassName": "nope"}, 403),
        ({"overhead": {"cpu": "1"}}, 403),
        ({"runtimeClassName": namespace, "nodeSelector": {"c": "d"}}, 201),
        ({"runtimeClassName": namespace, "nodeSelector": {"a": "c"}}, 403),
        ({"runtimeClassName": namespace, "overhead": {"cpu": "1000m"}}, 201),
        ({"runtimeClassName": namespace, "overhead": {"cpu": "2"}}, 403),
    ]:
        assert submit(both, namespace, pod(**spec)).status == status


def label(both, namespace, **modes):
    """Label a namespace, and wait until the real server applies the labels."""
    labels = {PREFIX + key.replace("_", "-"): value for key, value in modes.items()}
    patch = {"metadata": {"labels": labels}}
    response = both.compare("PATCH", f"/api/v1/namespaces/{namespace}", patch, MERGE, view=admitted)
    path, probe = f"{collection_of(pod(), namespace)}?dryRun=All", pod("probe", hostPID=True)

    def applied(_):
        result = both.real.request("POST", path, probe)
        return "PodSecurity" in f"{result.text}{result.headers}"

    both.real.wait_for("/version", applied)
    return response


SHARED = {
    "appArmorProfile": [{"type": "Unconfined"}, {"type": "RuntimeDefault"}],
    "runAsNonRoot": [True, False],
    "runAsUser": [0, 1],
    "seccompProfile": [{"type": "Unconfined"}, {"type": "RuntimeDefault"}],
    "seLinuxOptions": [{"type": "container_engine_t"}, {"type": "a", "user": "b"}, {"role": "c"}],
}
OF_POD = {"sysctls": [[{"name": n, "value": "1"}] for n in ("kernel.msgmax", "net.ipv4.tcp_rmem")]}
OF_CONTAINER = {
    "capabilities": [{"drop": ["ALL"]}, {"add": ["KILL"]}, {"add": ["SYS_ADMIN", "NET_RAW"]}],
    "procMount": ["Default"],
}
SOURCES = [{"emptyDir": {}}, {"hostPath": {"path": "/"}}, {"nfs": {"server": "a", "path": "/"}}]


def random_pod(rng):
    def some(options):
        return {key: rng.choice(values) for key, values in options.items() if rng.random() < 0.3}

    def container(i):
        privileges = rng.choice([{}, {"privileged": True}, {"allowPrivilegeEscalation": False}])
        options = {
            "ports": [[{"containerPort": 80 + i, "hostPort": 80 + i}]],
            "livenessProbe": [{"tcpSocket": {"host": f"host{i}", "port": 80}}],
        }
        context = some(SHARED | OF_CONTAINER) | privileges
        return {"name": f"c{i}", "image": "a", "securityContext": context, **some(options)}

    context = some(SHARED | OF_POD)
    shared = ("hostPID",) if "sysctls" in context else ("hostNetwork", "hostPID", "hostIPC")
    return pod(
        containers=[container(i) for i in range(rng.randint(1, 3))],
        securityContext=context,
        volumes=[{"name": f"v{i}", **rng.choice(SOURCES)} for i in range(rng.randint(0, 2))],
        **some({name: [True] for name in shared}),
    )


@pytest.mark.parametrize(
    "version", [f"v1.{minor}" for minor in evenly_spaced([19, 21, 22, 23, 25, 30, 33, 34], usual=3)]
)
@pytest.mark.parametrize("level", ["baseline", "restricted"])
def test_random_pods(both, namespace, level, version):
    label(both, namespace, enforce=level, enforce_version=version)
    rng = random.Random(level + version)
    statuses = {submit(both, namespace, random_pod(rng)).status for _ in range(25)}
    assert 403 in statuses and 422 not in statuses


def test_a_compliant_pod_and_the_warning_for_a_workload(both, namespace):
    label(both, namespace, enforce="restricted")
    context = {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}}
    compliant = pod(
        containers=[{"name": "a", "image": "a", "securityContext": context}],
        securityContext={"runAsNonRoot": True, "seccompProfile": {"type": "RuntimeDefault"}},
        automountServiceAccountToken=True,
    )
    assert submit(both, namespace, compliant).status == 201
    assert submit(both, namespace, pod()).status == 403
    template = {"metadata": {"labels": {"a": "b"}}, "spec": pod()["spec"]}
    spec = {"selector": {"matchLabels": {"a": "b"}}, "template": template}
    response = submit(both, namespace, manifest("apps/v1", "Deployment", spec=spec))
    assert response.status == 201 and "would violate" in response.headers["Warning"]


def test_warn_admits_the_pod(both, namespace):
    label(both, namespace, warn="baseline")
    response = submit(both, namespace, pod(hostPID=True))
    assert response.status == 201 and "hostPID=true" in response.headers["Warning"]


def test_raising_the_level_warns_about_existing_pods(both, namespace):
    for client in both:
        paths = [client.create(pod(name, hostPID=True), namespace) for name in "ab"]
    # Admission reads the existing pods from a cache.
    patch = {"metadata": {"labels": {f"{PREFIX}enforce": "baseline"}}}
    probe = "PATCH", f"/api/v1/namespaces/{namespace}?dryRun=All", patch, MERGE
    both.real.wait_for("/version", lambda _: "other pod" in str(both.real.request(*probe).headers))
    assert "a (and 1 other pod)" in str(label(both, namespace, enforce="baseline").headers)
    relabel = {"metadata": {"labels": {"a": "b"}}}
    assert both.compare("PATCH", paths[0], relabel, MERGE, view=admitted).status == 200
    change = {"spec": {"containers": [{"name": "a", "image": "b"}]}}
    assert both.compare("PATCH", paths[0], change, MERGE, view=admitted).status == 403


def test_invalid_labels(both, namespace):
    patch = {
        "metadata": {"labels": {f"{PREFIX}enforce": "strict", f"{PREFIX}warn-version": "1.30"}}
    }
    assert both.compare("PATCH", f"/api/v1/namespaces/{namespace}", patch, MERGE).status == 422


def test_the_first_plugin_in_upstream_order_rejects_a_pod(both, namespace):
    missing = {"serviceAccountName": "a", "priorityClassName": "a", "runtimeClassName": "a"}
    for field, kind in zip(
        [*missing], ("serviceaccount", "PriorityClass", "RuntimeClass"), strict=True
    ):
        assert kind in submit(both, namespace, pod(**missing)).json()["message"]
        del missing[field]
