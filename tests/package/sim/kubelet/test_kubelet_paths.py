"""A pod that runs as a whole reports the same statuses as it would with a runtime."""

import random
from collections import Counter

import pytest

from kcm_lite import Cluster
from kcm_lite.api import Pod
from kcm_lite.api.meta import replace
from kcm_lite.apiserver.subresources import with_condition
from kcm_lite.sim.kubelet import containers, kubelet, podstatus, runtime, startchecks, startplan
from kcm_lite.sim.kubelet.startplan import StartPlan
from kcm_lite.sim.nodes.profile import Exit
from kcm_lite.sim.nodes.rules import CURRENT_RULES
from kcm_lite.trace import ApiWrite
from tests.support.manifests import manifest, pod_with
from tests.support.trials import trials

pytestmark = pytest.mark.slow

HTTP = {"httpGet": {"port": 80}}
PROBES = [
    HTTP,
    HTTP | {"initialDelaySeconds": 20},
    HTTP | {"periodSeconds": 2},
    {"exec": {"command": ["true"]}},
    {"exec": {"command": ["false"]}},
    {"httpGet": {"port": "unknown"}},
]
CONDITION = {"type": "DisruptionTarget", "status": "True"}
CONTAINER = {
    "command": [["true"], ["false"], ["sleep", "7"], ["./server"], ["./server"]] * 2
    + [["sleep 7"], ["sh"], ["sh", "-c", "./server & sleep 3"], ["tail", "-f", "/dev/null"]],
    "readinessProbe": PROBES,
    "livenessProbe": PROBES,
    "startupProbe": PROBES,
    "lifecycle": [{"preStop": {"sleep": {"seconds": 4}}}] * 3
    + [{"postStart": PROBES[-1]}, {"postStart": {"sleep": {"seconds": 2}}}],
    "securityContext": [{"runAsUser": 0}, {"runAsUser": 1}],
}
PROFILE = {
    "startAfter": [0, 0.7],
    "neverReady": [True],
    "exits": [{"c0": None}, {"c1": {"after": 6, "code": 2}}],
    "initialRestartCount": [2],
    "terminationGrace": [0, 5, 40],
    "terminationExitCode": [0],
}
EXITS = [{"after": after, "code": code} for after in (1, 4, 12) for code in (0, 1, 1)]


def some(rng, choices, chance):
    return {key: rng.choice(values) for key, values in choices.items() if rng.random() < chance}


def random_pod(rng):
    common = some(rng, CONTAINER, 0.2)
    specs = [
        {"name": f"c{i}", "image": "app:1", **common, **some(rng, CONTAINER, 0.05)}
        for i in range(rng.choice([1, 1, 2, 3]))
    ]
    init = [{"name": "init", "image": "init:1", **some(rng, {"restartPolicy": ["Always"]}, 0.5)}]
    optional = some(rng, {"initContainers": [init], "activeDeadlineSeconds": [17]}, 0.1)
    contexts = [{"runAsNonRoot": True}, {"sysctls": [{"name": "vm.swappiness", "value": "1"}]}]
    optional |= some(rng, {"securityContext": contexts, "setHostnameAsFQDN": [True]}, 0.1)
    policy = rng.choice(["Always", "OnFailure", "OnFailure", "Never"])
    return pod_with(containers=specs, restartPolicy=policy, **optional)


def random_profile(rng):
    profile = {"version": rng.choice([1, 2]), "restarts": rng.randint(-1, 2)}
    profile["readyAfter"] = rng.choice([0, 1, 1, 3, 8, 45])
    if rng.random() < 0.6:
        profile["exit"] = rng.choice(EXITS) | some(rng, {"podConditions": [[CONDITION]]}, 0.3)
    return profile | some(rng, PROFILE, 0.25)


def mark_unready(cluster, state):
    """Change the status behind the kubelet's back, as the node lifecycle controller does."""
    for condition in state.pod.status.conditions:
        if condition.type == "Ready":
            unready = replace(condition, status="False", last_transition_time=cluster.clock.now())
            cluster.server.update(with_condition(state.pod, unready), subresource="status")


def pause_kubelet(cluster, state):
    cluster.kubelets.fall_silent("node-1")
    cluster.run_for(6)
    cluster.kubelets.resume("node-1")


CHANGES = [
    lambda cluster, state: None,
    lambda cluster, state: cluster.kubelets.set_ready(state, False),
    lambda cluster, state: cluster.kubelets.set_ready(state, True),
    lambda cluster, state: cluster.kubelets.set_phase(state, "Unknown"),
    lambda cluster, state: cluster.kubelets.set_phase(state, "Failed", reason="Evicted"),
    lambda cluster, state: cluster.kubelets.fail_probe(state, "liveness", 45),
    lambda cluster, state: cluster.kubelets.fail_probe(state, "readiness", 45),
    lambda cluster, state: cluster.set_image("pod/p", {"c0": f"app:{cluster.now:.0f}"}),
    lambda cluster, state: cluster.delete("pod/p"),
    mark_unready,
    pause_kubelet,
]


def comparable(status):
    """Drop the time since which a pod has been unready.

    If a container becomes ready and exits at the same instant, either order is right.
    """
    conditions = [
        replace(c, last_transition_time=None) if c.status == "False" else c
        for c in status.conditions
    ]
    return replace(status, conditions=conditions)


