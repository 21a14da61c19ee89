"""Find where in a manifest an unknown field would be valid.

A Job's ``spec.restartPolicy`` is valid in ``spec.template.spec``, which is two levels away, and in
each container, which is three levels away. The nearest place wins. A level that the manifest does
not have yet counts twice.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from kcm_lite.api.codec.fieldtable import is_struct, manifest_fields, type_of


def valid_paths(raw: Mapping[str, Any], path: str) -> list[str]:
    """Return the nearest paths that are valid and end with the same field name as ``path``."""
    *parent, name = path.split(".")
    if not (root := type_of(raw["apiVersion"], raw["kind"])):
        return []
    places = list(_places(root, raw, [], parent, []))
    if all(steps != parent for steps, _, _ in places):  # it is in the status, or inside a map
        return []
    by_distance: dict[int, list[str]] = {}
    for steps, struct, missing in places:
        if any(field.name == name for field in manifest_fields(struct)):
            shared = max(n for n in range(len(steps) + 1) if steps[:n] == parent[:n])
            distance = len(steps) + len(parent) - 2 * shared
            by_distance.setdefault(distance + missing, []).append(".".join([*steps, name]))
    return by_distance[min(by_distance)] if by_distance else []


def _places(
    struct: str, value: Any, steps: list[str], origin: list[str], missing: list[str]
) -> Iterator[tuple[list[str], str, int]]:
    """Yield the path, the type and the number of missing levels of each struct near ``origin``."""
    if not isinstance(value, Mapping):
        if struct in missing or (missing and steps[: len(origin)] != origin):
            return  # the type is recursive, or the place is too far from what the user wrote
        missing = [*missing, struct]
        value = {}
    yield steps, struct, len(missing)
    toward_origin = origin[len(steps)] if steps == origin[: len(steps)] != origin else ""
    for field in manifest_fields(struct):
        step = field.name
        child = value.get(step)
        if step == "status" or not is_struct(inner := field.json_type.removeprefix("[]")):
            continue
        if inner != field.json_type:  # one item stands for the list
            name, _, number = toward_origin.removesuffix("]").partition("[")
            index = int(number) if name == step and number.isdecimal() else 0
            child = child[index] if isinstance(child, list) and index < len(child) else None
            step += f"[{index}]"
        yield from _places(inner, child, [*steps, step], origin, missing)
