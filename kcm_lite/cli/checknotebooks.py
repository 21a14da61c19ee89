"""The ``kcm-lite check-notebooks`` command."""

import argparse
import csv
import io
import os
import re
import sys
import textwrap
import unicodedata
from pathlib import Path
from tempfile import TemporaryDirectory

from kcm_lite.cli.terminal import print_error, print_line
from kcm_lite.notebook.grading import catalog, submissions
from kcm_lite.notebook.grading.grade import Grade, count
from kcm_lite.notebook.grading.process import grade_in_process
from kcm_lite.util.escaping import escape
from kcm_lite.util.files import check_overwrite, check_writable, write_file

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

type Rows = list[tuple[str, Grade]]


def main(args: argparse.Namespace) -> int:
    """Grade each student, and return the exit code."""
    with TemporaryDirectory(prefix="kcm-lite-", ignore_cleanup_errors=True) as temporary:
        return _grade_all(args, Path(temporary))


def _grade_all(args: argparse.Namespace, temporary: Path) -> int:
    for path in args.paths:
        path.stat()
        if path.is_dir() and len(args.paths) == 1:  # among several, an unreadable one gets a row
            os.listdir(path)
    if args.csv not in (None, "-"):
        check_writable(args.csv)
        check_overwrite(Path(args.csv), "--csv", "a table from this command", _is_our_table)
    found = submissions.find(args.paths, temporary, args.zip_encoding)
    rows = []
    for number, each in enumerate(found.rows, 1):
        _report(f"[{number}/{len(found.rows)}] Checking {each.name}")
        rows.append((each.name, _grade(each, args.timeout)))
    _report_left_out(found.left_out)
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


def _grade(submission: submissions.Submission, timeout: float) -> Grade:
    if submission.problem:
        return Grade(error=submission.problem)
    grade = grade_in_process(submission.path, timeout)
    grade.notes.append(submission.note)
    return grade


def _report(line: str) -> None:
    """Keep standard output for the table, which can be CSV."""
    print(escape(line), file=sys.stderr, flush=True)


def _report_left_out(paths: list[Path]) -> None:
    names: dict[Path, list[str]] = {}
    for path in paths:
        names.setdefault(path.parent, []).append(path.name)
    for folder in sorted(names):
        _report(f"Skipped in {folder}: {', '.join(names[folder])}")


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
    answers = catalog.answers()
    writer.writerow([*HEADER, *(f"chapter {chapter} {answer}" for chapter, answer in answers)])
    for name, grade in rows:
        counts = [(count(getattr(grade, part)), number) for part, number in COUNTS]
        numbers = [getattr(each, number) if each.total else "" for each, number in counts]
        notes = " | ".join(_notes(grade))
        statuses = [grade.answers.get(answer, "") for _, answer in answers]
        writer.writerow([_as_text(name), *numbers, grade.verdict, _as_text(notes), *statuses])
    return text.getvalue()


def _as_text(value: str) -> str:
    """Keep a spreadsheet from reading a formula or a number, even if it splits at semicolons."""
    value = escape(value).replace("\t", " ")
    if value and (not value[0].isalpha() or value.lower() in ("true", "false")):
        value = f"'{value}"
    return re.sub(r';(?=[\s"]*[-+=@])', ";'", value)


def _is_our_table(path: Path) -> bool:
    with path.open(encoding="utf-8-sig", errors="replace") as file:
        header = file.readline(10_000).rstrip()
    # A table to which the teacher has added a column is theirs. That of 0.7 ends with the notes.
    return header in (as_csv([]).rstrip(), ",".join(HEADER))
