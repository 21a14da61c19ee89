"""The programs of a sandbox's managers, each of which starts again after a crash."""

from collections.abc import Awaitable, Callable, Collection, Iterable
from functools import partial
from typing import Any, NamedTuple
from weakref import WeakKeyDictionary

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
        self._program_of = WeakKeyDictionary[Process, Program]()  # planned restarts keep theirs
        self._last_running: list[Process] = []
        self._next: Program

    def add(self, program: Program) -> None:
        """Start a process for one program."""
        self._next = program
        super().start()

    def start(self) -> None:
        """Start one process for each distinct program that was running most recently."""
        self.start_successors(self.processes or self._last_running)

    def terminate(self, which: Collection[Process]) -> None:
        """Also remember which programs ran, so that `start` can run them again."""
        self._last_running = self.processes or self._last_running
        super().terminate(which)

    def start_successors(self, old: list[Process]) -> None:
        """Start one process for each distinct program of the old ones."""
        for program in _distinct(self._program_of[process] for process in old):
            self.add(program)

    def has_successor(self, old: Process) -> bool:
        """Return whether a replica of an old process's program is running."""
        running = (self._program_of[process] for process in self.processes)
        return any(_are_replicas(self._program_of[old], program) for program in running)

    def _run_next(self, process: Process, trace: Trace, earlier: int) -> None:
        self._program_of[process] = self._next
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
    except Exception:  # arrays, data frames and tensors each raise another error
        return False


def _parts_of(main: Callable[..., object]) -> object:
    """Return what identifies a function. A `partial` is equal only to itself."""
    return (main.func, main.args, main.keywords) if isinstance(main, partial) else main
