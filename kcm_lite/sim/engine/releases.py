"""Configure the simulated API server for a Kubernetes version."""

import random
from functools import cache, partial
from typing import Any

from kcm_lite.api.codec.fieldtable import OLDEST_RELEASE
from kcm_lite.api.errors import Cause, Invalid
from kcm_lite.api.kinds.catalog import CURRENT_RELEASE
from kcm_lite.api.kinds.gates import feature_gates
from kcm_lite.api.request import Request
from kcm_lite.apiserver.admission import ADMISSION
from kcm_lite.apiserver.plugins.gated import disabled_fields
from kcm_lite.apiserver.registry import Plugin
from kcm_lite.apiserver.server import APIServer
from kcm_lite.clock import Clock
from kcm_lite.manager.featuregates import FeatureGates, parse_release, text_of
from kcm_lite.sim.input.gates import is_on, value_hint, why_disabled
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
    overrides = gates.settings
    if gates.release < OLDEST_RELEASE:
        gates = FeatureGates()
    dropping = disabled_fields(
        lambda source: overrides.get(source) or is_on(gates, source),
        gates.release,
        partial(why_disabled, gates),
    )
    return dropping, *ADMISSION


def new_server(clock: Clock, trace: Trace, seed: int, api: FeatureGates | None) -> APIServer:
    """Create an API server with the given feature gates and seeded UIDs and generated names."""
    rng, gates = random.Random(f"{seed}/server"), api or FeatureGates()
    return _GatedServer(gates, clock, trace=trace, rng=rng, admission=admission_of(api))


class _GatedServer(APIServer):
    """Serves, defaults and validates objects as a release with the given feature gates does."""

    def __init__(self, gates: FeatureGates, clock: Clock, **options: Any) -> None:
        self._gates = gates
        # Setting the gates for each request costs time, and the defaults apply without it.
        self._enabled = None if gates == FeatureGates() else cache(gates.enabled)
        super().__init__(clock, **options)
        self.kinds.release = gates.release

    def handle(self, request: Request) -> Any:
        try:
            if self._enabled is None:
                return super().handle(request)
            with feature_gates(self._enabled):
                return super().handle(request)
        except Invalid as error:
            hints = [value_hint(self._gates, cause) for cause in error.causes]
            if not any(hints):
                raise
            causes = tuple(  # kubectl prints the causes instead of the message
                Cause(reason=cause.reason, message=cause.message + hint, field=cause.field)
                for cause, hint in zip(error.causes, hints, strict=True)
            )
            raise Invalid(error.message + "".join(hints), causes=causes) from None
