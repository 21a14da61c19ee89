"""Parameter sweeps: evaluate a function over a grid, in parallel, and return a data frame.

>>> sweep(lambda a, b: a * b, {"a": [1, 2], "b": [10, 20]})
   a   b  value
0  1  10     10
1  1  20     20
2  2  10     20
3  2  20     40

Without an executor, the sweep evaluates and times the first points in the current process. Once the
estimated remaining work justifies the startup cost, it moves the rest to a pool with one process
per core. A small grid therefore never waits for a pool, and a large one is delayed by less than a
second. The constants `LOOK`, `LEAST` and `WORTH` determine when the pool is started.

Worker processes must be able to import the function. A function defined in a notebook is available
only to forked workers (on Linux), and so are your edits to exported cells and the package from
``load_package``. If workers lack any of these or cannot be started, as in a browser, the sweep
continues in the current process and issues a warning. It does the same if the workers of your own
executor lack your edits or your package.

The function's result must depend only on its arguments. If it needs random numbers, pass a seed in
the grid and create the generator inside the function.
"""

import inspect
import itertools
import math
import multiprocessing
import os
import pickle
import sys
import time
import warnings
from annotationlib import Format
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import BrokenExecutor, Executor, Future, as_completed, wait
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

import pandas as pd

from kcm_lite.sim.input.check import BadInput, Problem, nearest, show
from kcm_lite.sim.scenario.sweep import Variants, check_names
from kcm_lite.util import edits
from kcm_lite.viz.meter import meter

type Point = Mapping[str, Any]
type Grid = Mapping[str, Any] | Iterable[Point]

_CGROUP = Path("/sys/fs/cgroup")
_OTHER_CODE = "the workers lack the exported cells that you have loaded or edited in this process"

LOOK = 0.5
"""Seconds to run in the current process before considering a process pool."""
LEAST = 0.002
"""The minimum seconds per point that justify the overhead of sending it to a worker."""
WORTH = 2.0
"""The minimum remaining seconds that justify a pool. Each worker takes up to a second to start."""


class PointFailed(RuntimeError):
    """The function raised an exception at a grid point. That exception is chained as the cause.

    Attributes:
        point: The point that failed.
        why: The type and message of the original exception.
    """

    def __init__(self, point: Point, why: str) -> None:
        super().__init__(dict(point), why)
        self.point, self.why = dict(point), why

    def __str__(self) -> str:
        where = ", ".join(f"{name}={value!r}" for name, value in self.point.items())
        return f"at {where}: {self.why}"


def sweep(fn: Callable[..., Any], grid: Grid, executor: Executor | None = None) -> pd.DataFrame:
    """Call a function with each parameter combination (*point*) in a grid, as ``fn(**point)``.

    Args:
        fn: The function. If it returns a mapping, each key becomes a column. Any other result is
            stored in the column ``value``.
        grid: A list of points, or a mapping from parameters to their values. A mapping is expanded
            to all combinations, with the last parameter varying fastest.
        executor: A `concurrent.futures` executor, which is not shut down afterwards. The module
            documentation describes the default.

    Returns:
        One row per point, in grid order, with the parameter columns before the result columns.

    Raises:
        BadInput: The grid is empty or does not match the function's signature. This is checked
            before the first call.
        PointFailed: A point raised an exception. The first known failure in grid order is reported,
            and pending points are cancelled.
    """
    if not (executor is None or isinstance(executor, Executor)):
        got = f"got {show(executor)}, want a concurrent.futures executor or None"
        raise BadInput([Problem("executor", got)])
    points = points_of(grid)
    check_points(fn, points)
    with meter(len(points), after=LOOK) as on_progress:
        if executor is None:
            values = _run_adaptively(fn, points, on_progress)
        elif _has_our_code(executor):
            values = _run_on_executor(executor, fn, points, on_progress)
        else:
            warnings.warn(f"the sweep runs in this process: {_OTHER_CODE}", stacklevel=2)
            values = []
            for point in points:
                values.append(_run_in_process(fn, point))
                on_progress()
    return _frame(points, values)


def sweep_scenario(
    text: str, grid: Grid, executor: Executor | None = None, *, target: str = ""
) -> pd.DataFrame:
    """Run a scenario with every combination of settings, and summarize each run in a row.

    Args:
        text: The scenario, in YAML.
        grid: The values of each setting, such as ``maxSurge``, ``readyAfter`` or ``seed``.
            `kcm_lite.sim.scenario.sweep` lists all settings and result columns.
        executor: As in `sweep`.
        target: The workload to measure, as ``Kind/name``, if there are several.

    Raises:
        BadInput: The scenario or grid is invalid. This is checked before the first run.
        PointFailed: A setting has an invalid value, or a run failed.
    """
    points = points_of(grid)
    check_names(dict.fromkeys(name for point in points for name in point))
    return sweep(Variants.of(text, target=target), points, executor)


# ---- the grid


