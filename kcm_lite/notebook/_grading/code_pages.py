"""Guess the encoding of a ZIP file's names, which Finder and Windows do not declare.

Finder uses UTF-8, and Windows the code page of its language. For example, the bytes CD F5 CE B0 are
two common characters in GBK, two rare ones in Korean, and mostly box-drawing characters in Western
Europe. GBK gives the least surprising text, so it wins. A few short names can mislead this, which
is why the command reports its guess.
"""

from __future__ import annotations

import math
import unicodedata
from collections.abc import Callable, Sequence
from string import ascii_letters
from typing import NamedTuple

# Each of these means that a name has a particular character about once in so many.
ASCII_ODDS = 40
"""Roughly the lowercase letters, the digits and the separators."""
ACCENT_ODDS = 300
"""About one letter in ten has an accent, and there are some 30 such letters."""
RARE_ODDS = 2**17
"""Less likely than two accented letters in a row, as in Núñez."""

USUAL_FINALS = set("\u11a8\u11ab\u11af\u11b7\u11b8\u11bc")
"""The consonants that end the syllables of most Korean names: k, n, l, m, p and ng."""


class CodePage(NamedTuple):
    """An encoding, and the characters of which its names usually consist.

    Attributes:
        odds: How many common characters there are, because each is then as likely as the others.
        is_latin: Whether they share words with ASCII letters.
    """

    encoding: str
    is_common: Callable[[str], bool]
    odds: int
    is_latin: bool = False


def _is_common_japanese(character: str) -> bool:
    code = character.encode("cp932")
    is_kana = b"\x82\x9f" <= code <= b"\x83\x96"
    return is_kana or b"\x88\x9f" <= code <= b"\x98\x72"  # level 1 of JIS X 0208


def _is_common_simplified(character: str) -> bool:
    code = character.encode("gbk")
    return b"\xb0\xa1" <= code <= b"\xd7\xf9" and code[1] >= 0xA1  # level 1 of GB 2312


def _is_common_traditional(character: str) -> bool:
    return b"\xa4\x40" <= character.encode("cp950") <= b"\xc6\x7e"  # level 1 of Big5


def _is_common_korean(character: str) -> bool:
    """Korean has the same bytes as common Chinese, so only its simple syllables count."""
    code = character.encode("cp949")
    if not b"\xb0\xa1" <= code <= b"\xc8\xfe" or code[1] < 0xA1:  # the syllables of KS X 1001
        return False
    initial, _vowel, *final = list(unicodedata.normalize("NFD", character))
    is_doubled = "SSANG" in unicodedata.name(initial)
    return not is_doubled and USUAL_FINALS.issuperset(final)


def _is_cyrillic(character: str) -> bool:
    return unicodedata.name(character, "").startswith("CYRILLIC")


CODE_PAGES = [
    CodePage("cp850", str.isalpha, ACCENT_ODDS, is_latin=True),  # Western Europe, which wins a tie
    CodePage("cp852", str.isalpha, ACCENT_ODDS, is_latin=True),  # Central Europe
    CodePage("cp866", _is_cyrillic, 66),
    CodePage("cp932", _is_common_japanese, 3100),
    CodePage("gbk", _is_common_simplified, 3755),
    CodePage("cp950", _is_common_traditional, 5401),
    CodePage("cp949", _is_common_korean, 1400),
]


def guess(names: Sequence[bytes]) -> str:
    """Return one encoding for all names, because one program has written them."""
    joined = b"/".join(names)
    if _decoded(joined, "utf-8") is not None:  # other encodings are rarely valid UTF-8
        return "utf-8"
    surprises = {}
    for page in CODE_PAGES:
        text = _decoded(joined, page.encoding)
        if text is not None:
            surprises[page.encoding] = _surprise(text, page)
    return min(surprises, key=surprises.__getitem__)


def _decoded(content: bytes, encoding: str) -> str | None:
    try:
        return content.decode(encoding)
    except UnicodeDecodeError:
        return None


def _surprise(text: str, page: CodePage) -> float:
    """Return the logarithm of the odds against the decoded names."""
    total = 0.0
    for before, character, after in zip(f"/{text}", text, f"{text[1:]}/", strict=False):
        touches_ascii = before in ascii_letters or after in ascii_letters
        if character.isascii():
            odds = ASCII_ODDS
        elif page.is_common(character) and (page.is_latin or not touches_ascii):
            odds = page.odds
        else:
            odds = RARE_ODDS
        total += math.log(odds)
    return total
