"""Test the trackers against the plain computations, and record the code that they agree with.

python -m tests.trackers
"""

import json
import os
import sys

import pytest

from kcm_lite.reconcile._incremental.digests import code_digest, file_digest
from kcm_lite.reconcile._incremental.mirrors import RECORD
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


def mirrored_files(tracker):
    """Return the files of the modules that a tracker mirrors, by module name."""
    patterns = MIRRORED[tracker].split()
    paths = [path for pattern in patterns for path in ROOT.glob(f"kcm_lite/{pattern}.py")]
    files = {".".join(path.relative_to(ROOT).with_suffix("").parts): path for path in paths}
    return {module: files[module] for module in sorted(files) if "__" not in module}


def digests_of(path):
    source = path.read_bytes()
    return f"{code_digest(source)} {file_digest(source)}"


def write_record():
    record = {
        tracker: {module: digests_of(path) for module, path in mirrored_files(tracker).items()}
        for tracker in MIRRORED
    }
    RECORD.write_text(json.dumps(record, indent=1) + "\n", encoding="utf-8", newline="\n")


if __name__ == "__main__":
    os.environ["KCM_LITE_ALL_TRIALS"] = "1"
    tests = ["-q", str(ROOT / "tests/controllers/test_trackers.py"), "-k", "do_not_change"]
    if status := pytest.main(tests):
        sys.exit(status)
    write_record()
