"""Kinds that are not registered globally: per-cluster kinds and kinds without a typed class."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from kcm_lite.api.meta import Object, OpenObject
from kcm_lite.api.scheme import BY_NAME, BY_TYPE, Resource, Rules, Scaling

_StructMeta: Any = type(Object)


def define(
    kind: str,
    api_version: str,
    plural: str,
    *,
    namespaced: bool = True,
    has_status: bool = False,
    short_names: Iterable[str] = (),
    fields: Iterable[str] = (),
    scale: Scaling | None = None,
    rules: Rules[Any] | str | None = None,
    schema: Mapping[str, Any] | None = None,
) -> Resource:
    """Define a kind without registering it globally.

    Each call creates a new `OpenObject` subclass, so every cluster can have its own definitions.
    The arguments match those of `register`, plus a `Scaling` and an OpenAPI schema.
    """
    body = {"__module__": __name__, "API_VERSION": api_version}
    cls: Any = _StructMeta(kind, (OpenObject,), body, frozen=True, kw_only=True)
    group = api_version.rpartition("/")[0]
    resource = BY_TYPE[cls] = Resource(
        cls,
        plural,
        namespaced,
        has_status,
        scale is not None,
        tuple(fields),
        tuple(short_names),
        (),
        Rules() if rules is None else rules,
        plural if plural not in BY_NAME else f"{plural}.{group}",
        scale,
        schema or {},
    )
    return resource
