"""Invalid values and changes to immutable fields of built-in kinds are rejected."""

import pytest

from tests.support.manifests import CONTAINER, manifest, workload
from tests.support.serve import collection_of

pytestmark = pytest.mark.slow

MERGE = {"Content-Type": "application/merge-patch+json"}
NETWORKING, RBAC = "networking.k8s.io/v1", "rbac.authorization.k8s.io/v1"
STORAGE = "storage.k8s.io/v1"


def verdict(response):
    """Return the status code and the invalid fields. Upstream quotes Go's internal structs."""
    causes = (response.json().get("details") or {}).get("causes", ())
    return response.status, {(cause["field"], cause["reason"]) for cause in causes}


def pod(**spec):
    deployment = workload("Deployment")
    deployment["spec"]["template"]["spec"].update(spec)
    return deployment


def container(**context):
    return pod(containers=[{**CONTAINER, "securityContext": context}])


def sysctls(*names):
    return pod(securityContext={"sysctls": [{"name": name, "value": "1"} for name in names]})


def endpoints(ip, ports=({"port": 80},)):
    return manifest("v1", "Endpoints", subsets=[{"addresses": [{"ip": ip}], "ports": ports}])


def endpoint_slice(address, family="IPv4", **fields):
    fields |= {"addressType": family, "endpoints": [{"addresses": [address]}]}
    return manifest("discovery.k8s.io/v1", "EndpointSlice", **fields)


def typed_secret(kind, data):
    return manifest("v1", "Secret", type=f"kubernetes.io/{kind}", stringData=data)


def service(**spec):
    return manifest("v1", "Service", spec={"ports": [{"port": 80}], **spec})


def policy(**port):
    spec = {"podSelector": {}, "ingress": [{"ports": [port]}]}
    return manifest(NETWORKING, "NetworkPolicy", spec=spec)


def webhook(**fields):
    hook = {
        "name": "a.example.com",
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
        "clientConfig": {"service": {"namespace": "a", "name": "a"}},
    }
    kind = "ValidatingWebhookConfiguration"
    return manifest("admissionregistration.k8s.io/v1", kind, webhooks=[hook | fields])


def lease(time):
    return manifest("coordination.k8s.io/v1", "Lease", spec={"renewTime": time})


VALUES = [
    (422, container(privileged=True, allowPrivilegeEscalation=False)),
    (422, container(capabilities={"add": ["CAP_SYS_ADMIN"]}, allowPrivilegeEscalation=False)),
    (201, container(capabilities={"add": ["SYS_ADMIN"]}, allowPrivilegeEscalation=False)),
    (422, container(procMount="x")),
    (422, container(seccompProfile={"type": "Localhost"})),
    (422, container(seccompProfile={"type": "Localhost", "localhostProfile": "/a"})),
    (201, container(seccompProfile={"type": "Localhost", "localhostProfile": "a"})),
    (422, container(seccompProfile={"type": "Unconfined", "localhostProfile": "a"})),
    (422, container(appArmorProfile={"type": "Localhost", "localhostProfile": " a"})),
    (422, pod(securityContext={"seccompProfile": {"type": "runtime/default"}})),
    (422, pod(securityContext={"appArmorProfile": {}})),
    (422, pod(securityContext={"fsGroupChangePolicy": "Never"})),
    (422, sysctls("A B", "a..b", "", "a", "a")),
    (201, sysctls("net.ipv4.conf.eth0/1.rp_filter")),
    (422, pod(dnsPolicy="None")),
    (422, pod(dnsPolicy="None", dnsConfig={})),
    (422, pod(dnsConfig={"nameservers": ["x"] * 4, "searches": ["A"], "options": [{}]})),
    (201, pod(dnsPolicy="None", dnsConfig={"nameservers": ["::1"], "searches": [".", "_a.b_c."]})),
    (422, pod(hostAliases=[{"ip": "x", "hostnames": ["A"]}, None])),
    (201, pod(hostAliases=[{"ip": "127.0.0.1", "hostnames": ["a.b"]}])),
    (422, pod(hostPID=True, shareProcessNamespace=True)),
    (422, pod(priorityClassName="A", runtimeClassName="A", os={"name": "x"})),
    *((422, endpoints(ip)) for ip in ("x", "0.0.0.0", "127.0.0.1", "fe80::1", "224.0.0.1")),
    (422, endpoints("10.0.0.1", [{"port": 0}, {"name": "A", "port": 1, "protocol": "x"}])),
    (201, endpoints("10.0.0.1")),
    (422, manifest("v1", "Endpoints", subsets=[{}])),
    (422, endpoint_slice("x")),
    (422, endpoint_slice("2001:db8::1")),
    (422, endpoint_slice("A B", "FQDN")),
    (422, endpoint_slice("10.0.0.1", ports=[{"port": 1}, {"port": 2}])),
    (201, endpoint_slice("2001:db8::1", "IPv6")),
    (422, service(externalIPs=["x", "127.0.0.1"])),
    (422, service(loadBalancerClass="a")),
    (422, typed_secret("dockerconfigjson", {".dockerconfigjson": "x"})),
    (422, typed_secret("dockercfg", {".dockercfg": "[]"})),
    (201, typed_secret("dockerconfigjson", {".dockerconfigjson": "{}"})),
    (422, typed_secret("basic-auth", {})),
    (201, typed_secret("basic-auth", {"username": "a"})),
    (422, typed_secret("service-account-token", {})),
    (422, policy(port=0)),
    (422, policy(port=2, endPort=1)),
    (422, policy(port="http", endPort=1)),
    (201, policy(port=1, endPort=2)),
    (422, manifest(NETWORKING, "Ingress", spec={"rules": [{"host": "10.0.0.1"}]})),
    (422, manifest(NETWORKING, "IngressClass", spec={"controller": "nginx"})),
    (422, manifest("node.k8s.io/v1", "RuntimeClass", handler="A")),
    (422, manifest(STORAGE, "StorageClass", provisioner="a b")),
    (422, manifest(RBAC, "ClusterRoleBinding", roleRef={"kind": "Role", "name": "a"})),
    (422, webhook(name="a.b", timeoutSeconds=31)),
    (422, webhook(sideEffects="Some")),
    (422, webhook(clientConfig={"url": "http://example.com"})),
    (201, webhook()),
    (400, lease("2026-01-01T00:00:00Z")),
    (400, lease("2026-01-01T00:00:00.123Z")),
    (201, lease("2026-01-01T00:00:00.123456+01:00")),
]


