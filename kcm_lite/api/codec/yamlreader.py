"""Parse a YAML document into the same values that Kubernetes would.

PyYAML produces the parser events, and this module interprets them as go.yaml.in/yaml/v2 does:
anchors can be redefined, merge keys (``<<``) are applied in document order, and excessive aliasing
is rejected before it is expanded. PyYAML is imported lazily.
"""

import base64
import binascii
import re
from typing import Any, NoReturn

from kcm_lite.api.codec.yamlscalars import NotJSON, Scalar, resolve, resolve_key
from kcm_lite.api.golang import quote

DEEPEST = 300
"""The maximum nesting depth of maps and lists."""

TOO_DEEP = f"the document is nested too deeply: the limit is {DEEPEST} levels"

LARGEST = 32 << 20
"""The maximum size of a YAML document, in characters, before and after aliases are expanded."""

MOST_WORK = 5_000_000
"""The maximum number of characters to reparse when handling input that only Go accepts."""

TAB = "\t"
EXPLAINED = {
    TAB: "a tab; indent with spaces",
    "`": '"`"; remove any Markdown code fences',
}
"""Hints for the characters that most often cause a "cannot start any token" error."""

ODD_SPACE = re.compile("[\u00a0\u2000-\u200b\u202f\u3000]")
"""Unicode spaces from web pages and word processors, which YAML does not treat as whitespace."""

TAG = "tag:yaml.org,2002:"
TYPES: dict[str, tuple[type, ...]] = {
    "int": (int,),
    "float": (int, float),
    "bool": (bool,),
    "null": (type(None),),
    "timestamp": (str,),
}
"""The Python types allowed for each scalar tag."""

type Places = dict[int, dict[Any, int]]
"""The 1-based line number of each key or item, indexed by the ``id`` of its map or list."""


class Unreadable(ValueError):
    """A parse error, with its 1-based line number within the document."""

    def __init__(self, problem: str, line: int) -> None:
        super().__init__(problem)
        self.line = line


class RepeatedKey(Unreadable):
    """A key that occurs twice in a map."""

    def __init__(self, key: str, first_line: int, line: int) -> None:
        super().__init__(f"key {quote(key)} occurs twice (first on line {first_line})", line)
        self.key = key
        self.first_line = first_line


def read_value(
    text: str,
    lines: dict[int, int],
    places: Places | None = None,
    repeats: dict[str, None] | None = None,
) -> Any:
    """Parse a document and return its value, or None if it is empty.

    Args:
        text: One document, without the ``---``.
        lines: Populated with the first line of each map, keyed by ``id``.
        places: If provided, populated with the line of every key and list item.
        repeats: If provided, a repeated key takes its last value, and Go's message is added here.

    Raises:
        Unreadable: The document is invalid YAML or cannot be represented as JSON.
    """
    import yaml

    parser: Any = getattr(yaml, "CBaseLoader", yaml.BaseLoader)
    work, colon = 0, ""
    while True:
        try:
            return _Reader(parser(text), lines, places, colon, repeats).document()
        except yaml.MarkedYAMLError as error:
            mark = error.problem_mark or error.context_mark
            problem = error.problem or error.context or "not YAML"
            work += len(text)
            if mark and "unknown escape character" in problem and work < MOST_WORK:
                before, text = text, _without_escape(text, mark.index)
                if text != before:
                    continue
            if mark and problem == "found unexpected ':'" and work < MOST_WORK:
                # In Go, a plain scalar in a flow collection can end with a colon, as in [a:, b].
                colon = colon or _unused_character(text)
                if colon and text[mark.index : mark.index + 1] == ":":
                    text = text[: mark.index] + colon + text[mark.index + 1 :]
                    continue
            if mark and "cannot start any token" in problem:
                found = text[mark.index : mark.index + 1]
                problem += f": {EXPLAINED.get(found) or quote(found)}"
            elif mark and ODD_SPACE.search("\n".join(text.split("\n")[: mark.line + 1][-2:])):
                problem += ": this line or the previous one contains a non-ASCII space; retype it"
            elif re.search(r"expected ',' or '[]}]'", problem):
                problem += (
                    "; check for a missing comma or closing bracket, and quote any value that "
                    'contains brackets or braces, as in "containers[0].image"'
                )
            raise Unreadable(problem, mark.line + 1 if mark else 1) from None
        except yaml.reader.ReaderError as error:
            raise _bad_character(text, text.index(chr(error.character))) from None
        except RecursionError:  # nested keys and merges, which add no levels to the value
            raise Unreadable(TOO_DEEP, 1) from None
        except UnicodeEncodeError as error:  # how the C parser reports an invalid character
            raise _bad_character(text, error.start) from None


