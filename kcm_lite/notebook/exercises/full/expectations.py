"""Checks for the exercises of the Expectations chapter."""

import inspect
from contextlib import closing
from unittest.mock import patch

from kcm_lite.api.apps import ReplicaSet
from kcm_lite.api.core import Pod, PodTemplateSpec
from kcm_lite.api.errors import Forbidden
from kcm_lite.apiserver.transport import Latency
from kcm_lite.client.cache import last_state
from kcm_lite.controllers.context import RELEASE_1_22
from kcm_lite.controllers.replicaset import handlers, manage
from kcm_lite.controllers.replicaset.types import ReplicaSetController
from kcm_lite.notebook.answers import Answer, Feedback, Mistake
from kcm_lite.notebook.exercises.full.replicaset import KEY, MAX_REQUESTS, active_pods, plot_pods
from kcm_lite.notebook.plots import Plot
from kcm_lite.reconcile.podcontrol import new_controller_ref
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.faults.types import DropWatch, WatchLag
from kcm_lite.sim.manifests.workloads import workload
from kcm_lite.trace import ApiWrite, ExpectationChange

_Controller = ReplicaSetController[ReplicaSet]


def _new_cluster(pod_lag: float) -> Cluster:
    # Since 1.36, the stale-cache check would hide most mistakes in the expectations.
    return Cluster(
        controllers=["replicaset"],
        qps=0,
        gates=RELEASE_1_22,
        latency=Latency(call=0.010, watch=0.002),
        faults=[WatchLag(resource="pods", seconds=pod_lag)] if pod_lag else [],
    )


def _classify(old: Pod | None, new: Pod | None) -> tuple[str | None, str, str]:
    """Return the correct answer for a pod event, a description of the event, and the reason."""
    if old is None:
        return "creation", "a new pod", "Otherwise, the controller waits five minutes for it."
    if old.metadata.deletion_timestamp is not None:
        event = "the removal of" if new is None else "an update to"
        reason = "Its deletion was already counted when the deletion timestamp appeared."
        return None, f"{event} a terminating pod", reason
    if new is None:
        reason = "If the watch was disconnected, the pod is never seen as terminating."
        return "deletion", "the removal of an active pod", reason
    if new.metadata.deletion_timestamp is not None:
        reason = "Otherwise, the controller is blocked for the pod's whole grace period."
        return "deletion", "a pod that just got its deletion timestamp", reason
    return None, "an ordinary pod update", "The number of active pods did not change."


def check_classify(function: Answer) -> Feedback:
    """Let the reader's function decide which pod events lower the controller's expectations."""
    answers: list[object] = []
    mistakes: list[str] = []

    def observe(rsc: _Controller, old: Pod | None, new: Pod | None) -> None:
        answer = function(old, new)
        answers.append(answer)
        correct, event, reason = _classify(old, new)
        if answer != correct:
            mistakes.append(f"For {event}, return {correct!r} instead of {answer!r:.40}. {reason}")
        rsc.expectations.lower_expectations(KEY, answer == "creation", answer == "deletion")
        if len(rsc.pods.indexer.list()) < MAX_REQUESTS:
            rsc.queue.add(KEY)

    with (
        patch.multiple(
            handlers,
            add_pod=lambda rsc, pod, initial=False: observe(rsc, None, pod),
            update_pod=observe,
            delete_pod=lambda rsc, pod: observe(rsc, last_state(pod), None),
        ),
        closing(_new_cluster(pod_lag=0.2)) as cluster,
    ):
        for replicas, seconds in ((5, 3), (3, 3), (6, 0.5), (5, 3)):  # the last deletes a new pod
            cluster.apply(workload("ReplicaSet", "web", replicas=replicas))
            cluster.run_for(seconds)
        cluster.inject(DropWatch(resource="pods", expired=True, lasts=1))
        cluster.run_for(0.5)
        for pod in active_pods(cluster)[:1]:
            cluster.delete(f"pod/{pod.metadata.name}", grace_period_seconds=0)
        cluster.run_for(8)
        created = _created(cluster)
        message = (
            f"counted {answers.count('creation')} creations and {answers.count('deletion')} "
            f"deletions in {len(answers)} watch events (pods created: {created}, deleted: "
            f"{created - len(active_pods(cluster))})."
        )
        return Feedback(not mistakes, " ".join([message, *mistakes[:1]]), plot_pods(cluster))


