"""Released names for kinds and fields."""

from types import SimpleNamespace

from kcm_lite.api.strategy import strategy
from kcm_lite.serve.kinds import ServedKinds
from kcm_lite.serve.versions import as_asked, to_kept

from kcm_lite import Cluster
from kcm_lite.api import carried, catalog, partdefaults, plaindefaults, served
from kcm_lite.api.core import ConfigMap, Container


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
