"""Make the callbacks of widgets take turns with cells, because both use the one loaded package.

ipykernel 7 can handle a widget's message while a cell runs: in a subshell's thread, or while the
cell awaits something. Suppose that a cell repeats a run, and the reader moves a slider whose
callback patches ``BACKOFF_BASE``. That message has to wait until the cell ends. Likewise, a cell
waits for a callback that has already started.

The cell may itself be waiting for input, such as a click on a Stop button. So only a message that
could disturb the cell waits, and it does so without blocking its thread for the other messages.
"""

import asyncio
import sys
import threading
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager
from functools import partial
from inspect import getmembers_static
from types import BuiltinMethodType, FunctionType, MethodType
from typing import Any, Protocol

from kcm_lite.notebook.package import uses

POLL_SECONDS = 0.02
HELD = "A widget's input waits until this cell ends, because its callback could affect the cell.\n"
type Message = dict[str, Any]


class Cells(Protocol):
    """The part of `hooks.Hooks` that knows about cells. A widget's ID is that of its comm."""

    is_running: bool

    def conflicts_with(self, widget_id: str) -> bool: ...
    def callback_of(self, widget_id: str) -> AbstractContextManager[None]: ...


class Callbacks:
    """Takes the place of the kernel's handler for the messages of widgets."""

    def __init__(self, kernel: Any, cells: Cells) -> None:
        self._kernel = kernel
        self._cells = cells
        self._lock = threading.RLock()
        self._waiting: list[Message] = []
        self._untold_cell: Message | None = None  # the running one, until it has printed HELD
        self._deliver = kernel.shell_handlers["comm_msg"]
        kernel.shell_handlers["comm_msg"] = self._handle

    def wait(self) -> None:
        """Wait for the running callback. While a cell runs, no conflicting one starts."""
        with self._lock:
            self._untold_cell = self._kernel.get_parent("shell")

    def can_use_package(self, widget_id: str, namespace: Mapping[str, object]) -> bool:
        """Return whether a widget's callbacks can use the package. If in doubt, they can."""
        return any(_can_use_package(callback, namespace) for callback in self.of(widget_id))

    def of(self, widget_id: str) -> Iterator[object]:
        """Yield a widget's callbacks."""
        comm = self._kernel.comm_manager.comms.get(widget_id)
        return _callbacks_of(getattr(getattr(comm, "_msg_callback", None), "__self__", None))

    async def _handle(self, stream: object, identity: object, message: Message) -> None:
        is_overtaking = bool(self._waiting)
        if _is_input(message):
            await self._take_turn(message, lambda: self._deliver(stream, identity, message))
        else:
            self._deliver(stream, identity, message)
        if is_overtaking:
            # ipykernel reports no status then, and a widget sends nothing more until it gets one.
            sys.stdout.flush()
            status = {"execution_state": "idle"}
            self._kernel.session.send(self._kernel.iopub_socket, "status", status, parent=message)

    async def _take_turn(self, message: Message, deliver: Callable[[], None]) -> None:
        widget_id = message["content"]["comm_id"]
        self._waiting.append(message)
        try:
            while True:
                with self._lock:
                    if self._is_next(message) and self._try_delivery(widget_id, deliver):
                        return
                await asyncio.sleep(POLL_SECONDS)
        finally:
            self._waiting.remove(message)

    def _is_next(self, message: Message) -> bool:
        """The messages of one widget keep their order, so that it ends with its last value."""
        widget_id = message["content"]["comm_id"]
        same = [each for each in list(self._waiting) if each["content"]["comm_id"] == widget_id]
        return same[0] is message

    def _try_delivery(self, widget_id: str, deliver: Callable[[], None]) -> bool:
        if not self._cells.is_running:
            with self._cells.callback_of(widget_id):
                deliver()
            return True
        if self._cells.conflicts_with(widget_id):
            self._tell_cell()
            return False
        deliver()
        return True

    def _tell_cell(self) -> None:
        """Print under the running cell. `print` would send the line to the widget's log instead."""
        if self._untold_cell:
            kernel = self._kernel
            content = {"name": "stdout", "text": HELD}
            kernel.session.send(kernel.iopub_socket, "stream", content, parent=self._untold_cell)
            self._untold_cell = None


def _can_use_package(callback: object, namespace: Mapping[str, object]) -> bool:
    if isinstance(callback, partial):
        arguments = (*callback.args, *callback.keywords.values())
        return _can_use_package(callback.func, namespace) or any(
            uses.can_use_package(["<argument>"], {**namespace, "<argument>": argument})
            for argument in arguments
        )
    if isinstance(callback, BuiltinMethodType):  # such as clicks.append
        return False
    function = callback.__func__ if isinstance(callback, MethodType) else callback
    if not isinstance(function, FunctionType) or function.__module__ != "__main__":
        return True  # such as that of `interact`, which calls a function that we cannot see
    names = set(uses.names_used_by(function))
    if isinstance(callback, MethodType):  # it can reach the package through self
        members = dict(getmembers_static(callback.__self__))
        names = uses.reachable(names, members)
        if uses.can_use_package(names, {**namespace, **members}):
            return True
    return uses.can_use_package(names, namespace)


def _is_input(message: Message) -> bool:
    """Front ends also send updates by themselves, such as the text of an output area."""
    data = message["content"].get("data")
    if not isinstance(data, dict):
        return False
    return data.get("method") == "custom" or bool({"value", "index"} & set(data.get("state") or ()))


def _callbacks_of(widget: object) -> Iterator[object]:
    """Yield what was passed to ``observe`` and ``on_click``, for which there is no public list."""
    from traitlets import EventHandler

    for by_type in getattr(widget, "_trait_notifiers", {}).values():
        for observers in by_type.values():
            yield from (each for each in observers if not isinstance(each, EventHandler))
    yield from getattr(getattr(widget, "_click_handlers", None), "callbacks", ())
