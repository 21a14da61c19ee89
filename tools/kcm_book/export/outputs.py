"""Run the notebooks that keep their outputs, and save their text, tables and figures in them.

Someone who reads a notebook in the repository then sees its results. A player or a tree becomes
text, and a plot or a widget becomes a PNG image. Pixels differ between machines, so each image has
the digest of its figure's data, and is drawn again only when that changes.
"""

import json
import os
import subprocess
import sys
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import Any

import nbformat
from nbclient.exceptions import CellExecutionError, CellTimeoutError, DeadKernelError
from nbformat import NotebookNode

from kcm_book.execution.execute import ANSI_COLOR, MAX_KERNELS, WIDGET_VIEW, Execution
from kcm_book.execution.kernels import kernel_managers
from kcm_book.export import figure_images, grayscale, rich_outputs
from kcm_book.export.fresh_outputs import PATHS, FreshOutputs
from kcm_book.extension import KERNEL_ENVIRONMENT
from kcm_book.page_lists import ROOT
from kcm_book.pages.cells import EXPLORER, PLOTLY, join_streams, starting_point
from kcm_lite.reconcile.trackers.digests import file_digest
from kcm_lite.viz.sweep import cores
from kcm_lite.workbook.cells import NOTEBOOKS, tags_of

WITH_OUTPUTS = [path.relative_to(ROOT / "book").with_suffix("").as_posix() for path in PATHS]
TIMEOUT = 600  # seconds for a cell
PNG = "image/png"
DIGEST = "kcm_figure"
"""The key in an image's metadata that identifies its figure."""

type Json = dict[str, Any]


def kept_outputs(cell: NotebookNode, images: Mapping[str, str]) -> list[Json]:
    """Return the outputs to save for a cell that has run, given the images by digest."""
    tags = cell.metadata.get("tags", ())
    if "skip-execution" in tags:
        return []
    kept: list[Json] = []
    for output in join_streams(cell.outputs):
        data = output.get("data", {})
        if output.output_type == "stream":
            kept.append({**output, "text": rich_outputs.without_addresses(output.text)})
        elif EXPLORER in data:
            kept += _widget_outputs(data, images, is_lab="interact" in tags)
        elif figure := _figure_in(data):
            meta = figure["layout"].get("meta", {})
            kept.append(_image(figure, meta.get("alt", ""), images))
            if caption := meta.get("caption"):
                kept.append(_shown({"text/markdown": caption}))
        elif _is_ordinary(data):
            kept.append({"output_type": "display_data", **rich_outputs.kept_form(output)})
    return kept


def _is_ordinary(data: Json) -> bool:
    return bool(data) and {EXPLORER, PLOTLY, WIDGET_VIEW}.isdisjoint(data)


def _report_lost_outputs(path: Path, cell: NotebookNode) -> None:
    if {"skip-execution", "remove-cell", "remove-output"}.intersection(tags_of(cell)):
        return
    for output in cell.outputs:
        if _is_ordinary(output.get("data", {})) and rich_outputs.is_lost(output):
            text = rich_outputs.without_addresses(output.data.get("text/plain", ""))
            print(
                f"Warning: {path}#{cell.get('id')}: an output is saved only as {text[:80]!r}. "
                "Show text, an image, Markdown or HTML without scripts instead. If you do not "
                "need the value of the last line, end that line with a semicolon.",
                file=sys.stderr,
            )


def _widget_outputs(data: Json, images: Mapping[str, str], is_lab: bool) -> list[Json]:
    spec = data[EXPLORER]
    values = ", ".join(f"{c['label']} = {c['options'][c['start']]}" for c in spec["controls"])
    heading = f"Run the notebook to move the controls. They start at: {values}."
    if spec["question"]:
        heading = f"**{spec['question']}**\n\n{heading}"
    outputs = [_shown({"text/markdown": heading})]
    if figure := _figure_in(data):
        outputs.append(_image(figure, spec["alt"], images))
    if readout := starting_point(spec).get("readout"):
        outputs.append(_shown({"text/plain": readout}))
    if spec["caption"] and not is_lab:  # a lab's caption describes the site's controls
        outputs.append(_shown({"text/markdown": spec["caption"]}))
    return outputs


def _figure_in(data: Json) -> Json | None:
    """Return an output's figure, which for a widget is the one at its starting values."""
    if PLOTLY in data:
        return {"data": data[PLOTLY]["data"], "layout": data[PLOTLY]["layout"]}
    if (spec := data.get(EXPLORER)) and "layout" in (point := starting_point(spec)):
        layout = {**spec["layouts"][point["layout"]], "template": spec["template"]}
        return {"data": [spec["traces"][index] for index in point["data"]], "layout": layout}
    return None


def _digest(figure: Json) -> str:
    """The template changes with plotly's version, and the caption in ``meta`` is not drawn."""
    layout = {k: v for k, v in figure["layout"].items() if k not in ("template", "meta")}
    return file_digest(json.dumps([figure["data"], layout], sort_keys=True).encode())


