"""The Deployment exercises accept correct answers and explain typical mistakes."""

import pytest

from kcm_lite.controllers.deployment import limits, rolling, templates
from kcm_lite.notebook.answers import evaluate

pytestmark = pytest.mark.slow


def canary(new, allowed):
    if new.spec.replicas == 0:
        return 1 if allowed else 0
    return allowed if new.status.available_replicas else new.spec.replicas


def canary_that_counts_ready_pods(new, allowed):
    return allowed if new.status.ready_replicas else canary(new, allowed)


def canary_that_scales_down(new, allowed):
    return allowed if new.status.available_replicas else min(allowed, 1)


def is_false(d, condition):
    return any(c.type == condition and c.status == "False" for c in d.status.conditions)


def rollback(d):
    return d.metadata.generation == d.status.observed_generation and is_false(d, "Progressing")


def image(d):
    return d.spec.template.spec.containers[0].image


def replica_counts(feedback):
    return {line["name"]: line["y"] for line in feedback.plot.figure["data"]}


def final_replicas(feedback):
    return {name: values[-1] for name, values in replica_counts(feedback).items()}


def test_a_correct_canary_completes_the_rollout():
    feedback = evaluate("deployment.canary", canary)
    assert feedback.passed, feedback.message
    assert final_replicas(feedback) == {"web:v1": 0, "web:v2": 10}
    assert next(n for n in replica_counts(feedback)["web:v2"] if n) == 1


def test_a_correct_rollback_restores_the_old_image():
    feedback = evaluate("deployment.rollback", rollback)
    assert feedback.passed, feedback.message
    assert final_replicas(feedback) == {"web:v1": 10, "web:broken": 0}


@pytest.mark.parametrize(
    ("function", "explanation"),
    [
        (lambda new, allowed: allowed, "Wait for an available pod"),
        (lambda new, allowed: 0, "cannot start"),
        (lambda new, allowed: min(allowed, 1), "use all of `allowed`"),
        (lambda new, allowed: allowed if new.status.available_replicas else 1, "allowed=0"),
        (canary_that_counts_ready_pods, "ready, but it is not available"),
        (canary_that_scales_down, "scales the new ReplicaSet down"),
        (lambda new, allowed: 1 - new.spec.replicas, "scales the new ReplicaSet down"),
        (lambda new, allowed: min(canary(new, allowed), 10), "use all of `allowed`"),
        (lambda new, allowed: 1 if "broken" in image(new) else allowed, "Wait for an available"),
        (lambda new, allowed: 10**12, "Never exceed"),
        (lambda new, allowed: None, "returned None"),
        (lambda new, allowed: -1, "non-negative integer"),
        (lambda new, allowed: 1.0, "non-negative integer"),
    ],
)
def test_canary_mistakes_are_explained(function, explanation):
    feedback = evaluate("deployment.canary", function)
    assert not feedback.passed
    assert explanation in feedback.message
    assert feedback.plot is not None


@pytest.mark.parametrize(
    ("function", "explanation"),
    [
        (lambda d: True, "rolled back after 0 s"),
        (lambda d: False, "did not roll back"),
        (lambda d: None, "Return True or False"),
        (lambda d: d.status.unavailable_replicas > 0, "slow but healthy"),
        (lambda d: is_false(d, "Available"), "Available=False"),
        (lambda d: is_false(d, "Progressing"), "observedGeneration was"),
        (lambda d: "broken" in image(d) and is_false(d, "Progressing"), "did not roll back"),
        (lambda d: image(d) != "web:v2" and is_false(d, "Progressing"), "observedGeneration was"),
        (lambda d: d.metadata.generation <= 2 and rollback(d), "a second failed rollout"),
        (lambda d: rollback(d) and not is_false(d, "Available"), "4 s deadline"),
    ],
)
def test_rollback_mistakes_are_explained(function, explanation):
    feedback = evaluate("deployment.rollback", function)
    assert not feedback.passed
    assert explanation in feedback.message
    assert feedback.plot is not None


def test_an_exception_is_reported_and_the_controller_is_restored():
    feedback = evaluate("deployment.canary", lambda new, allowed: new.replicas)
    assert not feedback.passed
    assert "AttributeError" in feedback.message
    assert rolling.new_rs_new_replicas is limits.new_rs_new_replicas
    assert templates.new_rs_new_replicas is limits.new_rs_new_replicas
