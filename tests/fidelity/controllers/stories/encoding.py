"""Data that the two managers must write identically, or one would rewrite the other's."""

import json

from tests.fidelity.controllers.cluster import names
from tests.fidelity.controllers.story import story
from tests.support.manifests import daemon_set, replica_set, service, stateful_set

TEXT = 'a && b > c <d> \u2028\u2029 \u00e9 \U0001f600 \b\f\t\x01\x7f "\\/'
PROBE = {"httpGet": {"port": "http"}}
TEMPLATE_SPEC = {
    "terminationGracePeriodSeconds": 10**12,
    "securityContext": {"runAsUser": 0, "runAsNonRoot": False},
    "affinity": {"nodeAffinity": {}},
    "tolerations": [{"operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 0}],
    "nodeSelector": {"z": "1", "Z": "2", "a.b": "3", "a-b": ""},
    "initContainers": [{"name": "init", "image": "a:1", "restartPolicy": "Always"}],
    "containers": [
        {
            "name": "main",
            "image": "a:1",
            "args": [TEXT, ""],
            "env": [
                {"name": "EMPTY", "value": ""},
                {"name": "CPU", "valueFrom": {"resourceFieldRef": {"resource": "limits.cpu"}}},
            ],
            "ports": [{"name": "http", "containerPort": 80}],
            "resources": {"limits": {"cpu": 0.5, "memory": "1e9"}},
            "readinessProbe": PROBE,
            "livenessProbe": {"grpc": {"port": 81}},
            "lifecycle": {"preStop": {"sleep": {"seconds": 0}}},
            "securityContext": {"capabilities": {}},
        }
    ],
    "volumes": [
        {"name": "scratch", "emptyDir": {}},
        {"name": "all", "projected": {"sources": []}},
        {
            "name": "claim",
            "ephemeral": {
                "volumeClaimTemplate": {
                    "spec": {
                        "accessModes": ["ReadWriteOnce"],
                        "resources": {"requests": {"storage": "1Gi"}},
                    }
                }
            },
        },
    ],
}


@story("statefulset-controller", "daemonset-controller", ci=True)
def revisions_have_the_same_bytes(cluster):
    """ControllerRevisions of a template with special characters have the same bytes."""
    for workload in (stateful_set(0), daemon_set()):
        workload["spec"]["template"]["spec"] = TEMPLATE_SPEC
        cluster.create(workload)
    found = cluster.wait_for_list("ControllerRevision", lambda found: len(found) == 2)
    for name in names(found):
        # The server encodes the data again, and rejects the patch unless the bytes are the same.
        cluster.patch("ControllerRevision", name, {"revision": 2})
    # Upstream names a DaemonSet's revision after a hash of Go structs, so only this name is equal.
    return names(found)[1], [json.dumps(revision["data"]) for revision in found]


@story("endpoints-controller", ci=True)
def endpoints_ports_have_the_same_order(cluster):
    """The ports of an Endpoints object are listed in the same order."""
    ports = [{"name": f"port-{n}", "port": 80 + n} for n in range(6)]
    ports[1]["appProtocol"], ports[2]["protocol"] = "http", "UDP"
    cluster.create(replica_set(1))
    cluster.create(service(ports=ports))
    endpoints = cluster.wait_for("Endpoints", "web", lambda found: found["subsets"])
    return endpoints["subsets"][0]["ports"]
