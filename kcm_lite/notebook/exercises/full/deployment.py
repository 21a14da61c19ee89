"""Checks for the exercises in the Deployment chapter."""

import reprlib
from collections.abc import Iterable
from contextlib import closing
from dataclasses import dataclass, field
from typing import Any
from unittest import mock

from kcm_lite.api.apps import Deployment, ReplicaSet
from kcm_lite.api.core import Pod
from kcm_lite.controllers.deployment import limits, rolling, templates
from kcm_lite.notebook.answers import Answer, Feedback, Mistake
from kcm_lite.notebook.plots import Plot
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.report.deployments import measure

WEB = "deploy/web"
ORIGINAL, HEALTHY, BROKEN = "web:v1", "web:v2", "web:broken"
ALSO_BROKEN = "web:v3"  # so that an answer cannot rely on the name
DEADLINE = 10
MANIFEST = f"""
apiVersion: apps/v1
kind: Deployment
metadata: {{name: web}}
spec:
  replicas: 10
  progressDeadlineSeconds: {DEADLINE}
  strategy: {{rollingUpdate: {{maxSurge: 3, maxUnavailable: 2}}}}
  selector: {{matchLabels: {{app: web}}}}
  template:
    metadata: {{labels: {{app: web}}}}
    spec: {{containers: [{{name: web, image: "{ORIGINAL}"}}]}}
"""
PROFILE = {
    "overrides": [
        {"match": {"image": image}, "neverReady": True} for image in (BROKEN, ALSO_BROKEN)
    ]
}
ONE_AT_A_TIME = {"strategy": {"rollingUpdate": {"maxSurge": 0, "maxUnavailable": 1}}}
ALL_AT_ONCE = {"strategy": {"rollingUpdate": {"maxSurge": "100%"}}}
RECREATE = {"strategy": {"type": "Recreate", "rollingUpdate": None}}
SHORT_DEADLINE = {"replicas": 3, "progressDeadlineSeconds": 4}


@dataclass(frozen=True)
class Rollout:
    """A situation in which the reader's function is tested.

    Attributes:
        name: A noun phrase for messages and captions.
        image: The image to roll out.
        spec: A merge patch for the Deployment's spec.
        after_failure: Whether the previous rollout exceeded its progress deadline.
        evict_after: When to delete all new pods, in seconds after the image changes.
    """

    name: str
    image: str = HEALTHY
    spec: dict[str, Any] = field(default_factory=dict)
    after_failure: bool = False
    evict_after: float | None = None


BROKEN_ROLLOUT = Rollout("a rollout of a broken image", BROKEN)


def start_rollout(rollout: Rollout) -> Cluster:
    """Return a cluster in which the image has just changed and no sync has run since."""
    controllers = ["deployment", "replicaset"]
    cluster = Cluster(controllers=controllers, qps=0, detail=False, profile=PROFILE)
    cluster.apply(MANIFEST)
    cluster.patch(WEB, {"spec": rollout.spec})
    cluster.run_for(10)
    if rollout.after_failure:
        cluster.set_image(WEB, {"web": BROKEN})
        cluster.run_for(2 * DEADLINE)
    cluster.set_image(WEB, {"web": rollout.image})
    return cluster


def plot_replicas(cluster: Cluster, rollout: Rollout, start: float) -> Plot:
    """Plot the replica count of each ReplicaSet, labeled with its image."""
    sizes = measure(cluster.trace, "default/web", start=start).sizes
    sizes = (*sizes, (cluster.now, sizes[-1][1]))
    series: dict[str, list[tuple[float, float]]] = {
        rs.spec.template.spec.containers[0].image: [
            (t - start, counts.get(rs.metadata.name, 0)) for t, counts in sizes
        ]
        for rs in limits.by_creation(cluster.objects(ReplicaSet))
    }
    caption = f"The ReplicaSets during {rollout.name}, with your function."
    return Plot.lines(series, caption, x="seconds after the change", y="desired replicas")


def canary_mistake(new: ReplicaSet, allowed: int, replicas: int) -> str:
    """Explain which rule a replica count breaks, or return "" if it is correct."""
    current, available = limits.wanted(new), new.status.available_replicas
    if replicas > allowed:
        return "Never exceed `allowed`: it enforces maxSurge, even for the canary."
    if replicas < current:
        return "That scales the new ReplicaSet down. Keep at least new.spec.replicas."
    if available:
        return "The canary is available, so use all of `allowed`." if replicas < allowed else ""
    if replicas > max(1, current):
        if new.status.ready_replicas:
            return "The canary is ready, but it is not available until minReadySeconds has passed."
        return "Wait for an available pod before you scale beyond the canary."
    if replicas == 0 and allowed > 0:
        return "The rollout cannot start without a first pod."
    return ""


