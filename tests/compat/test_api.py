"""Released names for kinds and fields."""

from types import SimpleNamespace

import pytest
from kcm_lite.api.strategy import strategy
from kcm_lite.api.validation.autoscaler import validate_autoscaler
from kcm_lite.api.validation.statefulset import validate_stateful_set
from kcm_lite.serve.kinds import ServedKinds
from kcm_lite.serve.versions import as_asked, to_kept

from kcm_lite import Cluster
from kcm_lite.api import carried, catalog, partdefaults, plaindefaults, served
from kcm_lite.api.apps import StatefulSet, StatefulSetSpec, StatefulSetUpdateStrategy
from kcm_lite.api.autoscaling import HorizontalPodAutoscaler, HorizontalPodAutoscalerSpec
from kcm_lite.api.core import ConfigMap, Container
from kcm_lite.api.errors import Cause


def test_tables():
    assert catalog.catalog()["apps/v1", "deployments"].short_names == ("deploy",)
    assert served.SERVED["batch/v1"] == ("CronJob", "Job")
    assert served.REMOVED["extensions/v1beta1"]["1.22"] == ("Ingress",)
    assert carried.CARRIED[Container] & {"name", "tty"} == {"tty"}
    assert "core.v1.Probe" in partdefaults.DEFAULTS
    assert "Secret" in plaindefaults.DEFAULTS


def test_lookup_and_conversion():
    version = "events.k8s.io/v1"
    kinds = ServedKinds(SimpleNamespace(server=Cluster().server))
    place = SimpleNamespace(resource=kinds.at(version, "events"), api_version=version)
    stored = to_kept(place, {"apiVersion": version, "kind": "Event", "note": "hello"})
    assert stored["message"] == as_asked(place, stored)["note"] == "hello"


def test_strategy_from_hooks():
    built = strategy(
        ConfigMap, validate=lambda obj: [], validate_update=lambda new, old: [], generation=True
    )
    assert built.prepare_for_create(ConfigMap()).metadata.generation == 1


SCALE_TO_ZERO = HorizontalPodAutoscaler(spec=HorizontalPodAutoscalerSpec(min_replicas=0))
RECREATE = StatefulSet(
    spec=StatefulSetSpec(update_strategy=StatefulSetUpdateStrategy(type="Recreate"))
)


@pytest.mark.parametrize(
    ("validate", "obj", "field"),
    [
        (validate_autoscaler, SCALE_TO_ZERO, "spec.minReplicas"),
        (validate_stateful_set, RECREATE, "spec.updateStrategy"),
    ],
)
def test_a_cause_that_a_feature_gate_would_remove_equals_a_plain_one(validate, obj, field):
    cause, again = (next(c for c in validate(obj) if c.field == field) for _ in range(2))
    plain = Cause(reason="FieldValueInvalid", message=cause.message, field=field)
    other = Cause(reason="FieldValueInvalid", message=cause.message, field="spec")
    for a, b in (cause, plain), (plain, cause), (cause, again):
        assert (a == b, a != b, len({a, b})) == (True, False, 1)
    for a, b in (cause, other), (other, cause), (cause, field):
        assert (a == b, a != b, len({a, b})) == (False, True, 2)
