"""Write the minutes into the table of *Teach a workshop*, and check what that table names.

A row's minutes are the reading time of the sections that it links to, rounded up. The exercise
takes the time that its chapter gives for writing the fix. A control in italics must be the label
of a slider in those sections, and text in backticks must be in their code.
"""

from __future__ import annotations

import json
import math
import re
from collections import defaultdict
from pathlib import Path

from kcm_book.export.reading_times import exact_minutes
from kcm_book.page_lists import ROOT
from kcm_lite.workbook.cells import Json, source_of

PAGE = ROOT / "book/guides/teach_a_workshop.md"
LIMIT = 120
ROW = re.compile(
    r"^\| (?P<sections>[^|]+) \| (?P<minutes>\d+) \|(?P<control>[^|]*)\|", re.MULTILINE
)
LINK = re.compile(r"\]\(([^)#]+)#([^)]+)\)")
HEADING = re.compile(r"^##+ (.+)", re.MULTILINE)
PLAYER = "The step player"


class OutdatedError(Exception):
    """The table names something that the chapters do not have."""


def run(check: bool, page: Path = PAGE) -> int:
    """Update the page. Return 1 if it needs an author, or if a check finds outdated minutes."""
    if not page.exists():  # an author has removed the guide
        return 0
    old = page.read_text(encoding="utf-8")
    try:
        new = with_minutes(old, page.parent)
    except OutdatedError as error:
        print(f"{page}: {error}")
        return 1
    if new != old and check:
        print(f"{page}: its minutes are out of date; run make export")
        return 1
    if new != old:
        page.write_text(new, encoding="utf-8", newline="\n")
        print(f"updated {page}")
    return 0


def with_minutes(text: str, folder: Path) -> str:
    """Return the page with the minutes of each row, and their sum in the last row."""
    times: list[int] = []

    def update(row: re.Match[str]) -> str:
        if is_total := row["sections"] == "**Total**":
            if sum(times) > LIMIT:
                raise OutdatedError(f"the table takes {sum(times)} minutes; cut it to {LIMIT}")
        else:
            times.append(_minutes(row["sections"], row["control"].strip(), folder))
        return f"| {row['sections']} | {sum(times) if is_total else times[-1]} |{row['control']}|"

    return ROW.sub(update, text)


def _minutes(sections: str, control: str, folder: Path) -> int:
    cells: list[Json] = []
    opening = ""
    for link, anchor in LINK.findall(sections):
        found = _sections(folder / link) if (folder / link).exists() else {}
        if anchor not in found:
            raise OutdatedError(f"{link} has no section #{anchor}; correct or remove that link")
        cells += found[anchor]
        opening = source_of(found[""][0])
    _check_control(control, cells)
    if not sections.startswith("**Exercise"):
        return math.ceil(exact_minutes(cells))
    if not (estimate := re.search(r"another (\d+) to write the fix yourself", opening)):
        raise OutdatedError("the exercise's chapter gives no time to write the fix yourself")
    return int(estimate[1])


def _check_control(control: str, cells: list[Json]) -> None:
    code = "\n".join(source_of(cell) for cell in cells if cell["cell_type"] == "code")
    labels = re.findall(r'Control\(\s*\[.*?\],\s*"([^"]+)"', code, re.DOTALL)
    missing = [label for label in re.findall(r"\*([^*]+)\*", control) if label not in labels]
    missing += [text for text in re.findall(r"`([^`]+)`", control) if text not in code]
    if PLAYER in control and "step_through(" not in code:
        missing.append(PLAYER)
    if missing:
        raise OutdatedError(
            f"its row's sections lack {missing[0]!r}; name a control that they have"
        )


def _sections(notebook: Path) -> dict[str, list[Json]]:
    """Return the cells from each heading to the next, by its anchor. A heading splits its cell."""
    sections: dict[str, list[Json]] = defaultdict(list)
    anchor = ""
    for cell in json.loads(notebook.read_bytes())["cells"]:
        if cell["cell_type"] != "markdown":
            sections[anchor].append(cell)
            continue
        for part in re.split(r"(?m)^(?=##+ )", source_of(cell)):
            if heading := HEADING.match(part):
                anchor = re.sub(r"[^\w -]", "", heading[1].lower()).replace(" ", "-")
            sections[anchor].append(cell | {"source": [part]})
    return sections
