"""Assertions that check the whole history of a simulation, not only its final state.

>>> cluster.apply(manifests)                                                # doctest: +SKIP
>>> assert_converges(cluster, within=60)
>>> cluster.set_image("deployment/web", {"web": "web:2"})
>>> assert_converges(cluster, within=60)
>>> assert_never_fewer(cluster, "deployment/web", 8)
>>> assert_never_more(cluster, "deployment/web", 13)

A failure message gives the time of the violation and the surrounding timeline. pytest's traceback
points to the calling line in your test.
"""

from __future__ import annotations

import math
import time
from collections.abc import Callable, Mapping
from inspect import iscoroutine
from typing import Any, TypeVar

from kcm_lite.sim._analysis.workloads import workload_outcomes
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.input.check import BadInput, Problem
from kcm_lite.sim.input.durations import stamp
from kcm_lite.sim.report.timeline import around, timeline
from kcm_lite.sim.scenario.expect import check_expect, evaluate
from kcm_lite.sim.scenario.run import has_converged
from kcm_lite.testing.podcounts import Count, pod_counts
from kcm_lite.testing.served import Served

_T = TypeVar("_T")

DONE = ("finished", "complete", "Complete", "deleted", "paused", "Suspended")
"""The workload states that count as converged."""

WATCH_LAG = 0.1
"""Seconds that the controllers need to observe a change, unless a fault delays them."""


def assert_converges(cluster: Cluster, within: float) -> float:
    """Run until every workload has reached its desired state and no pod is terminating.

    A Job must finish, so one that has failed counts, but a suspended one does not. If it sets
    ``ttlSecondsAfterFinished``, it must also have been deleted.

    Args:
        within: The time limit, in simulated seconds from now.

    Returns:
        The time taken to converge. Convergence is checked once per simulated second.

    Raises:
        AssertionError: The time limit was exceeded. The message lists the unfinished workloads and
            explains why they have not converged.
    """
    __tracebackhide__ = True
    start = cluster.now
    cluster.run_until(start + min(WATCH_LAG, within))  # let the controllers observe recent writes
    while not has_converged(cluster) and cluster.now < start + within:
        cluster.run_until(min(math.floor(cluster.now) + 1.0, start + within))
    if has_converged(cluster):
        return cluster.now - start
    found = [o for o in workload_outcomes(cluster, cluster.now) if o.state not in DONE]
    lines = [line for outcome in found for line in outcome.lines()]
    lines = lines or ["all workloads are finished, but pods are still terminating"]
    raise AssertionError("\n".join([f"not converged within {within:g} s", *lines]))


def assert_eventually(
    cluster: Cluster | Served, condition: Callable[[], _T], within: float = 60.0
) -> _T:
    """Wait until a function returns a true value, and return that value.

    Args:
        cluster: A simulated cluster, which runs in virtual time during the wait, or a served one.
        condition: Called ten times per second. An exception, such as for an object that does not
            exist yet, counts as false.
        within: The time limit in seconds, which are real seconds for a served cluster.

    Raises:
        AssertionError: The time limit was exceeded. The message gives the last result or error.
        RuntimeError: The server has stopped.
    """
    __tracebackhide__ = True
    if not callable(condition):
        raise TypeError("condition must be a function, such as lambda: widget_is_ready()")
    now = cluster.clock.time if isinstance(cluster, Cluster) else time.monotonic
    deadline = now() + within
    while True:
        cause: Exception | None = None
        try:
            result = condition()
        except Exception as error:
            cause, last = error, f"raised {type(error).__name__}: {error}"
        else:
            if iscoroutine(result):  # it would count as true
                result.close()
                raise TypeError("condition cannot be asynchronous; use a synchronous client")
            if result:
                return result
            last = f"returned {result!r}"
        if not now() < deadline:
            raise AssertionError(f"condition not met within {within:g} s; it {last}") from cause
        if isinstance(cluster, Cluster):
            cluster.run_for(0.1)
        elif cluster.process.poll() is None:
            time.sleep(0.1)
        else:
            raise RuntimeError("kcm-lite serve stopped before the condition was met") from cause


