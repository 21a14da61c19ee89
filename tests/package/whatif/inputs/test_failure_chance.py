"""With --fail or a profile's chance, each attempt of a Job fails independently."""

import pytest

from kcm_lite import Cluster, workload
from kcm_lite.sim.input.check import BadInput
from tests.support.simulate import pod_spec, simulate

pytestmark = pytest.mark.usefixtures("in_tmp_path")

JOBS = 200


def outcome(policy, *options, command=""):
    job = pod_spec(workload("Job", "work", command=command), restartPolicy=policy)
    return simulate([job], *options).verdict("Job/work")


def attempts(verdict):
    return verdict["pods"] + verdict.get("restarts", 0)


@pytest.mark.slow
@pytest.mark.parametrize("policy", ["Never", "OnFailure"])
def test_a_job_can_need_any_number_of_attempts(policy):
    runs = [outcome(policy, "--fail", "50%", "--seed", str(seed)) for seed in range(24)]
    assert {1, 2, 3} < set(map(attempts, runs))
    assert sum(run["state"] == "Complete" for run in runs) >= 22
    assert runs[3] == outcome(policy, "--fail", "50%", "--seed", "3")


@pytest.mark.slow
@pytest.mark.parametrize("policy", ["Never", "OnFailure"])
def test_certain_results_stay_certain(policy):
    assert attempts(outcome(policy, "--fail", "0%")) == 1
    assert outcome(policy, "--fail", "100%")["state"] == "Failed"
    for seed in "0123":
        verdict = outcome(policy, "--fail", "70%", "--seed", seed, command="exit 2")
        assert verdict["state"] == "Failed"


@pytest.mark.slow
@pytest.mark.parametrize("policy", ["Never", "OnFailure"])
def test_a_quarter_of_the_jobs_need_three_attempts(policy):
    flaky = {"match": {"chance": "50%"}, "exit": {"after": 1, "code": 1}}
    profile = {"exit": {"after": 1}, "overrides": [flaky]}
    with Cluster(profile=profile, controllers=["job"], qps=0, detail=False) as cluster:
        jobs = (workload("Job", f"j{n}", backoffLimit=20) for n in range(JOBS))
        cluster.apply([pod_spec(job, restartPolicy=policy) for job in jobs])
        cluster.run_for(100)
        failures = [job["status"].get("failed", 0) for job in cluster.read_all("jobs")]
        if policy == "OnFailure":
            statuses = (pod["status"]["containerStatuses"] for pod in cluster.read_all("pods"))
            failures = [status["restartCount"] for (status,) in statuses]
    assert 0.17 < sum(count >= 2 for count in failures) / JOBS < 0.33


def test_a_chance_is_a_percentage():
    with pytest.raises(BadInput, match=r"match\.chance: got 2, want a percentage"):
        Cluster(profile={"overrides": [{"match": {"chance": 2}}]})