def _image(figure: Json, alt: str, images: Mapping[str, str]) -> Json:
    alt = alt or figure["layout"].get("title", {}).get("text", "Figure")
    output = _shown({"text/plain": f"[Plot] {alt}"})
    if (digest := _digest(figure)) in images:
        output["data"][PNG] = images[digest]
        output["metadata"] = {DIGEST: digest, PNG: {"alt": alt, "width": figure_images.WIDTH}}
    return output


def _shown(data: dict[str, str]) -> Json:
    return {"output_type": "display_data", "data": data, "metadata": {}}


def figures_in(cells: Sequence[NotebookNode]) -> dict[str, Json]:
    """Return the figures of cells that have run, by digest."""
    outputs = (output for cell in cells for output in cell.get("outputs", ()))
    figures = (_figure_in(output.get("data", {})) for output in outputs)
    return {_digest(figure): figure for figure in figures if figure}


def images_in(cells: Sequence[NotebookNode]) -> dict[str, str]:
    """Return the images that are saved in some cells, by the digest of their figure."""
    return {
        output.metadata[DIGEST]: output.data[PNG]
        for cell in cells
        for output in cell.get("outputs", ())
        if DIGEST in output.get("metadata", ()) and PNG in output.data
    }


def _earlier_images(path: Path) -> dict[str, str]:
    """Running a notebook in JupyterLab replaces its images, but the last commit still has them."""
    committed = {}
    with suppress(OSError, subprocess.CalledProcessError, ValueError):
        command = ["git", "show", f"HEAD:./{path.name}"]
        content = subprocess.check_output(command, cwd=path.parent, stderr=subprocess.DEVNULL)
        committed = images_in(nbformat.reads(content.decode(), as_version=4).cells)
    return committed | images_in(nbformat.read(path, as_version=4).cells)


def save(path: Path, executed: Sequence[NotebookNode], redraw: bool = False) -> bool:
    """Save the outputs of a run in its notebook, and return whether they are complete."""
    images = _earlier_images(path)
    missing = {k: figure for k, figure in figures_in(executed).items() if redraw or k not in images}
    if path.stem in NOTEBOOKS:  # these are printed
        missing = {key: grayscale.with_patterns(figure) for key, figure in missing.items()}
    is_complete = True
    if missing and (browser := figure_images.find_browser()):
        images |= figure_images.draw(missing, browser)
    elif missing:
        # This is no error, because readers run make export only to get their edits in the package.
        _warn(path, f"its changed figures were not drawn. {figure_images.NO_BROWSER}")
        is_complete = False
    saved = nbformat.read(path, as_version=4)
    if [cell.source for cell in saved.cells] != [cell.source for cell in executed]:
        _warn(path, "it was edited while it ran, so its outputs were not saved")
        return False
    saved.metadata.pop("widgets", None)
    for cell, result in zip(saved.cells, executed, strict=True):
        if cell.cell_type == "code":
            cell.outputs = [nbformat.from_dict(output) for output in kept_outputs(result, images)]
            _report_lost_outputs(path, result)
    text = f"{nbformat.writes(saved)}\n"
    if path.read_text(encoding="utf-8") != text:
        path.write_text(text, encoding="utf-8", newline="\n")
        print(f"updated the outputs of {path}", flush=True)
    return is_complete


def _warn(path: Path, problem: str) -> None:
    print(f"Warning: {path}: {problem}. Run make export again before you commit.", file=sys.stderr)


def refresh(paths: Sequence[Path], fresh: FreshOutputs, redraw: bool) -> int:
    """Run and save some notebooks, and return the exit status. One that fails stays unchanged."""
    print(f"Running {', '.join(path.stem for path in paths)}", flush=True)
    os.environ.update(KERNEL_ENVIRONMENT)  # the same outputs as on the site, which a test compares
    os.environ["KCM_STARTING_VALUES_ONLY"] = "1"
    executions = [Execution(path, TIMEOUT) for path in paths]
    with kernel_managers() as new_manager, ThreadPoolExecutor(min(cores(), MAX_KERNELS)) as pool:
        try:
            runs = [pool.submit(execution.run, new_manager()) for execution in executions]
            errors = [run.exception() for run in runs]
        finally:  # Ctrl-C does not reach the kernels
            pool.shutdown(wait=False, cancel_futures=True)
            for execution in executions:
                execution.cancel()
    # Later chapters read the files of earlier ones, so nothing is saved until all have run.
    for execution, error in zip(executions, errors, strict=True):
        path = execution.path
        if isinstance(error, CellExecutionError | CellTimeoutError | DeadKernelError):
            cause = ANSI_COLOR.sub("", str(error))
            print(f"{path}: a cell fails, so its outputs were not saved.\n{cause}", file=sys.stderr)
        elif error:
            raise error
        elif save(path, execution.notebook.cells, redraw):
            fresh.add(path)
    return int(any(errors))
