"""Record which fields an update changed, where upstream's error names only the whole spec."""

from __future__ import annotations

from collections.abc import Iterable

from kcm_lite.api.errors import Cause


class ImmutableChange(Cause, frozen=True, kw_only=True):
    """A cause with the paths of the changed fields, which are not a part of the HTTP response."""

    changed: tuple[str, ...] = ()


def with_changes(cause: Cause, changed: Iterable[str]) -> Cause:
    """Add the changed fields to a cause, unless it names them already."""
    if not (paths := tuple(path for path in changed if path != cause.field)):
        return cause
    return ImmutableChange(
        reason=cause.reason, message=cause.message, field=cause.field, changed=paths
    )
