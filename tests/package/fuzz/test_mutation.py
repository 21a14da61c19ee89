"""A manifest with one changed field is accepted or rejected, and never causes an exception."""

import pytest

from kcm_lite.sim.kubelet import kubelet
from tests.package.fuzz.drivers import WRITES, serve, simulate
from tests.package.fuzz.mutants import REMOVE, TIMES, Mutant, groups, mutant, mutate
from tests.support.trials import trials

pytestmark = pytest.mark.slow

# Inputs that a longer search has found: the kind, the field and its value.
REGRESSIONS = [
    ("ConfigMap", "metadata.managedFields.0.fieldsV1.f:data", 1),
    ("ConfigMap", "data.a", "\ud83d"),
    ("CronJob", "status.lastScheduleTime", TIMES[1]),
    ("CustomResourceDefinition", "spec.names.kind", "\x00"),
    ("CustomResourceDefinition", "status", REMOVE),
    ("CustomResourceDefinition", "status.conditions.0", {}),
    ("HorizontalPodAutoscaler", "spec.behavior.scaleUp.tolerance", "1e400"),
    ("Ingress", "spec.rules.0", None),
    ("Node", "status.addresses.0", None),
    ("Pod", "spec.terminationGracePeriodSeconds", 999_999_999_999),
    ("Pod", "status.conditions.0.lastTransitionTime", TIMES[1]),
    ("Pod", "spec.containers.0.resources.limits", {"cpu": "1e400"}),
    ("StatefulSet", "spec.replicas", 2_000_000_000),
    ("Widget", "spec.ports.0", 2),
]


def check(changed, write):
    print(changed.description)
    serve(changed, write)
    assert simulate(changed) in (0, 2)


@pytest.mark.parametrize("seed", range(trials(20, full=200)))
def test_seeded_mutants(seed):
    check(mutant(seed), WRITES[seed % len(WRITES)])


@pytest.mark.parametrize(
    ("kind", "field", "value"), REGRESSIONS, ids=[f"{r[0]}.{r[1]}" for r in REGRESSIONS]
)
def test_regressions(kind, field, value):
    group, index = next((g, i) for g in groups() for i, m in enumerate(g) if m["kind"] == kind)
    path = [int(key) if key.isdigit() else key for key in field.split(".")]
    check(mutate(group, index, path, value), "create")


@pytest.mark.parametrize("group", groups(), ids=lambda group: group[0]["kind"])
def test_the_originals_are_valid(group):
    assert simulate(Mutant(group, group, 0, "")) == 0
    for index in range(len(group)):
        assert serve(Mutant(group, group, index, ""), "create") == 201


def test_an_exception_that_the_server_survives_is_noticed(monkeypatch):
    monkeypatch.setattr(kubelet, "demands_of", lambda spec: 1 / 0)
    with pytest.raises(ZeroDivisionError):
        serve(Mutant(groups()[0], groups()[0], 0, ""), "create")
