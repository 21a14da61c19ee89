"""Measure a simulation of 24 hours with autoscalers, nightly Jobs and a node failure.

    python benchmarks/busy_day.py [--sizes 24] [--repeat 3] [--json FILE]

Sizes are in simulated hours. The scenario is ``examples/busy-day.yaml``, and the target for the
full day is 60 s of CPU time.
"""

from pathlib import Path
from typing import Any

from runs import Aims, best, costs, finish, parser

DAY = Path(__file__).parents[1] / "examples" / "busy-day.yaml"
AIMS: Aims = {24: (60.0, 400.0)}


def day(hours: int) -> dict[str, Any]:
    """Simulate the given number of hours from the start of the scenario."""
    from dataclasses import replace

    from kcm_lite.api.codec.yaml import load_documents
    from kcm_lite.sim.scenario.parse import parse_scenario
    from kcm_lite.sim.scenario.run import run_scenario

    document = load_documents(DAY.read_text(encoding="utf-8"), DAY.name)[0]
    scenario = replace(parse_scenario(document), until=hours * 3600.0, expect=())
    return {"hours": hours, **costs(lambda: run_scenario(scenario, detail=False).cluster)}


def main() -> int:
    """Run the benchmark, print the results, and return 1 if a target is missed."""
    args = parser(__doc__, [24]).parse_args()
    runs = [best(args.repeat, day, hours) for hours in args.sizes]
    for run in runs:
        print(f"{run['hours']} hours: {run['cpu']:.1f} s of CPU, {run['megabytes']:.0f} MB")
    return finish(args.json, runs, "hours", AIMS)


if __name__ == "__main__":
    raise SystemExit(main())