def assert_never_fewer(
    cluster: Cluster,
    ref: str,
    least: int,
    *,
    start: float | None = None,
    namespace: str = "",
) -> None:
    """Check that a workload's available pod count never fell below a minimum (``least``).

    ``minReadySeconds`` counts only for a Deployment. A CronJob has no pods, so name its Job.

    Args:
        ref: ``kind/name``, such as ``deployment/web``.
        start: The simulated time at which checking starts, in seconds. Defaults to the first time
            that ``least`` pods were available.
        namespace: Defaults to the cluster's namespace.

    Raises:
        AssertionError: The number of available pods fell below ``least`` or never reached it.
        LookupError: The workload never existed.
    """
    __tracebackhide__ = True
    counts = _counts_until_now(cluster, ref, namespace)
    if start is None:
        reached = [count.t for count in counts if count.available >= least]
        if not reached:
            most = max(count.available for count in counts)
            raise AssertionError(f"{ref}: never had {least} available pods, only {most}")
        start = reached[0]
    for count in _since(counts, start):
        if count.available < least:
            text = f"{ref}: {count.available} available pods, expected at least {least}"
            raise AssertionError(_with_timeline(cluster, text, count.t))


def assert_never_more(
    cluster: Cluster, ref: str, most: int, *, start: float = 0.0, namespace: str = ""
) -> None:
    """Check that a workload's pod count never exceeded a maximum (``most``).

    Terminating and finished pods are not counted. A CronJob has no pods, so name its Job.

    Args:
        ref: ``kind/name``, such as ``job/report``.
        start: The simulated time at which checking starts, in seconds.
        namespace: Defaults to the cluster's namespace.

    Raises:
        AssertionError: The number of pods exceeded ``most``.
        LookupError: The workload never existed.
    """
    __tracebackhide__ = True
    for count in _since(_counts_until_now(cluster, ref, namespace), start):
        if count.pods > most:
            text = f"{ref}: {count.pods} pods, expected at most {most}"
            raise AssertionError(_with_timeline(cluster, text, count.t))


def assert_expected(cluster: Cluster, *expectations: Mapping[str, Any]) -> None:
    """Check assertions written in the scenario format against the simulation so far.

    >>> assert_expected(cluster, {"event": {"reason": "FailedCreate"}, "count": 0})
    ... # doctest: +SKIP

    Args:
        expectations: The assertions. `kcm_lite.sim.scenario.expect` lists their keys.

    Raises:
        AssertionError: An assertion failed.
        BadInput: An assertion is malformed.
    """
    __tracebackhide__ = True
    problems: list[Problem] = []
    entries = [dict(entry) for entry in expectations]
    found = check_expect(entries, "expect", problems, namespace=cluster.namespace)
    if problems:
        raise BadInput(problems)
    for outcome in evaluate(found, cluster.trace, cluster.now):
        if not outcome.ok:
            text = f"expected {outcome.expectation.text}; found {outcome.found!r}"
            raise AssertionError(_with_timeline(cluster, text, outcome.t))


def _counts_until_now(cluster: Cluster, ref: str, namespace: str) -> list[Count]:
    return [count for count in pod_counts(cluster, ref, namespace) if count.t <= cluster.now]


def _since(counts: list[Count], start: float) -> list[Count]:
    """Return the count in effect at ``start``, followed by all later counts."""
    before = [count._replace(t=start) for count in counts if count.t <= start]
    return [*before[-1:], *(count for count in counts if count.t > start)]


def _with_timeline(cluster: Cluster, text: str, t: float) -> str:
    """Add the time and the surrounding timeline to a failure message."""
    lines = around(timeline(cluster.trace), t)
    return "\n".join([f"{text}, at {stamp(t)}", *(f"    {line}" for line in lines)])
