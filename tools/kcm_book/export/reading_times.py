"""Write each page's reading time into the second part's pages, and into the Overview's map.

A reader takes a minute for 200 words or for 15 lines of code. Folded code and the supporting code
at the end of a page do not count.
"""

import json
import re
from collections.abc import Iterable
from pathlib import Path

from kcm_book.page_lists import ROOT
from kcm_book.pages.folding import summary
from kcm_lite.workbook.cells import Json

FOLDER = ROOT / "book" / "kubernetes"
OVERVIEW = FOLDER / "00_overview.ipynb"
ESTIMATED = {"00_overview": 5, "00a_follow_the_calls": 30}
"""Nobody reads all of a map, and the trees of calls are outputs, which the rule does not count."""
WORDS_PER_MINUTE, LINES_PER_MINUTE = 200, 15

# These match lines of a notebook's JSON, so that the rest of the file stays as it is.
OWN_TIME = re.compile(r'^( *")\d+(?= minutes\.)', re.MULTILINE)
MAP_ROW = re.compile(r"(\]\((\w+)\.\w+\) \|[^|\n]*\| )\d+(?= min \|)")


def minutes(path: Path) -> int:
    """Return a page's reading time, to the nearest five minutes."""
    if path.stem in ESTIMATED:
        return ESTIMATED[path.stem]
    text = path.read_text(encoding="utf-8")
    if path.suffix == ".md":
        exact = len(text.split()) / WORDS_PER_MINUTE
    else:
        exact = exact_minutes(json.loads(text)["cells"])
    return max(5, 5 * round(exact / 5))


def exact_minutes(cells: Iterable[Json]) -> float:
    """Return the reading time of some of a notebook's cells."""
    words = lines = 0
    for cell in cells:
        source, tags = "".join(cell["source"]), cell["metadata"].get("tags", [])
        if cell.get("id") == "supporting-code":
            break
        if cell["cell_type"] == "markdown":
            words += len(source.split())
        elif not summary(source, tags) and not any(tag.startswith("remove") for tag in tags):
            lines += sum(1 for line in source.splitlines() if line.strip())
    return words / WORDS_PER_MINUTE + lines / LINES_PER_MINUTE


def run(check: bool) -> int:
    """Update the pages. Return 1 if a check finds a time that is out of date."""
    times = {
        path.stem: minutes(path) for path in FOLDER.glob("*.*") if path.suffix in (".md", ".ipynb")
    }
    status = 0
    for path in sorted(FOLDER.glob("[0-9]*.ipynb")):
        old = path.read_text(encoding="utf-8")
        new = OWN_TIME.sub(rf"\g<1>{times[path.stem]}", old, count=1)
        if path == OVERVIEW:
            new = MAP_ROW.sub(
                lambda row: f"{row[1]}{times[row[2]]}" if row[2] in times else row[0], new
            )
        if new != old and check:
            print(f"{path}: a reading time is out of date; run make export")
            status = 1
        elif new != old:
            path.write_text(new, encoding="utf-8", newline="\n")
            print(f"updated {path}")
    return status
