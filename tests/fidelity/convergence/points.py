"""A fault after one write of the manager, and whether the run came out as without it."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from kcm_lite.sim.checks.endstate import differences
from tests.fidelity.convergence.explained import explained_by
from tests.fidelity.convergence.library import Sample
from tests.fidelity.convergence.runs import Ending, run_forked, run_to_end
from tests.support.faults import read_fault

KINDS: Mapping[str, tuple[str, Sequence[Mapping[str, Any]]]] = {
    "crash": (
        "the manager is killed and restarts one second later",
        [{"fault": "crashManager", "restartAfter": 1}],
    ),
    "stale": (
        "the manager is killed and restarts, and for ten seconds it reads from an API server "
        "replica that is frozen at the state from five seconds before the crash",
        [
            {"fault": "crashManager", "restartAfter": 1},
            {"fault": "staleCache", "behind": 5, "for": 10},
        ],
    ),
    "drop": (
        "all watches are dropped and their resource versions expire; the API server accepts new "
        "watches after half a second",
        [{"fault": "dropWatch", "expired": True, "for": 0.5}],
    ),
}
"""The faults: what happens, and the entries of ``faults`` without their moment."""

DEFAULT_KINDS = ("crash", "drop")
"""The faults that can affect a default 1.36 cluster, and that the book's table counts.

``stale`` needs an API server that rejects streaming lists. Since 1.34, an informer starts with a
streaming list without a ``resourceVersion``, which waits until the watch cache has caught up with
etcd. A lagging replica then only delays the restart.
"""

MOST_POINTS = 400
"""The default limit for a scenario and a fault, because the cost is quadratic in its writes."""


def faults_after(kind: str, k: int) -> list[dict[str, Any]]:
    """Return the entries of ``faults`` for a fault after the k-th write."""
    return [{**entry, "afterWrite": k} for entry in KINDS[kind][1]]


@dataclass(frozen=True)
class Failure:
    """Something that did not come out as it should.

    Attributes:
        what: ``end`` (another end state), ``stay`` (it does not last), ``error``, or the name of
            a promise.
        text: In words.
        explained: The name of the rule that explains it; empty: none does.
    """

    what: str
    text: str
    explained: str = ""


@dataclass(frozen=True)
class Point:
    """A run with a fault after the k-th write."""

    sample: str
    kind: str
    k: int
    failures: tuple[Failure, ...] = ()
    moved: tuple[tuple[str, float], ...] = ()

    @property
    def failed(self) -> bool:
        """Whether something is not explained."""
        return any(not f.explained for f in self.failures)


def check_points(sample: Sample, kind: str, ks: Iterable[int]) -> list[Point]:
    """Run a sample with a fault after each of these writes, and judge the runs."""
    faults = [read_fault(entry) for entry in KINDS[kind][1]]
    expected, endings = run_forked(sample.scenario(), faults, ks)
    points = []
    for k, ending in endings.items():
        if any(problems(expected, ending)):  # finding the cause needs the trace
            ending = run_to_end(sample.scenario(faults_after(kind, k)))
        points.append(judged(sample, kind, k, expected, ending))
    return points


def check_point(sample: Sample, kind: str, k: int) -> Point:
    """Run a sample with a fault after the k-th write, as its scenario file says, and judge it."""
    expected = run_to_end(sample.scenario())
    ending = run_to_end(sample.scenario(faults_after(kind, k)))
    return judged(sample, kind, k, expected, ending)


def judged(sample: Sample, kind: str, k: int, expected: Ending, ending: Ending) -> Point:
    """Compare a run with the one without fault."""
    failures = [
        Failure(what, text, explained_by(kind, what, text, ending.trace))
        for what, text in problems(expected, ending)
    ]
    return Point(sample.id, kind, k, tuple(failures), ending.moved)


def problems(expected: Ending, ending: Ending) -> Iterable[tuple[str, str]]:
    """Yield what is wrong with an ending: what it is about, and in words."""
    if ending.error:
        yield "error", ending.error
        return
    for text in differences(expected.state, ending.state):
        yield "end", text
    for text in differences(ending.state, ending.later):
        yield "stay", text
    for violation in ending.broken:
        yield violation.rule, str(violation)


def spread(n: int, most: int | None) -> list[int]:
    """Return the numbers from 1 to n, or ``most`` of them, evenly spread with both ends."""
    if most is None or n <= most:
        return list(range(1, n + 1))
    if most == 1:
        return [1]
    return sorted({1 + round(i * (n - 1) / (most - 1)) for i in range(most)})
