"""Compare the CPU time and peak memory of kcm_lite.mini and kcm-lite controller-manager.

    PYTHONPATH=. python benchmarks/mini.py [--sizes 250 1000 2000] [--compare 1000] [--qps 20]

Each run has its own kcm-lite serve, and all runs are concurrent, so that they see the same load.
A manager with only the ReplicaSet, Deployment and Job controllers creates the pods, in one
namespace. Deployments then roll out a new image, and the Job runs to completion.

Requires Linux.
"""

import argparse
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from typing import Any, NamedTuple

import yaml
from managers import MANIFESTS, NEW_IMAGE, complete

from tests.fidelity.controllers.api import Api
from tests.support.usage import cpu_seconds, peak_megabytes

MANAGERS = {
    "mini": ["kcm_lite.mini"],
    "full": ["kcm_lite", "controller-manager", "--secure-port=0"],
}
SHAPES = ("small Deployments", "one Deployment", "one Job")
SMALL = 10  # replicas
PARALLELISM = 100
PASSWORD = {"stringData": {"password": "example"}}


class Result(NamedTuple):
    cpu: float
    startup: float
    memory: float


@contextmanager
def running(*arguments: str) -> Iterator[int]:
    with subprocess.Popen(
        [sys.executable, "-m", *arguments], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL
    ) as process:
        try:
            yield process.pid
        finally:
            process.kill()


def deployment(name: str, replicas: int) -> Any:
    return next(yaml.safe_load_all(MANIFESTS.substitute(name=name, replicas=replicas)))


def roll_out(api: Api, count: int, replicas: int) -> None:
    names = [f"web-{index}" for index in range(count)]
    for name in names:
        api.create(deployment(name, replicas))
    for name in names:
        api.wait_for("Deployment", name, complete)
    for name in names:
        api.patch("Deployment", name, NEW_IMAGE, strategic=True)
    for name in names:
        api.wait_for("Deployment", name, complete)


def run_job(api: Api, pods: int) -> None:
    template = deployment("batch", 1)["spec"]["template"]
    template["spec"]["restartPolicy"] = "Never"
    spec = {"template": template, "completions": pods, "parallelism": PARALLELISM}
    api.create(
        {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "batch"}, "spec": spec}
    )
    api.wait_for("Job", "batch", lambda job: job["status"]["completionTime"])


def measure(manager: str, shape: str, pods: int, qps: int) -> Result:
    with ExitStack() as stack:
        path = Path(stack.enter_context(tempfile.TemporaryDirectory()), "kubeconfig")
        server = ["serve", f"--kubeconfig={path}", "--controllers=-*", f"--nodes={pods // 25 + 1}"]
        stack.enter_context(running("kcm_lite", *server))
        deadline = time.monotonic() + 120
        while not path.exists():
            assert time.monotonic() < deadline, "kcm-lite serve did not start"
            time.sleep(0.2)
        api = stack.enter_context(closing(Api(path, timeout=1800)))
        api.create(
            {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "database"}} | PASSWORD
        )
        api.create({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "web"}})
        flags = [f"--kubeconfig={path}", "--controllers=replicaset,deployment,job"]
        flags += ["--leader-elect=false", f"--kube-api-qps={qps}"]
        flags += [f"--kube-api-burst={qps * 3 // 2}"]
        pid = stack.enter_context(running(*MANAGERS[manager], *flags))
        api.create(deployment("probe", 0))
        api.wait_for("Deployment", "probe", lambda found: found["status"]["observedGeneration"])
        startup = cpu_seconds(pid)
        if shape == "one Job":
            run_job(api, pods)
        else:
            replicas = SMALL if shape == "small Deployments" else pods
            roll_out(api, pods // replicas, replicas)
        return Result(cpu_seconds(pid), startup, peak_megabytes(pid))


def main() -> None:
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    add = parser.add_argument
    add("--sizes", type=int, nargs="+", default=[250, 1000, 2000], help="pod counts for mini")
    add("--compare", type=int, default=1000, help="the pod count for both managers")
    add("--qps", type=int, default=20, help="the managers' --kube-api-qps")
    options = parser.parse_args()
    sizes = [("mini", pods) for pods in sorted({*options.sizes, options.compare})]
    runs = [(m, shape, pods) for shape in SHAPES for m, pods in [*sizes, ("full", options.compare)]]
    with ThreadPoolExecutor(len(runs)) as pool:
        measured = pool.map(lambda run: measure(run[0], run[1], run[2], options.qps), runs)
        results = dict(zip(runs, measured, strict=True))
    print(f"{'workload':18}{'manager':>8}{'pods':>7}{'CPU (s)':>9}{'ms per pod':>12}{'MB':>6}")
    for (manager, shape, pods), (cpu, startup, memory) in results.items():
        each = 1000 * (cpu - startup) / pods
        print(f"{shape:18}{manager:>8}{pods:>7,}{cpu:>9.1f}{each:>12.1f}{memory:>6.0f}")
    print("\nCPU time includes startup, but the time per pod does not.")
    for shape in SHAPES:
        mini, full = (results[manager, shape, options.compare] for manager in MANAGERS)
        ratios = f"CPU {mini.cpu / full.cpu:.2f}, memory {mini.memory / full.memory:.2f}"
        print(f"{shape}, mini relative to full: {ratios}")


if __name__ == "__main__":
    main()
