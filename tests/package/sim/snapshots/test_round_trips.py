"""Run a workload, export it at some moment, and load that dump.

The dump must reach the outcome of the original run, or a note must say why it does not.
"""

import json
import random
import re
from typing import NamedTuple

import pytest

from kcm_lite import Cluster, workload
from kcm_lite.sim import WaitError
from kcm_lite.sim.diagnosis.blockers import FinalState
from kcm_lite.sim.input.notes import LISTENERS
from kcm_lite.sim.manifests.reading import read_manifest
from kcm_lite.sim.report.verdicts import verdict_of
from tests.support.manifests import pod_with
from tests.support.simulate import container, pod_spec, save, simulate
from tests.support.trials import trials

EXPORTS = {
    "Deployment": ["deploy rs pods", "deploy pods", "deploy rs", "rs pods", "deploy", "pods"],
    "StatefulSet": ["sts controllerrevisions pods", "sts pods", "sts", "pods"],
    "DaemonSet": ["ds controllerrevisions pods", "ds pods", "ds", "pods"],
    "Job": ["jobs pods", "jobs", "pods"],
    "Pod": ["pods"],
}
FAULTS = {
    "healthy": {},
    "crashing": {"exit": {"after": 0.5, "code": 1}},
    "crashing later": {"exit": {"after": 8, "code": 1}},
    "unready": {"neverReady": True},
    "unschedulable": {},
    "unable to pull": {"neverPull": True},
}
NODE = {"allocatable": {"cpu": "4"}}

EXPLAINS_A_PASS = "was exported|no rollout was checked|its owner .* is not simulated"
EXPLAINS_A_FAILURE = "was exported with|simulated that way|assumed to fail too"
EXPLAINS_THE_LIBRARY = "was exported|its owner .* is not simulated|without their status|skipped"


class Trip(NamedTuple):
    """``stage`` is ``first`` for the first rollout, or a second that ``breaks`` or ``repairs``."""

    kind: str
    fault: str
    is_partial: bool
    stage: str
    moment: float
    kinds: str
    restart_policy: str
    loader: str

    @classmethod
    def of(cls, seed):
        rng = random.Random(seed)
        kind = rng.choice(list(EXPORTS))
        rolls = kind not in ("Job", "Pod")
        return cls(
            kind=kind,
            fault=rng.choice(list(FAULTS)),
            is_partial=kind != "Pod" and rng.random() < 0.4,
            stage=rng.choice(["first", "breaks", "repairs"]) if rolls else "first",
            moment=rng.uniform(*rng.choice([(0.2, 5), (5, 60), (60, 400)])),
            kinds=rng.choice(EXPORTS[kind]) + rng.choice(["", "", " nodes"]),
            restart_policy=rng.choice(["Never", "OnFailure"]),
            loader=rng.choice(["simulate", "simulate", "library"]),
        )

    @property
    def ref(self):
        return f"{self.kind}/p"

    def manifest(self, image):
        cpu = "1"
        if self.fault == "unschedulable" and image == "bad:1":
            cpu = "3" if self.is_partial else "5"
        only = {"name": "c", "image": image, "resources": {"requests": {"cpu": cpu}}}
        if self.kind == "Pod":
            return pod_with(only)
        spec = {
            "Deployment": {"replicas": 4, "progressDeadlineSeconds": 120},
            "StatefulSet": {"replicas": 4},
            "DaemonSet": {},
            "Job": {"completions": 4, "parallelism": 4, "completionMode": "Indexed"},
        }[self.kind]
        manifest = workload(self.kind, "p", **spec)
        manifest["spec"]["template"]["spec"]["containers"] = [only]
        if self.kind == "Job":
            manifest["spec"]["backoffLimit"] = 3
            manifest["spec"]["template"]["spec"]["restartPolicy"] = self.restart_policy
        return manifest

    def profile(self):
        match = {"image": "bad:1"}
        if self.is_partial:
            match |= {"jobIndex": 1} if self.kind == "Job" else {"share": "40%"}
        jobs = {"match": {"owner": "Job"}, "exit": {"after": 20}}
        return {"version": 2, "overrides": [jobs, {"match": match, **FAULTS[self.fault]}]}


def original(trip, seed):
    """Return a dump, and whether its workload ends up healthy."""
    images = {"first": ["bad:1"], "breaks": ["app:1", "bad:1"], "repairs": ["bad:1", "app:1"]}
    with Cluster(seed=seed + 1, profile=trip.profile(), node=NODE) as cluster:
        for image in images[trip.stage]:
            cluster.run_for(40)
            cluster.apply(trip.manifest(image))
        cluster.run_for(trip.moment)
        items = [obj for kind in trip.kinds.split() for obj in cluster.read_all(kind)]
        cluster.run_for(400)
        obj = cluster.object(trip.ref)
        restarts = FinalState(cluster).restarts.get(obj.metadata.uid)
        is_healthy = verdict_of(obj) == "complete" and not (restarts and restarts.looping)
    return as_if_real(items), is_healthy


