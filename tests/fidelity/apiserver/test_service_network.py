"""The default ServiceCIDR exists, and cluster IPs must lie in a ServiceCIDR."""

import pytest

from tests.support.manifests import manifest

pytestmark = pytest.mark.slow


def invalid_fields(response):
    return [cause["field"] for cause in response.json().get("details", {}).get("causes", ())]


def test_the_default_range_is_ready(api):
    path = "/apis/networking.k8s.io/v1/servicecidrs/kubernetes"
    found = api.wait_for(path, lambda response: '"Ready"' in response.text).json()
    assert found["spec"] == {"cidrs": ["10.96.0.0/12"]}


@pytest.mark.parametrize(("ip", "code"), [("1.2.3.4", 422), ("fd00::1", 422), ("10.96.0.77", 201)])
def test_a_cluster_ip_must_be_in_the_range(both, namespace, ip, code):
    service = manifest("v1", "Service", spec={"clusterIP": ip, "ports": [{"port": 80}]})
    path = f"/api/v1/namespaces/{namespace}/services?dryRun=All"
    assert both.compare("POST", path, service, view=invalid_fields).status == code


def test_a_cluster_ip_has_an_ip_address_object(both, namespace):
    address = "/apis/networking.k8s.io/v1/ipaddresses/10.96.0.78"
    service = manifest("v1", "Service", spec={"clusterIP": "10.96.0.78", "ports": [{"port": 80}]})
    for api in both:
        path = api.create(service, namespace)
        api.wait_for(address, lambda response: response.status == 200)
    both.compare("GET", address)
    for api in both:
        api.request("DELETE", path)
        api.wait_for(address, lambda response: response.status == 404)
