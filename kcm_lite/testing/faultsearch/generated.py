"""Learn from two runs which parts of a value are generated, and compare the other parts.

A value becomes a template, which is its text with a marker in place of each generated part. Parts
that are equal within both runs, such as a password and its copy in a URL, share a marker, and must
be equal within every other run too.
"""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from difflib import SequenceMatcher
from typing import NamedTuple

from kcm_lite.api.codec.secretvalues import encodings

GENERATED = "<generated>"

_MARK = "\ud800"
"""Surrounds the number of a part. No stored string has it, because it is not valid Unicode."""

_ANY = -1
"""The number of every part that can equal another one by chance, and so has no copies."""

_SHORTEST_COPY = 6
_NUMBER = re.compile(r"[\d.:]+")
_WORD = re.compile(
    rf"{_MARK}-?\d+{_MARK}"
    # Sections of keys, certificates and times are often equal in two runs, but not in a third.
    r"|-----BEGIN.*?-----END[^\n]*|[A-Za-z0-9+/]{60,}|\b\d\d(?::\d\d)+(?:\.\d+)?\b"
    r"|[\w-]+(?:(?<=\d)\.\d[\w-]*)*",
    re.DOTALL,
)
_MAX_WORDS = 2000
"""A longer value is generated as a whole, because aligning it can take quadratic time."""


class Place(NamedTuple):
    """A field of an object after a step. Objects with generated names can share a label."""

    step: int
    label: str
    path: str


type Values = Mapping[Place, Sequence[str]]


class _Part(NamedTuple):
    """What a generated part was in each run. It has a value for each object with the label."""

    first: tuple[str, ...]
    second: tuple[str, ...]


def step_name(step: int) -> str:
    """Return how reports refer to a step."""
    return f"step {step}" if step else "startup"


class Generated:
    """The templates of the values that differ between two runs without faults.

    Attributes:
        fields: The label and path of each field that has a generated part after some step.
    """

    def __init__(self, first: Values, second: Values) -> None:
        self._parts: dict[_Part, int] = {}
        self._templates: dict[Place, list[str]] = {}
        places = [p for p in first if p in second and sorted(first[p]) != sorted(second[p])]
        # A password must be known before the longer values that contain it.
        for place in sorted(places, key=lambda p: (p.step, max(map(len, first[p])), p)):
            self._templates[place] = self._learn(first[place], second[place])
        self.fields = {place[1:] for place in places}

    def is_partly_compared(self, label: str, path: str) -> bool:
        """Return whether a field has constant text besides its generated parts."""
        return any("".join(each.split(_MARK)[::2]) for each in self._templates_of(label, path))

    def _templates_of(self, label: str, path: str) -> list[str]:
        """Return a field's templates after all steps."""
        same = (found for place, found in self._templates.items() if place[1:] == (label, path))
        return [template for found in same for template in found]

    def _learn(self, first: Sequence[str], second: Sequence[str]) -> list[str]:
        whole = _Part(tuple(sorted(first)), tuple(sorted(second)))
        for part in sorted(self._parts, key=lambda part: -len(part.first[0])):
            marker = _marker(self._parts[part])
            marked = _replaced(first, part.first, marker), _replaced(second, part.second, marker)
            if marked[0] != list(first) and marked[1] != list(second):
                first, second = marked
        if sorted(first) == sorted(second):
            return sorted(set(first))
        if len(first) == len(second) == 1 and (pieces := _align(first[0], second[0])):
            return ["".join(a if a == b else self._mark(_Part((a,), (b,))) for a, b in pieces)]
        return [self._mark(whole)]

    def _mark(self, part: _Part) -> str:
        values = part.first + part.second
        if any(len(v) < _SHORTEST_COPY or _NUMBER.fullmatch(v) or _MARK in v for v in values):
            return _marker(_ANY)
        return _marker(self._parts.setdefault(part, len(self._parts)))

    def describe(self, values: Values) -> tuple[dict[tuple[Place, str], str], set[str]]:
        """Replace the generated parts of a run's values with references to their sources.

        Returns:
            The text for each value of a field in `fields`, and the generated parts of Secrets.
        """
        reader = _Reader()
        texts = {
            (place, value): GENERATED
            for place, found in values.items()
            if place[1:] in self.fields
            for value in found
        }
        for place, templates in self._templates.items():
            for value in values.get(place, ()):
                text = reader.read(place, templates, value)
                texts[place, value] = text or reader.mask(value, self._words(place))
        sources = [s for s in reader.sources.values() if s.place.label.startswith("Secret/")]
        return texts, {form for source in sources for form in _forms(source.values)}

    def _words(self, place: Place) -> set[str]:
        """Return the words of a field that are not generated, after any step."""
        templates = self._templates_of(place.label, place.path)
        return {word for template in templates for word in _WORD.findall(template)}


