"""Random workloads, and what must be equal after any manager has handled them."""

import random
from contextlib import suppress
from typing import Any, NamedTuple

from kcm_lite.notebook import workload
from kcm_lite.notebook.stories import is_active
from kcm_lite.sim.kubectl import CommandError

SETTLE = 900
"""Seconds after which a workload is stable, even after a backoff or an expired expectation."""

PROPAGATION = ("Background", "Foreground", "Orphan")
REVISION = "deployment.kubernetes.io/revision"
BROKEN = ("broken:1", "broken:2", "broken:3", "broken:4", "broken:5")
"""Images that never become ready. Upstream misses the progress deadline if one is reused."""


class Plan(NamedTuple):
    """A workload and its history.

    Attributes:
        steps: The seconds to wait after each action, and the action's name and arguments.
        overrides: Kubelet settings for particular pods.
        ignored: The parts of the outcome that depend on timing.
    """

    kind: str
    manifest: dict[str, Any]
    steps: list[tuple]
    overrides: list[dict]
    ignored: set[str]

    @property
    def ref(self):
        return f"{self.kind.lower()}/web"


def replica_set(rng):
    spec = {"replicas": rng.randint(0, 6), "minReadySeconds": rng.choice([0, 0, 5])}
    if rng.random() < 0.3:
        rules = [
            {"key": "app", "operator": "In", "values": ["web", "www"]},
            {"key": "debug", "operator": "DoesNotExist"},
        ]
        spec["selector"] = {"matchExpressions": rules}
    racing, steps = rng.random() < 0.4, []
    for index in range(rng.randint(1, 4)):
        action = rng.choice(
            [
                ("scale", rng.randint(0, 8)),
                ("scale", rng.randint(0, 8)),
                ("delete_pod",),
                ("add_orphan", f"orphan-{index}"),
                ("relabel_pod",),
                ("recreate", rng.choice(PROPAGATION), 0 if racing else 60),
            ]
        )
        steps.append((rng.choice([0, 0.05, 0.5, 2]) if racing else SETTLE, *action))
    ignored = {"created", "orphans"} if racing else set()
    return Plan("ReplicaSet", workload("ReplicaSet", "web", **spec), steps, [], ignored)


def job(rng):
    shape = rng.choice(["retries", "queue", "fails", "restarts", "deadline", "resized", "deleted"])
    spec = {"parallelism": rng.randint(1, 3), "completions": rng.randint(1, 5)}
    command, steps, overrides, ignored = "sleep 5", [], [], set()
    if shape == "retries":
        failing = rng.sample(range(1, 6), rng.randint(1, 3))
        overrides = [{"match": {"index": failing}, "exit": {"after": 2, "code": 1}}]
        spec["backoffLimit"] = 3
    elif shape == "queue":
        del spec["completions"]
        command = "sleep 100"
        overrides = [{"match": {"index": 1}, "exit": {"after": 80, "code": 0}}]
    elif shape == "fails":
        command, spec["backoffLimit"] = "sleep 1; exit 1", rng.randint(0, 3)
        if spec["parallelism"] > 1:
            ignored = {"created", "failed"}
    elif shape == "restarts":
        spec["backoffLimit"] = rng.choice([0, 1, 2, 20])
        overrides = [{"match": {}, "restarts": rng.choice([2, 3])}]
        command, ignored = "sleep 100", {"created", "failed"}
    elif shape == "deadline":
        command, spec["activeDeadlineSeconds"] = "sleep 5000", rng.randint(100, 200)
    elif shape == "resized":
        command, spec["completions"], ignored = "sleep 20", rng.randint(3, 6), {"created"}
        sizes = [rng.randint(0, 4), rng.randint(0, 4), rng.randint(1, 4)]
        steps = [(rng.choice([0.1, 5, 21.5]), "patch", {"parallelism": n}) for n in sizes]
    else:
        how = rng.choice(PROPAGATION)
        action = rng.choice([("delete_pod",), ("relabel_pod",), ("recreate", how, 60)])
        command = "sleep 300"
        steps = [(100, "patch", {}), (0, *action)]
    manifest = workload("Job", "web", command=command, **spec)
    if shape == "restarts":
        manifest["spec"]["template"]["spec"]["restartPolicy"] = "OnFailure"
    return Plan("Job", manifest, [(0, "patch", {}), *steps], overrides, ignored)


def deployment(rng):
    spec = {"replicas": rng.randint(1, 6), "minReadySeconds": rng.choice([0, 0, 3])}
    spec["revisionHistoryLimit"] = rng.choice([0, 1, 10])
    spec["progressDeadlineSeconds"] = rng.choice([60, 600])
    surge = rng.choice([0, 1, 3, "25%", "100%"])
    unavailable = rng.choice([1, 2, "10%", "50%", "100%"] + [0, 0] * bool(surge))
    rolling = {"rollingUpdate": {"maxSurge": surge, "maxUnavailable": unavailable}}
    spec["strategy"] = {"type": "Recreate"} if rng.random() < 0.3 else rolling
    racing, steps, ignored = rng.random() < 0.4, [], set()
    for index in range(rng.randint(1, 4)):
        image, size = ("set_image", f"app:{index + 2}"), ("scale", rng.randint(0, 7))
        broken = ("set_image", BROKEN[index])
        pause, resume = ("patch", {"paused": True}), ("patch", {"paused": False})
        choices = [[image], [image], [size], [("delete_pod",)], [("set_image", "app:1")]]
        if not racing:  # these depend on what the manager has done so far
            choices += [[("undo",)], [pause, size, image, resume], [broken, image]]
            choices += [[("recreate", rng.choice(PROPAGATION), 60)]]
        for action in rng.choice(choices):
            steps.append((rng.choice([0.05, 0.5, 2, 4]) if racing else SETTLE, *action))
    if racing:
        ignored = {"created", "revision", "history"}
    elif rng.random() < 0.3:
        steps.append((SETTLE, "set_image", BROKEN[-1]))
    overrides = [{"match": {"image": image}, "neverReady": True} for image in BROKEN]
    return Plan("Deployment", workload("Deployment", "web", **spec), steps, overrides, ignored)


