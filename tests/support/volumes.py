"""Workloads that mount PVCs, and clusters with zones."""

from kcm_lite.api.objects.conditions import find_condition
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.nodes.shape import NodeShape
from tests.support.manifests import manifest
from tests.support.placement import ZONE
from tests.support.storage import claim, storage_class

NO_PROVISIONER = "kubernetes.io/no-provisioner"
DELAYED = {"volumeBindingMode": "WaitForFirstConsumer"}
MANUAL = storage_class("manual", NO_PROVISIONER, **DELAYED)
DISKS = storage_class("disks", default=True, **DELAYED)


def zoned(*objects, nodes=3, zones="abc", **more):
    cluster = Cluster(nodes, node=NodeShape(labels={ZONE: tuple(zones)}), **more)
    cluster.apply(objects)
    return cluster


def only(key, *values):
    """A volume's ``nodeAffinity``."""
    expression = {"key": key, "operator": "In", "values": list(values)}
    return {"required": {"nodeSelectorTerms": [{"matchExpressions": [expression]}]}}


def topologies(*zones):
    return [{"matchLabelExpressions": [{"key": ZONE, "values": list(zones)}]}]


def mounting(*claims, **spec):
    """A pod spec whose container mounts the named PVCs."""
    mounts = [{"name": name, "mountPath": f"/{name}"} for name in claims]
    volumes = [{"name": name, "persistentVolumeClaim": {"claimName": name}} for name in claims]
    container = {"name": "main", "image": "app:1", "volumeMounts": mounts}
    return {"containers": [container], "volumes": volumes} | spec


def user(name="new", *claims, **spec):
    return manifest("v1", "Pod", name, spec=mounting(*(claims or ["data"]), **spec))


def _workload(kind, name, replicas, pod_spec, **spec):
    template = {"metadata": {"labels": {"app": name}}, "spec": pod_spec}
    spec |= {"replicas": replicas, "selector": {"matchLabels": {"app": name}}, "template": template}
    return manifest("apps/v1", kind, name, spec=spec)


def wiki(replicas=1, pod_spec=None, **spec):
    return _workload("Deployment", "wiki", replicas, mounting("data", **(pod_spec or {})), **spec)


def database(replicas=1, class_name=None, pod_spec=None, **spec):
    template = claim(**({} if class_name is None else {"storageClassName": class_name}))
    templates = [{"metadata": {"name": "data"}, "spec": template["spec"]}]
    pod_spec = mounting("data", volumes=[], **(pod_spec or {}))
    spec |= {"serviceName": "db", "volumeClaimTemplates": templates}
    return _workload("StatefulSet", "db", replicas, pod_spec, **spec)


def why_pending(cluster, name="new"):
    """Return the reasons in the scheduler's message."""
    condition = find_condition(cluster.object(f"pod/{name}").status.conditions, "PodScheduled")
    assert condition.status == "False"
    return condition.message.partition(": ")[2].partition(". no")[0]


def node_of(cluster, name="new"):
    """Return the node of a running pod, or None if it is not running."""
    pod = cluster.object(f"pod/{name}")
    return pod.spec.node_name if pod.status.phase == "Running" else None
