"""Play random stories on a real API server, under kube-controller-manager and our managers."""

import argparse
import json
import sys
from collections import Counter
from pathlib import Path

from kcm_lite import __version__
from tests.fidelity.controllers.managers import MINI, OURS
from tests.fidelity.controllers.random_stories.compare import DIFFERS, ENDINGS, explain, judge
from tests.fidelity.controllers.random_stories.generate import generate
from tests.fidelity.controllers.random_stories.real import play_real
from tests.fidelity.controllers.random_stories.recording import TIMEOUT, Recording, record

COPIES = 20  # of a story that differs, to find out whether upstream can have our outcome too
MOST_RETRIED = 6  # stories; more differences than that are not races


def upstream_side(seed, options):
    """Record a seed, unless there is a recording of the same stories."""
    stories = generate(seed, range(options.count))
    path = options.recordings and options.recordings / f"{seed}.json.gz"
    if path and path.exists():
        recording = Recording.load(path)
        if recording.stories == stories:
            return recording
    print(f"Seed {seed}: playing {len(stories)} stories under upstream", flush=True)
    recording = record(stories, options.timeout)
    if path:
        recording.save(path)
    return recording


def compare(upstream, manager, timeout):
    """Play a recording's stories, print those that differ, and count how they ended."""
    stories = upstream.stories
    _, runs = play_real(stories, manager, timeout)

    def verdict(name):
        return judge(stories[name], upstream.runs[name], runs[name], manager)

    differing = {name: stories[name] for name in stories if verdict(name).ending == DIFFERS}
    if 0 < len(differing) <= MOST_RETRIED:
        print(f"Looking for upstream's races in {', '.join(differing)}", flush=True)
        for name, more in record(differing, timeout, COPIES).runs.items():
            upstream.runs[name] += more
    for name in differing:
        if verdict(name).ending == DIFFERS:
            print(explain(name, stories[name], upstream.runs[name], runs[name], manager))
    verdicts = [verdict(name) for name in stories]
    endings = Counter(each.ending for each in verdicts)
    steps = sum(each.steps for each in verdicts)
    return {"stories": len(stories), "steps": steps} | {name: endings[name] for name in ENDINGS}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    add = parser.add_argument
    add("seeds", nargs="*", type=int, default=[1], metavar="SEED", help="random seeds (default: 1)")
    add("--count", type=int, default=120, help="stories for each seed (default: 120)")
    add("--only", choices=[OURS, MINI], help="compare only this manager with upstream's")
    add("--recordings", type=Path, metavar="DIRECTORY", help="keep and reuse upstream's runs here")
    add("--timeout", type=float, default=TIMEOUT, help=f"seconds for a step (default: {TIMEOUT})")
    add("--report", type=Path, metavar="FILE", help="write the results for the Fidelity page")
    options = parser.parse_args()
    if options.count < 1:
        parser.error(f"--count: got {options.count}; use 1 or more")
    rows = []
    for seed in options.seeds:
        upstream = upstream_side(seed, options)
        for manager in [options.only] if options.only else [OURS, MINI]:
            print(f"Seed {seed}: playing under {manager}", flush=True)
            counts = compare(upstream, manager, options.timeout)
            print(", ".join(f"{name}: {count}" for name, count in counts.items()), flush=True)
            rows.append({"seed": seed, "manager": manager} | counts)
    if options.report:
        document = {"kubernetes": upstream.kubernetes, "kcm_lite": __version__, "runs": rows}
        options.report.write_text(json.dumps(document, indent=1) + "\n", encoding="utf-8")
    return any(row[DIFFERS] for row in rows)


if __name__ == "__main__":
    sys.exit(main())
