"""Find what the reader has changed inside the objects of a loaded package."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from types import FunctionType
from typing import Any


@dataclass(frozen=True, eq=False)
class Patch:
    """A change inside a module, a class or a table, which only one load of the package has.

    Attributes:
        name: The package's name that it affects, such as ``WorkQueue``.
        target: What has changed, such as ``WorkQueue.add``.
        value: The target's value now.
        original: Its value after the load.
        is_table: Whether the entries of a dictionary, a list or a set have changed.
    """

    name: str
    target: str
    value: object
    original: object
    is_table: bool = False


class Snapshot:
    """The methods of a package's classes and the entries of its tables, just after it has loaded.

    A collection that starts empty is not a table: the package's own code probably fills it.
    """

    def __init__(self, names: Mapping[str, Any], package: str) -> None:
        self._names = dict(names)
        self._tables: dict[str, object] = {}
        self._methods: dict[tuple[str, str], FunctionType] = {}
        for name, value in names.items():
            if name.isupper() and isinstance(value, dict | list | set) and value:
                self._tables[name] = value.copy()
            elif isinstance(value, type) and value.__module__.partition(".")[0] == package:
                for attribute, member in vars(value).items():
                    if isinstance(member, FunctionType):
                        self._methods[name, attribute] = member

    def patches(self) -> Iterator[Patch]:
        """Yield the tables and the methods that differ now."""
        for name, entries in self._tables.items():
            if not _is_equal(self._names[name], entries):
                yield Patch(name, name, self._names[name], entries, is_table=True)
        for (name, attribute), method in self._methods.items():
            value = vars(self._names[name]).get(attribute)
            if value is not method:
                yield Patch(name, f"{name}.{attribute}", value, method)


def is_simple(value: object) -> bool:
    """Return whether a value is a number or a short string, which a reader can type again."""
    if type(value) is int:
        return abs(value) < 10**12
    return type(value) in (bool, float, str) and len(repr(value)) <= 20


def _is_equal(table: object, entries: object) -> bool:
    try:
        return table == entries
    except ValueError:  # an entry has been replaced by an array, which has no truth value
        return False
