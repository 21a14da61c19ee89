"""Measure the CPU time of `check_manager`, relative to the tests from which its rules came.

    python benchmarks/rules.py

It needs a clone, from which it takes ten files of tests as release 0.5.0 has them. Their time
leaves out pytest's startup and collection. Each figure is the fastest of three runs. The exit
status is 1 if the check costs more than those tests.

See book/reference/performance.md for results.
"""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from kcm_lite.mini.manager import run
from kcm_lite.mini.options import new_config
from kcm_lite.notebook import check_manager

RELEASE = "a7e47658"
SUBJECTS = [
    "informer",
    "workqueue",
    "leaderelection",
    "manager",
    "watches",
    "replicaset",
    "ownership",
    "job",
    "deployment",
    "expectations",
]


def pytest_seconds(folder: str, *options: str) -> float:
    files = [f"tests/mini/test_{subject}.py" for subject in SUBJECTS]
    command = [sys.executable, "-m", "pytest", "-m", "not slow", *options, *files]
    before = os.times().children_user
    subprocess.run(command, cwd=folder, check=True, stdout=subprocess.DEVNULL)
    return os.times().children_user - before


def check_seconds(chapter: int | None = None) -> float:
    before = time.process_time()
    if not check_manager(run, new_config, chapter=chapter, show=False).passed:
        sys.exit("The small manager must pass, or else the check ends early.")
    return time.process_time() - before


def main() -> int:
    archive = subprocess.check_output(["git", "archive", RELEASE], cwd=Path(__file__).parents[1])
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["tar", "-x"], input=archive, cwd=folder, check=True)
        runs = [
            (pytest_seconds(folder, "--collect-only"), pytest_seconds(folder), check_seconds())
            for _ in range(3)
        ]
    collection, tests, check = map(min, zip(*runs, strict=True))
    ratio = check / (tests - collection)
    print(f"check: {check:.1f} s, tests: {tests - collection:.1f} s, ratio: {ratio:.2f}")
    for chapter in range(1, 7):
        print(f"chapter {chapter}: {min(check_seconds(chapter) for _ in range(3)):.1f} s")
    return int(ratio > 1)


if __name__ == "__main__":
    sys.exit(main())
