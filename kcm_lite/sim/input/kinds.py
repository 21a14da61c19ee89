"""Look up kinds and controllers by their full or short names."""

from __future__ import annotations

from collections.abc import Iterable

from kcm_lite.api.scheme import BY_KIND, BY_NAME, RESOURCES, Resource
from kcm_lite.controllers.context import CONTROLLERS
from kcm_lite.sim.input.check import BadInput, Problem, choice, nearest


class Unknown(ValueError):
    """A kind that is not simulated."""


def is_simulated(resource: Resource) -> bool:
    """Return whether a kind is currently registered."""
    return BY_KIND.get((resource.api_version, resource.kind)) is resource


def simulated_kind(api_version: str, kind: str) -> Resource | None:
    """Return the resource of a manifest, or None if it is not simulated."""
    return BY_KIND.get((api_version, kind))


def resource_named(name: str) -> Resource:
    """Look up a resource by kind, plural or short name, ignoring case.

    Raises:
        Unknown: No simulated kind has this name.
    """
    found = BY_NAME.get(name.lower())
    if found is None:
        kinds = sorted({r.kind for r in RESOURCES})
        hint = nearest(name, kinds) or f"; simulated: {', '.join(kinds)}"
        raise Unknown(f'kind "{name}" is not simulated{hint}')
    return found


def check_kind(name: str, path: str, problems: list[Problem]) -> Resource | None:
    """Look up a resource by name, and record a problem if it is unknown."""
    try:
        return resource_named(name)
    except Unknown as error:
        problems.append(Problem(path, str(error)))
        return None


def controllers_named(names: Iterable[str] | None) -> list[str]:
    """Return full names of controllers; ``replicaset`` is short for ``replicaset-controller``."""
    if names is None:
        return list(CONTROLLERS)
    out: list[str] = []
    problems: list[Problem] = []
    for i, name in enumerate(names):
        full = name if name in CONTROLLERS else f"{name}-controller"
        if full not in CONTROLLERS:
            choice(*CONTROLLERS)(name, f"controllers[{i}]", problems)
        out.append(full)
    if problems:
        raise BadInput(problems)
    return out
