"""Server-side apply: field ownership, removal of omitted fields, and conflict detection.

See: k8s.io/apimachinery ``pkg/util/managedfields``.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from kcm_lite.api.errors import Cause, Conflict
from kcm_lite.api.golang import quote
from kcm_lite.serve.ownership import (
    NOT_OWNED,
    Part,
    Path,
    applied,
    changed,
    from_fields,
    paths_in,
    shown,
    steps,
    to_fields,
)

JSON = Mapping[str, Any]


class Manager(NamedTuple):
    """A field manager, identified by name, operation, API version and subresource."""

    name: str
    operation: str
    api_version: str
    subresource: str = ""

    def __str__(self) -> str:
        part = f" with subresource {quote(self.subresource)}" if self.subresource else ""
        using = f" using {self.api_version}" if self.operation == "Update" else ""
        return f"{quote(self.name)}{part}{using}"


Owners = dict[Manager, frozenset[Path]]


def owners_of(entries: Iterable[JSON]) -> Owners:
    """Read ``metadata.managedFields``."""
    out: Owners = {}
    for entry in entries:
        who = Manager(
            entry.get("manager", ""),
            entry.get("operation", ""),
            entry.get("apiVersion", ""),
            entry.get("subresource", ""),
        )
        out[who] = frozenset(from_fields(entry.get("fieldsV1") or {}))
    return out


def entries_of(owners: Owners, before: Iterable[JSON], now: str) -> tuple[JSON, ...]:
    """Build ``metadata.managedFields``. Unchanged entries keep their timestamps."""
    was = {tuple(owners_of([entry]).items()): entry.get("time", now) for entry in before}
    out = []
    for who, paths in owners.items():
        if paths:
            entry = {
                "manager": who.name,
                "operation": who.operation,
                "apiVersion": who.api_version,
                "time": was.get(((who, paths),), now),
                "fieldsType": "FieldsV1",
                "fieldsV1": to_fields(paths),
            }
            out.append(entry | ({"subresource": who.subresource} if who.subresource else {}))
    return tuple(sorted(out, key=lambda e: (e["operation"], e["time"], e["manager"])))


def owned(paths: Iterable[Path]) -> frozenset[Path]:
    """Return the paths that a field manager can own."""
    return frozenset(path for path in paths if path and path[:2] not in NOT_OWNED)


def taken_over(owners: Owners, who: Manager, old: Any, new: JSON, root: Part) -> Owners:
    """Return the owners after a non-apply write. The writer owns the fields that it changed."""
    mine = owned(changed(old, new, root))
    there = frozenset(paths_in(new, root))
    out = {other: (paths - mine) & there for other, paths in owners.items()}
    out[who] = out.get(who, frozenset()) | mine
    return out


def apply(
    live: JSON | None, config: JSON, owners: Owners, who: Manager, root: Part, *, force: bool
) -> tuple[JSON, Owners]:
    """Apply a manifest, and return the merged object and its new field owners.

    Args:
        live: The current object, or None if it does not exist.
        config: The manifest.
        owners: The fields that each manager owns.
        who: The field manager that applies the manifest.
        root: The object's type information.
        force: Whether to take ownership of conflicting fields.

    Raises:
        Conflict: The manifest would change fields that other managers own.
    """
    wanted = owned(applied(config, root))
    before = owners.get(who, frozenset())
    if live is None:
        return config, {who: wanted}
    differing = frozenset(changed(live, config, root)) & wanted
    others = {other: paths for other, paths in owners.items() if other != who}
    conflicts = [
        (other, path) for other, paths in others.items() for path in sorted(paths & differing)
    ]
    if conflicts and not force:
        raise _conflict(conflicts)
    merged = merge(live, config, root)
    kept = frozenset[Path]().union(*others.values())
    gone = before - wanted - kept
    gone = frozenset(p for p in gone if not any(o[: len(p)] == p for o in wanted | kept))
    merged = without(merged, gone, root)
    there = frozenset(paths_in(merged, root))
    out = {other: (paths - differing) & there for other, paths in others.items()}
    return merged, out | {who: wanted}


def merge(live: Any, config: Any, part: Part) -> Any:
    """Merge a value from a manifest into the live value."""
    inner = steps(config, part)
    if inner is None or (type(live) is not type(config) and not isinstance(live, Mapping)):
        return config
    if isinstance(config, Mapping):
        out = dict(live)
        for step, (one, of) in inner.items():
            name = step[2:]
            out[name] = merge(live[name], one, of) if live.get(name) is not None else one
        return out
    there = {step: one for step, (one, _) in (steps(live, part) or {}).items()}
    new = {s: merge(there[s], one, of) if s in there else one for s, (one, of) in inner.items()}
    return list({**there, **new}.values()) if not new.keys() >= there.keys() else list(new.values())


def without(value: Any, gone: frozenset[Path], part: Part) -> Any:
    """Return a value with the paths in ``gone`` removed."""
    inner = steps(value, part)
    if not gone or inner is None:
        return value
    out: dict[str, Any] = {}
    for step, (one, of) in inner.items():
        below = frozenset(path[1:] for path in gone if path[0] == step)
        if () in below:
            continue
        left = without(one, below, of)
        if below and not left and one:  # it contained only removed fields
            continue
        out[step] = left
    if isinstance(value, Mapping):
        return {step[2:]: one for step, one in out.items()}
    return list(out.values())


def _conflict(conflicts: list[tuple[Manager, Path]]) -> Conflict:
    causes = tuple(
        Cause(reason="FieldManagerConflict", message=f"conflict with {who}", field=shown(path))
        for who, path in conflicts
    )
    if len(conflicts) == 1:
        who, path = conflicts[0]
        text = f"Apply failed with 1 conflict: conflict with {who}: {shown(path)}"
        return Conflict(text, causes=causes)
    lines = []
    for who in sorted({who for who, _ in conflicts}):
        lines.append(f"conflicts with {who}:")
        lines += [f"- {shown(path)}" for other, path in conflicts if other == who]
    text = f"Apply failed with {len(conflicts)} conflicts: " + "\n".join(lines)
    return Conflict(text, causes=causes)