def run_canary(function: Answer, rollout: Rollout) -> Plot:
    """Run a rollout with the function in the controller, and return its plot."""
    mistakes = []

    def new_replicas(d: Deployment, sets: Iterable[ReplicaSet], new: ReplicaSet) -> int:
        current, allowed = limits.wanted(new), limits.new_rs_new_replicas(d, sets, new)
        replicas = function(new, allowed)
        returned = f"your function returned {reprlib.repr(replicas)}"
        if type(replicas) is not int or replicas < 0:
            mistakes.append(f"{returned}. Return the replica count as a non-negative integer.")
            return current
        if mistake := canary_mistake(new, allowed, replicas):
            mistakes.append(
                f"{returned} for a ReplicaSet with {new.status.available_replicas} of {current} "
                f"replicas available and allowed={allowed}. {mistake}"
            )
        # A wrong answer could otherwise oscillate, or create pods without limit.
        return current if len(mistakes) > 20 else min(replicas, limits.wanted(d))

    with (
        closing(start_rollout(rollout)) as cluster,
        mock.patch.object(templates, "new_rs_new_replicas", new_replicas),
        mock.patch.object(rolling, "new_rs_new_replicas", new_replicas),
    ):
        start = cluster.now
        if rollout.evict_after is not None:
            cluster.run_for(rollout.evict_after)
            for pod in cluster.objects(Pod):
                if pod.spec.containers[0].image == rollout.image:
                    cluster.delete(f"pod/{pod.metadata.name}")
        cluster.run_until(start + 15)
        plot = plot_replicas(cluster, rollout, start)
    if mistakes:
        raise Mistake(f"during {rollout.name}, {mistakes[0]}", plot)
    return plot


def check_canary(function: Answer) -> Feedback:
    """Check a function that holds a rollout at one new pod until that pod is available."""
    for rollout in (
        BROKEN_ROLLOUT,
        Rollout("a rollout with maxSurge 0", spec=ONE_AT_A_TIME),
        Rollout("a rollout whose new pods are evicted after 3 s", evict_after=3),
        Rollout("a rollout of 17 replicas", spec={"replicas": 17} | ALL_AT_ONCE),
        Rollout("a healthy rollout with minReadySeconds 2", spec={"minReadySeconds": 2}),
    ):
        plot = run_canary(function, rollout)
    message = (
        "the broken image reached only one pod, and healthy rollouts continued at full speed "
        "once the canary was available."
    )
    return Feedback(True, message, plot)


def run_pipeline(function: Answer, cluster: Cluster, previous_image: str) -> str:
    """Poll the Deployment and roll back on request; return the function's mistake, if any."""
    for second in range(3 * DEADLINE):
        d: Deployment = cluster.object(WEB)
        answer = function(d)
        if not isinstance(answer, bool):
            return f"your function returned {reprlib.repr(answer)}. Return True or False."
        observed, generation = d.status.observed_generation, d.metadata.generation
        exceeded = any(c.reason == "ProgressDeadlineExceeded" for c in d.status.conditions)
        conditions = ", ".join(f"{c.type}={c.status} ({c.reason})" for c in d.status.conditions)
        if answer:
            # `rollout undo` would fail if the controller has not created the new ReplicaSet yet.
            cluster.set_image(WEB, {"web": previous_image})
            if not exceeded:
                return (
                    f"your function rolled back after {second} s, although the progress deadline "
                    f"had not been exceeded. The conditions were {conditions}."
                )
            if observed < generation:
                return (
                    "your function undid the fix. The status still described the previous rollout: "
                    f"observedGeneration was {observed}, but generation was {generation}."
                )
            return ""
        if exceeded and observed == generation:
            return (
                f"your function did not roll back after {second} s, when the conditions were "
                f"{conditions}. Note that a condition's status is a string."
            )
        cluster.run_for(1)
    return ""


def check_rollback(function: Answer) -> Feedback:
    """Check a function that decides when a pipeline rolls a Deployment back."""
    for rollout in (
        Rollout("a slow but healthy rollout", spec=ONE_AT_A_TIME),
        Rollout("a healthy rollout with the Recreate strategy", spec=RECREATE),
        Rollout("a rollout that fixes a failed one", after_failure=True),
        Rollout("a second failed rollout", ALSO_BROKEN, after_failure=True),
        Rollout("a failed rollout with a 4 s deadline", ALSO_BROKEN, SHORT_DEADLINE | RECREATE),
        BROKEN_ROLLOUT,
    ):
        with closing(start_rollout(rollout)) as cluster:
            start = cluster.now
            mistake = run_pipeline(function, cluster, BROKEN if rollout.after_failure else ORIGINAL)
            cluster.run_for(5)  # so that the plot shows the effect of a rollback
            plot = plot_replicas(cluster, rollout, start)
        if mistake:
            raise Mistake(f"during {rollout.name}, {mistake}", plot)
    message = (
        f"the broken image was rolled back after its {DEADLINE} s progress deadline, and the "
        "healthy rollouts were left to complete."
    )
    return Feedback(True, message, plot)


EXERCISES = {"canary": check_canary, "rollback": check_rollback}