def _unused_character(text: str) -> str:
    """Return a private-use character that is not in the text, or an empty string."""
    used = set(text)
    return next((chr(code) for code in range(0xE000, 0xF900) if chr(code) not in used), "")


def _without_escape(text: str, at: int) -> str:
    """Unescape ``\\'`` from position ``at`` to the end of the double-quoted string.

    Go's parser treats this escape as an apostrophe, but PyYAML rejects it.
    """
    start = text.rfind("\\", 0, at + 1)
    found = re.compile(r'(?:[^"\\]|\\.)*', re.DOTALL).match(text, start)
    end = found.end() if found else start
    rest = re.sub(
        r"\\(.)", lambda m: "'" if m[1] == "'" else m[0], text[start:end], flags=re.DOTALL
    )
    return text[:start] + rest + text[end:]


def _bad_character(text: str, at: int) -> Unreadable:
    problem = f"found a character that YAML does not allow (#x{ord(text[at]):04x})"
    return Unreadable(problem, text.count("\n", 0, at) + 1)


class _Anchor:
    """An anchor's value, with its node count, characters and levels after expansion.

    The node count is 0 while the value is being parsed.
    """

    __slots__ = ("characters", "levels", "size", "value")

    def __init__(self) -> None:
        self.value: Any = None
        self.size = self.characters = self.levels = 0


