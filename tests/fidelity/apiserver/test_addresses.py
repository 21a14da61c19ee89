"""IP addresses and CIDRs are as strict, or as lenient, as on a real API server."""

import pytest

from tests.fidelity.apiserver.custom import STRING, fields, install, try_create
from tests.support.controlplane import control_plane as start_control_plane
from tests.support.extras import needs_cel
from tests.support.manifests import crd, manifest, widget, workload

pytestmark = pytest.mark.slow

NETWORKING = "networking.k8s.io/v1"
CIDRS = [
    *("10.0.0.0/8", "10.0.0.1/8", "10.0.0.0", "10.0.0.0/33", "10.0.0.0/+8", "10.0.0.0/٨"),
    *("10.0.0.0/255.0.0.0", "10.0.0.0/0.255.255.255", "010.0.0.0/8", "10.0.0.0/08"),
    *("fd00::/64", "FD00:0::/64", "0fd00::/64", "fe80::%eth0/64", "::ffff:10.0.0.0/104"),
]
ADDRESSES = [
    "10.0.0.1",
    "010.0.0.1",
    "10.1",
    "fd00::1",
    "FD00::1",
    "0fd00::1",
    "fd00::1%a",
    "::ffff:10.0.0.1",
]


@pytest.fixture(scope="module")
def control_plane(tmp_path_factory):
    """Kubernetes 1.36 enables this feature gate by default, but 1.34 does not."""
    folder = tmp_path_factory.mktemp("strict")
    with start_control_plane(folder, "--feature-gates=StrictIPCIDRValidation=true") as client:
        yield client


def details(response):
    """Return the status code and the explanations. Some fields have other paths in 1.34."""
    causes = (response.json().get("details") or {}).get("causes", ())
    return response.status, {cause["message"] for cause in causes}


def compare(both, namespace, objects, view=details):
    for obj in objects:
        try_create(both, namespace, obj, view)


def service(**spec):
    return manifest("v1", "Service", spec={"ports": [{"port": 80}], **spec})


@pytest.mark.parametrize("cidr", CIDRS)
def test_cidrs_in_built_in_kinds(both, namespace, cidr):
    ingress = [{"from": [{"ipBlock": {"cidr": cidr}}]}]
    objects = [
        manifest(NETWORKING, "NetworkPolicy", spec={"podSelector": {}, "ingress": ingress}),
        manifest(NETWORKING, "ServiceCIDR", spec={"cidrs": [cidr]}),
        manifest("v1", "Node", spec={"podCIDRs": [cidr]}),
        service(type="LoadBalancer", loadBalancerSourceRanges=[cidr]),
    ]
    compare(both, namespace, objects)


@pytest.mark.parametrize("ip", ADDRESSES)
def test_addresses_in_built_in_kinds(both, namespace, ip):
    deployment = workload("Deployment")
    deployment["spec"]["template"]["spec"]["hostAliases"] = [{"ip": ip}]
    compare(both, namespace, [deployment, service(externalIPs=[ip])])
    parent = {"resource": "services", "name": "a"}
    objects = [
        manifest(NETWORKING, "IPAddress", ip, spec={"parentRef": parent}),
        manifest(NETWORKING, "Ingress", spec={"rules": [{"host": ip}]}),
    ]
    compare(both, namespace, objects, view=lambda response: response.status)


@needs_cel
def test_formats_allow_leading_zeros_but_cel_does_not(both, namespace):
    formats = {name: STRING | {"format": name} for name in ("cidr", "ipv4", "ipv6")}
    rule = {"x-kubernetes-validations": [{"rule": "isCIDR(self) || isIP(self)"}]}
    install(both, crd(namespace, fields(**formats, cel=STRING | {"maxLength": 64} | rule)))
    for field in (*formats, "cel"):
        objects = [widget(namespace, **{field: text}) for text in CIDRS + ADDRESSES]
        compare(both, namespace, objects, view=lambda response: response.status)
