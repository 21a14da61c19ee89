"""Internal writes that are omitted from the trace and do not affect the run's random sequence."""

from __future__ import annotations

import random
from collections.abc import Iterator
from contextlib import contextmanager

from kcm_lite.apiserver.server import APIServer


@contextmanager
def quiet(server: APIServer) -> Iterator[None]:
    """Suspend tracing, and use a separate random generator for UIDs and generated names."""
    reg = server.registry
    trace, rng = reg.trace, reg.rng
    reg.trace, reg.rng = None, random.Random(f"quiet/{server.store.revision}")
    try:
        yield
    finally:
        reg.trace, reg.rng = trace, rng
