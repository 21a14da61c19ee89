"""Choose the Kubernetes version to emulate from the API server's version."""

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Any

from kcm_lite.api.kinds.catalog import NEWEST_RELEASE
from kcm_lite.manager.config import CompletedConfig
from kcm_lite.manager.featuregates import (
    TODAY,
    FeatureGates,
    GateError,
    Release,
    parse_release,
    text_of,
)

OLDEST: Release = (1, 20)
"""No behavior of older releases is implemented."""


def follow_server(
    completed: CompletedConfig, version: Mapping[str, Any]
) -> tuple[CompletedConfig, str]:
    """Return the config for a server, and a message that says which version it emulates and why.

    Args:
        completed: The config from the command line, whose version and feature gates take
            precedence.
        version: The server's response to ``/version``.
    """
    config, server = completed.config, _release_of(version)
    gates = config.feature_gates
    if gates.release != TODAY or config._given_flags.get("emulated-version"):
        reason = "which --emulated-version selects"
    elif server is None:
        reason = "because the server's version is unknown"
    else:
        nearest = min(max(server, OLDEST), NEWEST_RELEASE)
        for minor in (nearest[1], *range(nearest[1] + 1, TODAY[1])):
            with suppress(GateError):
                gates = FeatureGates.for_release(text_of((1, minor)), gates.settings)
                break
        if gates.release == server:
            reason = "the server's version"
        elif gates.release == nearest:
            reason = f"the supported version that is closest to the server's {text_of(server)}"
        else:
            reason = f"because --feature-gates is not valid for the server's {text_of(server)}"
    message = f"emulating Kubernetes {text_of(gates.release)}, {reason}"
    return replace(completed, config=replace(config, feature_gates=gates)), message


def _release_of(version: Mapping[str, Any]) -> Release | None:
    """Return the release whose API a server provides, which may be older than its binary."""
    emulated = f"{version.get('emulationMajor')}.{version.get('emulationMinor')}"
    for text in (emulated, str(version.get("gitVersion"))):
        with suppress(ValueError):
            if (release := parse_release(text))[0]:  # a development build reports v0.0.0
                return release
    return None
