"""Whole numbers that a client has written as floats, such as ``2.0``.

In Python, ``4 / 2`` is ``2.0``, and `json.dumps` keeps the point. Whether an API server accepts
``{"spec": {"replicas": 2.0}}`` depends on which of its decoders reads that:

- Go's JSON decoder rejects it in an integer field of a built-in kind. That decoder reads a create,
  an update, and the result of a merge patch or a JSON patch.
- YAML, which includes every apply, and a strategic merge patch turn it into ``2``.
- A custom resource is stored with ``2``, but its scale subresource cannot read a float.
"""

from collections.abc import Iterable, Iterator
from typing import Any

from kcm_lite.api.codec.fieldcheck import type_at
from kcm_lite.api.codec.scalars import DecodeError
from kcm_lite.api.custom.versions import in_version
from kcm_lite.api.errors import Cause
from kcm_lite.api.meta import Object
from kcm_lite.api.objects.paths import follow
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import resource_of
from kcm_lite.api.validation.field import invalid

type Steps = tuple[str | int, ...]
type Values = list[tuple[Steps, Any]]
"""The values that a request writes, each with the path of its field."""

_GO_INTEGERS = {"int32": "int32", "int64": "int64", "port": "int32"}  # by type in the field table


def has_whole_float(value: Any) -> bool:
    """Return whether a JSON value has a whole float at any depth."""
    if type(value) is dict:
        items: Iterable[Any] = value.values()
    elif type(value) is list:
        items = value
    else:
        return _is_whole_float(value)
    # Every write comes here, and most values are strings.
    return any(map(has_whole_float, [item for item in items if type(item) is not str]))


def written_values(body: Any, patch_type: str) -> Values:
    """Return the values of a JSON patch's operations, or else the whole body."""
    if patch_type != "json":
        return [((), body)]
    writes = (operation for operation in body if operation.get("op") in ("add", "replace"))
    return [(_steps_of(str(write.get("path"))), write.get("value")) for write in writes]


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
    if isinstance(value, dict):
        return {key: with_integers(item) for key, item in value.items()}
    if isinstance(value, list):
        return [with_integers(item) for item in value]
    return int(value) if _is_whole_float(value) else value


def integer_field_error(
    values: Iterable[tuple[Steps, Any]], kind: type[Object]
) -> DecodeError | None:
    """Return the error for the first float that is in an integer field of a built-in kind."""
    for steps, value in values:
        if not isinstance(value, dict | list | float):
            continue
        try:
            field_type = type_at(kind.API_VERSION, kind.KIND, steps)
        except DecodeError:  # an unknown field is dropped, whatever its value
            continue
        if isinstance(value, dict | list) and field_type != "any":
            items = value.items() if isinstance(value, dict) else enumerate(value)
            # A generator keeps only one path for each level in memory.
            if error := integer_field_error((((*steps, key), item) for key, item in items), kind):
                return error
        elif _is_whole_float(value) and (expected := _GO_INTEGERS.get(field_type)):
            keys = tuple(f".{step}" for step in steps if isinstance(step, str))
            return DecodeError("expected int, got float", expected=expected, value=value, keys=keys)
    return None


def replica_count_errors(values: Values, request: Request) -> Iterator[Cause]:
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
        field = tuple(path.split("."))
        for steps, written in values:
            value = follow(written, field[len(steps) :])
            if steps == field[: len(steps)] and _is_whole_float(value):
                why = f".{path} accessor error: {value:.0f} is of the type float64, expected int64"
                yield invalid(f".{path}", 0, why)