def points_of(grid: Grid) -> list[Point]:
    """Expand a parameter grid into the list of parameter combinations to evaluate.

    Raises:
        BadInput: The grid is empty or malformed.
    """
    if isinstance(grid, Mapping):
        return _combined(grid)
    if isinstance(grid, str | bytes) or not isinstance(grid, Iterable):
        want = "want a mapping of names to values, or a list of such points"
        raise BadInput([Problem("grid", f"got {show(grid)}, {want}")])
    points = list(grid)
    problems = [
        Problem(f"grid[{i}]", f"got {show(point)}, want a mapping of names to one value each")
        for i, point in enumerate(points)
        if not isinstance(point, Mapping)
    ]
    if not points:
        problems = [Problem("grid", "got no points, want at least one")]
    if problems:
        raise BadInput(problems)
    return points


def _combined(grid: Mapping[str, Any]) -> list[Point]:
    problems, axes = [], []
    for name, values in grid.items():
        if isinstance(values, str | bytes) or not isinstance(values, Iterable):
            text = f"got {show(values)}, want several values: [{show(values)}]"
            problems.append(Problem(f"grid.{name}", text))
        elif not (axis := list(values)):
            problems.append(Problem(f"grid.{name}", "got no values, want at least one"))
        else:
            axes.append(axis)
    if not grid:
        problems.append(Problem("grid", "got no names, want at least one"))
    if problems:
        raise BadInput(problems)
    return [dict(zip(grid, values, strict=True)) for values in itertools.product(*axes)]


def check_points(fn: Callable[..., Any], points: Iterable[Point]) -> None:
    """Check that every parameter combination matches the function's signature.

    Raises:
        BadInput: A point has an unknown parameter or lacks a required one.
    """
    if not callable(fn):
        raise BadInput([Problem("fn", f"got {show(fn)}, want a function")])
    try:
        signature = inspect.signature(fn, annotation_format=Format.FORWARDREF)
    except ValueError:
        return  # some C functions have no signature
    for names in dict.fromkeys(tuple(point) for point in points):
        try:
            signature.bind(**dict.fromkeys(names))
        except TypeError as error:
            raise BadInput([_mismatch(signature, names, error)]) from None


def _mismatch(signature: inspect.Signature, names: Sequence[str], error: TypeError) -> Problem:
    takes = [
        p.name
        for p in signature.parameters.values()
        if p.kind in (p.POSITIONAL_OR_KEYWORD, p.KEYWORD_ONLY)
    ]
    takes_any = any(p.kind is p.VAR_KEYWORD for p in signature.parameters.values())
    for name in names:
        if name not in takes and not takes_any:
            text = f"the function has no such parameter{nearest(name, takes)}; it takes {signature}"
            return Problem(f"grid.{name}", text)
    return Problem("grid", f"{error}; the function takes {signature}")


# ---- running


def _run_adaptively(
    fn: Callable[..., Any], points: list[Point], on_progress: Callable[[], None]
) -> list[Any]:
    """Evaluate points in this process, and switch to a process pool if that would be faster."""
    values: list[Any] = []
    start, may_start_pool = time.perf_counter(), True
    for i, point in enumerate(points):
        values.append(_run_in_process(fn, point))
        on_progress()
        rest = points[i + 1 :] if may_start_pool else []
        if rest and is_worth(time.perf_counter() - start, i + 1, len(rest)):
            try:
                pool = _start_pool(fn, rest)
            except _PoolUnavailable as why:
                warnings.warn(f"the sweep continues in this process: {why}", stacklevel=3)
                may_start_pool = False
                continue
            try:
                return [*values, *_run_on_executor(pool, fn, rest, on_progress)]
            finally:
                pool.shutdown(cancel_futures=True)
    return values


def is_worth(spent: float, done: int, left: int) -> bool:
    """Whether the remaining points justify starting a process pool.

    Args:
        spent: The seconds spent so far.
        done: The number of completed points.
        left: The number of remaining points.
    """
    each = spent / done
    return spent >= LOOK and each >= LEAST and each * left >= WORTH and left > 1 and cores() > 1


def cores() -> int:
    """Return how many cores this process may use, within its container's CPU limit."""
    allowed = getattr(os, "sched_getaffinity", None)
    count = len(allowed(0)) if allowed is not None else os.cpu_count() or 1
    limits = []
    with suppress(KeyError, ValueError):  # set by JupyterHub, and therefore by Binder
        limits.append(float(os.environ["CPU_LIMIT"]))
    for files in (["cpu.max"], ["cpu/cpu.cfs_quota_us", "cpu/cpu.cfs_period_us"]):  # v2 and v1
        with suppress(OSError, ValueError, ZeroDivisionError):  # no limit is "max" or -1
            quota, period = " ".join((_CGROUP / name).read_text("ascii") for name in files).split()
            limits.append(int(quota) / int(period))
    return math.ceil(min([count, *(limit for limit in limits if limit > 0)]))


