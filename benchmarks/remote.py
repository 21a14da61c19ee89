"""Measure how fast the controller manager creates and replaces pods over HTTP.

    python benchmarks/remote.py [--sizes 100 1000] [--kubeconfig FILE] [--json FILE]

By default, the server is `kcm-lite serve` without controllers. It runs at ten times real time, so
pods become ready 0.2 s after they are created. With --kubeconfig, the benchmark uses that cluster
instead, which must be a test cluster without a controller manager. The output shows the elapsed
time and each process's CPU time, including startup.

Each size runs twice: once with a rate limit too high to matter, and once with the Kubernetes
default of 20 requests per second and a burst of 30. For the second run, "least" is the minimum time
that the limit allows, at one request per pod creation or deletion. "ratio" is the measured time
divided by that minimum.
"""

import argparse
import asyncio
import json
import resource
import subprocess
import sys
import time
from contextlib import nullcontext
from itertools import product
from pathlib import Path
from typing import Any

from runs import web

from kcm_lite.api.apps import Deployment
from kcm_lite.api.codec.serial import decode
from kcm_lite.client.clientset import Client
from kcm_lite.client.kubeconfig import read_access
from kcm_lite.clock import RealClock
from kcm_lite.remote.transport import HttpTransport
from kcm_lite.sim.manifests.reading import in_namespace
from kcm_lite.testing.served import served

QPS, BURST = 20, 30
UNLIMITED = ("--kube-api-qps=5000", "--kube-api-burst=5000")


async def complete(client: Client, pods: int) -> float:
    """Wait for the Deployment's rollout to finish, and return the ``perf_counter`` time."""
    while True:
        found = await client.get(Deployment, "default", "web")
        status = found.status
        current = status.observed_generation >= found.metadata.generation
        if current and (status.updated_replicas, status.replicas, status.available_replicas) == (
            pods,
            pods,
            pods,
        ):
            return time.perf_counter()
        await asyncio.sleep(0.05)


async def measure(kubeconfig: Path, pods: int) -> dict[str, Any]:
    """Create a Deployment and roll it out once."""
    transport = HttpTransport(read_access(kubeconfig))
    client = Client(transport, RealClock(), agent="user", qps=0)
    try:
        wanted: Any = in_namespace(decode(web("Deployment", pods)), "default")
        start = time.perf_counter()
        await client.create(wanted)
        created = await complete(client, pods)
        image = {"name": "web", "image": "web:2"}
        patch = {"spec": {"template": {"spec": {"containers": [image]}}}}
        await client.patch(Deployment, "default", "web", patch, patch_type="strategic")
        rolled = await complete(client, pods)
        await client.delete(Deployment, "default", "web")
    finally:
        await transport.close()
    return {"pods": pods, "created": created - start, "rolled": rolled - created}


def busy() -> float:
    """Return the CPU seconds used by all child processes that have exited."""
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def run(kubeconfig: Path | None, pods: int, *, limited: bool) -> dict[str, Any]:
    """Measure one rollout, with the server and the controller manager in separate processes."""
    before = busy()
    nodes = max(3, pods // 100)
    server: Any = nullcontext()
    if kubeconfig is None:
        server = served(speed=10, nodes=nodes, controllers="-*")
    with server as cluster:
        path = kubeconfig or cluster.kubeconfig
        words = ["controller-manager", f"--kubeconfig={path}", "--secure-port=0"]
        words += () if limited else UNLIMITED
        manager = subprocess.Popen(
            [sys.executable, "-m", "kcm_lite", *words], stdout=subprocess.PIPE, text=True
        )
        with manager:
            assert manager.stdout is not None
            while "leading" not in (line := manager.stdout.readline()):
                assert line, "the manager has ended"
            try:
                found = asyncio.run(measure(path, pods))
            finally:
                manager.terminate()
        found["manager"] = busy() - before
    found["server"] = busy() - before - found["manager"]
    if limited:
        found["least"] = max(pods - BURST, 0) / QPS + 2 * pods / QPS
        found["ratio"] = (found["created"] + found["rolled"]) / found["least"]
    return found


def main() -> None:
    """Measure and print the table."""
    options = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    options.add_argument("--sizes", type=int, nargs="+", default=[100, 1000])
    options.add_argument("--kubeconfig", type=Path)
    options.add_argument("--json", metavar="FILE")
    args = options.parse_args()
    runs = []
    print("   pods  limits  created s  rolled s  manager cpu s  server cpu s  least s  ratio")
    for pods, limited in product(args.sizes, (False, True)):
        runs.append(found := run(args.kubeconfig, pods, limited=limited))
        end = f"{found['least']:>9.1f} {found['ratio']:>6.2f}" if limited else ""
        print(
            f"{pods:>7,} {f'{QPS}/{BURST}' if limited else 'none':>7} {found['created']:>10.1f} "
            f"{found['rolled']:>9.1f} {found['manager']:>14.1f} {found['server']:>13.1f}{end}"
        )
    if args.json:
        Path(args.json).write_text(json.dumps(runs, indent=1) + "\n")


if __name__ == "__main__":
    main()
