"""Work out which watch events are on their way from the API server to a manager."""

from typing import Any, NamedTuple

from kcm_lite.apiserver.store import selects
from kcm_lite.notebook.steps.moments import Change
from kcm_lite.trace import ApiWrite


class Watch(NamedTuple):
    """An open watch, and the last ``resourceVersion`` that it has delivered."""

    kind: str
    selector: Any
    field_selector: Any
    version: int

    def selects(self, write: ApiWrite) -> bool:
        """Return whether this watch gets an event for a write."""
        return any(
            self.kind == obj.KIND and selects("", self.selector, self.field_selector, obj)
            for obj in filter(None, (write.old, write.new))
        )


class Watches:
    """The watches of one manager process, and the writes that they have to deliver."""

    def __init__(self) -> None:
        self._by_path: dict[str, Watch] = {}
        self._writes: list[tuple[int, ApiWrite, Change]] = []
        self._version = 0

    def follow(self, variables: dict[str, Any]) -> None:
        """Read the variables of a connection's ``stream``, whenever it waits or yields."""
        if "watch" in variables:
            event, first = variables.get("event"), variables["options"]["resource_version"]
            version = str(event.resource_version if event else first)
            self._by_path[variables["parsed"].path] = Watch(
                variables["kind"].KIND,
                variables["options"]["label_selector"],
                variables["options"]["field_selector"],
                int(version) if version.isdecimal() else self._version,
            )

    def listed(self, path: str) -> None:
        """Forget a watch, because a list takes its place."""
        self._by_path.pop(path, None)

    def written(self, write: ApiWrite, change: Change) -> None:
        """Add a write. The trace has no version for a removal, so that gets the lowest possible."""
        if change[0] == change[1]:
            return
        watches = self._by_path.values()
        latest = max([self._version, *(watch.version for watch in watches)])
        self._version = int(write.new.metadata.resource_version) if write.new else latest + 1
        if any(watch.selects(write) for watch in watches):
            self._writes.append((self._version, write, change))

    def kinds(self) -> frozenset[str]:
        """Return the kinds that have a watch."""
        return frozenset(watch.kind for watch in self._by_path.values())

    def waiting(self) -> tuple[Change, ...]:
        """Return the changes whose events have not arrived, oldest first."""
        self._writes = [
            (version, write, change)
            for version, write, change in self._writes
            if any(version > w.version and w.selects(write) for w in self._by_path.values())
        ]
        return tuple(change for *_, change in self._writes)
