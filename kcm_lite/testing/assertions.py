"""Assertions that check the whole history of a simulation, not only its final state.

>>> cluster.apply(manifests)                                                # doctest: +SKIP
>>> assert_converges(cluster, within=60)
>>> cluster.set_image("deployment/web", {"web": "web:2"})
>>> assert_converges(cluster, within=60)
>>> assert_never_fewer(cluster, "deployment/web", 8)
>>> assert_never_more(cluster, "deployment/web", 13)

A failure message gives the time of the violation and the surrounding timeline. pytest's traceback
points to the calling line in your test. An assertion that passes without evidence gets a note,
which is a record of the logger ``kcm_lite.sim``, and appears in pytest's summary.
"""

import math
import re
import time
from collections.abc import Callable, Mapping
from inspect import iscoroutine
from typing import Any

from kcm_lite.api.apps import DaemonSet
from kcm_lite.api.scheme import resource_of
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.engine.lookup import is_custom
from kcm_lite.sim.input.check import BadInput, Problem
from kcm_lite.sim.input.durations import stamp
from kcm_lite.sim.input.fields import COMPARISONS
from kcm_lite.sim.input.notes import log_note
from kcm_lite.sim.manifests.kinds import custom_kinds
from kcm_lite.sim.report.timeline import around, timeline
from kcm_lite.sim.scenario.evidence.notes import assertion_notes
from kcm_lite.sim.scenario.evidence.outcomes import outcomes_of
from kcm_lite.sim.scenario.expect import check_expect
from kcm_lite.sim.scenario.parse import expected_too_late
from kcm_lite.sim.scenario.placeholders import substituted
from kcm_lite.sim.waiting.wait import trusted_from
from kcm_lite.testing.convergence import (
    convergence_failures,
    convergence_notes,
    is_converged,
    why_not_converged,
)
from kcm_lite.testing.podcounts import Count, pod_counts
from kcm_lite.testing.served import Served
from kcm_lite.util.values import plain_arguments

WATCH_LAG = 0.1
"""Seconds that the controllers need to observe a change, unless a fault delays them."""


@plain_arguments
def assert_converges(cluster: Cluster, within: float) -> float:
    """Run until every workload has reached its desired state and no pod is terminating.

    A workload has reached it when `Cluster.wait` would return. A Job must also have been deleted if
    it sets ``ttlSecondsAfterFinished``. If a Job is meant to fail, wait for that and delete it
    before it expires. A pod that belongs to no built-in workload passes with a note if it is
    Pending or unready, unless a mistake in its spec keeps it from ever starting.

    Args:
        within: The time limit, in simulated seconds from now.

    Returns:
        The time taken to converge. Convergence is checked once per simulated second.

    Raises:
        AssertionError: The time limit was exceeded, a Job has failed, or a pod outside a Job can
            never start, is in a crash loop or is going to exit with a nonzero status. Of a
            CronJob's Jobs, only the last counts. The message lists the workloads and the causes.
    """
    __tracebackhide__ = True
    start = cluster.now
    end = round(start + within, 9)  # the clock counts nanoseconds
    cluster.run_until(start + min(WATCH_LAG, within))  # let the controllers observe recent writes
    for daemon_set in cluster.objects(DaemonSet, namespace=""):  # a new node is no new generation
        target = resource_of(daemon_set), daemon_set.metadata.namespace, daemon_set.metadata.name
        cluster.run_until(max(cluster.now, min(trusted_from(cluster, target), end)))
    while not is_converged(cluster):
        if not cluster.now < end:
            lines = why_not_converged(cluster)
            raise AssertionError("\n".join([f"not converged within {within:g} s", *lines]))
        cluster.run_until(min(math.floor(cluster.now) + 1.0, end))
    if failures := list(convergence_failures(cluster)):
        raise AssertionError("\n".join(["converged, but with failures", *failures]))
    for note in convergence_notes(cluster):
        log_note(f"assert_converges: {note}")
    return cluster.now - start


@plain_arguments
def assert_eventually[T](
    cluster: Cluster | Served, condition: Callable[[], T], within: float = 60.0
) -> T:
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


@plain_arguments
def assert_never_fewer(
    cluster: Cluster,
    ref: str,
    least: int,
    *,
    start: float | None = None,
    namespace: str = "",
) -> None:
    """Check that a workload's available pod count never fell below a minimum (``least``).

    `pod_counts` says which pods count.

    Args:
        ref: ``kind/name``, such as ``deployment/web``.
        start: The simulated time at which checking starts, in seconds. Defaults to the first time
            that ``least`` pods were available.
        namespace: Defaults to the cluster's namespace.

    Raises:
        AssertionError: The number of available pods fell below ``least`` or never reached it.
        LookupError: The workload never existed.
        ValueError: Its kind has no pods, or ``start`` is in the future.
    """
    __tracebackhide__ = True
    _check_start(cluster, start)
    counts = pod_counts(cluster, ref, namespace)
    if shortage := _first_shortage(counts, least, start):
        text = f"{ref}: {shortage.available} available pods, expected at least {least}"
        if start is None and all(count.available < least for count in counts):
            raise AssertionError(
                f"{ref}: never had {least} available pods, only {shortage.available}"
            )
        raise AssertionError(_with_timeline(cluster, text, shortage.t))


