"""Edit the package from the book's notebooks, check exercises, and export your version.

Importing this module changes nothing. A chapter of the first part calls `open_chapter`, and a
chapter of the second part calls `enable_live_cells`.
"""

from __future__ import annotations

import importlib
import os
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, TypeVar

from kcm_lite import _edits
from kcm_lite.notebook import _exercises, _export, _live, _plots
from kcm_lite.notebook._chapters import download as _download
from kcm_lite.notebook._chapters import figures as _figures
from kcm_lite.notebook._chapters import kernel as _chapter_kernel
from kcm_lite.notebook._chapters.figures import Plot
from kcm_lite.notebook._chapters.stories import both_managers, compare_stories
from kcm_lite.notebook._chapters.workloads import workload
from kcm_lite.notebook._live import kernel as _kernel
from kcm_lite.notebook._live import modules as _modules
from kcm_lite.viz.explorer import Control

__all__ = [
    "Plot",
    "both_managers",
    "check",
    "compare_edit",
    "compare_stories",
    "download_manager",
    "enable_live_cells",
    "explore",
    "export_package",
    "open_chapter",
    "plot_steps",
    "restore",
    "workload",
]

_T = TypeVar("_T")


def open_chapter(number: int) -> None:
    """Load the package that the earlier chapters built, and let this chapter's cells add to it.

    The code comes from the notebooks that are saved in the current folder, so your edits carry
    over. The book supplies any notebook that is not there.

    Raises:
        RuntimeError: The code is not running in Jupyter or IPython.
    """
    shell = _kernel.current_shell()
    if shell is None:
        raise RuntimeError("a chapter needs an IPython kernel; open the notebook in JupyterLab")
    _chapter_kernel.open_in(shell, number)


def explore(
    experiment: Callable[..., Plot],
    question: str,
    controls: Mapping[str, Control],
    start: Mapping[str, Any] | None = None,
) -> None:
    """Show a widget that repeats an experiment with your code whenever a control changes.

    Args:
        experiment: Takes one keyword argument for each control, and returns the plot.
        question: What the reader can find out.
        controls: The choices for each argument.
        start: The initial values. Defaults to the first choice of each control.
    """
    _figures.renderer(_figures.Widget(experiment, controls, start or {}, question))


def download_manager(directory: str | os.PathLike[str] = "dist") -> Path:
    """Build a wheel of ``my_manager``, the package of the first part, with your edits.

    In JupyterLab, save the other chapters first. The wheel does not depend on kcm-lite.

    Args:
        directory: Where to write the wheel.

    Returns:
        The path of the wheel.

    Raises:
        Exception: The package does not load. The error names the cell.
    """
    return _download.download(Path(directory))


def enable_live_cells() -> None:
    """Make each ``#| export`` cell replace its code in the package that this kernel has loaded.

    No file changes, so other kernels and processes still use the shipped code.

    Raises:
        RuntimeError: The code is not running in Jupyter or IPython.
    """
    shell = _kernel.current_shell()
    if shell is None:
        raise RuntimeError("live cells need an IPython kernel; open the notebook in JupyterLab")
    _kernel.install(shell)


def restore() -> None:
    """Undo all edits in this kernel. The text of the cells does not change."""
    edited = sorted(_edits.EDITED_MODULES)
    _live.SESSION.restore()
    print("\n".join(f"Restored {name}." for name in edited) or "This kernel has no edits.")


def compare_edit(measure: Callable[[], _T], module: str, old: str, new: str) -> dict[str, _T]:
    """Run an experiment with the shipped code and with your edits.

    Until you edit a cell, the second run previews a suggested edit.

    Args:
        measure: Runs the experiment on a new cluster and returns the result.
        module: The module of the suggested edit, such as ``reconcile.slowstart``.
        old: The text that the suggested edit replaces.
        new: The replacement.

    Returns:
        The results, under the keys ``shipped code`` and either ``your edit`` or ``suggested edit``.

    Raises:
        ValueError: The module contains neither ``new`` nor exactly one occurrence of ``old``.
    """
    session = _live.SESSION
    if _edits.EDITED_MODULES:
        edited = measure()
        with session.shipped_code():
            return {"shipped code": measure(), "your edit": edited}
    source = _modules.shipped_source(importlib.import_module(f"kcm_lite.{module}"))
    if old not in source and new in source:
        print(f"The installed kcm_lite.{module} already contains the suggested edit.")
    elif source.count(old) != 1:
        raise ValueError(
            f"{old!r} occurs {source.count(old)} times in kcm_lite.{module}; "
            "choose text that occurs once"
        )
    with session.shipped_code():
        shipped = measure()
        session.apply(f"#| export {module}\n{source.replace(old, new)}", "<suggested edit>")
        return {"shipped code": shipped, "suggested edit": measure()}


def plot_steps(
    series: Mapping[str, Sequence[tuple[float, float]]],
    *,
    x_title: str,
    y_title: str,
    caption: str,
    reference: tuple[str, float] | None = None,
) -> None:
    """Plot values that change in steps, in a notebook or on the static site.

    Args:
        series: The ``(x, y)`` points of each line, by label. The first of several lines is grey.
        x_title: The title of the horizontal axis, with its unit.
        y_title: The title of the vertical axis.
        caption: A sentence that states what the plot shows.
        reference: Label and value of a dotted horizontal line, such as the desired replica count.
    """
    _plots.StepPlot(series, x_title, y_title, caption, reference).show()


def check(exercise: str, function: Callable[..., Any]) -> None:
    """Run your answer to an exercise in the simulator, and explain the result.

    The rest of the simulation uses the shipped code, regardless of your edits to exported cells.

    Raises:
        ValueError: There is no exercise with this name.
    """
    _exercises.evaluate(exercise, function).show()


def export_package(directory: str | os.PathLike[str] = "dist") -> Path:
    """Build an installable wheel from the saved notebooks, and show a link to download it.

    Call it inside a copy of the repository, as on Binder. The installed package does not change.

    Args:
        directory: Where to write the wheel.

    Returns:
        The path of the wheel.

    Raises:
        RuntimeError: An edit in this kernel is not saved, or the edited package is broken.
    """
    wheel, edited = _export.build_wheel(Path(directory))
    if edited:
        print("Edited modules:", *edited, sep="\n  ")
    else:
        print("The saved notebooks match the kcm_lite folder. If you edited a cell, save it first.")
    print(f"Wrote {wheel}. To install it, run this in its folder:\n  pip install {wheel.name}")
    if _kernel.current_shell() is not None:
        from IPython.display import display

        display(_export.DownloadLink(wheel))
    return wheel
