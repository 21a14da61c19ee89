"""Record the calls of the Python functions that the table of Go names lists.

The recorder is a trace function, as a debugger is, so the controllers contain no code for it. Each
row of the table names the Go functions that call it, and a Python call is recorded only in such a
place. This is how a Job creates a pod::

    Python                       recorded as
    manage_job                   manageJob
      create_missing               (nothing: it has no row)
        slow_start_batch           (nothing: upstream's manageJob does not call slowStartBatch)
          create_pods              CreatePodsWithGenerateName, inside manageJob

The same rule chooses among several names. In a ReplicaSet's sync, the caller of ``create_pods`` is
``slowStartBatch``, so it is ``CreatePods``. That in turn is a caller of
``CreatePodsWithGenerateName``, so the one Python call is recorded as both, one inside the other.

A task's calls belong to the call that created the task, as a goroutine's do.
"""

import asyncio
import dis
import sys
from collections import defaultdict
from collections.abc import Collection
from dataclasses import dataclass
from types import FrameType
from typing import Any

from kcm_lite.client.clientset import Client
from kcm_lite.clock import VirtualClock
from kcm_lite.eventloop import Loop
from kcm_lite.notebook.calls import summaries
from kcm_lite.notebook.calls.call import Call, Site
from kcm_lite.notebook.calls.lines import LineRecorder
from kcm_lite.notebook.calls.names import (
    MAIN,
    ROOT_CALLERS,
    WORKER_LOOPS,
    GoFunction,
    go_functions,
)
from kcm_lite.util import edits

MAX_CALLS = 20_000
RUN_BATCH = "_run_batch"
"""The Python function that runs one batch of a slow start. Upstream has only a loop."""
BATCHED = ("CreatePods", "CreatePodsWithGenerateName")


@dataclass
class _Activation:
    """A Python call, and the Go calls that it stands for, outermost first."""

    calls: list[Call]
    arguments: summaries.Values
    error: BaseException | None = None


