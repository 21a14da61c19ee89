"""Configure the simulated API server for a Kubernetes version."""

from __future__ import annotations

import random
from collections.abc import Callable
from functools import cache
from typing import Any

from kcm_lite.api._codec.fieldtable import OLDEST_RELEASE
from kcm_lite.api._kinds.catalog import CURRENT_RELEASE
from kcm_lite.api._kinds.gates import feature_gates
from kcm_lite.api.request import Request
from kcm_lite.apiserver._plugins.gated import disabled_fields
from kcm_lite.apiserver.admission import ADMISSION
from kcm_lite.apiserver.registry import Plugin
from kcm_lite.apiserver.server import APIServer
from kcm_lite.clock import Clock
from kcm_lite.manager.featuregates import FeatureGates, parse_release, text_of
from kcm_lite.trace import Trace


def api_note(release: str) -> tuple[str, ...]:
    """Return a note if the API server cannot emulate the requested Kubernetes version."""
    if parse_release(release) >= OLDEST_RELEASE:
        return ()
    current = text_of(CURRENT_RELEASE)
    return (f"only the controllers emulate {release}; the API server emulates {current}",)


def admission_of(api: FeatureGates | None) -> tuple[Plugin, ...]:
    """Return the admission plugins for the given feature gates."""
    gates = FeatureGates() if api is None else api
    if gates.release < OLDEST_RELEASE:
        return ADMISSION
    dropping = disabled_fields(
        lambda source: gates.since(source) if source[0].isdigit() else gates.enabled(source)
    )
    return ADMISSION if dropping is None else (dropping, *ADMISSION)


def new_server(clock: Clock, trace: Trace, seed: int, api: FeatureGates | None) -> APIServer:
    """Create an API server with the given feature gates and seeded UIDs and generated names."""
    rng = random.Random(f"{seed}/server")
    if api is None or api == FeatureGates():
        return APIServer(clock, trace=trace, rng=rng, admission=admission_of(api))
    return _GatedServer(api.enabled, clock, trace=trace, rng=rng, admission=admission_of(api))


class _GatedServer(APIServer):
    """Defaults and validates objects with other feature gates than the default release has."""

    def __init__(self, enabled: Callable[[str], bool], clock: Clock, **options: Any) -> None:
        self._enabled = cache(enabled)
        super().__init__(clock, **options)

    def handle(self, request: Request) -> Any:
        with feature_gates(self._enabled):
            return super().handle(request)