class _Source(NamedTuple):
    """Where a run first has a generated part, and its values there."""

    place: Place
    values: list[str]


class _Reader:
    """Matches the values of one run with their templates, in the order of the templates."""

    def __init__(self) -> None:
        self.sources: dict[int, _Source] = {}

    def read(self, place: Place, templates: Sequence[str], value: str) -> str:
        """Describe a value, or return an empty string if its constant parts are wrong."""
        for strict in (True, False):
            for template in templates:
                pieces = template.split(_MARK)
                numbers = [int(number) for number in pieces[1::2]]
                pattern = [re.escape(piece) for piece in pieces]
                pattern[1::2] = [self._pattern(number, place, strict) for number in numbers]
                if match := re.fullmatch("".join(pattern), value, re.DOTALL):
                    parts = zip(numbers, match.groups(), strict=True)
                    pieces[1::2] = [self._record(number, place, text) for number, text in parts]
                    return "".join(pieces)
        return ""

    def _pattern(self, number: int, place: Place, strict: bool) -> str:
        source = self.sources.get(number)
        if not strict or source is None or source.place == place:
            return "(.*)"
        return f"({'|'.join(map(re.escape, _forms(source.values)))})"

    def _record(self, number: int, place: Place, text: str) -> str:
        if number == _ANY:
            return GENERATED
        origin, values = self.sources.setdefault(number, _Source(place, []))
        if origin == place:
            values.append(text)
        if text in _forms(values):
            return GENERATED
        return f"<differs from {origin.label} {origin.path} after {step_name(origin.step)}>"

    def mask(self, value: str, constant: Collection[str]) -> str:
        """Hide every word that could be a password, in a value that fits no template."""
        known = [text for source in self.sources.values() for text in source.values if text]
        value = _replaced([value], known, _marker(_ANY))[0]

        def shown(word: re.Match[str]) -> str:
            if word[0].startswith(_MARK):
                return GENERATED
            return word[0] if word[0] in constant else "<hidden>"

        return re.sub(r"<hidden>(\W*?<hidden>)+", "<hidden>", _WORD.sub(shown, value))


def _marker(number: int) -> str:
    return f"{_MARK}{number}{_MARK}"


def _forms(values: Sequence[str]) -> list[str]:
    """Return values as they can appear in a URL, in JSON or in base64, with the longest first."""
    forms = {form for value in values for form in encodings(value)}
    return sorted(forms, key=lambda form: (-len(form), form))


def _replaced(texts: Sequence[str], values: Sequence[str], marker: str) -> list[str]:
    for form in _forms(values):
        texts = [text.replace(form, marker) for text in texts]
    return list(texts)


def _align(first: str, second: str) -> list[tuple[str, str]]:
    """Split two values into pieces that are alternately equal and different.

    Returns:
        The pairs of pieces, or an empty list if the values have no common structure.
    """
    ours, theirs = list(_WORD.finditer(first)), list(_WORD.finditer(second))
    words = [word[0] for word in ours], [word[0] for word in theirs]
    # The same words in another order are probably the members of a set.
    if max(map(len, words)) > _MAX_WORDS or sorted(words[0]) == sorted(words[1]):
        return []
    pieces, done = [], (0, 0)
    for i, j, size in _common_blocks(*words):
        starts = ours[i].start(), theirs[j].start()
        ends = ours[i + size - 1].end(), theirs[j + size - 1].end()
        if first[starts[0] : ends[0]] != second[starts[1] : ends[1]]:
            continue  # the punctuation differs
        pieces += [(first[done[0] : starts[0]], second[done[1] : starts[1]])]
        pieces += [(first[starts[0] : ends[0]],) * 2]
        done = ends
    if not pieces:
        return []
    pieces.append((first[done[0] :], second[done[1] :]))
    return [piece for pair in pieces for piece in _split_delimiters(*pair)]


def _common_blocks(first: list[str], second: list[str]) -> Iterator[tuple[int, int, int]]:
    """Yield the runs of equal words that are too long to occur in two passwords by chance."""
    for i, j, size in SequenceMatcher(None, first, second, autojunk=False).get_matching_blocks():
        text = "".join(first[i : i + size])
        at_an_end = i == j == 0 or (i + size, j + size) == (len(first), len(second))
        if _MARK in text or len(text) >= (2 if at_an_end else 4):
            yield i, j, size


def _split_delimiters(first: str, second: str) -> list[tuple[str, str]]:
    """Separate a generated part from the delimiters around it, so that it equals its copies."""
    if first == second:
        return [(first, second)]
    split = re.compile(r"""([\s:=/"']*)(.*?)([\s@;,&/"'}\]]*)""", re.DOTALL).fullmatch
    ours, theirs = split(first), split(second)
    if ours and theirs and ours[1] == theirs[1] and ours[3] == theirs[3]:
        return list(zip(ours.groups(), theirs.groups(), strict=True))
    return [(first, second)]