class Recorder:
    """Records calls between `start` and `stop`, except those of the ``omitted`` Go functions.

    Attributes:
        roots: The handlers, the syncs and the steps of startup, in the order in which they began.
        stopped_at: The time at which `MAX_CALLS` was reached, or None.
        displaced: Whether another trace function, such as a debugger's, ended the recording.
    """

    def __init__(self, clock: VirtualClock, omitted: Collection[str]) -> None:
        self.roots: list[Call] = []
        self.stopped_at: float | None = None
        self.displaced = False
        self._clock = clock
        self._count = 0
        self._lines = LineRecorder()
        self._activations: dict[FrameType, _Activation] = {}
        self._task_creators: dict[FrameType, Call] = {}
        self._task_sites: dict[FrameType, Site | None] = {}
        self._awaited: dict[Call, list[Any]] = defaultdict(list)  # the coroutines of blocking calls
        self._batches: dict[Call, set[FrameType]] = defaultdict(set)
        self._repeats: dict[Call | None, int] = {}
        self._idle_workers: set[Call] = set()
        self._previous = sys.gettrace()
        # By name, because a reader's edit replaces a function's code object. The controllers' rows
        # come last in the table and are tried first, because they wrap those of the work queue.
        self._rows: dict[str, dict[str, list[GoFunction]]] = defaultdict(lambda: defaultdict(list))
        for function in reversed(go_functions()):
            if not function.callers or function.name in omitted:
                continue
            for path in function.recorded or function.python:
                module, _, name = path.partition(":")
                self._rows[name][f"kcm_lite.{module}"].append(function)

    def start(self) -> None:
        """Begin to record."""
        edits.FAST_PATHS_BYPASSED = True
        sys.settrace(self._on_call)

    def stop(self) -> None:
        """Stop recording, and let the rest of the run proceed at full speed."""
        if self.stopped_at is not None:
            return
        current = sys.gettrace()
        self.displaced = current != self._on_call
        if current is None or not self.displaced:  # a debugger that is still stepping keeps control
            sys.settrace(self._previous)
        edits.FAST_PATHS_BYPASSED = False
        self._activations.clear()
        self._task_creators.clear()
        self._task_sites.clear()
        self._lines.leave_all()
        for call in [call for call in self._awaited if self._is_blocked(call)]:
            call.finished = False

    def _is_blocked(self, call: Call) -> bool:
        """Return whether upstream would still wait for a task that the call has started."""
        return any(
            coroutine.cr_frame is not None
            for _, inner in call.walk()
            for coroutine in self._awaited.get(inner, ())
        )

    def _on_call(self, frame: FrameType, event: str, argument: Any) -> Any:
        """Handle the start of any Python function, or the resumption of a coroutine."""
        code = frame.f_code
        if code.co_qualname in self._rows or code.co_qualname in self._lines.helpers:
            return self._on_event if self._follow(frame) else None
        if code is Loop.create_task.__code__:
            self._note_task(frame)
        elif code is Client.call.__code__:
            self._note_request(frame)
        elif code.co_qualname == RUN_BATCH:
            self._note_batch(frame)
        return None

    def _follow(self, frame: FrameType) -> bool:
        """Record a frame as a call or as a helper of one. Return whether it is either."""
        if self._lines.is_following(frame):
            return True
        name = frame.f_code.co_qualname
        if name in self._rows:
            self._enter(frame)
        if activation := self._activations.get(frame):
            for call in activation.calls:
                self._lines.follow(frame, call)
        if name in self._lines.helpers:
            caller, _ = self._caller(frame)
            self._lines.follow_helper(frame, caller)
        return self._lines.is_following(frame)

    def _enter(self, frame: FrameType) -> None:
        module = frame.f_globals.get("__name__", "")
        rows = self._rows[frame.f_code.co_qualname].get(module)
        if not rows or self._is_another_cluster():
            return
        values = summaries.Values(frame.f_locals, self._clock.now())
        caller, same_task = self._caller(frame)
        chain = _chain(rows, caller.function, values) if caller else []
        if not chain:
            caller, chain = None, _root_chain(rows, values, inside_a_call=same_task)
        if not chain:
            return
        repeats = summaries.repeats(chain[0], values)
        size = len(chain) * repeats * self._repeats.get(caller, 1)
        if self._count + size > MAX_CALLS:
            self.stop()
            self.stopped_at = self._clock.time()
            return
        self._count += size
        resumed = frame.f_lineno != frame.f_code.co_firstlineno
        site = self._site(frame, caller) if caller else None
        calls = []
        for function in chain:
            arguments = summaries.arguments(function, values)
            call = Call(function, module, frame.f_code, self._clock.time(), arguments, resumed)
            call.site = site
            self._attach(call, caller, repeats)
            calls.append(call)
            caller = call
            site = frame.f_code, frame.f_code.co_firstlineno  # one function stands for both
        self._activations[frame] = _Activation(calls, values)

    def _attach(self, call: Call, caller: Call | None, repeats: int) -> None:
        if caller is None:
            if call.function.name in WORKER_LOOPS:
                self._idle_workers.add(call)
            else:
                self.roots.append(call)
            return
        if caller in self._idle_workers:
            # A worker can wait in Get for hours, so it enters the tree when it receives a key.
            self._idle_workers.remove(caller)
            caller.time = call.time
            caller.resumed = call.resumed
            self.roots.append(caller)
        if call.function.name in BATCHED:
            call.batch = len(self._batches.get(caller, ()))
        call.caller = caller
        self._repeats[call] = repeats
        caller.children += [call] * repeats

    def _on_event(self, frame: FrameType, event: str, argument: Any) -> Any:
        """Handle a line of a recorded function, an exception, its return, or its suspension."""
        if event == "line":
            self._lines.note_line(frame)
            return self._on_event
        # Python reports an await and an uncaught exception as a return too.
        instruction = dis.opname[frame.f_code.co_code[frame.f_lasti]]
        returned = event == "return" and instruction.startswith("RETURN")
        if returned:
            self._lines.leave(frame)
        activation = self._activations.get(frame)
        if activation is None:
            return self._on_event
        if event == "exception" and not isinstance(argument[1], StopIteration):
            activation.error = argument[1]
        elif event == "return":
            if returned:
                self._finish(frame, argument)
            elif activation.error is not None and argument is None:
                self._finish(frame, activation.error)
            activation.error = None
        return self._on_event

    def _finish(self, frame: FrameType, result: object) -> None:
        activation = self._activations.pop(frame)
        for call in activation.calls:
            call.finished = True
            call.result = summaries.result(call.function, activation.arguments, result)

    def _caller(self, frame: FrameType) -> tuple[Call | None, bool]:
        """Return the innermost recorded call around a frame, and whether it is in the same task."""
        outer: FrameType | None = frame
        while outer is not None:
            if outer in self._activations:
                return self._activations[outer].calls[-1], True
            if outer in self._task_creators:
                return self._task_creators[outer], False
            outer = outer.f_back
        return None, False

    def _site(self, frame: FrameType, caller: Call) -> Site | None:
        """Return the line of a caller's code that led to a frame, or that created its task."""
        outer: FrameType | None = frame
        while outer is not None:
            if site := self._lines.site(outer, caller):
                return site
            if outer in self._task_sites:
                return self._task_sites[outer]
            outer = outer.f_back
        return None

    def _note_task(self, frame: FrameType) -> None:
        caller, _ = self._caller(frame)
        coroutine = frame.f_locals["coro"]
        start = getattr(coroutine, "cr_frame", None)
        if caller is None or start is None:
            return
        if not caller.finished:
            self._task_creators[start] = caller
            self._task_sites[start] = self._site(frame, caller)
        if caller.function.blocks:
            self._awaited[caller].append(coroutine)

    def _note_batch(self, frame: FrameType) -> None:
        caller, _ = self._caller(frame)
        # Batches that ran before the recording cannot be counted.
        if caller is not None and not caller.resumed:
            self._batches[caller].add(frame)

    def _note_request(self, frame: FrameType) -> None:
        caller, _ = self._caller(frame)
        values = frame.f_locals
        # A broadcaster writes the Events in the background, and no caller waits for them.
        if caller is None or caller.finished or values["kind"].KIND == "Event":
            return
        words = values["verb"], values["kind"].KIND, values["rest"].get("subresource")
        caller.requests.append(" ".join(word for word in words if word))

    def _is_another_cluster(self) -> bool:
        try:
            loop = asyncio.get_running_loop()
        except RuntimeError:
            return False
        return isinstance(loop, Loop) and loop is not self._clock


def _chain(
    rows: list[GoFunction], caller: GoFunction, values: summaries.Values
) -> list[GoFunction]:
    """Return the Go functions that a Python call stands for inside ``caller``, outermost first."""
    for row in rows:
        if caller.full_name in row.callers and summaries.applies(row, values):
            return [row, *_chain([other for other in rows if other is not row], row, values)]
    return []


def _root_chain(
    rows: list[GoFunction], values: summaries.Values, *, inside_a_call: bool
) -> list[GoFunction]:
    """Return the Go functions that a Python call stands for if it is a root."""
    # Our command does in one function what upstream's main does in several steps.
    allowed = {MAIN} if inside_a_call else set(ROOT_CALLERS)
    for row in rows:
        if allowed.intersection(row.callers) and summaries.applies(row, values):
            return [row, *_chain(rows, row, values)]
    return []
