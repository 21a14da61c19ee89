"""Run a cell of the first part in the browser; `kcm_live_worker.mjs` imports this module."""

from __future__ import annotations

import ast
import base64
import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import cache, partial
from pathlib import Path
from typing import Any

import msgspec

from kcm_book import in_cell
from kcm_lite._workbook.cells import Cell, CellError, last_needed, read_cells
from kcm_lite._workbook.edits import edited_cells, merged_drafts, reverted_definitions, with_drafts
from kcm_lite._workbook.examples import prerequisites
from kcm_lite._workbook.modules import answer_in
from kcm_lite._workbook.moved import cells_in_effect
from kcm_lite.notebook._chapters import blanks, download, figures, package
from kcm_lite.notebook._steps import show as steps
from kcm_lite.sim._sandbox import closing_sandboxes

book = cache(read_cells)


async def run(request: str, send: Callable[[str], None]) -> bool:
    """Run cells with the reader's drafts, and return whether they finished without an exception.

    Args:
        request: A JSON object. ``cells`` has the IDs of the cells to run, ``drafts`` has the text
            of the edited cells by ID, ``bases`` has the book's text from which each draft started,
            and ``settings`` has a widget's choices by control label.
        send: Receives each item of output, as in `in_cell.run`. An item can also have ``file`` and
            ``content`` (in Base64), and a widget's figure comes with ``question`` and ``controls``.
            An item with ``steps`` has a run for the player.
            An item with ``merged`` has drafts that now include the book's later changes.
            An item with ``passed`` is the verdict on a blank, and ``warning`` is about an edit.
    """
    asked, output = json.loads(request), in_cell.Output(send)
    if merged := merged_drafts(book(), asked["drafts"], asked.get("bases", {})):
        output.emit(merged={cell_id: draft._asdict() for cell_id, draft in merged.items()})
    drafts = asked["drafts"] | {cell_id: draft.code for cell_id, draft in merged.items()}
    cells = with_drafts(book(), drafts)
    reached = 0

    async def work(namespace: dict[str, Any]) -> None:
        nonlocal reached
        package.load.cache_clear()  # an earlier run may have changed the package's variables
        with _on_site(output, cells, asked.get("settings", {})), closing_sandboxes():
            for cell_id in asked["cells"]:
                reached = _position(cells, cell_id)
                await _run_cell(cells, reached, namespace)
                if cells[reached].target:
                    output.emit(passed=(passed := blanks.report(cells[reached])))
                    if answer_in(cells[reached]) and not passed:
                        break  # the next experiment can look fine, and would hide the failing case
            for warning in reverted_definitions(book(), cells[: reached + 1]):
                output.emit(warning=warning)

    return await in_cell.capture(work, output, lambda error: _explain(error, cells[: reached + 1]))


def _position(cells: Sequence[Cell], cell_id: str) -> int:
    for position, cell in enumerate(cells):
        if cell.id == cell_id:
            return position
    raise CellError("The book has changed since this page was loaded. Reload the page.")


async def _run_cell(cells: Sequence[Cell], position: int, namespace: dict[str, Any]) -> None:
    cell = cells[position]
    exported = [index for index in range(position + 1) if cells[index].module]
    names = package.load(cells_in_effect(book(), cells, last_needed(cells, position)))
    if cell.module:
        return
    namespace.update(names)
    for index, node in prerequisites(book(), cells, position):
        in_cell.register(cells[index].source, cells[index].filename)
        code = compile(ast.Module([node], []), cells[index].filename, "exec", dont_inherit=True)
        exec(code, namespace)
        if exported and index < exported[-1]:  # as in Jupyter, an exported cell rebinds all names
            namespace.update(names)
    await in_cell.execute(cell.source, cell.filename, namespace)


@contextmanager
def _on_site(
    output: in_cell.Output, cells: list[Cell], settings: Mapping[str, str]
) -> Iterator[None]:
    """Send widgets, steps and downloads to the page."""

    def offer(path: Path) -> None:
        output.emit(file=path.name, content=base64.b64encode(path.read_bytes()).decode())

    before = figures.renderer, steps.renderer, download.reader_cells, download.offer
    figures.renderer = partial(_show_widget, output, settings)
    steps.renderer = lambda run: output.emit(steps=msgspec.to_builtins(run))
    download.reader_cells, download.offer = cells.copy, offer
    try:
        yield
    finally:
        figures.renderer, steps.renderer, download.reader_cells, download.offer = before


def _show_widget(
    output: in_cell.Output, settings: Mapping[str, str], widget: figures.Widget
) -> None:
    """Compute one plot. It comes with the controls, because the reader may have edited them."""
    arguments, controls = {}, []
    for name, control in widget.controls.items():
        label = control.label or name.replace("_", " ")
        options, values = zip(*control.options, strict=True)
        start = values.index(widget.start[name]) if name in widget.start else 0
        if settings.get(label) in options:
            start = options.index(settings[label])
        arguments[name] = values[start]
        kind = "slider" if control.slides else "select"
        controls.append({"label": label, "kind": kind, "options": options, "start": start})
    plot = widget.experiment(**arguments)
    output.plot(plot.figure, plot.caption, question=widget.question, controls=controls)


def _explain(error: BaseException, cells: Sequence[Cell]) -> str:
    """Describe an exception, and name the edits that may cause it."""
    text = package.describe(error)
    edited = [cell.filename for cell in edited_cells(book(), cells)]
    if edited and not any(name in text for name in edited):
        text += f"\nThis run used your edits to {', '.join(edited)}.\n"
    return text
