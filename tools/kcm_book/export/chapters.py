"""Derive the list of the first part's chapters from the files in ``book/``.

A chapter is a notebook such as ``10_cleanup.ipynb`` that exports to ``mini``. Readers' files have
its number and its name, so neither can change after a release.
"""

import json
import re
import sys
from itertools import count
from pathlib import Path

from kcm_book.export.stamp import released_chapters
from kcm_lite.workbook.cells import (
    CHAPTER_LIST,
    FOLDER,
    NOTEBOOKS,
    CellError,
    chapter_of,
    code_of,
    parse_notebook,
    reporting_damage,
)

FILE_NAME = re.compile(r"(?P<number>[1-9]\d*)_(?P<subject>.+)")


def find_chapters(folder: Path) -> list[str]:
    """Return the chapters' names in the order of their numbers.

    Raises:
        CellError: A released chapter is missing, or a new one has the wrong number.
    """
    names = list(NOTEBOOKS[: max(released_chapters())])
    matches = (FILE_NAME.fullmatch(path.stem) for path in folder.glob("*.ipynb"))
    new = [match for match in matches if match and match[0] not in names]
    if missing := [name for name in names if not (folder / f"{name}.ipynb").exists()]:
        raise CellError(
            f"{folder / missing[0]}.ipynb is missing. Restore it, because readers' files have its "
            f"name and its number. A new chapter takes the next free number, {len(NOTEBOOKS) + 1}."
        )
    for match in sorted(new, key=lambda match: (int(match["number"]), match[0] not in NOTEBOOKS)):
        path = folder / f"{match[0]}.ipynb"
        with reporting_damage(path):
            notebook = parse_notebook(path.read_bytes())
        if not any(cell.module for cell in code_of(notebook)):
            continue
        number = int(match["number"])
        if number != len(names) + 1:
            taken = {int(other["number"]) for other in new if other is not match}
            free = next(each for each in count(len(names) + 1) if each not in taken)
            raise CellError(
                f"{path} cannot be chapter {number}, because a new chapter takes the next "
                f"free number, {free}. Rename it to {free}_{match['subject']}.ipynb, also in "
                f"_toc.yml, and call open_chapter({free}) in it. If it is only a copy of a "
                "chapter, move it out of book/."
            )
        if chapter_of(notebook, "") != number:
            raise CellError(f"{path}: its first code cell must call open_chapter({number}).")
        if not re.fullmatch(r"[\w-]+", path.stem, re.ASCII):
            raise CellError(f"{path}: use only ASCII letters, digits, _ and - in the file's name.")
        names.append(path.stem)
    return names


def run(check: bool) -> bool:
    """Write or check the list, and return whether it has changed."""
    names = find_chapters(FOLDER)
    if changed := ", ".join(sorted({*names} ^ {*NOTEBOOKS})):
        if check:
            sys.exit(f"The list of chapters is out of date for {changed}; run make export")
        CHAPTER_LIST.write_text(f"{json.dumps(names, indent=0)}\n", encoding="utf-8", newline="\n")
        print(f"updated the list of chapters for {changed}", flush=True)
    return bool(changed)
