"""Evaluate assertions, and fail those about pods that the run does not know.

``{pods: {labels: {app: wbe}, ready: false}, count: 0}`` holds however many pods of ``web`` are
unready. Without ``ready``, it says that no such pod exists, which its author may well mean.
"""

from collections.abc import Iterable

from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.scenario.evidence.effects import missing_effects
from kcm_lite.sim.scenario.evidence.filters import Vocabulary
from kcm_lite.sim.scenario.expect import Expectation, Outcome, evaluate
from kcm_lite.sim.scenario.parse import Scenario

_REMEDY = "to assert that there are no such pods, use count: 0 without phase, ready or deleting"


def scenario_outcomes(cluster: Cluster, scenario: Scenario) -> tuple[Outcome, ...]:
    """Return the outcomes of a scenario's assertions, and of its steps that had no effect."""
    return *outcomes_of(cluster, scenario.expect), *missing_effects(cluster, scenario)


def outcomes_of(cluster: Cluster, expectations: Iterable[Expectation]) -> tuple[Outcome, ...]:
    """Return the outcome of each assertion in the run so far."""
    vocabulary = Vocabulary(cluster, ())
    outcomes = evaluate(expectations, cluster.trace, cluster.now)
    return tuple(_with_known_names(vocabulary, outcome) for outcome in outcomes)


def _with_known_names(vocabulary: Vocabulary, outcome: Outcome) -> Outcome:
    expectation = outcome.expectation
    if outcome.ok and not outcome.found and expects_pods(expectation):
        for _, text in vocabulary.doubts("pods", expectation._terms["pods"], outcome.t):
            return Outcome(expectation, False, outcome.t, f"{text}; {_REMEDY}")
    return outcome


def expects_pods(expectation: Expectation) -> bool:
    """Return whether an assertion limits some pods, as opposed to saying that there are none."""
    if "pods" not in expectation._terms:
        return False
    has_state = {"phase", "ready", "deleting"} & expectation._terms["pods"].keys()
    return bool(has_state) or expectation.test(1)
