"""The ``--until`` that the limit on CronJob runs suggests also suits the checks of ``--apply``."""

import re

import pytest

from kcm_lite.sim.limits import runs
from tests.support.manifests import cron_job, deployment, helm_hook, job
from tests.support.simulate import container, upgrade

pytestmark = pytest.mark.usefixtures("in_tmp_path")

RARE = cron_job(schedule="*/2 * * * *")
HOOK = helm_hook(container(job(), command=["true"]), "pre-upgrade")


def needing(cpu, workload):
    return container(workload, resources={"requests": {"cpu": cpu}})


@pytest.mark.slow
@pytest.mark.parametrize(
    ("old", "new", "code"),
    [
        ([cron_job()], [needing("100m", cron_job())], 0),
        ([cron_job()], [needing("500", cron_job())], 1),
        ([cron_job()], [cron_job(), cron_job("other")], 0),
        ([cron_job(), deployment(1)], [RARE, needing("500", deployment(1))], 1),
        ([RARE], [cron_job(), HOOK], 0),
    ],
    ids=["trial run", "blocked", "added", "the old version has more runs", "after a hook"],
)
def test_the_suggested_time_runs(old, new, code, monkeypatch):
    monkeypatch.setattr(runs, "MAX_RUNS", 5)
    refused = upgrade(old, new, "--apply-with", "helm", "--until", "1h")
    assert refused.code == 2
    until = re.search(r"set --until (\w+),", refused.err)[1]
    report = upgrade(old, new, "--apply-with", "helm", "--until", until)
    assert report.code == code
    assert sum(verdict.get("jobs", 0) for verdict in report.data["verdicts"]) <= 5
