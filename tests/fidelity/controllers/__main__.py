"""Run stories under kube-controller-manager and kcm-lite, and compare the outcomes."""

import argparse
import json
import sys
import tempfile
from pathlib import Path

from tests.fidelity.controllers.managers import OURS, UPSTREAM
from tests.fidelity.controllers.report import write_report
from tests.fidelity.controllers.run import failure, run_both, run_under
from tests.fidelity.controllers.story import all_stories


def parse_arguments():
    parser = argparse.ArgumentParser(
        prog="python -m tests.fidelity.controllers", description=__doc__
    )
    add = parser.add_argument
    add("names", nargs="*", help="stories or story modules to run (default: all)")
    add("--only", choices=(UPSTREAM, OURS), help="run one manager, and print the outcomes")
    add("--logs", type=Path, metavar="DIR", help="keep the logs in a new subdirectory of DIR")
    add("--timeout", type=float, default=120, help="seconds to wait for a condition (default: 120)")
    add("--report", type=Path, metavar="FILE", help="write the results for the Fidelity page")
    options = parser.parse_args()
    if options.report and (options.names or options.only):
        parser.error("--report needs all stories and both managers")
    stories = all_stories()
    known = {name for story in stories for name in (story.name, story.module)}
    if unknown := set(options.names) - known:
        parser.error(f"unknown story or module: {', '.join(sorted(unknown))}")
    selected = set(options.names) or known
    return options, [story for story in stories if {story.name, story.module} & selected]


def show(stories, run):
    for story in stories:
        outcome, error, seconds = run.results[story.name]
        print(f"{story.name} ({seconds:.0f} s): {error or json.dumps(outcome)}")
    print(*run.problems, sep="\n")
    return not run.problems and not any(result.error for result in run.results.values())


def compare(stories, upstream, ours):
    failures = {story.name: failure(story, upstream, ours) for story in stories}
    for name, text in failures.items():
        times = " / ".join(f"{run.results[name].seconds:.0f} s" for run in (upstream, ours))
        print(f"FAIL  {name} ({times})\n{text}\n" if text else f"ok    {name} ({times})")
    for implementation, run in ((UPSTREAM, upstream), (OURS, ours)):
        for problem in run.problems:
            print(f"FAIL  {implementation}: {problem}")
    agreed = sum(not text for text in failures.values())
    print(f"{agreed} of {len(stories)} stories have the same outcome under both managers.")
    return agreed == len(stories) and not upstream.problems and not ours.problems


def main():
    options, stories = parse_arguments()
    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(scratch)
        if options.logs:
            options.logs.mkdir(parents=True, exist_ok=True)
            folder = Path(tempfile.mkdtemp(dir=options.logs.absolute()))
            print(f"The logs are in {folder}")
        if options.only:
            return show(stories, run_under(options.only, stories, folder, options.timeout))
        runs = run_both(stories, folder, options.timeout)
    if options.report:
        write_report(options.report, stories, *runs)
    return compare(stories, *runs)


if __name__ == "__main__":
    sys.exit(not main())
