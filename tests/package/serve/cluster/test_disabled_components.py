"""What ``serve`` writes by itself, with and without its simulated components."""

from kcm_lite.api import Event, Lease, Node, Pod, decode
from kcm_lite.serve.command import begin
from kcm_lite.sim.scenario.parse import Scenario
from kcm_lite.trace import ApiWrite
from tests.support.manifests import bound_pod, manifest, workload

EVERYTHING = ("kubelet", "scheduler", "provisioner", "attacher", "loadbalancer")


def test_nothing_writes_when_every_component_is_disabled():
    cluster = begin(Scenario("default", nodes=0), [], disabled=EVERYTHING)
    cluster.run_for(1)
    start = len(cluster.trace.records)
    volume = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"]}
    cluster.apply(manifest("v1", "PersistentVolume", spec=volume | {"hostPath": {"path": "/a"}}))
    cluster.apply([manifest("v1", "Node", "mine"), bound_pod(nodeName="mine")])
    cluster.run_for(600)
    running = {"name": "app", "state": {"running": {}}}
    status = {"status": {"phase": "Running", "containerStatuses": [running]}}
    cluster.server.patch(Pod, "default", "a", status, subresource="status")
    cluster.delete("pod/a")
    cluster.run_for(600)
    writes = (record for record in cluster.trace.records[start:] if isinstance(record, ApiWrite))
    assert {write.agent for write in writes} == {"user"}
    assert cluster.object("pod/a").metadata.deletion_timestamp


def test_the_scheduler_runs_without_kubelets():
    cluster = begin(Scenario("default", nodes=1), [], disabled=["kubelet"])
    cluster.apply(bound_pod(nodeName=""))
    cluster.run_for(60)
    pod, (node,) = cluster.object("pod/a"), cluster.objects(Node)
    assert (pod.spec.node_name, pod.status.phase) == (node.metadata.name, "Pending")
    assert [event.reason for event in cluster.objects(Event)] == ["Scheduled"]
    assert not cluster.objects(Lease, namespace="")


def test_built_in_components_own_the_fields_that_they_write():
    cluster = begin(Scenario("default"))
    for raw in (workload("Deployment"), bound_pod(nodeName="node-1")):
        raw["metadata"]["namespace"] = "default"
        cluster.server.create(decode(raw), field_manager="mine")
    cluster.run_for(30)

    def managers(ref):
        entries = cluster.object(ref).metadata.managed_fields
        return {(entry["manager"], entry.get("subresource")) for entry in entries}

    assert managers("deployment/a") == {("mine", None), ("kube-controller-manager", "status")}
    assert managers("pod/a") == {("mine", None), ("kubelet", "status")}
