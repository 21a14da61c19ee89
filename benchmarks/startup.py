"""Compare the startup of ``kcm-lite serve`` with that of a real control plane.

    python -m benchmarks.startup [--repeat 5]

Each is timed until the default ServiceAccount exists, which a cluster needs before it accepts pods.
The real control plane is etcd, kube-apiserver and kube-controller-manager, without a scheduler or
nodes. The two alternate, so that they see the same load.

Requires Unix and the programs in .ci/programs.txt. See book/reference/performance.md for results.
"""

import argparse
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path
from statistics import median

from tests.fidelity.apiserver.client import Client
from tests.support.controlplane import control_plane
from tests.support.programs import require

ACCOUNT = "/api/v1/namespaces/default/serviceaccounts/default"


@contextmanager
def real(folder: Path) -> Iterator[Client]:
    """Start a real control plane."""
    flags = [f"--kubeconfig={folder}/kubeconfig", "--leader-elect=false", "--secure-port=0"]
    command = [require("kube-controller-manager"), *flags]
    with (
        control_plane(folder) as client,
        subprocess.Popen(command, stderr=subprocess.DEVNULL) as manager,
    ):
        try:
            yield client
        finally:
            manager.kill()


@contextmanager
def ours(folder: Path) -> Iterator[Client]:
    """Start ``kcm-lite serve``, and let Python cache its bytecode, as an installation does."""
    command = [sys.executable, "-m", "kcm_lite", "serve", f"--kubeconfig={folder}/kubeconfig"]
    environment = os.environ | {"PYTHONDONTWRITEBYTECODE": ""}
    with subprocess.Popen(command, stdout=subprocess.PIPE, env=environment) as server:
        try:
            assert server.stdout is not None
            server.stdout.readline()
            yield Client(folder / "kubeconfig")
        finally:
            server.kill()


def measure(start: Callable[[Path], AbstractContextManager[Client]]) -> tuple[float, float]:
    """Return the elapsed seconds and the CPU seconds of one startup."""
    with tempfile.TemporaryDirectory() as folder:
        before, began = os.times(), time.monotonic()
        with start(Path(folder)) as client:
            client.wait_for(ACCOUNT, lambda response: response.status == 200)
            elapsed = time.monotonic() - began
        after = os.times()
    user = after.children_user - before.children_user
    return elapsed, user + after.children_system - before.children_system


def main() -> None:
    """Print the median times, and the median and range of the paired ratios."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--repeat", type=int, default=5, help="number of pairs of startups")
    args = parser.parse_args()
    measure(ours)  # fills the bytecode cache
    pairs = [(measure(real), measure(ours)) for _ in range(args.repeat)]
    for index, name in enumerate(("elapsed time", "CPU time")):
        upstream, served = ([pair[side][index] for pair in pairs] for side in (0, 1))
        ratios = [a / b for a, b in zip(served, upstream, strict=True)]
        print(
            f"{name:13} real {median(upstream):5.2f} s  kcm-lite {median(served):5.2f} s  "
            f"ratio {median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"
        )


if __name__ == "__main__":
    main()
