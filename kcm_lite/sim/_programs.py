"""The programs of a sandbox's managers, each of which starts again after a crash."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection, Iterable
from functools import partial
from typing import Any, NamedTuple

from kcm_lite.sim.faults.process import ManagerProcess, Process
from kcm_lite.sim.faults.wire import FaultyWire
from kcm_lite.trace import Trace


class Program(NamedTuple):
    """A manager's main function, and its arguments after the connection."""

    main: Callable[..., Awaitable[object]]
    args: tuple[Any, ...]


class Programs(ManagerProcess):
    """Manager processes that can run different programs, such as a manager and an operator.

    Args:
        run: Runs a program in a new process. The integer counts earlier processes.
    """

    def __init__(
        self, wire: FaultyWire, trace: Trace, run: Callable[[Program, Process, int], None]
    ) -> None:
        super().__init__(wire, trace, self._run_next)
        self._run = run
        self._running: dict[Process, Program] = {}
        self._to_restart: list[Program] = []
        self._next: Program

    def add(self, program: Program) -> None:
        """Start a process for one program."""
        self._start(program)
        self._to_restart = _distinct(self._running.values())

    def start(self) -> None:
        """Start one process for each distinct program that was running most recently."""
        for program in self._to_restart:
            self._start(program)

    def kill(self, which: Collection[Process] | None = None) -> None:
        """Kill the given processes, or all of them."""
        before = list(self._running.values())
        super().kill(which)
        self._running = {process: self._running[process] for process in self.processes}
        # A program that has exited earlier, such as an old version, does not return.
        if before and not self._running:
            self._to_restart = _distinct(before)

    def _start(self, program: Program) -> None:
        self._next = program
        super().start()

    def _run_next(self, process: Process, trace: Trace, earlier: int) -> None:
        self._running[process] = self._next
        self._run(self._next, process, earlier)


def _distinct(programs: Iterable[Program]) -> list[Program]:
    """Return the programs without their replicas, which have equal functions and arguments."""
    found: list[Program] = []
    for program in programs:
        if not any(_are_replicas(program, other) for other in found):
            found.append(program)
    return found


def _are_replicas(first: Program, second: Program) -> bool:
    try:
        return (_parts_of(first.main), first.args) == (_parts_of(second.main), second.args)
    except ValueError:  # arrays and data frames have no truth value
        return False


def _parts_of(main: Callable[..., object]) -> object:
    """Return what identifies a function. A `partial` is equal only to itself."""
    return (main.func, main.args, main.keywords) if isinstance(main, partial) else main
