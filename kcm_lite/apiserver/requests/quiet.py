"""Write without tracing, or without affecting the run's random sequence."""

import random
from collections.abc import Iterator
from contextlib import contextmanager

from kcm_lite.apiserver.server import APIServer


@contextmanager
def separate_uids(server: APIServer) -> Iterator[None]:
    """Draw UIDs and generated names from another random generator than the run's."""
    reg = server.registry
    rng, reg.rng = reg.rng, random.Random(f"quiet/{server.store.revision}")
    try:
        yield
    finally:
        reg.rng = rng


@contextmanager
def quiet(server: APIServer) -> Iterator[None]:
    """Suspend tracing, and use a separate random generator for UIDs and generated names."""
    reg = server.registry
    trace, reg.trace = reg.trace, None
    try:
        with separate_uids(server):
            yield
    finally:
        reg.trace = trace
