"""Split a YAML file into documents, and find the line numbers of documents and fields."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any, NamedTuple

from kcm_lite.api.codec.yamlreader import Places, Unreadable, read_value

_SEPARATOR = re.compile(r"---(?<![^\n\ufeff]---)(.*)")  # a fast match for --- at line start
_NOTHING = re.compile(r"(?:[\s\ufeff]+|#[^\n]*)*")  # blank lines and comments


class Part:
    """The text between two ``---`` separators, copied from the file only on demand.

    Attributes:
        line: The 1-based line number in the file where this part starts.
        first: The first line with content, relative to this part.
        separator: The rest of the preceding ``---`` line, or None for the first part.
        empty: Whether the part contains only comments and whitespace.
    """

    def __init__(self, text: str, start: int, end: int, line: int, separator: str | None) -> None:
        found = _NOTHING.match(text, start, end)
        self._content = found.end() if found else start
        self._text, self._start, self._end = text, start, end
        self.line, self.separator = line, separator
        self.first = 1 + text.count("\n", start, self._content)
        self.empty = self._content == end

    def __str__(self) -> str:
        # Joined files have a byte order mark in each document, but libyaml allows only one.
        before = self._text[self._start : self._content].replace("\ufeff", "")
        return before + self._text[self._content : self._end].removesuffix("\ufeff")

    def __len__(self) -> int:
        return self._end - self._start

    def __getstate__(self) -> dict[str, Any]:
        # The keys of `places` are the IDs of objects, so a copy must compute them again.
        return {name: value for name, value in vars(self).items() if name != "places"}

    def line_in_file(self, line: int) -> int:
        """Convert a line number within this part to a line number in the file."""
        return self.line + line - 1

    def begins(self, word: str) -> bool:
        """Report whether the content begins with a word."""
        return self._text.startswith(word, self._content, self._end)

    def may_exceed(self, size: int) -> bool:
        """Report whether the value can be larger than ``size`` bytes, as any with an alias can."""
        return 4 * len(self) > size or self._has_asterisk

    @cached_property
    def _has_asterisk(self) -> bool:
        return self._text.find("*", self._start, self._end) >= 0

    @cached_property
    def places(self) -> tuple[Any, Places]:
        """The parsed value, and the line numbers of its keys and items."""
        places: Places = {}
        try:
            return read_value(str(self), {}, places, {}), places
        except Unreadable:  # JSON with tabs, which YAML does not allow everywhere
            return None, {}


def parts(text: str) -> Iterator[Part]:
    """Split a file at ``---`` lines, as kubectl does."""
    start, line, separator = 0, 1, None
    for found in _SEPARATOR.finditer(text):
        yield Part(text, start, found.start(), line, separator)
        line += text.count("\n", start, found.start())
        start, separator = found.end(), found[1].strip()
    yield Part(text, start, len(text), line, separator)


class Node(NamedTuple):
    """A document's location: a part of the file, and a path of keys and indexes within it."""

    part: Part
    path: tuple[str | int, ...] = ()


@dataclass(frozen=True, slots=True)
class Document:
    """A raw manifest and its position in a file.

    Attributes:
        source: The file name, or ``-`` for standard input.
        index: The 1-based document number within the file.
        line: The 1-based line number where the manifest starts.
        raw: The parsed content. For an item in a List, this is only that item.
    """

    source: str
    index: int
    line: int
    raw: Mapping[str, Any]
    _node: Node | None = field(default=None, repr=False, compare=False)

    @property
    def where(self) -> str:
        """The document's location, formatted for error messages."""
        return f"{self.source}: document {self.index}, line {self.line}"

    def line_of(self, path: str) -> int:
        """Return the line number of a field such as ``spec.containers[0].name``.

        If the field is missing, use its nearest ancestor.
        """
        if self._node is None:
            return self.line
        part, above = self._node
        value, places = part.places
        if value is None:
            return self.line
        for inside in above:
            value = value[inside]
        line = self.line
        while (key := _first_key(value, path)) is not None:
            if key in (lines := places[id(value)]):  # merged keys have no line number here
                line = part.line_in_file(lines[key])
            path = path.lstrip(".[")[len(str(key)) :].removeprefix("]")
            value = value[key]
        return line


def _first_key(value: Any, path: str) -> str | int | None:
    """Return the first key or index in a path, or None if the value does not contain it."""
    path = path.lstrip(".[")
    if isinstance(value, list):
        found = re.match(r"\d+", path)
        return int(found[0]) if found and int(found[0]) < len(value) else None
    if not isinstance(value, dict):
        return None
    fits = (k for k in value if k and path.startswith(k) and path[len(k) : len(k) + 1] in ".[]")
    return max(fits, key=len, default=None)  # longest match, as label keys can contain dots
