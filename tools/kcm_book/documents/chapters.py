"""Turn a chapter's notebook and its saved outputs into Markdown for a reader who cannot run it.

For example, a widget's cell has plotting code and three outputs from ``make export``. The code
is left out, and the outputs become a line with the settings, an image and its caption.
"""

import base64
import json
import re
from collections.abc import Iterator, Sequence
from difflib import SequenceMatcher
from html import escape
from itertools import pairwise
from pathlib import Path

import nbformat
from bs4 import BeautifulSoup
from nbformat import NotebookNode
from sphinx.util import logging

from kcm_book.export.rich_outputs import IMAGES, MARKUP, SVG, TABLE
from kcm_book.pages import folding, part_one
from kcm_book.pages.marks import replaced_text
from kcm_lite.workbook.cells import Cell, tags_of
from kcm_lite.workbook.edits import header, replacements

logger = logging.getLogger(__name__)

LEFT_OUT = {"setup", "scratch", "remove-cell"}
WITHOUT_OUTPUT = {"exercise", "remove-output"}  # an exercise's output only says "Not yet"
HEADING = re.compile(r"^##+ ", re.MULTILINE)
CONTROLS = "Run the notebook to move the controls. They start at:"
STEP = re.compile(r" *(?P<time>\d+\.\d+ s)  (?P<text>.+)")
EXPORTED_SOLUTION = re.compile(r"^```python\n#\| export mini\.(\w+)$", re.MULTILINE)
LABELED_SOLUTION = r'\n<p class="kcm-export"><code>\1.py</code></p>\n\n```python'
FENCE = "`" * 10  # longer than any fence in a cell


def markdown_of(path: Path, book: Sequence[Cell]) -> str:
    """Return a chapter's text, given the code cells of all chapters."""
    cells = nbformat.read(path, as_version=4).cells
    if not any(cell.get("outputs") for cell in cells):
        logger.warning(f"{path} has no saved outputs. To include them, run: make export")
    by_id = {cell.id: cell for cell in book}
    replaced = replacements(book)
    blocks: list[str] = []
    before_scratch = [cell for cell, below in pairwise(cells) if "scratch" in tags_of(below)]
    for cell in cells:
        if LEFT_OUT.intersection(tags_of(cell)):
            continue
        if cell.cell_type == "markdown":
            needs_site = part_one.SAVE_MARKER in cell.source or cell in before_scratch
            text = _without_last_section(cell.source) if needs_site else cell.source
            blocks.append(EXPORTED_SOLUTION.sub(LABELED_SOLUTION, text))
        elif cell.cell_type == "code":
            blocks += _code(by_id[cell.id], book, replaced)
            if WITHOUT_OUTPUT.isdisjoint(tags_of(cell)):
                blocks += [_output(output, f"{path}, cell {cell.id}") for output in cell.outputs]
    return "\n\n".join(blocks)


def _without_last_section(text: str) -> str:
    headings = list(HEADING.finditer(text))
    return text[: headings[-1].start()] if headings else text


def _code(cell: Cell, book: Sequence[Cell], replaced: part_one.Replacements) -> Iterator[str]:
    if "remove-input" in cell.tags or not cell.source.strip():
        return
    code = cell.source[len(header(cell)) :] if cell.module else cell.source
    options = ""
    if cell.module:
        label = " · ".join(part_one.facts(cell, replaced))
        yield f'<p class="kcm-export" id="cell-{cell.id}">{label}</p>'
        if before := replaced_text(book, cell):
            options = _mark_changes(before, code)
    elif "solution" in cell.tags:
        yield '<p class="kcm-export">Solution</p>'
    elif folding.summary(code, [tag for tag in cell.tags if tag != "hide-output"]):
        return
    yield f"{FENCE}{{code-block}} python\n:force:\n{options}\n{code}\n{FENCE}"


def _mark_changes(before: str, code: str) -> str:
    """Return the option that marks the lines which differ in more than their indentation."""
    old = [line.strip() for line in before.splitlines()]
    new = [line.strip() for line in code.splitlines()]
    changed = []
    for kind, _, _, start, end in SequenceMatcher(None, old, new, autojunk=False).get_opcodes():
        if kind != "equal":
            changed += [str(index + 1) for index in range(start, end) if new[index]]
    return f":emphasize-lines: {','.join(changed)}\n" if changed else ""


def _output(output: NotebookNode, place: str) -> str:
    data = output.get("data", {})
    text = output.get("text") or data.get("text/plain", "")
    if kind := next((each for each in IMAGES if each in data), None):
        alt = json.dumps(text.removeprefix("[Plot] "), ensure_ascii=False)
        encoded = base64.b64encode(data[kind].encode()).decode() if kind == SVG else data[kind]
        image = "".join(encoded.split())
        return f"{FENCE}{{image}} data:{kind};base64,{image}\n:alt: {alt}\n{FENCE}"
    if any(data.get(kind) == text for kind in MARKUP):  # a caption has no plain text
        return str(text)
    if markdown := data.get("text/markdown"):
        kind = "kcm-settings" if CONTROLS in markdown else "kcm-caption"
        return f'<div class="{kind}">\n\n{markdown.replace(CONTROLS, "Settings:")}\n\n</div>'
    if text and TABLE.search(data.get("text/html", "")):
        return f"{FENCE}{{raw}} html\n{data['text/html']}\n{FENCE}"
    if "text/html" in data and set(data) <= {"text/html", "text/plain"}:
        return f"{FENCE}{{raw}} html\n{_with_inline_styles(data['text/html'])}\n{FENCE}"
    if not text or text.startswith("[Plot]") or set(data) - {"text/plain"}:
        logger.warning(f"{place}: an output is not saved as text or an image. Run: make export")
    if not text.strip():
        return ""
    if data and any(map(STEP.fullmatch, text.splitlines())):
        return f'<table class="kcm-transcript">{"".join(map(_step, text.splitlines()))}</table>'
    return f"{FENCE}none\n{text.rstrip()}\n{FENCE}"


def _with_inline_styles(html: str) -> str:
    """Keep the colors of ``df.style``, although an EPUB allows no style sheet in a page's body."""
    fragment = BeautifulSoup(html, "html.parser")
    sheets = "".join(sheet.get_text() for sheet in fragment.select("style"))
    elements = {
        f"#{element['id']}": element for element in fragment.select("table[id], table [id]")
    }
    for selectors, declarations in re.findall(r"([^{}]+)\{([^{}]*)\}", sheets):
        for selector in selectors.split(","):
            if element := elements.get(selector.strip()):
                element["style"] = f"{element.get('style', '')}{' '.join(declarations.split())}"
    for element in elements.values():
        del element["id"]  # two equal tables would have the same ones
    return str(fragment)


def _step(line: str) -> str:
    if step := STEP.fullmatch(line):
        return f"<tr><td>{step['time']}</td><td>{escape(step['text'])}</td></tr>"
    return f'<tr><th colspan="2">{escape(line)}</th></tr>'
