"""Whole numbers that a client has written as floats, such as ``2.0``.

In Python, ``4 / 2`` is ``2.0``, and `json.dumps` keeps the point. Whether an API server accepts
``{"spec": {"replicas": 2.0}}`` depends on which of its decoders reads that:

- Go's JSON decoder rejects it in an integer field of a built-in kind. That decoder reads a create,
  an update, and the result of a merge patch or a JSON patch.
- YAML, which includes every apply, and a strategic merge patch turn it into ``2``.
- A custom resource is stored with ``2``, but its scale subresource cannot read a float.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from kcm_lite.api._codec.fieldcheck import type_at
from kcm_lite.api._codec.scalars import DecodeError
from kcm_lite.api._custom.versions import in_version
from kcm_lite.api.errors import Cause
from kcm_lite.api.meta import Object
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import resource_of
from kcm_lite.api.validation.field import invalid

Steps = tuple[str | int, ...]
Floats = dict[Steps, float]
"""The whole numbers that were written as floats, by the path of their field."""

_GO_INTEGERS = {"int32": "int32", "int64": "int64", "port": "int32"}  # by type in the field table


def whole_floats(body: Any, patch_type: str = "") -> Floats:
    """Return the whole floats in an object or a patch."""
    found: Floats = {}
    if patch_type != "json":
        _collect(body, (), found)
        return found
    for operation in body:
        if operation.get("op") in ("add", "replace"):
            _collect(operation.get("value"), _steps_of(str(operation.get("path"))), found)
    return found


def _collect(value: Any, steps: Steps, found: Floats) -> None:
    if type(value) is dict:
        items: Iterable[tuple[str | int, Any]] = value.items()
    elif type(value) is list:
        items = enumerate(value)
    else:
        if _is_whole_float(value):
            found[steps] = value
        return
    for step, item in items:
        if type(item) in (dict, list, float):  # every write comes here, and most values are strings
            _collect(item, (*steps, step), found)


def _steps_of(pointer: str) -> Steps:
    """Split the path of a JSON patch. Only the type of a list item matters, so each is item 0."""
    steps: list[str | int] = []
    for step in pointer.split("/")[1:]:
        is_index = step.isdecimal() or step == "-"
        steps.append(0 if is_index else step)
    return tuple(steps)


def _is_whole_float(value: Any) -> bool:
    return isinstance(value, float) and value.is_integer() and abs(value) < 2**63


def with_integers(value: Any) -> Any:
    """Return a copy of a JSON value in which each whole float is an integer."""
    if isinstance(value, Mapping):
        return {key: with_integers(item) for key, item in value.items()}
    if isinstance(value, list):
        return [with_integers(item) for item in value]
    return int(value) if _is_whole_float(value) else value


def integer_field_error(floats: Floats, kind: type[Object]) -> DecodeError | None:
    """Return the error for the first float that is in an integer field of a built-in kind."""
    for steps, value in floats.items():
        try:
            field_type = type_at(kind.API_VERSION, kind.KIND, steps)
        except DecodeError:  # an unknown field is dropped, whatever its value
            continue
        if expected := _GO_INTEGERS.get(field_type):
            keys = tuple(f".{step}" for step in steps if isinstance(step, str))
            return DecodeError("expected int, got float", expected=expected, value=value, keys=keys)
    return None


def replica_count_errors(floats: Floats, request: Request) -> Iterator[Cause]:
    """Yield an error for each float that a custom resource's scale subresource would read."""
    resource = in_version(resource_of(request.type), request.api_version)
    if not resource.schema or resource.scaling is None:
        return
    if request.subresource == "status":
        paths = [resource.scaling.actual]
    elif resource.has_status:
        paths = [resource.scaling.wanted]
    else:
        paths = [resource.scaling.wanted, resource.scaling.actual]
    for path in paths:
        if (value := floats.get(tuple(path.split(".")))) is not None:
            why = f".{path} accessor error: {value:.0f} is of the type float64, expected int64"
            yield invalid(f".{path}", 0, why)
