"""Check that an assertion about a field has passed on a value that was measured.

A missing number counts as 0, because the API omits zeros. ``status.failed equals 0`` is therefore
also true before a Job has a status, and after it has been deleted. The assertion has evidence only
if it holds for a version of the object that was current in its interval, and whose status was up to
date. Likewise, ``limits.cpu atMost 1`` is true without a limit, so the field must be one that the
run has set, or one whose absence has a meaning.
"""

import math
from bisect import bisect_left, bisect_right
from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Any, NamedTuple

from kcm_lite.api.codec.fieldcheck import type_at
from kcm_lite.api.codec.scalars import DecodeError
from kcm_lite.api.codec.serial import encode
from kcm_lite.api.core import Pod
from kcm_lite.api.objects.conditions import is_ready
from kcm_lite.reconcile.podutil import is_pod_active
from kcm_lite.sim.input.check import nearest
from kcm_lite.sim.input.fields import Step, steps_of, walk
from kcm_lite.sim.manifests.workloadkinds import LONG_RUNNING
from kcm_lite.sim.report.history import accepted_writes
from kcm_lite.sim.report.podhistory import PodHistory
from kcm_lite.sim.report.status import CONDITIONS, is_observed, reported_ready
from kcm_lite.sim.report.verdicts import verdict_of
from kcm_lite.sim.report.wording import counted
from kcm_lite.sim.scenario.expect import Expectation
from kcm_lite.trace import Trace
from kcm_lite.util.spelling import misspelling_of

USUAL_LAG = 1.0
"""A status that is corrected within these seconds is no sign of a controller that has stopped."""


class Version(NamedTuple):
    """An object's state from ``start`` until just before ``end``."""

    start: float
    end: float
    obj: Any


def versions_of(trace: Trace, expectation: Expectation) -> list[Version]:
    """Return the states of an assertion's object, without the periods in which it was absent."""
    assert expectation.key is not None
    kind, namespace, name = expectation.key
    versions: list[Version] = []
    for write, obj in accepted_writes(trace, name=name):
        if (kind, namespace) != (obj.KIND, obj.metadata.namespace):
            continue
        if versions and versions[-1].end == math.inf:
            versions[-1] = versions[-1]._replace(end=write.t)
        if write.new is not None:
            versions.append(Version(write.t, math.inf, obj))
    return versions


def unmeasured(
    expectation: Expectation, versions: Sequence[Version], start: float, end: float
) -> str:
    """Say why no measured value of a field satisfies an assertion in an interval, if none does."""
    steps = steps_of(expectation._terms["path"], "", [])
    # An assertion about the whole status or its generation asks whether it is up to date.
    reads_status = steps[:1] == ["status"] and steps[1:] not in ([], ["observedGeneration"])
    doubt = "it held only while the object did not exist; check a time at which it exists"
    for version in reversed(versions):
        is_in_interval = version.start <= end and max(version.start, start) < version.end
        if not is_in_interval or not expectation.test(expectation.look(version.obj)):
            continue
        if not reads_status or _has_current_status(version.obj):
            return _unset(expectation._terms, steps, versions)
        doubt = "it held only before the controller had updated the status; check a later time"
    return doubt


def _has_current_status(obj: Any) -> bool:
    if verdict_of(obj) is None:  # an empty status is normal for a Service or a new CronJob
        return is_observed(obj)
    return is_observed(obj) and obj.status != type(obj.status)()


