"""Simulated clusters of a given Kubernetes release."""

from kcm_lite.manager.featuregates import FeatureGates
from kcm_lite.manager.start import gates_for


def release(version):
    """Return the arguments of `Cluster` for a string such as ``1.36`` or ``1.36 SomeGate=true``."""
    number, _, settings = version.partition(" ")
    gates = FeatureGates.for_release(number).set(settings)
    return {"api": gates, "gates": gates_for(gates)}
