"""Write the minutes into the table of *Teach a workshop*, and check what its plan names.

Each numbered part has a list of things to show, and a question::

    ### 9. Job

    - Drawing: [completions](../4_job.ipynb#cell-id=job-desired-text). A Job runs pods until ...
    - Experiment: [a failing Job](../4_job.ipynb#cell-id=job-widget). Each pod runs for ...

    **Ask:** When does it fail? In [the experiment](...), set *retries (backoffLimit)* to `8`.

This one takes 2 + 2 minutes of talking, and 2 for the question. Each link must name a cell of the
right kind, and the question's cell must have the controls to set, or the code to change.
"""

import json
import re
from pathlib import Path

from kcm_book.page_lists import ROOT
from kcm_lite.workbook.cells import source_of

PAGE = ROOT / "book/guides/teach_a_workshop.md"
LIMIT = 85
"""The most minutes that the parts may take, without the setup and the break."""
MINUTES = {"Drawing": 2, "Player": 2, "Experiment": 2, "Example": 1, "Export": 10}
QUESTION_MINUTES = 2
EVIDENCE = {
    "Drawing": "](images/",
    "Player": "step_through(",
    "Experiment": "explore(",
    "Exercise": "#| answer",
}
"""What a cell of each kind contains."""
PLANNED, TOTAL = "**Without setup and break**", "**Total**"

ROW = re.compile(r"^\| (?P<part>[^|]+) \| (?P<minutes>\d+) \|$", re.MULTILINE)
PART = re.compile(r"^### (\d+\. [^\n]+)\n(.*?)(?=^##|\Z)", re.MULTILINE | re.DOTALL)
LINK = re.compile(r"\]\(([^)#]+)#cell-id=([^)]+)\)")
ITEM = re.compile(r"^- (\w+): (.+)", re.MULTILINE)
QUESTION = re.compile(r"^\*\*Ask.+", re.MULTILINE)
CHANGE = re.compile(r"change `([^`]+)` to `([^`]+)`")
SETTING = re.compile(r"\*([^*]+)\* to `([^`]+)`")


class OutdatedError(Exception):
    """The plan names something that the chapters do not have."""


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
    """Return the page with the minutes of each part, and their sums in the last two rows."""
    parts = {title: _minutes(body, folder) for title, body in PART.findall(text)}
    planned = sum(parts.values())
    if planned > LIMIT:
        raise OutdatedError(f"the plan takes {planned} minutes; cut it to {LIMIT}")
    times: list[int] = []

    def update(row: re.Match[str]) -> str:
        sums = {PLANNED: planned, TOTAL: sum(times)}
        if row["part"] in sums:
            return f"| {row['part']} | {sums[row['part']]} |"
        title = row["part"].removeprefix("[").partition("](")[0]
        times.append(parts.get(title, int(row["minutes"])))
        return f"| {row['part']} | {times[-1]} |"

    return ROW.sub(update, text)


def _minutes(part: str, folder: Path) -> int:
    for link, cell_id in LINK.findall(part):
        _source(folder / link, cell_id)
    questions = QUESTION.findall(part)
    for question in questions:
        _check_question(question, folder)
    items = ITEM.findall(part)
    talking = sum(_item_minutes(kind, text, folder) for kind, text in items)
    if any(kind == "Export" for kind, _ in items):  # its time includes the question
        return talking
    return talking + QUESTION_MINUTES * len(questions)


def _item_minutes(kind: str, text: str, folder: Path) -> int:
    links = LINK.findall(text)
    if not links or kind not in MINUTES | EVIDENCE:
        kinds = ", ".join(MINUTES | EVIDENCE)
        raise OutdatedError(f'"{kind}: {text}" needs a link to a cell, and one of: {kinds}')
    link, cell_id = links[0]
    if EVIDENCE.get(kind, "") not in _source(folder / link, cell_id):
        raise OutdatedError(f"the cell {cell_id} has no {kind.lower()}; link to one that has")
    if kind != "Exercise":
        return MINUTES[kind]
    chapter = (folder / link).read_text(encoding="utf-8")
    if not (estimate := re.search(r"another (\d+) to write the fix yourself", chapter)):
        raise OutdatedError("the exercise's chapter gives no time to write the fix yourself")
    return int(estimate[1])


def _check_question(question: str, folder: Path) -> None:
    code = "\n".join(_source(folder / link, cell_id) for link, cell_id in LINK.findall(question))
    labels = re.findall(r'Control\(\s*\[.*?\],\s*"([^"]+)"', code, re.DOTALL)
    missing = [label for label, _ in SETTING.findall(question) if label not in labels]
    missing += [old for old, _ in CHANGE.findall(question) if code.count(old) != 1]
    if missing:
        raise OutdatedError(
            f"a question's cell must have {missing[0]!r} exactly once; correct that question"
        )


def _source(notebook: Path, cell_id: str) -> str:
    cells = json.loads(notebook.read_bytes())["cells"] if notebook.exists() else []
    for cell in cells:
        if cell["id"] == cell_id:
            return source_of(cell)
    raise OutdatedError(f"{notebook.name} has no cell {cell_id}; correct or remove that link")
