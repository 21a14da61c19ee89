"""Compare the elapsed time of a search for crash bugs with one run at a time and with four.

    python -m benchmarks.search [--quiet 3]

The operator is the kopf example of the guide, and the workload creates a Widget and deletes it.
"""

import argparse
import json
import sys
import time
from pathlib import Path

from kcm_lite.testing import assert_fault_tolerant
from tests.support.manifests import crd, widget

OPERATOR = Path(__file__).parents[1] / "tests/support/kopf_operator.py"
CRD = json.dumps(crd("a", {"x-kubernetes-preserve-unknown-fields": True}))


def elapsed(parallel: int, quiet: float) -> float:
    """Run the whole search, and return its seconds."""
    start = time.monotonic()
    summary = assert_fault_tolerant(
        [sys.executable, OPERATOR, "none"],
        [json.dumps(widget("a")), lambda cluster: cluster.delete("widget/a")],
        setup=CRD,
        quiet=quiet,
        parallel=parallel,
    )
    seconds = time.monotonic() - start
    print(f"parallel={parallel}: {seconds:5.0f} s  {summary.splitlines()[0]}")
    return seconds


def main() -> None:
    """Print both times and their ratio."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--quiet", type=float, default=3, help="the search's quiet period")
    quiet = parser.parse_args().quiet
    serial, concurrent = elapsed(1, quiet), elapsed(4, quiet)
    print(f"ratio: {concurrent / serial:.2f} (target: 0.5)")


if __name__ == "__main__":
    main()