def history(seed):
    """Return a random pod's status at each time when it changed, and whether it started whole."""
    rng = random.Random(seed)
    cluster = Cluster(1, profile=random_profile(rng), controllers=())
    cluster.apply(random_pod(rng))
    (state,) = cluster.kubelets.pods.values()
    for _ in range(2):
        cluster.run_for(rng.choice([1.63, 5.63, 24.63]))
        if not (state.done or state.gone):
            rng.choice(CHANGES)(cluster, state)
    cluster.run_for(60)
    writes = cluster.trace.of(ApiWrite, resource="pods")
    statuses = {round(w.t, 3): w.new and comparable(w.new.status) for w in writes if w.new != w.old}
    cluster.close()
    return statuses, state.plan is not None


@pytest.mark.parametrize("batch", range(trials(1, full=4)))
def test_both_paths_report_the_same_statuses(batch, monkeypatch):
    plan_of, whole = StartPlan.of, Counter()
    for seed in range(batch * 200, batch * 200 + 200):
        statuses, started_whole = history(seed)
        whole[started_whole] += 1
        if started_whole:
            with monkeypatch.context() as patch:
                patch.setattr(StartPlan, "of", lambda *a: plan_of(*a)._replace(needs_runtime=True))
                assert history(seed) == (statuses, False), f"seed {seed}"
    assert min(whole[True], whole[False]) > 20


def workload_history(seed):
    rng = random.Random(seed)
    profile = random_profile(rng) | {"startAfter": "0s..3s"}
    cluster = Cluster(profile=profile, controllers=["job"])
    for name in "abc":
        spec = random_pod(rng)["spec"] | {"restartPolicy": rng.choice(["Never", "OnFailure"])}
        spec = {"parallelism": 4, "template": {"spec": spec}}
        cluster.apply(manifest("batch/v1", "Job", name, spec=spec))
    cluster.run_for(40)
    writes = [(w.t, w.name, w.new) for w in cluster.trace.of(ApiWrite, resource="pods")]
    cluster.close()
    return writes


@pytest.mark.parametrize("seed", range(10))
def test_pods_of_one_template_report_the_same_without_caches(seed, monkeypatch):
    cached = workload_history(seed)
    monkeypatch.setattr(StartPlan, "is_for", lambda *_: False)
    ignored = property(lambda _: None, lambda *_: None)
    monkeypatch.setattr(kubelet.Kubelets, "_reporting", ignored, raising=False)
    for module in (containers, kubelet, podstatus, runtime, startchecks, startplan):
        for name, value in vars(module).items():
            if hasattr(value, "__wrapped__"):
                monkeypatch.setattr(module, name, value.__wrapped__)
    assert workload_history(seed) == cached


def test_a_reused_plan_equals_a_new_one():
    cluster, rng = Cluster(controllers=()), random.Random(0)
    cluster.apply(random_pod(rng) | {"metadata": {"name": f"p{i}"}} for i in range(40))
    specs = [pod.spec for pod in cluster.objects(Pod)]
    volume = {"name": "v", "configMap": {"name": "settings"}}
    specs += [replace(spec, volumes=(volume,)) for spec in specs[:10]]
    base = cluster.kubelets.profile.default
    behaviors = [base, replace(base), replace(base, exit=Exit(after=4.0, code=1))]
    reused = 0
    for _ in range(5000):
        spec, field = rng.choice(specs), rng.choice(specs[0].__struct_fields__)
        other = replace(spec, **{field: getattr(rng.choice(specs), field)})
        plan, behavior = (
            StartPlan.of(spec, rng.choice(behaviors), CURRENT_RULES),
            rng.choice(behaviors),
        )
        if plan.is_for(other, behavior):
            reused += 1
            assert plan[2:] == StartPlan.of(other, behavior, CURRENT_RULES)[2:]
    assert reused > 100


def running(seconds, *specs, **profile):
    cluster = Cluster(profile=profile)
    named = [{"name": f"c{i}", "image": "app:1", **c} for i, c in enumerate(specs)]
    cluster.apply(pod_with(containers=named))
    cluster.run_for(seconds)
    return cluster


def test_each_container_becomes_ready_by_itself():
    cluster = running(10, {}, {"readinessProbe": HTTP | {"initialDelaySeconds": 20}})
    assert [row["READY"] for row in cluster.get("pods")] == ["1/2"]


@pytest.mark.parametrize(("seconds", "started"), [(10, False), (22, True)])
def test_a_container_has_started_once_its_startup_probe_passes(seconds, started):
    (pod,) = running(seconds, {"startupProbe": HTTP}, readyAfter=15).objects(Pod)
    (status,) = pod.status.container_statuses
    assert status.state.running and status.started is started


@pytest.mark.parametrize(("policy", "code"), [("Never", 143), ("OnFailure", 0)])
def test_a_new_image_restarts_a_container_whatever_its_policy(policy, code):
    cluster = Cluster(profile={"terminationExitCode": code})
    cluster.apply(pod_with(restartPolicy=policy))
    cluster.run_for(5)
    cluster.set_image("pod/p", {"*": "app:2"})
    cluster.run_for(5)
    (status,) = cluster.object("pod/p").status.container_statuses
    assert (status.image, status.ready, status.restart_count) == ("app:2", True, 1)


def test_gap_also_aligns_containers_that_run_individually():
    cluster = running(30, {}, {"readinessProbe": HTTP}, gap=1.0)
    writes = cluster.trace.of(ApiWrite, resource="pods", subresource="status")
    assert [round(w.t, 1) for w in writes] == [1.0, 2.5, 11.5]
