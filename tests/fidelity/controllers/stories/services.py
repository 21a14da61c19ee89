"""Endpoints and EndpointSlices."""

from tests.fidelity.controllers.cluster import stable
from tests.fidelity.controllers.story import story
from tests.fidelity.controllers.workloads import ready_pods
from tests.support.manifests import manifest, pod, service

PORTS = [
    {"name": "http", "port": 80, "targetPort": "web"},
    {"name": "dns", "port": 53, "protocol": "UDP"},
    {"name": "admin", "port": 81, "targetPort": 9000, "appProtocol": "https"},
]
TRIGGER_TIME = "endpoints.kubernetes.io/last-change-trigger-time"


def backends(cluster, **ports):
    for name, port in ports.items():
        backend = pod(name, labels={"app": "web"})
        backend["spec"] |= {"nodeName": "node-1", "hostname": name, "subdomain": "web"}
        backend["spec"]["containers"][0]["ports"] = [{"name": "web", "containerPort": port}]
        cluster.create(backend)
    return ready_pods(cluster, len(ports))


def slices(cluster, ready):
    """Wait until the endpoints have this readiness by name, and return the slices."""

    def name(endpoint):
        return endpoint["hostname"]

    def agree(found):
        endpoints = [e for one in found for e in one["endpoints"] or ()]
        return {name(e): e["conditions"]["ready"] for e in endpoints} == ready

    found = stable(cluster.wait_for_list("EndpointSlice", agree), "addresses", TRIGGER_TIME)
    for one in found:
        del one["metadata"]["name"], one["metadata"]["generation"]
        one["endpoints"] = sorted(one["endpoints"] or (), key=name)
        one["ports"] = sorted(one["ports"] or (), key=lambda port: port["name"])
    return sorted(found, key=lambda one: [name(e) for e in one["endpoints"]])


@story("endpoints-controller", ci=True)
def endpoints_follow_pods(cluster):
    """Endpoints list ready and unready pods, and are deleted with their Service."""
    pods = backends(cluster, a=8080, b=8080)
    cluster.create(service(ports=PORTS))
    cluster.kubelets.set_ready(pods[1], False)
    found = cluster.wait_for("Endpoints", "web", lambda e: e["subsets"][0]["notReadyAddresses"])
    cluster.delete("Service", "web")
    cluster.wait_gone("Endpoints", "web")
    return stable(found, "ip", "annotations")


@story("endpointslice-controller", ci=True)
def endpoint_slices_follow_pods(cluster):
    """EndpointSlices group pods by their named ports, and follow their readiness."""
    pods = backends(cluster, a=8080, b=8080, c=9090)
    cluster.create(service(ports=PORTS, trafficDistribution="PreferClose"))
    slices(cluster, {"a": True, "b": True, "c": True})
    cluster.kubelets.set_ready(pods[1], False)
    both = slices(cluster, {"a": True, "b": False, "c": True})
    cluster.delete("Pod", "c")
    return stable([both, slices(cluster, {"a": True, "b": False})], "annotations")


@story("endpointslice-controller", "endpoints-controller")
def headless_service(cluster):
    """A headless Service can publish pods that are not ready."""
    cluster.kubelets.set_ready(backends(cluster, a=8080)[0], False)
    cluster.create(service(clusterIP="None", publishNotReadyAddresses=True))
    endpoints = cluster.wait_for("Endpoints", "web", lambda found: found["subsets"])
    return slices(cluster, {"a": True}), stable(endpoints, "ip", TRIGGER_TIME)


@story("endpointslice-mirroring-controller", ci=True)
def endpoints_are_mirrored(cluster):
    """The Endpoints of a Service without a selector are mirrored to an EndpointSlice."""
    cluster.create(service(selector=None))
    subset = {
        "addresses": [{"ip": "10.1.0.1", "hostname": "a"}],
        "notReadyAddresses": [{"ip": "10.1.0.2", "hostname": "b"}],
        "ports": [{"name": "sql", "port": 5432}],
    }
    cluster.create(manifest("v1", "Endpoints", "web", subsets=[subset]))
    mirrored = slices(cluster, {"a": True, "b": False})
    cluster.delete("Endpoints", "web")
    cluster.wait_for_list("EndpointSlice", lambda found: not found)
    return mirrored
