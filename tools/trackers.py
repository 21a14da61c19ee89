"""Test the trackers against the plain computations, and record the code that they mirror."""

import argparse
import json
import os
import sys
from pathlib import Path

import pytest

from kcm_lite.reconcile.trackers.digests import code_digest, file_digest
from kcm_lite.reconcile.trackers.mirrors import RECORD

ROOT = Path(__file__).resolve().parents[1]
CLAIMING = "reconcile/refmanager reconcile/podutil"
MIRRORED = {
    "daemonset": f"controllers/daemonset/* {CLAIMING} client/cache",
    "disruption": "controllers/disruption client/cache",
    "endpoints": "controllers/endpoints controllers/endpointslice/* reconcile/servicepods"
    " reconcile/servicepods client/cache",
    "job": f"controllers/job/* {CLAIMING} client/cache",
    "replicaset": f"controllers/replicaset/sync {CLAIMING}",
    "statefulset": f"controllers/statefulset/* {CLAIMING} reconcile/slowstart client/cache",
}
"""For each tracker, the modules with code that it skips or repeats."""


def mirrored_files(tracker: str) -> dict[str, Path]:
    """Return the files of the modules that a tracker mirrors, by module name."""
    patterns = MIRRORED[tracker].split()
    paths = [path for pattern in patterns for path in ROOT.glob(f"kcm_lite/{pattern}.py")]
    files = {".".join(path.relative_to(ROOT).with_suffix("").parts): path for path in paths}
    return {module: files[module] for module in sorted(files) if "__" not in module}


def digests_of(path: Path) -> str:
    """Return the digests of a file's code and of its text."""
    source = path.read_bytes()
    return f"{code_digest(source)} {file_digest(source)}"


def write_record() -> None:
    """Record the digests of all mirrored modules."""
    record = {
        tracker: {module: digests_of(path) for module, path in mirrored_files(tracker).items()}
        for tracker in MIRRORED
    }
    RECORD.write_text(json.dumps(record, indent=1) + "\n", encoding="utf-8", newline="\n")


def main() -> None:
    """Run the command."""
    argparse.ArgumentParser(description=__doc__).parse_args()
    os.environ["KCM_LITE_ALL_TRIALS"] = "1"
    tests = ["-q", str(ROOT / "tests/package/controllers/test_trackers.py"), "-k", "do_not_change"]
    if status := pytest.main(tests):
        sys.exit(status)
    write_record()


if __name__ == "__main__":
    main()