def _first_shortage(counts: list[Count], least: int, start: float | None) -> Count | None:
    """Return the first count below a minimum, or the highest if none has reached the minimum."""
    if start is None:
        reached = [count.t for count in counts if count.available >= least]
        if not reached:
            return max(counts, key=lambda count: count.available)
        start = reached[0]
    return next((count for count in _since(counts, start) if count.available < least), None)


@plain_arguments
def assert_never_more(
    cluster: Cluster, ref: str, most: int, *, start: float = 0.0, namespace: str = ""
) -> None:
    """Check that a workload's pod count never exceeded a maximum (``most``).

    Terminating and finished pods are not counted. `pod_counts` says which others are.

    Args:
        ref: ``kind/name``, such as ``job/report``.
        start: The simulated time at which checking starts, in seconds.
        namespace: Defaults to the cluster's namespace.

    Raises:
        AssertionError: The number of pods exceeded ``most``.
        LookupError: The workload never existed.
        ValueError: Its kind has no pods, or ``start`` is in the future.
    """
    __tracebackhide__ = True
    _check_start(cluster, start)
    counts = pod_counts(cluster, ref, namespace)
    for count in _since(counts, start):
        if count.pods > most:
            text = f"{ref}: {count.pods} pods, expected at most {most}"
            raise AssertionError(_with_timeline(cluster, text, count.t))
    # With a maximum of 0, having no pods is the point, unless they merely lack an owner reference.
    expects_pods = most > 0 or is_custom(cluster.locate(ref)[0])
    if expects_pods and not any(count.pods for count in counts):
        log_note(
            f"assert_never_more: {ref} has never owned a pod, so nothing was counted; "
            "to require pods, add assert_never_fewer"
        )


@plain_arguments
def assert_expected(cluster: Cluster, *expectations: Mapping[str, Any]) -> None:
    """Check assertions written in the scenario format against the simulation so far.

    >>> assert_expected(cluster, {"event": {"reason": "FailedCreate"}, "count": 0})
    ... # doctest: +SKIP

    Args:
        expectations: The assertions. `kcm_lite.sim.scenario.expect` lists their keys.

    Raises:
        AssertionError: An assertion failed.
        BadInput: An assertion is malformed, or its time is in the future.
    """
    __tracebackhide__ = True
    problems: list[Problem] = []
    entries = [_with_placeholders_replaced(entry, cluster.namespace) for entry in expectations]
    with custom_kinds([], cluster.server.kinds.own):
        found = check_expect(entries, "expect", problems, namespace=cluster.namespace)
    if problems := problems or expected_too_late(found, cluster.now):
        raise BadInput(problems)
    outcomes = outcomes_of(cluster, found)
    for outcome in outcomes:
        if not outcome.ok:
            text = f"expected {outcome.expectation.text}; found {outcome.found!r}"
            lines = [_with_timeline(cluster, text, outcome.t)]
            lines += [note for _, note in assertion_notes(cluster, [outcome])]
            raise AssertionError("\n".join(lines))
    for expectation, note in assertion_notes(cluster, outcomes):
        log_note(f"assert_expected({expectation.text}): {note}")
    if not expectations:
        log_note("assert_expected: nothing was checked; pass at least one assertion")


def _with_placeholders_replaced(entry: Mapping[str, Any], namespace: str) -> dict[str, Any]:
    replaced = dict(entry)
    for key, value in replaced.items():
        # A value to compare can be a shell command that has a variable of the same name.
        if key not in COMPARISONS or re.fullmatch(r"\$(NS|NODE\d+)", str(value)):
            replaced[key] = substituted(value, namespace)
    return replaced


def _check_start(cluster: Cluster, start: float | None) -> None:
    __tracebackhide__ = True
    if start is not None and not start <= cluster.now:
        raise ValueError(
            f"start={start:g} is in the future, because the cluster has run for {cluster.now:g} s; "
            "run it first, or pass an earlier time"
        )


def _since(counts: list[Count], start: float) -> list[Count]:
    """Return the count in effect at ``start``, followed by all later counts."""
    before = [count._replace(t=start) for count in counts if count.t <= start]
    return [*before[-1:], *(count for count in counts if count.t > start)]


def _with_timeline(cluster: Cluster, text: str, t: float) -> str:
    """Add the time and the surrounding timeline to a failure message."""
    lines = around(timeline(cluster.trace), t)
    return "\n".join([f"{text}, at {stamp(t)}", *(f"    {line}" for line in lines)])
