"""Connect IPython to the open chapter, and read what the front end says about each request."""

from __future__ import annotations

import ast
import os
import re
import sys
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from types import TracebackType
from typing import Any, NamedTuple, Protocol

from kcm_lite._workbook.cells import Cell
from kcm_lite._workbook.modules import split_blank
from kcm_lite.notebook._chapters import bindings
from kcm_lite.notebook._chapters.workspace import Workspace
from kcm_lite.notebook._live.kernel import call_of


class Request(NamedTuple):
    """A cell to run. JupyterLab also sends the IDs of the cells that it has just deleted."""

    cell_id: str
    source: str
    deleted: Sequence[str]


class Place(NamedTuple):
    """Where a cell has run. The reader's own cells move on from there as the chapter runs."""

    cell_id: str
    is_own: bool = False


class Listener(Protocol):
    """The part of `kernel.Chapter` that the hooks call."""

    workspace: Workspace
    place: Place

    def enter(self, request: Request) -> None: ...
    def leave(self) -> None: ...
    def go_to(self, place: Place) -> None: ...


class Hooks(ast.NodeTransformer):
    """Makes each cell call `enter_cell` first, and gives each widget the package of its cell."""

    chapter: Listener | None = None
    """It is missing if the first `open_chapter` has failed. Cells are then plain Python."""
    request: Request

    def __init__(self, shell: Any) -> None:
        self._shell = shell
        self._message: object = None
        self._inner_cells = 0
        self._is_pending = self._is_running = False
        self._widgets: dict[str, Place] = {}

    @classmethod
    def of(cls, shell: Any) -> Hooks:
        """Return a shell's hooks, which the first call installs."""
        for transformer in shell.ast_transformers:
            if isinstance(transformer, cls):
                return transformer
        shell.ast_transformers.append(hooks := cls(shell))
        shell.events.register("pre_run_cell", hooks._before_cell)
        shell.events.register("post_run_cell", hooks._after_cell)
        shell.events.register("pre_execute", hooks._before_callback)
        shell.events.register("post_execute", hooks._after_callback)
        return hooks

    def metadata(self) -> dict[str, Any]:
        """Return what the front end has sent with the running cell."""
        return dict(self._current_message().get("metadata") or {})

    def notebook_path(self) -> Path | None:
        """Return the path of the notebook, if VS Code or Jupyter Server has passed it on."""
        name = self._shell.user_ns.get("__vsc_ipynb_file__") or os.environ.get("JPY_SESSION_NAME")
        return Path(name).resolve() if name and name.endswith(".ipynb") else None

    def visit_Module(self, node: ast.Module) -> ast.Module:
        is_pending, self._is_pending = self._is_pending, False
        if not self.chapter or not self._is_running:
            return node
        if re.search(r"^open_chapter\(", self.request.source, re.MULTILINE):
            return node
        if not is_pending:  # a magic such as %%time runs part of the cell
            return bindings.rewritten(node, self.chapter.workspace)
        cell, body = Cell(0, "", self.request.source), []
        if cell.target:
            with suppress(SyntaxError):  # enter_cell reports it
                lines = {statement.node.lineno for statement in split_blank(cell)[1]}
                body = [statement for statement in node.body if statement.lineno in lines]
        elif not cell.module:
            body = node.body
        body = bindings.rewritten(ast.Module(body, []), self.chapter.workspace).body
        return ast.Module(call_of(__name__, "enter_cell(get_ipython())").body + body, [])

    def _current_message(self) -> dict[str, Any]:
        return getattr(self._shell, "parent_header", {})  # only a kernel has one

    def _before_cell(self, info: Any) -> None:
        message = self._current_message()
        if message and message is self._message:
            self._inner_cells += 1  # a magic such as %%capture runs part of the same cell
            return
        sent = self.metadata()
        self.request = Request(
            sent.get("cellId") or "", info.raw_cell, sent.get("deletedCells", ())
        )
        self._message, self._is_pending, self._is_running = message, True, True
        self._inner_cells = 0

    def _after_cell(self, _result: object) -> None:
        if self._inner_cells:
            self._inner_cells -= 1
            return
        self._is_pending = self._is_running = False
        if not self.chapter:
            return
        self.chapter.leave()
        if comm := sys.modules.get("comm"):  # each widget talks to the front end through a comm
            comms = list(comm.get_comm_manager().comms)
            self._widgets = {each: self._widgets.get(each, self.chapter.place) for each in comms}

    def _before_callback(self) -> None:
        content = self._current_message().get("content", {})
        place, data = self._widgets.get(content.get("comm_id")), content.get("data", {})
        # Front ends also send updates by themselves, such as the text of an output area.
        is_input = data.get("method") == "custom" or {"value", "index"} & set(data.get("state", ()))
        if self.chapter and place and is_input and not self._is_running:
            with suppress(Exception):  # a widget has no place for the error; the next cell shows it
                self.chapter.go_to(place)
                if not place.is_own:
                    self.chapter.workspace.put_variables_aside()

    def _after_callback(self) -> None:
        if self.chapter and not self._is_running:
            self.chapter.workspace.restore_variables()


def enter_cell(shell: Any) -> None:
    __tracebackhide__ = "__ipython_bottom__"  # hides this frame in IPython
    hooks = Hooks.of(shell)
    assert hooks.chapter
    try:
        hooks.chapter.enter(hooks.request)
    except Exception as error:
        error.__traceback__ = _readers_frames(error.__traceback__)
        raise


def _readers_frames(entry: TracebackType | None) -> TracebackType | None:
    if entry is None:
        return None
    entry.tb_next = _readers_frames(entry.tb_next)
    is_ours = entry.tb_frame.f_globals.get("__name__", "").startswith(("kcm_lite.", "importlib"))
    return entry.tb_next if is_ours else entry
