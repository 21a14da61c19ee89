"""Translate a scenario into the settings of its cluster, for every command."""

from __future__ import annotations

from typing import Any

from kcm_lite.manager.featuregates import FeatureGates
from kcm_lite.manager.start import gates_for
from kcm_lite.sim.input.durations import START
from kcm_lite.sim.scenario.parse import Scenario


def cluster_arguments(scenario: Scenario) -> dict[str, Any]:
    """Return the keyword arguments of `Cluster` that a scenario determines."""
    gates = FeatureGates.for_release(scenario.release)
    return {
        "nodes": scenario.nodes,
        "seed": scenario.seed,
        "profile": scenario.profile,
        "qps": scenario.qps,
        "burst": scenario.burst,
        "gates": gates_for(gates),
        "api": gates,
        "start": scenario.start or START.replace(second=scenario.start_at_second),
        "namespace": scenario.namespace,
        "faults": scenario.faults,
        "node": scenario.node,
        "load": scenario.load,
        "heartbeat": scenario.heartbeat,
        "settings": scenario.settings,
    }
