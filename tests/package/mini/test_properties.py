"""The small and the full controllers agree on random workloads. See `tests.package.mini.sweep`."""

import pytest

from kcm_lite.mini.manager import run
from kcm_lite.notebook import workload
from kcm_lite.sim.faults.types import CallError, DropWatch
from tests.package.mini.sweep import CONFIG, with_crashes, with_faults
from tests.package.mini.workloads import GENERATORS
from tests.support.trials import chosen, trials

pytestmark = pytest.mark.slow

CRASHED = [("ReplicaSet", 2), ("Job", 9), ("Deployment", 0), ("Deployment", 8)]
"""Adoption and release, a Job with retries, Recreate, and a rolling update."""


@pytest.mark.parametrize("seed", range(trials(2, full=10)))
@pytest.mark.parametrize("kind", GENERATORS)
def test_outcomes_agree_with_lag_dropped_watches_and_errors(kind, seed):
    with_faults(kind, seed)


@pytest.mark.parametrize(("kind", "seed"), chosen(CRASHED, usual=[("Job", 9), ("Deployment", 0)]))
def test_outcomes_agree_with_a_crash_after_each_write(kind, seed):
    assert with_crashes(kind, seed) > 10


def test_an_owner_is_synced_if_a_watch_missed_an_adoption_and_the_deletion(sandbox):
    sandbox.start(run, CONFIG).apply(web := workload("ReplicaSet", "web", replicas=1))
    sandbox.scale("rs/web", 0)
    sandbox.run_for(5)
    template = web["spec"]["template"]
    metadata = template["metadata"] | {"name": "orphan"}
    sandbox.apply(template | {"apiVersion": "v1", "kind": "Pod", "metadata": metadata})
    sandbox.inject(CallError(error="internal", verb="list", lasts=10))
    sandbox.inject(DropWatch(after_write=sandbox.transport.writes + 1, resource="pods"))
    sandbox.run_for(30)
    assert (sandbox.read_all("pods"), sandbox.read("rs/web")["status"]["replicas"]) == ([], 0)
