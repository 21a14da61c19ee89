"""Checkers for the exercises of *Startup*. Each runs the reader's code during a failover."""

import inspect
import itertools
import reprlib
from collections.abc import Iterator, Mapping
from contextlib import closing, contextmanager
from functools import partial
from typing import Any

from kcm_lite.api.core import ConfigMap, Namespace, Node, Pod
from kcm_lite.client.informer import Cache
from kcm_lite.controllers.replicaset.sync import new_replica_set_controller, sync_replica_set
from kcm_lite.manager.options import new_options
from kcm_lite.manager.start import ManagerContext, run_controllers, start_informers
from kcm_lite.notebook.answers import Answer, Feedback, Mistake
from kcm_lite.notebook.exercises.full.shared import manager_context, pods_created
from kcm_lite.notebook.plots import Plot, Series
from kcm_lite.reconcile.worker import start_workers
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.faults.types import StallWatch
from kcm_lite.sim.manifests.workloads import workload

FAILOVER_AT = 20.0
TOLERANCE = 0.55  # the exercise allows 0.5 s; the rest covers the watch latency
MAX_POLLS = 100_000
OTHER_CACHES: dict[str, Any] = {"nodes": Node, "configmaps": ConfigMap, "namespaces": Namespace}
X_TITLE = "time since the failover (s)"


@contextmanager
def _failover(
    pods: int, list_delays: Mapping[str, float]
) -> Iterator[tuple[Cluster, ManagerContext]]:
    """Yield a cluster with a ReplicaSet's running pods, and a manager that has not started."""
    with closing(Cluster(controllers=["replicaset"], detail=False)) as cluster:
        cluster.apply(workload("ReplicaSet", "web", replicas=pods))
        cluster.run_until(FAILOVER_AT)
        cluster.manager.kill()
        for resource, delay in list_delays.items():
            cluster.inject(StallWatch(resource=resource, until=FAILOVER_AT + delay))
        yield cluster, manager_context(cluster, new_options())


def check_pod_counter(build: Answer) -> Feedback:
    if inspect.iscoroutinefunction(build):
        raise Mistake("define the builder with `def`. Only its start function is async.")
    for pods, delay in ((3, 1), (0, 2), (5, 4), (0, 0.25), (23, 11.5)):
        plot = _count_pods(build, pods, delay)
    message = "in every failover, you reported the right count when the cache synced."
    return Feedback(True, message, plot)


def _count_pods(build: Answer, pods: int, delay: float) -> Plot:
    reports: list[tuple[float, Any]] = []
    with _failover(pods, {"pods": delay}) as (cluster, context):
        start = build(
            context.controllers, lambda count: reports.append((cluster.now - FAILOVER_AT, count))
        )
        if inspect.iscoroutine(start):
            start.close()
            raise Mistake("return the start function itself, without calling it.")
        if context.crew.tasks:
            raise Mistake(
                "your builder started a task or an informer, although a later builder could "
                "still fail. Leave all starting to the manager."
            )
        if not callable(start):
            raise Mistake(
                f"your builder returned {reprlib.repr(start)} instead of a start function."
            )
        requested = Pod in context.controllers.informers.informers
        start_informers(context)
        run_controllers(context, {"pod-counter": start})
        cluster.run_for(delay + 30)

    plottable = [(t, count) for t, count in reports if type(count) is int and abs(count) < 1000]
    series: Series = {
        "in the cache": [(0, 0), (delay, pods if requested else 0)],
        "reported": [(0, 0), *plottable[:1]],
    }
    caption = f"The cluster has {pods} pods, and listing them takes {delay} s."
    plot = Plot.lines(series, caption, x=X_TITLE, reference=("in the cluster", pods))
    if not requested:
        raise Mistake(
            "the manager did not start a pod informer, because none had been requested yet. "
            "Request it in the builder, not in the start function.",
            plot,
        )
    if len(reports) != 1:
        raise Mistake(
            f"the cache synced with {pods} pods after {delay} s, and you called `report` "
            f"{len(reports)} times. Call it once after the cache has synced, even if it is empty.",
            plot,
        )
    t, count = reports[0]
    if type(count) is not int:
        raise Mistake(f"`report` needs an int, but got {type(count).__name__}.", plot)
    if t < delay:
        mistake = "Wait for the cache to sync before you read it."
    elif count != pods:
        mistake = "Count the objects in the cache after it has synced."
    elif t > delay + TOLERANCE:
        mistake = "Wait for the informer's `synced` event instead of a fixed time."
    else:
        return plot
    raise Mistake(
        f"you reported {count} pods after {t:.1f} s, but the list of {pods} pods arrived after "
        f"{delay} s. {mistake}",
        plot,
    )


