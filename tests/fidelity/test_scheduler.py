"""The simulated scheduler makes the same decisions as kube-scheduler.

Version 1.36 changed the score for balanced allocation, so the pods whose scores are compared here
request no resources. `tests/package/sim/scheduler/test_scoring.py` covers that score.
"""

import random

import pytest

from kcm_lite.api.codec.serial import to_wire
from kcm_lite.api.core import Event, Pod
from kcm_lite.api.objects.storage import BIND_COMPLETED, SELECTED_NODE
from kcm_lite.sim.storage.state import BINDER, EPHEMERAL
from tests.support.controlplane import control_plane, kube_scheduler
from tests.support.manifests import manifest
from tests.support.placement import (
    APPS,
    REQUIRED,
    ZONE,
    best_nodes,
    budget,
    cluster_with,
    node,
    pod,
    priority_class,
    random_node,
    random_rules,
    service,
    term,
)
from tests.support.storage import claim, storage_class, volume
from tests.support.trials import trials
from tests.support.volumes import DELAYED, NO_PROVISIONER, only, topologies, user

pytestmark = pytest.mark.slow

CLASSES = [
    priority_class("low", -5),
    priority_class("mid", 10),
    priority_class("high", 100),
    priority_class("polite", 100, preemptionPolicy="Never"),
]


@pytest.fixture(scope="module")
def scheduled_plane(tmp_path_factory):
    """A separate control plane, because a scheduler would change the pods of other tests."""
    folder = tmp_path_factory.mktemp("scheduler")
    flag = "--disable-admission-plugins=ServiceAccount,TaintNodesByCondition"
    with control_plane(folder, flag) as client, kube_scheduler(folder):
        for each in CLASSES:
            client.create(each)
        yield client


@pytest.fixture
def decide(scheduled_plane, namespace):
    """Create objects, the last of which is a pod, and return it once the scheduler has decided."""
    real, pods = scheduled_plane, f"/api/v1/namespaces/{namespace}/pods"
    real.create(manifest("v1", "Namespace", namespace))

    def run(*objects, wait=True):
        *existing, new = objects
        for each in sorted(existing, key=lambda each: each["kind"] == "Node"):
            path = real.create(each, namespace)
            if each["kind"] == "PersistentVolume":  # there is no binder
                available = {**real.request("GET", path).json(), "status": {"phase": "Available"}}
                real.request("PUT", f"{path}/status", available)
        # A watch is ordered, so the scheduler knows all the nodes once it has used the last one.
        real.create(node(namespace, probe=namespace))
        probe = real.create(pod("probe", app="probe", nodeSelector={"probe": namespace}), namespace)
        real.wait_for(probe, lambda response: "nodeName" in response.json()["spec"])
        real.request("DELETE", f"{probe}?gracePeriodSeconds=0")
        real.request("DELETE", f"/api/v1/nodes/{namespace}")
        count = sum(each["kind"] == "Node" for each in existing)
        probe = real.create(pod("gone", app="probe", nodeSelector={"probe": "none"}), namespace)
        while f"0/{count} nodes" not in real.wait_for(probe, decided).text:
            real.request("DELETE", probe)
            real.create(pod("gone", app="probe", nodeSelector={"probe": "none"}), namespace)
        real.request("DELETE", probe)
        path = real.create(new, namespace)
        return real.wait_for(path, decided).json() if wait else None

    yield run
    real.request("DELETE", f"{pods}?gracePeriodSeconds=0")
    real.request("DELETE", "/api/v1/nodes")


def decided(response):
    return bool(response.json()["status"].get("conditions"))


def conditions(raw, kind):
    found = (c for c in raw["status"].get("conditions", ()) if c["type"] == kind)
    return [(c["status"], c.get("reason"), c.get("message")) for c in found]