def _created(cluster: Cluster) -> int:
    writes = cluster.trace.of(ApiWrite, verb="create", resource="pods", subresource="", code=201)
    return len(list(writes))


def _scale_up(function: Answer, replicas: int, pod_lag: float, rejected: range) -> Plot:
    """Scale up with the reader's function, rejecting the requests numbered in ``rejected``."""
    requests = calls = 0
    name, too_few = f"web-{replicas}", ""

    async def create_missing(rsc: _Controller, rs: ReplicaSet, count: int) -> Exception | None:
        nonlocal calls, too_few
        calls += 1
        earlier, key = requests, f"default/{name}"

        async def create_pod() -> None:
            nonlocal requests
            requests += 1
            if requests in rejected or requests > MAX_REQUESTS:
                await rsc.clock.sleep(0.010)
                raise Forbidden("exceeded quota")
            template = rs.spec.template or PodTemplateSpec()
            await rsc.pod_control.create_pods("default", template, rs, new_controller_ref(rs))

        try:
            if inspect.isawaitable(result := function(rsc.expectations, key, count, create_pod)):
                await result
        except Forbidden as error:
            return error
        if (made := requests - earlier) < count and not rejected:
            too_few = too_few or f", but one call made only {made} of its {count} requests."
        return None

    with (
        patch.object(manage, "create_missing", create_missing),
        closing(_new_cluster(pod_lag)) as cluster,
    ):
        cluster.apply(workload("ReplicaSet", name, replicas=replicas))
        cluster.run_for(2)
        created = _created(cluster)
        changes = list(cluster.trace.of(ExpectationChange))
        pending = max(changes[-1].add, changes[-1].dele) if changes else 0
        message = f"created {created} pods for {replicas} replicas"
        if not requests:
            message += ". Call `await create_pod()` once for each pod."
        elif too_few:
            message += f"{too_few} Create all `count` pods in the same call."
        elif created > replicas and calls == 1:
            message += " in a single sync. Call `create_pod` only `count` times."
        elif created > replicas:
            message += ": another sync ran before the watch delivered the new pods. " + (
                "After a rejection, keep expecting the pods that were created."
                if rejected
                else "Expect all `count` creations for `key`; each `expect_creations` replaces "
                "the last."
            )
        elif pending > 0:
            message += f", and the controller is blocked, waiting for {pending} more. " + (
                "After a rejection, lower the expectations for the failed and the skipped requests."
                if rejected
                else "Expect exactly `count` creations, before the first request: a watch event "
                "can arrive before the response."
            )
        elif created < replicas:
            message += (
                ", and nothing triggered another sync. Create `count` pods, and re-raise "
                "errors so that the worker requeues the key."
            )
        else:
            return plot_pods(cluster)
        raise Mistake(message, plot_pods(cluster))


def check_create(function: Answer) -> Feedback:
    """Replace ``create_missing``; try a slow watch, a fast watch and rejected requests."""
    for replicas, pod_lag, rejected in (
        (4, 0.3, range(0)),
        (3, 0.0, range(0)),
        (1, 0.3, range(1, 5)),
        (7, 0.3, range(4, 5)),
        (23, 0.3, range(0)),
        (9, 0.3, range(2, 3)),
    ):
        plot = _scale_up(function, replicas, pod_lag, rejected)
    message = "no duplicate pods and no blocked syncs, despite watch lag and rejections."
    return Feedback(True, message, plot)


EXERCISES = {"classify": check_classify, "create": check_create}