def _unset(terms: Mapping[str, Any], steps: list[Step], versions: Sequence[Version]) -> str:
    """Say if a field was never set, unless that is how the API expresses a value."""
    documents = []
    for version in reversed(versions):
        documents.append(encode(version.obj))
        if walk(documents[-1], steps) is not None:
            return ""
    depth = 0  # of the first step that no version has
    while any(walk(document, steps[: depth + 1]) is not None for document in documents):
        depth += 1
    obj = versions[-1].obj
    if depth <= 2 and obj.KIND in CONDITIONS and (condition := _condition_type(steps)):
        known = CONDITIONS[obj.KIND].split()
        if condition in known:  # many are absent until they are true
            return ""
        return f'a {obj.KIND} has no condition "{condition}"{nearest(condition, known)}'
    missing = steps[depth]
    word = missing[1] if isinstance(missing, tuple) else str(missing)
    choices: set[str] = set()
    for document in documents:
        choices.update(_choices(walk(document, steps[:depth]), missing))
    if _is_declared(obj, steps, depth):
        # An omitted counter is 0, but an omitted limit, such as a deadline, is infinite.
        is_meant = "atMost" not in terms or steps[0] == "status"
    else:
        # Asserting that a label is absent is ordinary, but a container's field needs a container.
        is_in_containers = depth > 0 and "container" in str(steps[depth - 1]).lower()
        lacks_container = is_in_containers and depth < len(steps) - 1
        is_typo = bool(misspelling_of(word, choices))
        is_meant = terms.get("exists") is False and not lacks_container and not is_typo
    if is_meant:
        return ""
    hint = nearest(word, sorted(choices))
    return f"{terms['path']} was never set{hint}; to require it, also assert exists: true"


def _condition_type(steps: list[Step]) -> str:
    """Return ``Ready`` for a path that starts with ``status.conditions[type=Ready]``."""
    match steps:
        case ["status", "conditions", ("type", str(name)), *_]:
            return name
    return ""


def _choices(parent: Any, step: Step) -> list[str]:
    """Return what a step of a path could have selected instead."""
    if isinstance(step, tuple) and isinstance(parent, list):
        return [str(item[step[0]]) for item in parent if isinstance(item, dict) and step[0] in item]
    return list(parent) if isinstance(parent, Mapping) else []


def _is_declared(obj: Any, steps: list[Step], depth: int) -> bool:
    """Return whether the schema names each step from ``depth`` on, so that none is misspelled."""
    for index in range(depth, len(steps)):
        try:
            parent = type_at(obj.API_VERSION, obj.KIND, steps[:index])
        except DecodeError:
            return False
        if parent in ("any", "object") or parent.startswith(("{}", "[]")):
            return False
    return True


class ReadyPods:
    """The ready pods of a run until ``end``, which are read once for all of its assertions."""

    def __init__(self, trace: Trace, end: float) -> None:
        self._trace, self._end = trace, end

    @cached_property
    def _history(self) -> PodHistory:
        return PodHistory(self._trace, self._end, min_ready=False)

    @cached_property
    def _changes(self) -> list[float]:
        """The times of the writes to pods that were ready."""
        return [
            write.t
            for write, _ in accepted_writes(self._trace, resource="pods")
            if isinstance(write.old, Pod) and is_pod_active(write.old) and is_ready(write.old)
        ]

    def have_changed(self, start: float, end: float) -> bool:
        """Return whether a pod can have been lost in an interval, without the cost of counting."""
        return bisect_left(self._changes, start) < bisect_right(self._changes, end)

    def count(self, owner: str, t: float) -> int:
        """Return how many ready pods the object with a UID had at a time."""
        totals = self._history.totals({owner: 0.0})
        return [available for since, _, _, available in totals if since <= t][-1]


def contradicted_status(
    pods: ReadyPods, versions: Sequence[Version], times: Sequence[float]
) -> str:
    """Say if a workload's status had more ready pods than the workload, at each of some times."""
    text = ""
    for t in times:
        version = next((v for v in versions if v.start <= t < v.end), None)
        if version is None or not isinstance(version.obj, LONG_RUNNING):
            return ""
        if version.end - t < USUAL_LAG or not pods.have_changed(version.start, t):
            return ""
        ready = pods.count(version.obj.metadata.uid, t)
        reported = reported_ready(version.obj)
        if ready >= reported:
            return ""
        text = (
            f"the status was out of date, with {counted(reported, 'ready pod')} instead of "
            f"{ready}; to count the pods themselves, use pods"
        )
    return text
