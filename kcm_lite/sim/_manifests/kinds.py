"""Look up kinds and controllers by their full or short names."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, cast

from kcm_lite.api._codec.serial import decode
from kcm_lite.api._custom.definition import default_definition, resource_of_definition
from kcm_lite.api._kinds.lookup import Kinds
from kcm_lite.api._kinds.strategy import STRATEGIES
from kcm_lite.api.meta import OpenObject
from kcm_lite.api.scheme import Resource
from kcm_lite.apiserver.extensions import DEFINITIONS
from kcm_lite.controllers._setup.builtin import ALL_BUILDS
from kcm_lite.controllers.context import CONTROLLERS
from kcm_lite.sim._manifests.reading import read_manifest
from kcm_lite.sim.input.check import BadInput, Problem, choice, nearest


class Unknown(ValueError):
    """A kind that the cluster does not serve."""


class CustomKind(str):
    """The name of a custom kind, which is looked up on use because its CRD may come later."""


_defined: ContextVar[tuple[Resource, ...]] = ContextVar("defined", default=())


@contextmanager
def custom_kinds(manifests: Iterable[Mapping[str, Any]]) -> Iterator[None]:
    """Let validators accept the kinds that the CRDs among some manifests define.

    Validators are static tables with a fixed signature, so they cannot take the kinds as an
    argument. An invalid CRD defines nothing; it is reported where it is read or applied.
    """
    found = []
    for raw in manifests:
        if (raw.get("apiVersion"), raw.get("kind")) == (DEFINITIONS.api_version, DEFINITIONS.kind):
            try:
                read_manifest(raw, namespace="")
            except BadInput:
                continue
            definition = default_definition(cast(OpenObject, decode(raw, DEFINITIONS.type)))
            if not STRATEGIES[DEFINITIONS.type].validate(definition):
                found.append(resource_of_definition(definition.extra["spec"]))
    token = _defined.set((*_defined.get(), *found))
    try:
        yield
    finally:
        _defined.reset(token)


def resource_named(name: str, kinds: Kinds | None = None) -> Resource:
    """Look up a resource by kind, plural or short name, ignoring case.

    Args:
        name: The name, as you would give it to kubectl.
        kinds: The kinds of a cluster. By default, only built-in and registered kinds are known.

    Raises:
        Unknown: No kind has this name.
    """
    remedy = "; use a built-in kind, or " + ("apply its CRD first" if kinds else "add its CRD")
    if kinds is None:
        kinds = Kinds()
        kinds.own += _defined.get()
    found = kinds.named(name)
    if found is None:
        hint = nearest(name, sorted({entry.kind for entry in kinds.entries()}))
        raise Unknown(f'kind "{name}" is not simulated{hint or remedy}')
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
        full = name if name in ALL_BUILDS else f"{name}-controller"
        if full not in ALL_BUILDS:
            choice(*ALL_BUILDS)(name, f"controllers[{i}]", problems)
        out.append(full)
    if problems:
        raise BadInput(problems)
    return out
