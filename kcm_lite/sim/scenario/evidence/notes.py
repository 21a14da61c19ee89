"""The notes about the assertions that have passed.

An assertion has evidence if its subject existed, its time has come and its value was measured.
"""

from collections.abc import Collection, Iterable, Iterator
from math import inf

import msgspec

from kcm_lite.api.core import Pod
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.input.durations import stamp
from kcm_lite.sim.report.history import accepted_writes
from kcm_lite.sim.scenario.evidence.fields import contradicted_status, unmeasured, versions_of
from kcm_lite.sim.scenario.evidence.filters import Vocabulary
from kcm_lite.sim.scenario.evidence.outcomes import expects_pods
from kcm_lite.sim.scenario.expect import OBJECT, Expectation, Outcome, evaluate
from kcm_lite.trace import Refusal


def assertion_notes(
    cluster: Cluster, outcomes: Iterable[Outcome], actions: Collection[str] = ()
) -> Iterator[tuple[Expectation, str]]:
    """Yield each assertion that has passed without evidence, and a line that says why.

    Args:
        actions: The names of the scenario's actions that were performed.
    """
    vocabulary = Vocabulary(cluster, actions)
    for outcome in outcomes:
        expectation = outcome.expectation
        for key, text in _doubts(vocabulary, outcome):
            if text:
                yield expectation, f"{expectation.where}.{key}: {text}"


def _doubts(vocabulary: Vocabulary, outcome: Outcome) -> Iterator[tuple[str, str]]:
    """Yield the keys that were checked, each with its doubt or an empty string."""
    expectation = outcome.expectation
    now = vocabulary.cluster.now
    if expectation.mode == "always" and now < expectation.end < inf and outcome.ok:
        yield (
            "always",
            (
                f"the interval ends at {stamp(expectation.end)}, but the assertion was checked "
                f"only until the run ended at {stamp(now)}"
            ),
        )
    if not expectation._terms:  # the program has built it, instead of parsing it
        return
    start = min(expectation.start, now)
    end = min(expectation.end, now)
    if expectation.subject != OBJECT:
        yield from _count_doubts(vocabulary, outcome, end)
    elif outcome.ok:
        yield from _object_doubts(vocabulary, outcome, start, end)
    if expectation.mode == "within" and outcome.ok and not outcome.found:
        yield "within", _before_any_match(vocabulary.cluster, outcome)


def _before_any_match(cluster: Cluster, outcome: Outcome) -> str:
    """Say if an assertion that something is absent held only before that first appeared."""
    expectation = outcome.expectation
    if expectation.compares:  # a field has its own rule, which knows about statuses
        return ""
    any_match = msgspec.structs.replace(expectation, start=0.0, test=bool)
    (first,) = evaluate([any_match], cluster.trace, cluster.now)
    if not first.ok or first.t <= outcome.t:
        return ""
    afterward = msgspec.structs.replace(expectation, start=first.t)
    if evaluate([afterward], cluster.trace, cluster.now)[0].ok:
        return ""
    return (
        f"it held only before the first match, at {stamp(first.t)}; "
        "start the interval later, or use at or always"
    )


def _object_doubts(
    vocabulary: Vocabulary, outcome: Outcome, start: float, end: float
) -> Iterator[tuple[str, str]]:
    expectation = outcome.expectation
    assert expectation.key is not None
    trace = vocabulary.cluster.trace
    versions = versions_of(trace, expectation)
    if not versions:
        yield "object", vocabulary.unknown_object(expectation.key)
    elif expectation.compares:
        yield "path", unmeasured(expectation, versions, start, end)
    elif outcome.found == "complete":
        yield "verdict", contradicted_status(vocabulary.ready_pods, versions, (outcome.t, end))


def _count_doubts(
    vocabulary: Vocabulary, outcome: Outcome, end: float
) -> Iterator[tuple[str, str]]:
    expectation = outcome.expectation
    subject = expectation.subject
    terms = expectation._terms[subject]
    cluster = vocabulary.cluster
    if outcome.found:
        if outcome.ok and subject == "pods" and terms.get("ready") and "deleting" not in terms:
            yield subject, _terminating_pods(cluster, outcome, end)
        return
    # An unknown name also explains a failure.
    if unknown := list(vocabulary.doubts(subject, terms, end)):
        yield from ((f"{subject}.{key}", text) for key, text in unknown)
    elif subject == "refused" and not vocabulary.actions and not any(cluster.trace.of(Refusal)):
        yield subject, "it counts a scenario's actions, and the run had none; use writes with code"
    elif outcome.ok and expects_pods(expectation):
        has_had_pods = any(isinstance(obj, Pod) for obj in vocabulary.objects)
        if not has_had_pods:
            yield subject, "the run had no pods; to require some, add an assertion with atLeast"


def _terminating_pods(cluster: Cluster, passed: Outcome, end: float) -> str:
    """Say if an assertion needs the pods that are ready, but unavailable because they terminate."""
    expectation = passed.expectation
    interval = (expectation.start, end) if expectation.mode == "always" else (passed.t, passed.t)
    if not _has_terminating_pods(cluster, *interval):
        return ""

    def is_available(pod: Pod) -> bool:
        return pod.metadata.deletion_timestamp is None and bool(expectation.look(pod))

    strict = msgspec.structs.replace(expectation, look=is_available)
    (outcome,) = evaluate([strict], cluster.trace, cluster.now)
    # An interval often ends with the action that deletes a pod.
    if outcome.ok or (expectation.mode == "always" and outcome.t == expectation.end):
        return ""
    return "it holds only because terminating pods count as ready; add deleting: false"


def _has_terminating_pods(cluster: Cluster, start: float, end: float) -> bool:
    """Return whether a pod was terminating in an interval, without the cost of an evaluation."""
    terminating = set()
    for write, pod in accepted_writes(cluster.trace, resource="pods"):
        if write.t > end:
            break
        if write.new is None and write.t <= start:
            terminating.discard(pod.metadata.uid)
        elif pod.metadata.deletion_timestamp is not None:
            if write.t > start:
                return True
            terminating.add(pod.metadata.uid)
    return bool(terminating)
