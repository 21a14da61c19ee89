"""The scale subresource for custom resources, using the field paths declared in the CRD."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from kcm_lite.api.autoscaling import Scale, ScaleSpec, ScaleStatus
from kcm_lite.api.errors import NotFound
from kcm_lite.api.meta import ObjectMeta, OpenObject, replace
from kcm_lite.api.paths import value_at
from kcm_lite.api.scheme import Scaling, resource_of


def _scaling(obj: OpenObject) -> Scaling:
    scaling = resource_of(obj).scaling
    if scaling is None:
        raise NotFound("the server could not find the requested resource")
    return scaling


def scale_of_custom(obj: OpenObject) -> Scale:
    """Return the Scale object for a custom resource."""
    paths, meta = _scaling(obj), obj.metadata
    return Scale(
        metadata=ObjectMeta(
            name=meta.name,
            namespace=meta.namespace,
            uid=meta.uid,
            resource_version=meta.resource_version,
            creation_timestamp=meta.creation_timestamp,
        ),
        spec=ScaleSpec(replicas=value_at(obj, paths.wanted) or 0),
        status=ScaleStatus(
            replicas=value_at(obj, paths.actual) or 0,
            selector=(paths.selector and value_at(obj, paths.selector)) or "",
        ),
    )


def with_replicas(obj: OpenObject, replicas: int) -> OpenObject:
    """Return a copy of a custom resource with a new desired replica count."""
    steps = _scaling(obj).wanted.split(".")
    return replace(obj, extra=_put(obj.extra, steps, replicas))


def _put(value: Any, steps: list[str], new: Any) -> Any:
    if not steps:
        return new
    there = value if isinstance(value, Mapping) else {}
    return {**there, steps[0]: _put(there.get(steps[0]), steps[1:], new)}