def check_wait_for_caches(wait: Answer) -> Feedback:
    if not inspect.iscoroutinefunction(wait):
        raise Mistake("define the function with `async def`, so that it can sleep.")
    # In the third case, each list arrives within the timeout of the one before it.
    for delays, timeout in (
        ((0.2, 2.1), 5),
        ((3.2, 1), 4),
        ((2, 4), 3),
        ((0.4, 2.7, 1.1), 6),
        ((0.6, 1.2, 0.3, 14, 0.9), 11.5),
        ((1, 6.3), 8),
    ):
        plot = _wait_during_failover(wait, delays, timeout)
    message = (
        "the workers started only after all caches had synced, so they created no duplicate "
        "pods. When a list was too slow, your function returned False on time."
    )
    return Feedback(True, message, plot)


def _wait_during_failover(wait: Answer, delays: tuple[float, ...], timeout: float) -> Plot:
    """The first delay is that of the ReplicaSet cache, and the last that of the pod cache."""
    polls = itertools.count()
    replica_set_delay, *other_delays, pod_delay = delays
    synced_at = max(delays)
    duration = synced_at + timeout

    def has_synced(cache: Cache[Any]) -> bool:
        if next(polls) > MAX_POLLS:  # a loop that never yields would hang the kernel
            raise RuntimeError(f"polled {MAX_POLLS:,} times; add `await clock.sleep(0.1)`")
        return cache.has_synced

    stalls = dict(zip(OTHER_CACHES, other_delays, strict=False))
    stalls |= {"replicasets": replica_set_delay, "pods": pod_delay}
    with _failover(3, stalls) as (cluster, context):
        shared, name = context.controllers, "replicaset-controller"
        clock = shared.clock
        controller = new_replica_set_controller(shared.client_for(name), shared.informers, clock)
        others = [shared.informers.informer(OTHER_CACHES[r]) for r in stalls if r in OTHER_CACHES]

        async def start() -> tuple[float, Any]:
            caches = [partial(has_synced, c) for c in (controller.sets, *others, controller.pods)]
            result = await wait(caches, clock, timeout)
            if result is True:
                reconcile = partial(sync_replica_set, controller)
                start_workers(controller.queue, reconcile, 1, clock=clock, controller=name)
            return round(cluster.now - FAILOVER_AT, 6), result  # drop floating-point noise

        start_informers(context)
        task = clock.spawn(start(), name=name)
        cluster.run_for(duration)
        returned = task.done()
        t, result = task.result() if returned else (duration, None)
        duplicates = pods_created(cluster, since=FAILOVER_AT)

    situation = (
        f"The {len(delays)} caches synced after {', '.join(map(str, delays[:-1]))} and "
        f"{pod_delay} s, and the timeout was {timeout} s."
    )
    series: Series = {
        "caches synced": [(at, count) for count, at in enumerate([0, *sorted(delays)])],
        "workers running": [(0, 0), (t, int(result is True))],
        "duplicate pods created": duplicates,
    }
    plot = Plot.lines(series, situation, x=X_TITLE, y="count")
    if not returned:
        mistake = "Call the `has_synced` functions again after each short sleep."
    elif not isinstance(result, bool):
        mistake = "Return True or False."
    elif result and t < synced_at:
        mistake = "Return True only when every function in `has_synced` returns True."
        if created := duplicates[-1][1]:
            mistake = (
                f"The controller started early and created {created} duplicate pods. {mistake}"
            )
    elif not result and t < timeout:
        mistake = "You gave up too early: the deadline is `timeout` seconds after the call."
    elif result and synced_at > timeout:
        mistake = "Return False at the deadline, and use one deadline for all caches."
    elif not result and synced_at < timeout:
        mistake = "Call the `has_synced` functions again after each short sleep."
    elif t > min(synced_at, timeout) + TOLERANCE:
        mistake = "That is more than 0.5 s late, so poll more often."
    else:
        return plot
    outcome = f"returned {reprlib.repr(result)}" if returned else "had not returned"
    raise Mistake(f"your function {outcome} after {t:.1f} s. {situation} {mistake}", plot)


EXERCISES = {"pod_counter": check_pod_counter, "wait_for_caches": check_wait_for_caches}