def _run_in_process(fn: Callable[..., Any], point: Point) -> Mapping[str, Any]:
    try:
        value = fn(**point)
    except Exception as error:
        raise _failure(point, error) from error
    return _columns(point, value)


def _run_on_executor(
    executor: Executor, fn: Callable[..., Any], points: list[Point], on_progress: Callable[[], None]
) -> list[Any]:
    """Evaluate points on an executor, and cancel the pending ones if a point fails."""
    futures: list[Future[Any]] = []
    try:
        futures += (executor.submit(partial(fn, **point)) for point in points)
        point_of, results = dict(zip(futures, points, strict=True)), {}
        for future in as_completed(futures):
            if future.exception() is not None:
                break
            results[future] = _columns(point_of[future], future.result())
            on_progress()
        else:
            return [results[future] for future in futures]
    finally:
        running = [future for future in futures if not future.cancel()]
    wait(running)
    for future, point in point_of.items():
        if not future.cancelled() and (error := future.exception()) is not None:
            raise _failure(point, error) from error
    raise AssertionError("a future failed without an exception")  # pragma: no cover


def _failure(point: Point, error: BaseException) -> PointFailed:
    why = f"{type(error).__name__}: {error}"
    if isinstance(error, BrokenExecutor):
        why += " (or at a later point: a worker that dies breaks the whole pool)"
    return PointFailed(point, why)


# ---- worker processes


class _PoolUnavailable(Exception):
    """A process pool cannot be used. The message gives the reason."""


def _start_pool(fn: Callable[..., Any], points: list[Point]) -> Executor:
    """Start one worker process per core, at most one per point, and wait for the first response.

    Raises:
        _PoolUnavailable: Workers cannot be started or cannot load the function.
    """
    if sys.platform in ("emscripten", "wasi"):
        raise _PoolUnavailable("a browser cannot start processes")
    try:
        pickled = pickle.dumps((fn, points[0]))
    except Exception as error:  # pickle raises whatever an object's own methods raise
        raise _PoolUnavailable(
            f"the function or its arguments cannot be sent to a worker ({error})"
        ) from None
    method = _start_method(needs_main=b"__main__" in pickled)
    workers = min(cores(), len(points))
    if sys.platform == "win32":  # there, ProcessPoolExecutor rejects more than 61 workers
        workers = min(workers, 61)
    try:
        from concurrent.futures.process import ProcessPoolExecutor

        pool = ProcessPoolExecutor(workers, multiprocessing.get_context(method))
        # Python warns of a fork beside threads, but nothing else can pass on a notebook's code.
        with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
            pool.submit(os.getpid).result()
    except BrokenExecutor:
        hint = 'workers import the script, so it needs if __name__ == "__main__":'
        raise _PoolUnavailable(f"the workers exited immediately ({method}: {hint})") from None
    except (AssertionError, ImportError, NotImplementedError, OSError) as error:
        raise _PoolUnavailable(f"no worker process can be started ({error})") from None
    if not _has_our_code(pool):
        pool.shutdown()
        raise _PoolUnavailable(_OTHER_CODE)
    return pool


def _has_our_code(executor: Executor) -> bool:
    """Return whether the workers have the code that exists only in this process's memory."""
    ours = edits.code_in_memory()
    return not ours or executor.submit(edits.code_in_memory).result() == ours


def _start_method(*, needs_main: bool) -> str:
    """Choose the start method: Python's default, or fork for code defined in a notebook."""
    every = multiprocessing.get_all_start_methods()
    method = multiprocessing.get_start_method(allow_none=True) or every[0]
    main = sys.modules["__main__"]
    is_file = getattr(main, "__spec__", None) or getattr(main, "__file__", None)
    is_importable = is_file or not needs_main
    if method == "fork" or (is_importable and not edits.code_in_memory()):
        return method
    if sys.platform == "linux" and "fork" in every:
        return "fork"
    if edits.EDITED_MODULES:
        raise _PoolUnavailable(
            f"a new process ({method}) would not have your edits to exported cells"
        )
    if is_importable:  # a script can call load_package in its workers too
        return method
    raise _PoolUnavailable(
        f"a new process ({method}) cannot import code defined in a notebook or REPL; "
        "put the function into a module, or use an executor that serializes functions, like Dask's"
    )


# ---- the result


def _columns(point: Point, value: Any) -> Mapping[str, Any]:
    """Return the columns of a result, after checking that they do not clash with the parameters.

    Raises:
        BadInput: Two columns would have the same name.
    """
    columns = value if isinstance(value, Mapping) else {"value": value}
    for name in point:
        if name in columns:
            text = f"the function returns a column {show(name)} that is also in the grid"
            raise BadInput([Problem(f"grid.{name}", text)])
    return columns


def _frame(points: list[Point], results: list[Mapping[str, Any]]) -> pd.DataFrame:
    columns = dict.fromkeys(name for part in (points, results) for row in part for name in row)
    rows = [{**point, **result} for point, result in zip(points, results, strict=True)]
    return pd.DataFrame(rows, columns=list(columns))
