"""Configure the simulated API server for a Kubernetes version."""

from __future__ import annotations

import random
from typing import Any

from kcm_lite.api._codec.addresses import STRICT_GATE, strict_validation
from kcm_lite.api._codec.fieldtable import OLDEST_RELEASE
from kcm_lite.api._kinds.catalog import CURRENT_RELEASE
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
    kind = APIServer if api is None or api.enabled(STRICT_GATE) else _LenientServer
    return kind(clock, trace=trace, rng=rng, admission=admission_of(api))


class _LenientServer(APIServer):
    """Accepts ambiguous addresses such as ``10.0.0.1/8``, as releases before 1.36 do."""

    def handle(self, request: Request) -> Any:
        with strict_validation(False):
            return super().handle(request)
