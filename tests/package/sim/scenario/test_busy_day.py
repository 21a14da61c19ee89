"""The busy day of ``examples``: its first hours, the same every time, and its picture."""

from dataclasses import replace
from functools import cache
from pathlib import Path

import pytest

from kcm_lite.api.batch import Job, is_job_finished
from kcm_lite.api.codec.yaml import load_documents
from kcm_lite.sim.checks.invariants import violations
from kcm_lite.sim.scenario.parse import parse_scenario
from kcm_lite.sim.scenario.run import Run, run_scenario

pytestmark = pytest.mark.slow

DAY = Path(__file__).parents[4] / "examples" / "busy-day.yaml"
HOURS = 2.75


def morning() -> Run:
    document = load_documents(DAY.read_text(encoding="utf-8"), DAY.name)[0]
    scenario = replace(parse_scenario(document), until=HOURS * 3600, expect=())
    return run_scenario(scenario, detail=False)


first = cache(morning)


def test_the_night_has_its_jobs_and_few_pods() -> None:
    cluster = first().cluster
    ended = [job.metadata.name for job in cluster.objects(Job) if is_job_finished(job)]
    assert len(ended) == 3, "a backup and two reports"
    assert cluster.object("deployment/web").status.ready_replicas == 2
    assert violations(cluster.trace) == []


def test_the_same_seed_gives_the_same_bytes() -> None:
    assert repr(first().cluster.trace.records) == repr(morning().cluster.trace.records)
