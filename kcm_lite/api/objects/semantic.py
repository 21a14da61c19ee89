"""Compare built-in objects as Kubernetes does, where ``1Gi`` equals ``1073741824``.

Only the field table can tell a quantity from a string that looks like one, such as a label's value.
See: k8s.io/apimachinery ``pkg/api/equality`` (``Semantic.DeepEqual``).
"""

from collections.abc import Iterator, Mapping
from typing import Any

import msgspec

from kcm_lite.api.codec.fieldtable import fields_of
from kcm_lite.api.quantity import parse_quantity

POD_SPEC, POD_TEMPLATE = "core.v1.PodSpec", "core.v1.PodTemplateSpec"


def semantic_equal(new: Any, old: Any, type_name: str) -> bool:
    """Return whether two values of a type in the field table have no `changed_fields`."""
    return next(changed_fields(new, old, type_name), None) is None


def changed_fields(new: Any, old: Any, type_name: str, path: str = "") -> Iterator[str]:
    """Yield the path of each field that differs between two structs, or their wire formats."""
    if new is old or new == old:
        return
    new, old = _by_wire_name(new), _by_wire_name(old)
    if isinstance(new, Mapping) and isinstance(old, Mapping):
        for key in {**old, **new}:
            if (now := new.get(key)) == (was := old.get(key)):
                continue
            if type_name.startswith("{}"):
                yield from changed_fields(now, was, type_name[2:], f"{path}[{key}]")
            else:
                yield from changed_fields(now, was, type_at(type_name, key), f"{path}.{key}")
    elif isinstance(new, list | tuple) and isinstance(old, list | tuple) and len(new) == len(old):
        for i, (now, was) in enumerate(zip(new, old, strict=True)):
            yield from changed_fields(now, was, type_name[2:], f"{path}[{i}]")
    elif (
        type_name != "quantity" or None in (new, old) or parse_quantity(new) != parse_quantity(old)
    ):
        yield path


def type_at(type_name: str, path: str) -> str:
    """Return the type of a field such as ``spec.template``, or an empty string if it is unknown."""
    for name in path.split("."):
        field = fields_of(type_name).get(name)
        type_name = field.kind if field else ""
    return type_name


def _by_wire_name(value: Any) -> Any:
    """Open one level of a struct. Encoding all of it would slow down every update."""
    if not isinstance(value, msgspec.Struct):
        return value
    fields = dict(zip(value.__struct_encode_fields__, msgspec.structs.astuple(value), strict=True))
    extra = fields.pop("extra", {})
    return {**fields, **extra}
