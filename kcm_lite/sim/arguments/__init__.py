"""Convert the arguments of `Cluster` and its methods, and explain those that are wrong."""

import math
import sys
import warnings
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from datetime import timedelta
from typing import Any, SupportsFloat

from kcm_lite.api.errors import NotFound
from kcm_lite.api.kinds.notices import SimulationWarning
from kcm_lite.api.meta import replace
from kcm_lite.api.scheme import Resource
from kcm_lite.apiserver.server import APIServer
from kcm_lite.sim.input.check import BadInput, Check, Problem
from kcm_lite.sim.input.durations import duration, parse_duration
from kcm_lite.sim.nodes.profile import Exit, Match, Override, Profile
from kcm_lite.sim.nodes.shape import NodeShape, check_shape
from kcm_lite.util.escaping import escape_lines

type Duration = float | str | timedelta


def checked(check: Check, value: object, argument: str) -> Any:
    """Parse an argument as a scenario file would, or raise `BadInput`."""
    problems: list[Problem] = []
    parsed = check(value, argument, problems)
    if problems:
        raise BadInput(problems)
    return parsed


def seconds_of(value: Duration, argument: str) -> float:
    """Convert a duration to seconds. Its range is for the caller to check."""
    if isinstance(value, int | float):
        return value
    if isinstance(value, timedelta):
        return value.total_seconds()
    if isinstance(value, str):
        with suppress(ValueError):
            return parse_duration(value, longest=math.inf)
    is_number = isinstance(value, SupportsFloat) and not isinstance(value, str)  # such as NumPy's
    return float(value if is_number else checked(duration, value, argument))


def node_shape(node: NodeShape | Mapping[str, Any]) -> NodeShape:
    """Return the settings that a scenario's ``node`` section would give."""
    return node if isinstance(node, NodeShape) else checked(check_shape, node, "node")


def with_job_duration(profile: Profile, seconds: float) -> Profile:
    """Return a profile in which the unknown commands of Jobs succeed after some time."""
    if profile.default.exit is not None:
        warn("job_duration has no effect, because the profile sets exit; remove one of them")
    end = Exit(after=checked(duration, seconds, "job_duration"))
    changes = {"default_exit": end, "_endless_helpers": True}
    override = Override(match=Match(owner="Job"), changes=changes)
    # It comes last, because the position of an override seeds its random choices.
    return replace(profile, overrides=(*profile.overrides, override))


def warn(message: str, category: type[Warning] = SimulationWarning) -> None:
    """Issue a warning that points to the line from which the package was called."""
    frame = sys._getframe()
    level = 1
    while frame.f_back and frame.f_globals.get("__name__", "").startswith("kcm_lite."):
        frame = frame.f_back
        level += 1
    warnings.warn(escape_lines(message), category, stacklevel=level)


@contextmanager
def namespace_hint(
    server: APIServer, resource: Resource, namespace: str, name: str
) -> Iterator[None]:
    """Let a `NotFound` error print the object's namespace. Its ``message`` stays the server's."""
    try:
        yield
    except NotFound as error:
        objects = server.store.tables[resource.type].objects.values()
        found = [obj.metadata.namespace for obj in objects if obj.metadata.name == name]
        if found and namespace not in found:
            hint = f'pass namespace="{found[0]}" to this method, or to the cluster'
            error.args = (f"{error.message} in namespace {namespace}; {hint}",)
        raise
