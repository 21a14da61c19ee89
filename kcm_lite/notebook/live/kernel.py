"""Connect IPython to the session, so that it applies exported cells to the package."""

import ast
import sys
from typing import Any

from kcm_lite.notebook.live import NOT_APPLIED, SESSION
from kcm_lite.notebook.live.interrupts import shorten_tracebacks
from kcm_lite.viz.jupyter import current_shell

# Also matches a misplaced or misspelled directive, which the session then rejects.
from kcm_lite.workbook.directives import LOOKS_LIKE_EXPORT
from kcm_lite.workbook.moves import REMEDY, with_new_paths


class ExportedCells(ast.NodeTransformer):
    """Replaces an exported cell with a call of `apply_cell`.

    IPython has already stored the cell's text at that point, so tracebacks can show it.
    """

    def __init__(self) -> None:
        self._pending: str | None = None

    def before_cell(self, info: Any) -> None:
        self._pending = info.raw_cell if LOOKS_LIKE_EXPORT.search(info.raw_cell) else None

    def visit_Module(self, node: ast.Module) -> ast.Module:
        source, self._pending = self._pending, None
        if source is None:
            return node
        return call_of(__name__, f"apply_cell({source!r})")

    def after_cell(self, result: Any) -> None:
        if self._pending is not None:  # a syntax error stopped IPython before the transformation
            self._pending = None
            print(NOT_APPLIED)


def explain_old_paths(result: Any) -> None:
    """Name the migration after a cell has failed to import something that has moved."""
    if isinstance(getattr(result, "error_in_exec", None), ImportError):
        source = result.info.raw_cell
        if with_new_paths(source) != source:
            print(f"This cell names a module that has moved.\n{REMEDY}")


def call_of(module: str, call: str) -> ast.Module:
    """Return code that calls a module's function without adding a name to the notebook."""
    tree = ast.parse(f"__import__({module!r}, fromlist=['']).{call}")
    for part in ast.walk(tree):  # the call's columns do not exist in the cell's first line
        vars(part).update(col_offset=0, end_col_offset=0)
    return tree


def apply_cell(source: str) -> None:
    __tracebackhide__ = "__ipython_bottom__"  # hides this frame in IPython
    caller = sys._getframe(1)
    try:
        messages = SESSION.run_cell(source, caller.f_code.co_filename, caller.f_globals)
    except Exception as error:
        entry = error.__traceback__
        while entry and entry.tb_frame.f_globals.get("__name__", "").startswith(__spec__.parent):
            entry = entry.tb_next
        error.__traceback__ = entry or error.__traceback__
        raise
    if messages:
        print(
            *messages, "Run the cells below again: existing objects can keep old values.", sep="\n"
        )


def enable_live_cells() -> None:
    """Make each ``#| export`` cell replace its code in the package that this kernel has loaded.

    No file changes, so other kernels and processes still use the shipped code.

    Raises:
        RuntimeError: The code is not running in Jupyter or IPython.
    """
    shell = current_shell()
    if shell is None:
        raise RuntimeError("live cells need an IPython kernel; open the notebook in JupyterLab")
    if not any(isinstance(other, ExportedCells) for other in shell.ast_transformers):
        transformer = ExportedCells()
        shell.ast_transformers.append(transformer)
        shell.events.register("pre_run_cell", transformer.before_cell)
        shell.events.register("post_run_cell", transformer.after_cell)
        shell.events.register("post_run_cell", explain_old_paths)
        shorten_tracebacks(shell)