def as_if_real(items):
    """A real cluster has other node names, and hashes its templates differently."""
    text = json.dumps(items).replace('"node-', '"real-')
    for digest in set(re.findall(r'"pod-template-hash": "(\w+)"', text)):
        text = text.replace(digest, digest[::-1])
    return json.loads(text)


def in_simulate(items):
    report = simulate(items, "--fail-on", "stuck")
    assert report.code < 2, report.err
    explains = EXPLAINS_A_FAILURE if report.code else EXPLAINS_A_PASS
    return report.code == 0, [note for note in report.data["notes"] if re.search(explains, note)]


def in_the_library(trip, items):
    notes = []
    options = {"nodes": 0} if "nodes" in trip.kinds else {}
    if trip.kind == "Job":  # the library does not assume how a Job's command ends
        options["profile"] = trip.profile()
    LISTENERS.append(notes.append)
    try:
        with Cluster(**options) as cluster:
            notes += str(cluster.apply(save("dump.yaml", items))).splitlines()
            tops = [o for o in items if o["kind"] == trip.kind]
            for obj in tops or cluster.read_all("pods"):
                cluster.wait(f"{obj['kind']}/{obj['metadata']['name']}", timeout=400)
        is_healthy = True
    except WaitError:
        is_healthy = False
    finally:
        LISTENERS.remove(notes.append)
    return is_healthy, [note for note in notes if re.search(EXPLAINS_THE_LIBRARY, note)]


def looks_healthy(items):
    """Return whether a dump could be that of a healthy workload, so that nothing can tell."""
    objects = [read_manifest(item, namespace="default") for item in items]
    has_restarts = re.search('"restartCount": [1-9]', json.dumps(items))
    return not has_restarts and all(verdict_of(obj) in (None, "complete") for obj in objects)


def round_trip(seed):
    """Return ``same``, ``note``, ``no evidence``, ``empty`` or ``wrong``."""
    trip = Trip.of(seed)
    items, expected = original(trip, seed)
    if all(obj["kind"] == "Node" for obj in items):
        return "empty"
    if trip.loader == "library":
        is_healthy, notes = in_the_library(trip, items)
    else:
        is_healthy, notes = in_simulate(items)
        shows_failure = re.search("BackOff|ErrImagePull|DeadlineExceeded", json.dumps(items))
        if is_healthy and not expected and shows_failure:
            return "wrong"  # no note excuses a pass, if the dump has the facts
    if is_healthy == expected:
        return "same"
    if notes and trip.fault != "healthy":
        return "note"
    return "no evidence" if is_healthy and looks_healthy(items) else "wrong"


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(trials(10, full=1000)))
def test_a_dump_reaches_the_outcome_of_its_cluster(seed, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert round_trip(seed) != "wrong", Trip.of(seed)


def one_pod_per_node(rng):
    """Return a Deployment whose new pods must wait until an old pod has left its node."""
    strategy = {"rollingUpdate": {"maxUnavailable": 1, "maxSurge": rng.choice([1, 2, "100%"])}}
    spec = {"replicas": 3, "strategy": strategy, "minReadySeconds": rng.choice([0, 0, 5])}
    manifest = workload("Deployment", "p", **spec)
    term = {"labelSelector": manifest["spec"]["selector"], "topologyKey": "kubernetes.io/hostname"}
    apart = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    return rng.choice(
        [
            pod_spec(manifest, affinity=apart),
            container(manifest, resources={"requests": {"cpu": "3"}}),
            container(manifest, ports=[{"containerPort": 80, "hostPort": 80}]),
        ]
    )


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(trials(8, full=500)))
def test_a_rollout_that_waits_for_a_node_does_not_fail(seed, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    rng = random.Random(seed)
    manifest = one_pod_per_node(rng)
    exports = EXPORTS["Deployment"]
    if manifest["spec"]["minReadySeconds"]:  # a pod does not show that it is not yet available
        exports = [kinds for kinds in exports if kinds != "pods"]
    kinds = rng.choice(exports) + rng.choice(["", " nodes"])
    with Cluster(seed=seed + 1, profile={"readyAfter": 5}, node=NODE) as cluster:
        cluster.apply(manifest)
        cluster.wait("Deployment/p")
        cluster.set_image("Deployment/p", "app:2")
        cluster.run_for(rng.uniform(0.2, 20))
        items = [obj for kind in kinds.split() for obj in cluster.read_all(kind)]
        cluster.wait("Deployment/p")
        assert "FailedScheduling" in str(cluster.timeline())
    report = simulate(as_if_real(items), "--fail-on", "stuck")
    assert report.code in (0, 3), (kinds, report.err)  # 3: it cannot tell