GENERATORS = {"ReplicaSet": replica_set, "Job": job, "Deployment": deployment}


def new_plan(kind, seed):
    return GENERATORS[kind](random.Random(f"{kind}/{seed}"))


def act(sandbox, plan, action, argument=None, pause=0):
    owned = [p for p in sandbox.read_all("pods") if "ownerReferences" in p["metadata"]]
    pods = [f"pod/{pod['metadata']['name']}" for pod in owned if is_active(pod)]
    if action == "scale":
        sandbox.scale(plan.ref, argument)
    elif action == "patch":
        sandbox.patch(plan.ref, {"spec": argument})
    elif action == "set_image":
        sandbox.set_image(plan.ref, {"app": argument})
    elif action == "undo":
        with suppress(CommandError):  # there may be no history
            sandbox.rollout.undo(plan.ref)
    elif action == "delete_pod" and pods:
        sandbox.delete(pods[0])
    elif action == "relabel_pod" and pods:
        sandbox.patch(pods[0], {"metadata": {"labels": None}})
    elif action == "add_orphan":
        template = plan.manifest["spec"]["template"]
        metadata = template["metadata"] | {"name": argument}
        sandbox.apply(template | {"apiVersion": "v1", "kind": "Pod", "metadata": metadata})
    elif action == "recreate":
        sandbox.delete(plan.ref, propagation=argument)
        for _ in range(SETTLE):
            if not sandbox.read_all(plan.kind.lower()):
                break
            sandbox.run_for(1)
        sandbox.run_for(pause)  # otherwise any manager may miss the orphans in its stale cache
        sandbox.apply(plan.manifest)


def play(sandbox, plan):
    """Carry out a plan, and return the outcome at each point where the workload is stable."""
    sandbox.apply(plan.manifest)
    outcomes = []
    first = [] if plan.kind == "Job" else [(plan.steps[0][0], "patch", {})]
    for seconds, *action in [*first, *plan.steps, (2 * SETTLE, "patch", {})]:
        act(sandbox, plan, *action)
        for part in (min(seconds, 5), max(seconds - 5, 0)):
            sandbox.run_for(part)
            assert sandbox.transport.writes < 2000, "the manager does not stop writing"
        if seconds >= SETTLE:
            outcomes.append({k: v for k, v in outcome(sandbox, plan) if k not in plan.ignored})
    return outcomes


def image_of(spec):
    return spec["containers"][0]["image"]


def revision_of(obj):
    return obj["metadata"].get("annotations", {}).get(REVISION, "")


def outcome(sandbox, plan):
    obj, pods = sandbox.read(plan.ref), sandbox.read_all("pods")
    status = obj["status"]
    for name in ("replicas", "readyReplicas", "availableReplicas", "updatedReplicas"):
        yield name, status.get(name, 0)
    for name in ("unavailableReplicas", "active", "ready", "succeeded", "failed"):
        yield name, status.get(name, 0)
    yield "times", ("startTime" in status, "completionTime" in status)
    yield "uncounted", status.get("uncountedTerminatedPods") or None
    yield (
        "conditions",
        {c["type"]: (c["status"], c["reason"]) for c in status.get("conditions", [])},
    )
    yield "observed", status.get("observedGeneration") == obj["metadata"]["generation"]
    yield "created", sandbox.created("pods")
    owned = [pod for pod in pods if "ownerReferences" in pod["metadata"]]
    yield "pods", sorted(image_of(pod["spec"]) for pod in owned if is_active(pod))
    yield "orphans", len(pods) - len(owned)
    yield "finalizers", [p["metadata"]["name"] for p in pods if p["metadata"].get("finalizers")]
    if plan.kind == "Deployment":
        yield "revision", revision_of(obj)
        history = [
            (image_of(rs["spec"]["template"]["spec"]), rs["spec"]["replicas"], revision_of(rs))
            for rs in sandbox.read_all("rs")
        ]
        yield "history", sorted(history)


def crd(kind, plural, scope):
    """Return a CRD in the group example.com that accepts any fields, and has a status."""
    schema = {"type": "object", "x-kubernetes-preserve-unknown-fields": True}
    version = {"name": "v1", "served": True, "storage": True, "subresources": {"status": {}}}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": f"{plural}.example.com"},
        "spec": {
            "group": "example.com",
            "names": {"kind": kind, "plural": plural},
            "scope": scope,
            "versions": [version | {"schema": {"openAPIV3Schema": schema}}],
        },
    }
