"""Manifests for scheduling tests, and random clusters that exercise every scheduling rule."""

from kcm_lite.sim.cluster import Cluster
from tests.support.manifests import CONTAINER, manifest

HOSTNAME, ZONE = "kubernetes.io/hostname", "topology.kubernetes.io/zone"
PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
APPS = ("red", "blue")
SOFT_TAINT = {"key": "spot", "effect": "PreferNoSchedule"}


def node(name, zone="", cpu="4", memory="8Gi", taints=(), **labels):
    size = {"cpu": cpu, "memory": memory, "pods": "110"}
    status = {"capacity": size, "conditions": [{"type": "Ready", "status": "True"}]}
    made = manifest("v1", "Node", name, spec={"taints": list(taints)}, status=status)
    made["metadata"]["labels"] = {HOSTNAME: name, **({ZONE: zone} if zone else {}), **labels}
    return made


def pod(name="new", on="", app="red", cpu="", memory="", **spec):
    requests = {key: value for key, value in (("cpu", cpu), ("memory", memory)) if value}
    containers = [{**CONTAINER, "resources": {"requests": requests}}]
    made = manifest("v1", "Pod", name, spec={"nodeName": on, "containers": containers, **spec})
    made["metadata"]["labels"] = {"app": app}
    return made


def service(app="red"):
    return manifest("v1", "Service", app, spec={"selector": {"app": app}, "ports": [{"port": 80}]})


def priority_class(name, value, **fields):
    return manifest("scheduling.k8s.io/v1", "PriorityClass", name, value=value, **fields)


def budget(app):
    spec = {"maxUnavailable": 0, "selector": {"matchLabels": {"app": app}}}
    return manifest("policy/v1", "PodDisruptionBudget", app, spec=spec)


def term(app, key=HOSTNAME):
    return {"topologyKey": key, "labelSelector": {"matchLabels": {"app": app}}}


def prefers(app, key=HOSTNAME, weight=100):
    """Preferred pod affinity, or anti-affinity if the weight is negative."""
    kind = "podAffinity" if weight > 0 else "podAntiAffinity"
    return {kind: {PREFERRED: [{"weight": abs(weight), "podAffinityTerm": term(app, key)}]}}


def prefers_nodes(key, value, weight=50):
    preference = {"matchExpressions": [{"key": key, "operator": "In", "values": [value]}]}
    return {"nodeAffinity": {PREFERRED: [{"weight": weight, "preference": preference}]}}


def spread(app, key=HOSTNAME, skew=1, when="ScheduleAnyway"):
    return {**term(app, key), "maxSkew": skew, "whenUnsatisfiable": when}


def random_node(rng, name):
    taints = [SOFT_TAINT] if rng.random() < 0.15 else []
    zone, disk = rng.choice(["a", "a", "b", "b", "c", ""]), rng.choice(["ssd", "hdd"])
    return node(name, zone, rng.choice(["4", "4", "8"]), taints=taints, disk=disk)


def random_rules(rng):
    """Return the ``affinity`` and other scheduling fields of a pod spec."""
    affinity, spec = {}, {}

    def target():
        return rng.choice(APPS), rng.choice([HOSTNAME, ZONE])

    if rng.random() < 0.3:
        affinity |= prefers(*target(), rng.choice([-100, -10, 10, 100]))
    if rng.random() < 0.15:
        kind = rng.choice(["podAffinity", "podAntiAffinity"])
        affinity.setdefault(kind, {})[REQUIRED] = [term(*target())]
    if rng.random() < 0.2:
        affinity |= prefers_nodes("disk", "ssd")
    if rng.random() < 0.3:
        whens = ["ScheduleAnyway", "ScheduleAnyway", "DoNotSchedule"]
        spec["topologySpreadConstraints"] = [
            spread(rng.choice(APPS), key, rng.randint(1, 3), rng.choice(whens))
            for key in rng.sample([HOSTNAME, ZONE], rng.randint(1, 2))
        ]
    if rng.random() < 0.15:
        spec["nodeSelector"] = {"disk": "hdd"}
    return {**spec, "affinity": affinity}


def cluster_with(*manifests, controllers=()):
    cluster = Cluster(0, controllers=controllers)
    cluster.apply(manifests)
    return cluster


def best_nodes(cluster, name="new"):
    """Return all the nodes that are tied for an unbound pod."""
    scheduler, found = cluster.kubelets.scheduler, set()
    for turn in range(len(cluster.machines.by_name)):
        scheduler.turn = turn
        found.add(scheduler.pick(cluster.object(f"pod/{name}"), None))
    return found