@pytest.mark.parametrize("seed", range(trials(6, full=16)))
def test_kube_scheduler_chooses_one_of_our_best_nodes(decide, seed):
    rng = random.Random(seed)
    names = [f"n{seed}-{i}" for i in range(6)]
    objects = [service("red"), *(random_node(rng, name) for name in names)]
    for i in range(12):
        cpu = rng.choice(["", "200m", "700m"])
        objects.append(pod(f"p{i}", rng.choice(names), rng.choice(APPS), cpu, **random_rules(rng)))
    objects.append(pod(**random_rules(rng)))
    assert decide(*objects)["spec"].get("nodeName") in best_nodes(cluster_with(*objects))


def running(name, on, level, cpu="2", app="red"):
    return pod(name, on, app, cpu, priorityClassName=level)


APART = {"podAntiAffinity": {REQUIRED: [term("blue")]}}
PREEMPTIONS = {
    "the lowest priority": [
        running("a1", "a", "mid", "4"),
        running("b1", "b", "mid"),
        running("b2", "b", "low"),
        running("new", "", "high"),
    ],
    "the fewest victims": [
        running("a1", "a", "mid"),
        running("a2", "a", "mid"),
        running("b1", "b", "mid", "4"),
        running("new", "", "high", "3"),
    ],
    "a budget moves it to another node": [
        budget("blue"),
        running("a1", "a", "low", "4", "blue"),
        running("b1", "b", "mid", "4"),
        running("new", "", "high"),
    ],
    "a budget is violated if necessary": [
        budget("blue"),
        running("a1", "a", "low", "4", "blue"),
        running("b1", "b", "high", "4"),
        running("new", "", "high"),
    ],
    "anti-affinity": [
        running("a1", "a", "low", "1", "blue"),
        running("a2", "a", "low", "1"),
        running("b1", "b", "high", "1", "blue"),
        pod(priorityClassName="high", affinity=APART),
    ],
    "not enough to gain": [
        running("a1", "a", "high", "3"),
        running("a2", "a", "low", "1"),
        running("b1", "b", "high", "4"),
        running("new", "", "high"),
    ],
    "too large": [running("a1", "a", "low"), running("new", "", "high", "5")],
    "never": [
        running("a1", "a", "low", "4"),
        running("b1", "b", "low", "4"),
        running("new", "", "polite"),
    ],
}


@pytest.mark.parametrize("case", PREEMPTIONS)
def test_preemption(scheduled_plane, decide, namespace, case):
    objects = [node("a"), node("b"), *PREEMPTIONS[case]]
    cluster = cluster_with(*CLASSES, *objects)
    cluster.run_for(0.1)
    ours, real = to_wire(cluster.object("pod/new")), decide(*objects)
    assert conditions(ours, "PodScheduled") == conditions(real, "PodScheduled")
    assert ours["status"].get("nominatedNodeName") == real["status"].get("nominatedNodeName")

    base = f"/api/v1/namespaces/{namespace}"
    events = [event for event in cluster.objects(Event) if event.reason == "Preempted"]
    for event in events:
        text = event.message.replace(ours["metadata"]["uid"], real["metadata"]["uid"])
        query = f"fieldSelector=involvedObject.name={event.involved_object.name}"
        scheduled_plane.wait_for(f"{base}/events?{query}", lambda r, text=text: text in r.text)

    def targets(pods):
        return {p["metadata"]["name"]: conditions(p, "DisruptionTarget") for p in pods}

    real_pods = scheduled_plane.request("GET", f"{base}/pods").json()["items"]
    assert targets(map(to_wire, cluster.objects(Pod))) == targets(real_pods)


