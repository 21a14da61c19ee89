"""Measure the CPU time of `check_manager` and of ``kcm-lite check-notebooks``.

    python benchmarks/rules.py

It needs a clone, from which it takes the last recorded release. The exit status is 1 if a student
costs more than 1.3 times as much as there, or ten students more than 11 times one.

See book/reference/performance.md for results.
"""

import os
import subprocess
import sys
import tempfile
from pathlib import Path
from statistics import mean

ROOT = Path(__file__).parents[1]
LAST_RELEASE, COMMIT = (ROOT / "releases/versions.txt").read_text("utf-8").split()[-2:]
CHECK = """
import time
from kcm_lite.mini.manager import run
from kcm_lite.mini.options import new_config
from kcm_lite.notebook import check_manager

before = time.process_time()
assert check_manager(run, new_config, show=False).passed
print(time.process_time() - before)
"""


def check_seconds() -> float:
    return float(subprocess.check_output([sys.executable, "-c", CHECK], cwd=ROOT))


def unpack_last_release(folder: Path) -> Path:
    archive = subprocess.check_output(["git", "archive", COMMIT], cwd=ROOT)
    (checkout := folder / LAST_RELEASE).mkdir()
    subprocess.run(["tar", "-x"], input=archive, cwd=checkout, check=True)
    return checkout


def save_student(folder: Path, checkout: Path = ROOT) -> None:
    """Save the notebooks with a harmless edit, because the rules do not run without one."""
    folder.mkdir(parents=True)
    for path in checkout.glob("book/[1-9]*_*.ipynb"):
        edited = path.read_bytes().replace(b"batch = 2 * batch", b"batch *= 2")
        (folder / path.name).write_bytes(edited)


def grading_seconds(folder: Path, checkout: Path = ROOT) -> float:
    command = [sys.executable, "-m", "kcm_lite", "check-notebooks", str(folder)]
    env = os.environ | {"PYTHONPATH": str(checkout)}  # for the process of each student
    before = os.times()
    subprocess.run(command, cwd=checkout, env=env, check=True, capture_output=True)
    after = os.times()
    user = after.children_user - before.children_user
    return user + after.children_system - before.children_system


def main() -> int:
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        print(f"check: {min(check_seconds() for _ in range(5)):.1f} s")
        for number in range(10):
            save_student(folder / f"class/{number}")
        checkout = unpack_last_release(folder)
        save_student(folder / "student", checkout)
        runs = [
            (grading_seconds(folder / "student", checkout), grading_seconds(folder / "class/0"))
            for _ in range(3)
        ]
        before, now = map(min, zip(*runs, strict=True))
        print(f"a student: {now:.1f} s, {LAST_RELEASE}: {before:.1f} s, ratio: {now / before:.2f}")
        first = grading_seconds(folder / "class/0")
        ten = grading_seconds(folder / "class")
        one = mean([first, grading_seconds(folder / "class/0")])
        print(f"ten students: {ten:.1f} s, one: {one:.1f} s, ratio: {ten / one:.1f}")
    return int(now > 1.3 * before or ten > 11 * one)


if __name__ == "__main__":
    sys.exit(main())
