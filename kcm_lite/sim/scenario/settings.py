"""Translate a scenario into the settings of its cluster, for every command."""

from typing import Any

from kcm_lite.manager.featuregates import FeatureGates
from kcm_lite.manager.start import gates_for
from kcm_lite.sim.input.check import BadInput, Problem
from kcm_lite.sim.input.durations import START
from kcm_lite.sim.nodes.heartbeats import INTERVAL
from kcm_lite.sim.scenario.parse import Scenario, release


def release_arguments(version: str) -> dict[str, Any]:
    """Return the keyword arguments of `Cluster` that emulate a Kubernetes version.

    Raises:
        BadInput: The version is not supported.
    """
    problems: list[Problem] = []
    release(version, "release", problems)
    if problems:
        raise BadInput(problems)
    gates = FeatureGates.for_release(version)
    return {"gates": gates_for(gates), "api": gates}


def cluster_arguments(scenario: Scenario) -> dict[str, Any]:
    """Return the keyword arguments of `Cluster` that a scenario determines."""
    return {
        "nodes": scenario.nodes,
        "seed": scenario.seed,
        "profile": scenario.profile,
        "qps": scenario.qps,
        "burst": scenario.burst,
        **release_arguments(scenario.release),
        "start": scenario.start or START.replace(second=scenario.start_at_second),
        "namespace": None if scenario.namespace == "default" else scenario.namespace,
        "faults": scenario.faults,
        "node": scenario.node,
        "load": scenario.load,
        "heartbeat": scenario.heartbeat or INTERVAL,  # a scenario without nodes can have 0
        "settings": scenario.settings,
    }