@pytest.mark.parametrize(("code", "body"), VALUES, ids=[body["kind"] for _, body in VALUES])
def test_values_are_validated(both, namespace, code, body):
    path = f"{collection_of(body, namespace)}?dryRun=All"
    assert both.compare("POST", path, body, view=verdict).status == code


ATTACHMENT = {"attacher": "a", "nodeName": "a", "source": {"persistentVolumeName": "a"}}
CHANGES = [
    (
        manifest(NETWORKING, "IngressClass", spec={"controller": "a.io/a"}),
        {"spec": {"controller": "a.io/b"}},
    ),
    (manifest("node.k8s.io/v1", "RuntimeClass", handler="a"), {"handler": "b"}),
    (manifest("scheduling.k8s.io/v1", "PriorityClass", value=1), {"value": 2}),
    (manifest(STORAGE, "StorageClass", provisioner="a"), {"parameters": {"a": "b"}}),
    (manifest(STORAGE, "CSIDriver", spec={}), {"spec": {"attachRequired": False}}),
    (manifest(STORAGE, "CSIDriver", spec={}), {"spec": {"volumeLifecycleModes": ["Ephemeral"]}}),
    (manifest(STORAGE, "CSIStorageCapacity", storageClassName="a"), {"storageClassName": "b"}),
    (manifest(STORAGE, "VolumeAttachment", spec=ATTACHMENT), {"spec": {"nodeName": "b"}}),
    (
        manifest(STORAGE, "VolumeAttributesClass", driverName="a", parameters={"a": "b"}),
        {"driverName": "b"},
    ),
    (
        manifest("resource.k8s.io/v1", "ResourceClaim", spec={"devices": {}}),
        {"spec": {"devices": {"requests": [{"name": "a", "exactly": {"deviceClassName": "a"}}]}}},
    ),
    (service(type="LoadBalancer", loadBalancerClass="a"), {"spec": {"loadBalancerClass": "b"}}),
]


@pytest.mark.parametrize(("body", "patch"), CHANGES, ids=[body["kind"] for body, _ in CHANGES])
def test_immutable_fields_cannot_change(api, namespace, body, patch):
    path = api.create(body | {"metadata": {"name": namespace}}, namespace)
    response = api.request("PATCH", path, patch, MERGE)
    assert response.status == 422
    assert "immutable" in response.text or "change" in response.text or "forbidden" in response.text
    assert api.request("PATCH", path, {"metadata": {"labels": {"a": "b"}}}, MERGE).status == 200
    api.request("DELETE", path)


def test_a_service_loses_its_class_with_its_load_balancer(api, namespace):
    path = api.create(service(type="LoadBalancer", loadBalancerClass="a"), namespace)
    response = api.request("PATCH", path, {"spec": {"type": "ClusterIP"}}, MERGE)
    assert "loadBalancerClass" not in response.json()["spec"]


@pytest.mark.parametrize(
    "obj",
    [
        manifest(RBAC, "Role", rules=[]),
        manifest("discovery.k8s.io/v1", "EndpointSlice", addressType="IPv4", endpoints=[]),
    ],
    ids=lambda obj: obj["kind"],
)
def test_an_empty_list_is_returned_as_null(both, namespace, obj):
    created = both.compare("POST", collection_of(obj, namespace), obj)
    assert created.status == 201 and None in created.json().values()