class _Reader:
    """Builds Python values from parser events."""

    def __init__(
        self,
        parser: Any,
        lines: dict[int, int],
        places: Places | None,
        colon: str,
        repeats: dict[str, None] | None,
    ) -> None:
        import yaml

        self._parser, self._colon = parser, colon
        self._next = self._next_with_colons if colon else parser.get_event
        self._lines, self._places, self._repeats = lines, places, repeats
        self._anchors: dict[str, _Anchor] = {}
        self._read = self._copied = 0  # all values, and values expanded from aliases
        self._characters = 0  # in all keys and scalars
        self._deepest = 0  # the deepest level in the innermost anchor that is being parsed
        self._scalar_type, self._alias_type = yaml.ScalarEvent, yaml.AliasEvent
        self._map_type, self._map_end = yaml.MappingStartEvent, yaml.MappingEndEvent
        self._list_end, self._stream_end = yaml.SequenceEndEvent, yaml.StreamEndEvent

    def _next_with_colons(self) -> Any:
        """Return the next event, restoring the colons that were hidden from the parser."""
        event = self._parser.get_event()
        if type(event) is self._scalar_type and not event.style:
            event.value = event.value.replace(self._colon, ":")
        return event

    def document(self) -> Any:
        """Parse the stream's single document."""
        try:
            self._next()  # stream start
            if type(self._next()) is self._stream_end:
                return None
            value = self._value(self._next(), 1)
            self._next()  # document end
            self._next()  # stream end; raises on trailing content
            return value
        finally:
            self._parser.dispose()

    def _fail(self, problem: str, event: Any) -> NoReturn:
        raise Unreadable(problem, event.start_mark.line + 1)

    def _value(self, event: Any, depth: int) -> Any:
        kind = type(event)
        self._read += 1
        if kind is self._alias_type:
            return self._copy(event, depth)
        if event.anchor is not None:
            anchor = self._anchors[event.anchor] = _Anchor()
            read, characters, deepest = self._read, self._characters, self._deepest
            self._deepest = depth - 1
        value: Any
        if kind is self._scalar_type:
            value = self._scalar(event)
            self._characters += len(event.value)
        elif depth > DEEPEST:
            self._fail(TOO_DEEP, event)
        else:
            self._deepest = max(self._deepest, depth)
            value = (self._map if kind is self._map_type else self._list)(event, depth)
        if event.anchor is not None:
            anchor.value, anchor.size = value, self._read - read + 1
            anchor.characters = self._characters - characters
            anchor.levels, self._deepest = self._deepest - depth + 1, max(self._deepest, deepest)
        return value

    def _scalar(self, event: Any) -> Scalar:
        try:
            if event.tag is not None:
                return _tagged(event.tag, event.value)
            return resolve(event.value) if event.implicit[0] else str(event.value)
        except NotJSON as error:
            self._fail(str(error), event)

    def _copy(self, event: Any, depth: int) -> Any:
        """Resolve an alias, rejecting cycles and excessive expansion."""
        anchor = self._anchors.get(event.anchor)
        if anchor is None:
            self._fail(f"found undefined alias {quote(event.anchor)}", event)
        if not anchor.size:
            self._fail(f"anchor {quote(event.anchor)} contains itself", event)
        self._read += anchor.size
        self._copied += anchor.size
        most = allowed_copies(self._read)
        if self._copied > 100 and self._read > 1000 and self._copied > most * self._read:
            values = f"{self._copied:,} of {self._read:,} values are copies"
            self._fail(f"too much alias expansion: {values}; the limit is {most:.0%}", event)
        self._characters += anchor.characters
        self._deepest = max(self._deepest, depth + anchor.levels - 1)
        if self._deepest > DEEPEST:
            self._fail(TOO_DEEP, event)
        if self._characters > LARGEST:
            self._fail(f"aliases expand the document beyond the limit of {LARGEST >> 20} MB", event)
        return anchor.value

    def _list(self, event: Any, depth: int) -> list[Any]:
        self._check_tag(event, "seq")
        out: list[Any] = []
        lines: dict[Any, int] = {}
        while type(item := self._next()) is not self._list_end:
            lines[len(out)] = item.start_mark.line + 1
            out.append(self._value(item, depth + 1))
        if self._places is not None:
            self._places[id(out)] = lines
        return out

    def _map(self, event: Any, depth: int) -> dict[str, Any]:
        self._check_tag(event, "map")
        out: dict[str, Any] = {}
        lines: dict[Any, int] = {}
        while type(item := self._next()) is not self._map_end:
            key = self._key(item)
            if key is None:
                self._merge(out, self._next(), depth)
                continue
            self._characters += len(key)
            if key in lines and self._repeats is None:
                raise RepeatedKey(key, lines[key], item.start_mark.line + 1)
            out[key] = self._value(start := self._next(), depth + 1)
            if key in lines and self._repeats is not None:
                line = start.start_mark.line + 1
                self._repeats[f"line {line}: key {quote(key)} already set in map"] = None
            lines[key] = item.start_mark.line + 1
        self._lines[id(out)] = event.start_mark.line + 1
        if self._places is not None:
            self._places[id(out)] = lines
        return out

    def _check_tag(self, event: Any, name: str) -> None:
        if event.tag not in (None, "!", TAG + name):
            self._fail(f"tag {quote(event.tag)} is not allowed", event)

    def _key(self, event: Any) -> str | None:
        """Return a map key as a string, or None for the merge key ``<<``."""
        plain = type(event) is self._scalar_type and event.implicit[0] and event.tag is None
        if plain and event.value == "<<":
            return None
        value = event.value if plain and event.anchor is None else self._value(event, 1)
        if isinstance(value, dict | list):
            kind = "map" if isinstance(value, dict) else "list"
            self._fail(f"expected a string as a key, found a {kind}", event)
        try:
            if plain:
                return resolve_key(event.value)
            return value if isinstance(value, str) else resolve_key(str(value or ""))
        except NotJSON as error:
            self._fail(str(error), event)

    def _merge(self, into: dict[str, Any], event: Any, depth: int) -> None:
        """Merge in a map or a list of maps. Earlier maps in a list take precedence."""
        value = self._value(event, depth)
        several = isinstance(value, list) and type(event) is not self._alias_type
        for source in reversed(value) if several else [value]:
            if not isinstance(source, dict):
                self._fail("<< requires a map or a list of maps", event)
            into.update(source)


def allowed_copies(read: int) -> float:
    """Return the fraction of values that may come from aliases. It shrinks with document size."""
    low, high = 400_000, 4_000_000
    return 0.99 - 0.89 * min(max(read - low, 0) / (high - low), 1.0)


def _tagged(tag: str, text: str) -> Scalar:
    """Convert a scalar to the type that its explicit tag specifies."""
    name = tag.removeprefix(TAG)
    if tag == "!" or name == "str":
        return text
    if name == "binary":
        try:
            return base64.b64decode("".join(text.split()), validate=True).decode(errors="replace")
        except binascii.Error:
            raise NotJSON("a value of type binary is not base64") from None
    if name not in TYPES or name == tag:
        raise NotJSON(f"tag {quote(tag)} is not allowed")
    value = resolve(text)
    if type(value) not in TYPES[name]:
        raise NotJSON(f"{quote(text)} is not a value of type {name}")
    return value