def storage_cases(name):
    """Return the objects of each case. Volumes and classes outlive a test, so they use its name."""
    here, done = {"namespace": name}, {"annotations": {BIND_COMPLETED: "yes"}}
    manual = storage_class(name, NO_PROVISIONER, **DELAYED)

    def delayed(own="data", size="1Gi"):
        return claim(own, size, meta=here, storageClassName=name)

    def bound(mode="ReadWriteOnce"):
        return claim(modes=[mode], meta=here | done, volumeName=name)

    def free(suffix, size, zone):
        return volume(name + suffix, size, storageClassName=name, nodeAffinity=only(ZONE, zone))

    template = {"volumeClaimTemplate": {"spec": claim()["spec"]}}
    ephemeral = user(volumes=[{"name": "data", "ephemeral": template}])
    in_b, far = (
        volume(name, nodeAffinity=only(ZONE, "b")),
        volume(name, nodeAffinity=only(ZONE, "x")),
    )
    return {
        "missing": [user()],
        "immediate": [storage_class(name), delayed(), user()],
        "unknown class": [delayed(), user()],
        "missing volume": [bound(), user()],
        "affinity": [in_b, bound(), user()],
        "affinity conflict": [in_b, bound(), user(nodeSelector={ZONE: "a"})],
        "zone label": [volume(name, meta={"labels": {ZONE: "b__x"}}), bound(), user()],
        "zone conflict": [volume(name, meta={"labels": {ZONE: "x"}}), bound(), user()],
        "too small": [manual, free("-1", "1Mi", "a"), delayed(), user()],
        "two reasons": [manual, far, bound(), delayed("more"), user("new", "data", "more")],
        "apart": [
            *(manual, free("-1", "1Gi", "a"), free("-2", "1Gi", "b")),
            *(delayed(), delayed("more"), user("new", "data", "more")),
        ],
        "no allowed zone": [
            storage_class(name, allowedTopologies=topologies("x"), **DELAYED),
            *(delayed(), user()),
        ],
        "in use": [volume(name), bound("ReadWriteOncePod"), user("old", nodeName="a"), user()],
        "preempts the user": [
            *(volume(name), bound("ReadWriteOncePod"), user("old", nodeName="b")),
            user(priorityClassName="high"),
        ],
        "ephemeral": [ephemeral],
        "foreign": [delayed("new-data"), ephemeral],
        "reserves a volume": [
            *(manual, free("-1", "1Mi", "a"), free("-2", "5Gi", "b"), free("-3", "2Gi", "b")),
            *(delayed(), user()),
        ],
        "reserves a node": [
            storage_class(name, allowedTopologies=topologies("b"), **DELAYED),
            *(delayed(), user()),
        ],
    }


@pytest.mark.parametrize("case", storage_cases(""))
def test_volumes(scheduled_plane, decide, namespace, case):
    objects = [node("a", "a"), node("b", "b"), *storage_cases(namespace)[case]]
    cluster = cluster_with(*CLASSES)
    cluster.namespace, storage = namespace, cluster.storage
    storage.strict, storage.controllers = True, {BINDER, EPHEMERAL}
    cluster.apply(objects)
    cluster.run_for(0.1)
    real = decide(*objects, wait=not case.startswith("reserves"))
    if case == "reserves a volume":
        assert "claimRef" in cluster.object(f"pv/{namespace}-3").extra["spec"]
        path = f"/api/v1/persistentvolumes/{namespace}-3"
        scheduled_plane.wait_for(path, lambda response: "claimRef" in response.json()["spec"])
    elif case == "reserves a node":
        notes = {SELECTED_NODE: "b"}
        assert cluster.object("pvc/data").metadata.annotations[SELECTED_NODE] == "b"
        path = f"/api/v1/namespaces/{namespace}/persistentvolumeclaims/data"
        scheduled_plane.wait_for(path, lambda r: r.json()["metadata"].get("annotations") == notes)
    else:
        ours = to_wire(cluster.object("pod/new"))
        assert conditions(ours, "PodScheduled") == conditions(real, "PodScheduled")
        assert ours["spec"].get("nodeName") == real["spec"].get("nodeName")
        assert ours["status"].get("nominatedNodeName") == real["status"].get("nominatedNodeName")
