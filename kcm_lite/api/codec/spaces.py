"""Find the no-break spaces that a manifest gets when it is copied from a web page.

YAML indents only with ordinary spaces. If the second line here starts with no-break spaces, the
document is still valid, but ``metadata`` is null, and the next key starts with those spaces::

    metadata:
      name: web

Such spaces are fine in a string, including a block scalar, so the parser decides where they are.
"""

import re
import unicodedata

from kcm_lite.api.codec.documents import Part
from kcm_lite.api.codec.yamlreader import Unreadable, read_value

_SPACE = re.compile("[\xa0\u2000-\u200a\u202f\u205f\u3000]")
_INDENTED = re.compile(rf"^[ -]*{_SPACE.pattern}", re.MULTILINE)


def check_indentation(part: Part) -> None:
    """Reject a valid document in which such spaces have become the start of a key.

    Raises:
        Unreadable: The document has such a key.
    """
    text = str(part)
    if text.isascii() or not _INDENTED.search(text):
        return
    lines = text.split("\n")
    numbers = [
        number
        for keys in part.places[1].values()
        for key, number in keys.items()
        if isinstance(key, str) and _SPACE.match(key) and _INDENTED.match(lines[number - 1])
    ]
    if numbers:
        raise _error(lines, min(numbers))


def blame_spaces(text: str, error: Unreadable) -> Unreadable:
    """If ordinary spaces would avoid a parse error, return an error that says so."""
    if not _SPACE.search(text):
        return error
    try:
        read_value(_SPACE.sub(" ", text), {})
    except Unreadable as later:
        if later.line <= error.line:
            return error
    lines = text.split("\n")
    numbers = [number for number, line in enumerate(lines, 1) if _SPACE.search(line)]
    indented = [number for number in numbers if _INDENTED.match(lines[number - 1])]
    return _error(lines, (indented or numbers)[0])


def _error(lines: list[str], number: int) -> Unreadable:
    space = _SPACE.findall(lines[number - 1])[0]
    name = f"{unicodedata.name(space).lower()}s (U+{ord(space):04X})"
    return Unreadable(
        f"this line has {name}, which YAML does not treat as spaces; they often come from a web "
        "page, so replace all of them with ordinary spaces",
        number,
    )
