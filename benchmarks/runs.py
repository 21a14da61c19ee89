"""Shared code for the workload benchmarks: process isolation, measurement and targets."""

import argparse
import json
import multiprocessing
import resource
import time
from collections.abc import Callable
from typing import Any

type Aims = dict[int, tuple[float, float]]
"""The target CPU seconds and megabytes for each size, on an idle machine with two cores."""


def web(kind: str, pods: int) -> dict[str, Any]:
    """Return a minimal Deployment or ReplicaSet manifest with the given replica count."""
    labels = {"app": "web"}
    template = {
        "metadata": {"labels": labels},
        "spec": {"containers": [{"name": "web", "image": "web:1"}]},
    }
    return {
        "apiVersion": "apps/v1",
        "kind": kind,
        "metadata": {"name": "web"},
        "spec": {"replicas": pods, "selector": {"matchLabels": labels}, "template": template},
    }


def costs(run: Callable[[], Any]) -> dict[str, Any]:
    """Call a function that returns a cluster, and report its time, memory and write count."""
    from kcm_lite.trace import ApiWrite

    started, busy = time.perf_counter(), time.process_time()
    cluster = run()
    return {
        "seconds": time.perf_counter() - started,
        "cpu": time.process_time() - busy,
        "megabytes": resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024,
        "writes": sum(1 for _ in cluster.trace.of(ApiWrite)),
        "virtual_seconds": cluster.now,
    }


def _child(function: Callable[..., Any], args: tuple[Any, ...], answer: Any) -> None:
    answer.put(function(*args))


def apart(function: Callable[..., Any], *args: Any) -> Any:
    """Call a function in a new process."""
    context = multiprocessing.get_context("spawn")
    answer = context.Queue()
    process = context.Process(target=_child, args=(function, args, answer))
    process.start()
    result = answer.get()
    process.join()
    return result


def best(repeat: int, function: Callable[..., dict[str, Any]], *args: Any) -> dict[str, Any]:
    """Repeat a run in separate processes, and return the result with the lowest CPU time."""
    runs: list[dict[str, Any]] = [apart(function, *args) for _ in range(repeat)]
    return min(runs, key=lambda run: run["cpu"])


def parser(doc: str | None, sizes: list[int]) -> argparse.ArgumentParser:
    """Return a parser for the common benchmark options."""
    options = argparse.ArgumentParser(description=(doc or "").splitlines()[0])
    options.add_argument("--sizes", type=int, nargs="+", default=sizes)
    options.add_argument("--repeat", type=int, default=3)
    options.add_argument("--json", metavar="FILE")
    return options


HEAD = "   pods   wall s    cpu s     MB   writes  writes/s   us/pod  growth"


def print_row(run: dict[str, Any], base: dict[str, Any]) -> None:
    """Print a run's table row, and store its time per pod relative to ``base`` as its growth."""
    per_pod = run["cpu"] / run["pods"]
    run["growth"] = per_pod / (base["cpu"] / base["pods"])
    print(
        f"{run['pods']:>7,} {run['seconds']:>8.2f} {run['cpu']:>8.2f} {run['megabytes']:>6.0f} "
        f"{run['writes']:>8,} {run['writes'] / run['cpu']:>9,.0f} "
        f"{1e6 * per_pod:>8.0f}  {run['growth']:.2f}x"
    )


def misses(run: dict[str, Any], unit: str, aims: Aims, growth: float) -> list[str]:
    """Return the targets that a run missed. The growth target applies to 10,000 pods or more."""
    size = run[unit]
    seconds, megabytes = aims.get(size, (float("inf"), float("inf")))
    out = []
    if run["cpu"] > seconds:
        out.append(f"{size:,} {unit}: {run['cpu']:.2f} s, aim {seconds:g} s")
    if run["megabytes"] > megabytes:
        out.append(f"{size:,} {unit}: {run['megabytes']:.0f} MB, aim {megabytes:g} MB")
    if size >= 10_000 and run.get("growth", 0) > growth:
        out.append(f"growth {run['growth']:.2f}x, aim {growth}x")
    return out


def finish(
    path: str | None,
    runs: list[dict[str, Any]],
    unit: str,
    aims: Aims,
    growth: float = float("inf"),
    **more: Any,
) -> int:
    """Print the missed targets, write the JSON file if requested, and return the exit code."""
    missed = [line for run in runs for line in misses(run, unit, aims, growth)]
    for line in missed:
        print(f"missed: {line}")
    if path:
        with open(path, "w", encoding="utf-8") as file:
            json.dump({"runs": runs, **more}, file, indent=1)
    return 1 if missed else 0
