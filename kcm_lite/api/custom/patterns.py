"""The ``pattern`` keyword of CRD schemas, which uses Go's regular expressions (RE2).

Python's ``re`` is not a substitute: it rejects or misreads valid patterns, and can take exponential
time. Without the RE2 binding, for example in a browser, patterns are skipped with a warning.

The binding wraps the C++ library. This module makes up for its differences from Go 1.26: the names
of classes and groups, ``\\C``, and matches that are empty or begin inside a character.
"""

import re
import sys
import warnings
from collections.abc import Iterator
from functools import cache, lru_cache
from typing import Any

from kcm_lite.api.kinds.notices import SimulationWarning
from kcm_lite.util.extras import install_hint

_MAX_PROGRAM_BYTES = 128 << 20  # Go's limit; the binding's default rejects \p{L}{1,1000}

_CLASS_NAME = r"\\(?P<sign>[pP])(?:\{(?P<caret>\^?)(?P<name>[^}]*)\}|(?P<letter>\w))"
_TOKEN = re.compile(rf"{_CLASS_NAME}|\\Q.*?(?:\\E|\Z)|\(\?P?<\w+>|\[\^?\]?|\\?.", re.DOTALL)
_TOKEN_IN_BRACKETS = re.compile(rf"{_CLASS_NAME}|\[:\^?\w+:\]|\\?.", re.DOTALL)

_CATEGORY_NAMES = """
    C=Other Cc=Control Cc=cntrl Cf=Format Cn=Unassigned Co=Private_Use Cs=Surrogate
    L=Letter Lc=Cased_Letter Ll=Lowercase_Letter Lm=Modifier_Letter Lo=Other_Letter
    Lt=Titlecase_Letter Lu=Uppercase_Letter
    M=Mark M=Combining_Mark Mc=Spacing_Mark Me=Enclosing_Mark Mn=Nonspacing_Mark
    N=Number Nd=Decimal_Number Nd=digit Nl=Letter_Number No=Other_Number
    P=Punctuation P=punct Pc=Connector_Punctuation Pd=Dash_Punctuation Pe=Close_Punctuation
    Pf=Final_Punctuation Pi=Initial_Punctuation Po=Other_Punctuation Ps=Open_Punctuation
    S=Symbol Sc=Currency_Symbol Sk=Modifier_Symbol Sm=Math_Symbol So=Other_Symbol
    Z=Separator Zl=Line_Separator Zp=Paragraph_Separator Zs=Space_Separator
"""
_CATEGORIES = {
    name.replace("_", "").capitalize(): code
    for code, name in re.findall(r"(\w+)=(\w+)", _CATEGORY_NAMES)
}
_GRAPHIC = r"\pL\pM\pN\pP\pS\pZ"
_GO_CLASSES = {
    "Ascii": (r"\x00-\x7f", False),
    "Assigned": (rf"{_GRAPHIC}\pC", False),
    "C": (_GRAPHIC, True),  # unlike the library's, it includes Cn
    "Cn": (rf"{_GRAPHIC}\pC", True),
    "Lc": (r"\p{Ll}\p{Lt}\p{Lu}", False),
}
"""The classes that the library lacks: their members, and whether to take the complement."""


class PatternSkippedWarning(SimulationWarning):
    """A pattern was not checked."""


@cache
def _binding() -> Any:
    try:
        import re2
    except ImportError:
        return None
    return re2


@cache
def unavailable_warning() -> str:
    """Return the warning that patterns are skipped, or an empty string if they are checked."""
    if _binding() is not None:
        return ""
    return (
        "patterns in CustomResourceDefinitions are not checked, because the RE2 binding"
        f" (google-re2) is not installed; to check them, {install_hint('re2')}"
    )


def syntax_error(pattern: str) -> str:
    """Return why a pattern is invalid, or an empty string."""
    if _skipped():
        return ""
    try:
        _compile(pattern)
    except ValueError as error:
        return f"error parsing regexp: {error}"
    except _binding().error as error:
        return f"error parsing regexp: {error.args[0].decode(errors='replace')}"
    return ""


def matches(pattern: str, value: str) -> bool:
    """Whether a valid pattern matches any part of a value."""
    return _skipped() or next(_find(pattern, value), None) is not None


def find_all(pattern: str, value: str) -> list[str]:
    """Return all matches of a pattern. It needs the RE2 binding, which the ``cel`` extra includes.

    Raises:
        ValueError: The pattern is invalid.
    """
    if error := syntax_error(pattern):
        raise ValueError(f"Illegal regex: {error}")
    return list(_find(pattern, value))


def _find(pattern: str, value: str) -> Iterator[str]:
    """Yield the matches that start at a character, except an empty one right after another."""
    compiled, data = _compile(pattern), value.encode(errors="replace")
    position, last_end = 0, -1
    while position <= len(data) and (match := compiled.search(data, position)):
        start, end = match.span()
        position = max(end, start + 1)
        inside_character = start < len(data) and data[start] & 0xC0 == 0x80
        if end != last_end and not inside_character:
            last_end = end
            yield data[start:end].decode()


def _skipped() -> bool:
    if message := unavailable_warning():
        warnings.warn(message, PatternSkippedWarning, stacklevel=1)
    return bool(message)


@lru_cache(maxsize=1024)
def _compile(pattern: str) -> Any:
    options = _binding().Options()
    options.log_errors = False
    options.never_capture = True
    options.max_mem = _MAX_PROGRAM_BYTES
    return _binding().compile(_translate(pattern).encode(errors="replace"), options)


def _translate(pattern: str) -> str:
    """Rewrite a Go pattern for the library. Raise `ValueError` if only the library accepts it."""
    parts, position, in_brackets = [], 0, False
    while token := (_TOKEN_IN_BRACKETS if in_brackets else _TOKEN).match(pattern, position):
        text, position = token[0], token.end()
        if text == r"\C":
            raise ValueError(f"invalid escape sequence: {text}")
        if text.startswith("(?") and not text.isascii():
            raise ValueError(f"invalid named capture: {text}")
        in_brackets = text != "]" if in_brackets else text[0] == "["
        parts.append(_unicode_class(token, in_brackets) if token["sign"] else text)
    return "".join(parts)


def _unicode_class(token: re.Match[str], in_brackets: bool) -> str:
    """Rewrite a class such as ``\\p{greek}``. Go ignores case and separators in its name."""
    name = re.sub("[-_ ]", "", token["name"] or token["letter"] or "").capitalize()
    name, negated = _CATEGORIES.get(name, name), (token["sign"] == "P") != bool(token["caret"])
    if name not in _GO_CLASSES:
        return rf"\{'P' if negated else 'p'}{{{name}}}"
    members, complement = _GO_CLASSES[name]
    if negated == complement:
        return members if in_brackets else f"[{members}]"
    return _ranges_without(members) if in_brackets else f"[^{members}]"


@cache
def _ranges_without(members: str) -> str:
    """Spell out the complement of a class, because brackets cannot be nested."""
    characters = "".join(map(chr, [*range(0xD800), *range(0xE000, sys.maxunicode + 1)]))
    runs = (
        run.decode() for run in _binding().findall(f"[^{members}]+".encode(), characters.encode())
    )
    return "".join(rf"\x{{{ord(run[0]):x}}}-\x{{{ord(run[-1]):x}}}" for run in runs)
