"""Decode UTF-8 and UTF-16 files, with or without a byte order mark."""

from __future__ import annotations

import codecs

MARKS = (
    (codecs.BOM_UTF8, "utf-8"),
    (codecs.BOM_UTF16_LE, "utf-16-le"),
    (codecs.BOM_UTF16_BE, "utf-16-be"),
)


class NotText(ValueError):
    """The data is binary or uses an unsupported encoding.

    The message gives the position of the problem and suggests a fix.
    """


def text_of(data: bytes) -> str:
    """Detect the encoding of a file's contents and decode them.

    Windows PowerShell writes UTF-16 when output is redirected. Manifests start with ASCII, so data
    without a byte order mark is treated as UTF-16 if one of its first two bytes is zero.

    Raises:
        NotText: The data is not valid UTF-8 or UTF-16.
    """
    mark, encoding = next((m for m in MARKS if data.startswith(m[0])), (b"", _unmarked(data[:4])))
    try:
        text = data[len(mark) :].decode(encoding)
        return text if "\n" in text else text.replace("\r", "\n")  # classic Mac OS line endings
    except UnicodeDecodeError as error:
        at = len(mark) + error.start
        if encoding != "utf-8":
            raise NotText(f"not UTF-16 text (byte {at}): save the file as UTF-8") from None
        line = data.count(b"\n", 0, at) + 1
        found = f"line {line} has the byte 0x{data[at]:02X}"
        raise NotText(f"not UTF-8 text: {found} (byte {at}); save the file as UTF-8") from None


def _unmarked(start: bytes) -> str:
    if len(start) >= 2 and start[1] == 0 != start[0]:
        return "utf-16-le"
    return "utf-16-be" if len(start) >= 2 and start[0] == 0 != start[1] else "utf-8"
