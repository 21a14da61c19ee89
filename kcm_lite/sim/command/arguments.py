"""Parsers for command-line option values.

Each parser raises a ``ValueError`` that describes the expected format. Imports are deferred to keep
startup fast, because most invocations use few options.
"""

from __future__ import annotations

import math
from typing import Any


def duration(text: str) -> float:
    """Parse a duration such as ``90``, ``5m`` or ``1h30m`` into seconds."""
    from kcm_lite.sim.input.durations import parse_duration

    return parse_duration(text)


def amount(text: str) -> str:
    """Return the canonical form of a resource quantity such as ``8Gi``."""
    from kcm_lite.sim.nodes.shape import parse_amount

    return parse_amount(text)


def label(text: str) -> tuple[str, tuple[str, ...]]:
    """Return the key and the values of ``KEY=VALUE[,VALUE...]``."""
    from kcm_lite.sim.nodes.shape import parse_label

    return parse_label(text)


def span(text: str) -> Any:
    """Parse a duration, or a range of durations such as ``5s..20s``."""
    from kcm_lite.sim.input.chance import parse_span

    return parse_span(text)


def share(text: str) -> Any:
    """Parse a percentage such as ``20%`` into a fraction."""
    from kcm_lite.sim.input.chance import parse_share

    return parse_share(text)


def reference(text: str) -> tuple[str, str]:
    """Return ``kind/name`` and the namespace, which may be empty."""
    from kcm_lite.sim.input.kinds import resource_named

    parts = text.split("/")
    if len(parts) not in (2, 3) or not all(parts):
        raise ValueError(f'got "{text}", want kind/name or kind/namespace/name, e.g. rs/web')
    resource_named(parts[0])
    return f"{parts[0]}/{parts[-1]}", parts[1] if len(parts) == 3 else ""


def number(
    text: str, most: float = math.inf, want: str = "a whole number >= 0", least: int = 0
) -> int:
    """Parse an integer from ``least`` to ``most``; ``want`` describes the range in errors."""
    if not text.isascii() or not text.isdigit() or not least <= int(text) <= most:
        raise ValueError(f'got "{text}", want {want}')
    return int(text)


def node_count(text: str) -> int:
    """Parse a node count and check that it is within the supported range."""
    from kcm_lite.sim.scenario.parse import MOST_NODES

    return number(text, MOST_NODES, f"a whole number from 0 to {MOST_NODES}")


def release(text: str) -> str:
    """Check that a Kubernetes version can be emulated, and return it."""
    from kcm_lite.sim.scenario.parse import RELEASES

    if text not in RELEASES:
        raise ValueError(f'got "{text}", want {RELEASES[0]} to {RELEASES[-1]}')
    return text


def burst(text: str) -> int:
    """Parse the burst size of the client rate limiter."""
    return number(text, want="a whole number >= 1", least=1)


def exit_code(text: str) -> int:
    """Parse an exit code from 0 to 255."""
    return number(text, 255, "a whole number from 0 to 255")


def rate(text: str) -> float:
    """Parse a rate in requests per second."""
    try:
        rate = float(text)
    except ValueError:
        rate = -1.0
    if not 0 <= rate < 1e9:
        raise ValueError(f'got "{text}", want a number >= 0')
    return rate
