"""The ``kcm-lite check-notebooks`` command."""

from __future__ import annotations

import argparse
import csv
import io
import re
import sys
import textwrap
import unicodedata
from pathlib import Path

from kcm_lite._files import check_overwrite, check_writable, write_file
from kcm_lite.cli._terminal import escape, print_error, print_line
from kcm_lite.notebook._grading import submissions
from kcm_lite.notebook._grading.grade import Grade, count
from kcm_lite.notebook._grading.process import grade_in_process

PARTS = "blanks", "exercises", "rules", "features"
COUNTS = [
    (part, number)
    for part in PARTS
    for number in ("passed", "written", "total")
    if (part, number) != ("rules", "written")
]
HEADER = ["student", *(f"{part} {number}" for part, number in COUNTS), "verdict", "notes"]
BYTE_ORDER_MARK = "\ufeff"
"""Without it, Excel does not read the names as UTF-8."""
MAX_NOTE = 400

Rows = list[tuple[str, Grade]]


def main(args: argparse.Namespace) -> int:
    """Grade each student, and return the exit code."""
    try:
        for path in args.paths:
            path.stat()
        if args.csv not in (None, "-"):
            check_writable(args.csv)
            check_overwrite(Path(args.csv), "--csv", "a table from this command", _is_our_table)
        found = submissions.find(args.paths)
    except OSError as error:
        return print_error(f"{error.filename}: {error.strerror}")
    rows = []
    for number, (name, path) in enumerate(found, 1):
        print(escape(f"[{number}/{len(found)}] Checking {name}"), file=sys.stderr, flush=True)
        rows.append((name, grade_in_process(path, args.timeout)))
    code = _exit_code(rows)
    if args.csv == "-":
        print(as_csv(rows), end="")
        return code
    if args.csv:
        try:
            write_file(args.csv, BYTE_ORDER_MARK + as_csv(rows))
        except OSError as error:
            code = print_error(f"--csv: {error.filename}: {error.strerror}")
    _print_notes(rows)
    _print_table(rows)
    return code


def _exit_code(rows: Rows) -> int:
    if not any(grade.blanks for _, grade in rows):
        return 2
    return int(any(grade.has_failure for _, grade in rows))


def _notes(grade: Grade) -> list[str]:
    notes = filter(None, [grade.error, *grade.notes])
    return [textwrap.shorten(note, MAX_NOTE) for note in notes]


def _print_notes(rows: Rows) -> None:
    for name, grade in rows:
        if notes := _notes(grade):
            print_line(f"{name}:")
            for note in notes:
                print_line(f"  - {note}")
            print()


def _print_table(rows: Rows) -> None:
    table = [[title.upper() for title in ("student", *PARTS, "verdict")]]
    for name, grade in rows:
        counts = [count(getattr(grade, part)) for part in PARTS]
        scores = [f"{each.passed}/{each.total}" if each.total else "-" for each in counts]
        table.append([escape(name), *scores, grade.verdict])
    widths = [max(map(_width, column)) for column in zip(*table, strict=True)]
    for row in table:
        cells = (text + " " * (n - _width(text)) for text, n in zip(row, widths, strict=True))
        print("  ".join(cells).rstrip())


def _width(text: str) -> int:
    """Return the columns in a terminal, where a Chinese character takes two."""
    visible = (each for each in text if not unicodedata.combining(each))
    return sum(2 if unicodedata.east_asian_width(each) in "WF" else 1 for each in visible)


def as_csv(rows: Rows) -> str:
    """Give each number its own column, because a spreadsheet takes 3/9 for a date."""
    text = io.StringIO()
    writer = csv.writer(text, lineterminator="\n")
    writer.writerow(HEADER)
    for name, grade in rows:
        counts = [(count(getattr(grade, part)), number) for part, number in COUNTS]
        numbers = [getattr(each, number) if each.total else "" for each, number in counts]
        notes = " | ".join(_notes(grade))
        writer.writerow([_as_text(name), *numbers, grade.verdict, _as_text(notes)])
    return text.getvalue()


def _as_text(value: str) -> str:
    """Keep a spreadsheet from reading a formula or a number, even if it splits at semicolons."""
    value = escape(value).replace("\t", " ")
    if value and (not value[0].isalpha() or value.lower() in ("true", "false")):
        value = f"'{value}"
    return re.sub(r';(?=[\s"]*[-+=@])', ";'", value)


def _is_our_table(path: Path) -> bool:
    with path.open(encoding="utf-8-sig", errors="replace") as file:
        return file.readline(1000).rstrip() == ",".join(HEADER)
