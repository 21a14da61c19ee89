"""Explain that a field or a value needs a feature gate, and which release enables that gate."""

from kcm_lite.api.errors import Cause
from kcm_lite.api.kinds.gates import GatedCause
from kcm_lite.api.kinds.releases import how_to_select
from kcm_lite.manager.featuregates import FeatureGates, known_gates, parse_release, text_of


def is_on(gates: FeatureGates, source: str) -> bool:
    """Whether a feature is enabled, given its gate or the release that enabled it."""
    return gates.since(source) if source[0].isdigit() else gates.enabled(source)


def why_disabled(gates: FeatureGates, source: str) -> str:
    """Say that a feature is disabled and how to enable it, given its gate or its release."""
    now = text_of(gates.release)
    if source[0].isdigit():
        return f"its feature gate is disabled in {now}; {how_to_select(parse_release(source))}"
    gate, disabled = known_gates()[source], f"the feature gate {source} is disabled"
    if gate.at(gates.release).default:
        return disabled
    if later := [spec.since for spec in gate.specs if spec.default and spec.since > gates.release]:
        return f"{disabled} in {now}; {how_to_select(later[0])}"
    added = text_of(gate.specs[0].since)
    return f"{disabled}: Kubernetes added it in {added}, but no release enables it by default"


def value_hint(gates: FeatureGates, cause: Cause) -> str:
    """Return a suffix for a validation error if a disabled feature gate would allow the value."""
    return f" ({why_disabled(gates, cause.gate)})" if isinstance(cause, GatedCause) else ""
