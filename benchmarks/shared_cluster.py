"""Compare the CPU time per test of ``kcm_served`` and ``kcm_namespace``.

    python benchmarks/shared_cluster.py [--served 10] [--shared 200]

Each row is one pytest run of empty tests. The time covers pytest and the servers, including
startup, so the shared cluster's share falls as the number of tests grows. Requires Unix.
"""

import argparse
import os
import resource
import subprocess
import sys
import tempfile
from pathlib import Path

TESTS = """
import pytest

@pytest.mark.parametrize("number", range({count}))
def test_nothing({fixture}, number):
    pass
"""


def children_cpu() -> float:
    """Return the CPU seconds of all finished subprocesses."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def cpu_per_test(fixture: str, count: int) -> float:
    """Run tests that request a fixture, and return the CPU seconds per test."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "test_it.py").write_text(TESTS.format(fixture=fixture, count=count))
        before = children_cpu()
        subprocess.run(
            [sys.executable, "-m", "pytest", "-q", "-p", "kcm_lite.testing.plugin"],
            cwd=folder,
            env=os.environ | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"},
            stdout=subprocess.DEVNULL,
            check=True,
        )
        return (children_cpu() - before) / count


def main() -> None:
    """Print the cost of each fixture, and their ratio."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--served", type=int, default=10, help="number of kcm_served tests")
    parser.add_argument("--shared", type=int, default=200, help="number of kcm_namespace tests")
    args = parser.parse_args()
    costs = []
    for fixture, count in (("kcm_served", args.served), ("kcm_namespace", args.shared)):
        costs.append(cpu_per_test(fixture, count))
        print(f"{fixture:14} {count:4} tests  {costs[-1]:.3f} s of CPU per test")
    print(f"ratio: {costs[1] / costs[0]:.3f}")


if __name__ == "__main__":
    main()
