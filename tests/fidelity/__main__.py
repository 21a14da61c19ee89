"""Measure what the Fidelity page reports, and write the results to book/data.

python -m tests.fidelity  # make fidelity

After an interruption or a failure, the next run skips the measurements that have passed with the
same code. To repeat those too, remove _build/fidelity.
"""

import argparse
import hashlib
import subprocess
import sys
import time

from kcm_lite import __version__
from tests.fidelity.convergence.library import find_samples
from tests.support.tools import ROOT

INPUTS = "kcm_lite", "tests", "examples", "book/cases"
SEEDS = "21", "22"
SCENARIOS_PER_PART = 25  # an interruption loses only the current part


def measurements(progress):
    """Return Python's arguments for each measurement, by name."""

    def reporting(module, name, *arguments):
        return ["-m", module, *arguments, f"--report=book/data/{name}.json"]

    found = {
        "written stories": reporting("tests.fidelity.controllers", "differential"),
        "written stories, small manager": reporting(
            "tests.fidelity.controllers.mini", "differential_mini"
        ),
        "random stories": reporting(
            "tests.fidelity.controllers.random_stories",
            "differential_random",
            *SEEDS,
            f"--recordings={progress}",
        ),
        "real kubelet": reporting("tests.fidelity.kubelet", "differential_kubelet"),
        "timing": reporting("tests.fidelity.timing", "differential_timing"),
    }
    convergence = [
        "-m",
        "tests.fidelity.convergence",
        "--table=book/data/convergence.json",
        "--only",
    ]
    scenarios = [sample.id for sample in find_samples()]
    for start in range(0, len(scenarios), SCENARIOS_PER_PART):
        part = scenarios[start : start + SCENARIOS_PER_PART]
        found[f"convergence, {part[0]} to {part[-1]}"] = [*convergence, *part]
    return found


def digest_of_inputs(root):
    digest = hashlib.sha256()
    for path in sorted(path for folder in INPUTS for path in (root / folder).rglob("*")):
        if path.is_file() and "__pycache__" not in path.parts:
            digest.update(f"{path.relative_to(root)}\0".encode() + path.read_bytes())
    return digest.hexdigest()[:12]


def measure(commands, progress):
    """Run each command that has not passed yet, and return the names of those that fail."""
    progress.mkdir(parents=True, exist_ok=True)
    failed = []
    for number, (name, arguments) in enumerate(commands.items(), 1):
        heading = f"[{number}/{len(commands)}] {name}"
        if (progress / name).exists():
            print(f"{heading}: passed earlier with this code", flush=True)
            continue
        print(heading, flush=True)
        start = time.monotonic()
        status = subprocess.call([sys.executable, *arguments], cwd=ROOT)
        if status == 0:
            (progress / name).touch()
        else:
            failed.append(name)
        outcome = "FAILED" if status else "passed"
        print(f"{heading}: {outcome} in {time.monotonic() - start:.0f} s\n", flush=True)
    return failed


def main():
    argparse.ArgumentParser(
        prog="python -m tests.fidelity",
        description=__doc__,
        formatter_class=argparse.RawTextHelpFormatter,
    ).parse_args()
    progress = ROOT / "_build/fidelity" / digest_of_inputs(ROOT)
    try:
        failed = measure(measurements(progress), progress)
    except KeyboardInterrupt:
        sys.exit("\nInterrupted. Run the same command to resume.")
    if failed:
        sys.exit(f"Failed: {'; '.join(failed)}. Run the same command to repeat only these.")
    print(f"Measured kcm-lite {__version__}. To see what has changed, run: git diff book/data")


if __name__ == "__main__":
    main()
