"""Run random workloads under the small and the full controllers, and compare the outcomes.

python -m tests.package.mini.sweep FIRST_SEED LAST_SEED [--crashes]
"""

import argparse
import random
import sys
from contextlib import closing

from kcm_lite.mini.manager import run
from kcm_lite.mini.options import new_config
from kcm_lite.notebook.stories import full_controllers
from kcm_lite.sim import Sandbox
from kcm_lite.sim.faults.types import CallError, CrashManager, DropWatch, WatchLag
from tests.package.mini import invariants
from tests.package.mini.workloads import GENERATORS, SETTLE, new_plan, play

CONFIG = new_config("--leader-elect=false")
RESOURCES = ("pods", "replicasets", "deployments", "jobs")
REJECTIONS = ("conflict", "throttled", "internal", "timeout", "unreachable")
LOST_RESPONSES = ("timeoutAfterWrite", "reset")


def lag(rng):
    return [WatchLag(seconds=rng.choice([0.05, 0.2, 2]))]


def uneven_lag(rng):
    return [WatchLag(resource=name, seconds=rng.choice([0.01, 0.3, 3])) for name in RESOURCES]


def starts(rng):
    """Return a time shortly after each step of a plan, when the manager is busy."""
    return [step * SETTLE + rng.uniform(0, 6) for step in range(8)]


def dropped_watches(rng):
    return lag(rng) + [
        DropWatch(at=at, resource=rng.choice([None, *RESOURCES]), lasts=rng.choice([None, 4]))
        for at in starts(rng)
    ]


def errors(rng, names=REJECTIONS):
    return uneven_lag(rng) + [
        CallError(at=max(at - 6, 0), lasts=15, rate=0.3, error=rng.choice(names), after=1)
        for at in starts(rng)
    ]


def lost_responses(rng):
    return errors(rng, LOST_RESPONSES)


FAULTS = {f.__name__: f for f in (lag, uneven_lag, dropped_watches, errors, lost_responses)}


def options(plan):
    return {"profile": {"overrides": plan.overrides}, "detail": False, "nodes": 1}


def expected_of(plan):
    """Return the outcomes under the full controllers, without faults."""
    with closing(full_controllers(**options(plan))) as sandbox:
        return play(sandbox, plan)


def compare(plan, expected, faults, *, duplicates=False):
    """Check the small manager's outcomes and invariants, and return its number of writes."""
    with closing(Sandbox(faults=faults, **options(plan)).start(run, CONFIG)) as sandbox:
        actual = play(sandbox, plan)
        invariants.check(sandbox, duplicates=duplicates)
        for step, (ours, theirs) in enumerate(zip(actual, expected, strict=True)):
            names = theirs.keys() - ({"created"} if duplicates else set())
            differences = {n: (ours[n], theirs[n]) for n in sorted(names) if ours[n] != theirs[n]}
            assert not differences, f"outcome {step} (small, full): {differences}"
        return sandbox.transport.writes


def with_faults(kind, seed):
    """Run a plan without faults and then with each type of fault. Return the number of runs."""
    plan = new_plan(kind, seed)
    expected = expected_of(plan)
    for name, choose in {"no fault": lambda rng: [], **FAULTS}.items():
        faults = choose(random.Random(f"{kind}/{seed}/{name}"))
        try:
            compare(plan, expected, faults, duplicates=choose is lost_responses)
        except Exception as error:
            error.add_note(f"{kind} {seed} with {name}: {plan.steps}")
            raise
    return len(FAULTS) + 1


def with_crashes(kind, seed):
    """Run a plan once for each of its writes, with a crash after it. Return the number of runs."""
    plan, lagging = new_plan(kind, seed), WatchLag(seconds=0.2)
    expected = expected_of(plan)
    writes = compare(plan, expected, [lagging])
    for write in range(1, writes + 1):
        try:
            compare(plan, expected, [lagging, CrashManager(after_write=write)])
        except Exception as error:
            error.add_note(f"{kind} {seed} with a crash after write {write}: {plan.steps}")
            raise
    return writes + 1


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("first", type=int, help="the first seed")
    parser.add_argument("last", type=int, help="the last seed")
    parser.add_argument("--crashes", action="store_true", help="crash after each write in turn")
    args = parser.parse_args()
    runs = failures = 0
    for seed in range(args.first, args.last + 1):
        for kind in GENERATORS:
            try:
                runs += (with_crashes if args.crashes else with_faults)(kind, seed)
            except Exception as error:
                failures += 1
                print(kind, seed, repr(error), *getattr(error, "__notes__", ()), flush=True)
    print(f"{runs} runs agree, and {failures} workloads failed.")
    return bool(failures)


if __name__ == "__main__":
    sys.exit(main())
