"""Test the trackers against the plain computations, and record the code that they agree with.

python -m tests.trackers
"""

import json
import sys

import pytest

from kcm_lite.reconcile._incremental.mirrors import RECORD, digest
from tests.support.tools import ROOT

CLAIMING = "reconcile/refmanager reconcile/podutil"
MIRRORED = {
    "daemonset": f"controllers/daemonset/* {CLAIMING} client/cache",
    "disruption": "controllers/disruption client/cache",
    "endpoints": "controllers/endpoints controllers/endpointslice/* reconcile/servicepods"
    " reconcile/_sync/endpoints client/cache",
    "job": "controllers/job/claims reconcile/refmanager",
    "replicaset": f"controllers/replicaset/sync {CLAIMING}",
    "statefulset": f"controllers/statefulset/* {CLAIMING} reconcile/slowstart client/cache",
}
"""For each tracker, the modules with code that it skips or repeats."""


def current_record():
    record = {}
    for tracker, patterns in MIRRORED.items():
        paths = [p for pattern in patterns.split() for p in ROOT.glob(f"kcm_lite/{pattern}.py")]
        modules = sorted(".".join(p.relative_to(ROOT).with_suffix("").parts) for p in paths)
        record[tracker] = {module: digest(module) for module in modules if "__" not in module}
    return record


def write_record():
    RECORD.write_text(json.dumps(current_record(), indent=1) + "\n", encoding="utf-8", newline="\n")


if __name__ == "__main__":
    tests = ["-q", str(ROOT / "tests/controllers/test_trackers.py"), "-k", "do_not_change"]
    if status := pytest.main(tests):
        sys.exit(status)
    write_record()
