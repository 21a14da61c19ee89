"""Record which fields an update changed, where upstream's error names only the whole spec."""

from collections.abc import Iterable

from msgspec.structs import asdict

from kcm_lite.api.errors import Cause


class _ImmutableChange(Cause, frozen=True, dict=True, gc=True):
    """Keeps the paths outside its fields, so that it is encoded and compared as a plain cause."""

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Cause) and asdict(self) == asdict(other)

    def __hash__(self) -> int:
        return hash(Cause(**asdict(self)))


def with_changes(cause: Cause, changed: Iterable[str]) -> Cause:
    """Attach the paths of the changed fields to a cause, except the one that it names."""
    detailed = _ImmutableChange(**asdict(cause))
    vars(detailed)["changed"] = [path for path in changed if path != cause.field]
    return detailed


def changes_in(causes: Iterable[Cause]) -> list[str]:
    """Return the paths that `with_changes` has attached."""
    return [path for cause in causes for path in getattr(cause, "changed", ())]
