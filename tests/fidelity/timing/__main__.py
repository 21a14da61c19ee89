"""Time workloads on a real node and in the simulator, and compare the times."""

import argparse
import json
import sys
import tempfile
from pathlib import Path

import pytest

from kcm_lite import __version__
from tests.fidelity.timing.real import record
from tests.fidelity.timing.simulated import TOLERANCE, compare
from tests.fidelity.timing.stories import STORIES


def real_runs(names, earlier):
    if earlier:
        report = json.loads(earlier.read_text(encoding="utf-8"))
        return report["kubernetes"], {name: report["stories"][name]["real"] for name in names}
    with tempfile.TemporaryDirectory() as folder:
        try:
            return record(names, Path(folder))
        except pytest.skip.Exception as reason:
            sys.exit(f"cannot compare the times: {reason}")


def main():
    parser = argparse.ArgumentParser(prog="python -m tests.fidelity.timing", description=__doc__)
    parser.add_argument("stories", nargs="*", help="names of stories to play (default: all)")
    parser.add_argument("--report", type=Path, help="write the recording to this file")
    parser.add_argument("--replay", type=Path, help="take the real times from this earlier report")
    args = parser.parse_args()
    if unknown := [name for name in args.stories if name not in STORIES]:
        parser.error(f"unknown story {unknown[0]}; see tests/fidelity/timing/stories.yaml")
    version, real = real_runs(args.stories or [*STORIES], args.replay)
    stories = {name: compare(name, run) for name, run in real.items()}
    if args.report:
        report = {"kubernetes": version, "kcm_lite": __version__, "tolerance": TOLERANCE}
        text = json.dumps(report | {"stories": stories}, indent=1)
        args.report.write_text(text + "\n", encoding="utf-8")
    for name, story in stories.items():
        print(f"{name}: {'agrees' if story['agree'] else story['why'] or 'UNEXPECTED'}")
        for side in ("real", "simulated"):
            steps = ", ".join(f"{outcome} after {t} s" for outcome, t in story[side]["steps"])
            print(f"  {side:<9}  {steps}; pods: {len(story[side]['pods'])}")
    print(f"{sum(story['agree'] for story in stories.values())} of {len(stories)} stories agree")
    sys.exit(not all(story["agree"] or story["why"] for story in stories.values()))


if __name__ == "__main__":
    main()
