"""The three questions of *Use the Python library*, as the site runs them, and with other inputs."""

import json

import pytest

from kcm_lite import Cluster, WaitError, workload
from tests.support.notebooks import run_as_on_site, shown_cells, site_request
from tests.support.simulate import pod_spec

pytestmark = pytest.mark.slow

PAGE = "guides/use_the_python_library"
CELLS = {cell.id: cell.source for cell in shown_cells(PAGE)}

OWN_JOB = workload("Job", "mine", backoffLimit=0, ttlSecondsAfterFinished=100)
OWN_JOB["metadata"]["namespace"] = "batch"
OWN_YAML = repr(json.dumps(OWN_JOB))

CASES = {
    "outage": ("library-outage", {}, "7 with Never, and 10 with OnFailure"),
    "a long outage of another Job": (
        "library-outage",
        {"= JOB": f"= {OWN_YAML}", "OUTAGE = 20": "OUTAGE = 40"},
        "9 with Never, and more than 11 with OnFailure",
    ),
    "another flaky Job": (
        "library-flaky",
        {'workload("Job", "report", backoffLimit=4)': OWN_YAML, "50%": "100%", "(100)": "(3)"},
        "100% of the runs fail",
    ),
    "too few replicas": (
        "library-spike",
        {"maxReplicas: 20": "maxReplicas: 9", "(5, 30, 90)": "(30)"},
        "never suffice",
    ),
}


@pytest.fixture(scope="module")
def outputs():
    requests = []
    for cell_id, edits, _ in CASES.values():
        source = CELLS[cell_id]
        for old, new in edits.items():
            assert old in source
            source = source.replace(old, new)
        requests.append(site_request(PAGE, cell_id, {cell_id: source}))
    return dict(zip(CASES, run_as_on_site(requests), strict=True))


@pytest.mark.parametrize("case", CASES)
def test_the_caption_states_the_finding(outputs, case):
    assert CASES[case][2] in json.dumps(outputs[case])


def test_the_restart_that_reaches_the_limit_cannot_recover():
    """The ninth restart is the first after 20 minutes."""

    def recover(limit):
        raw = pod_spec(workload("Job", "report", backoffLimit=limit), restartPolicy="OnFailure")
        with Cluster(profile={"exit": {"after": 5, "code": 1}, "restarts": 9}) as cluster:
            cluster.apply(raw)
            return cluster.wait("job/report")

    assert 20 * 60 < recover(10) < 25 * 60
    with pytest.raises(WaitError, match="BackoffLimitExceeded"):
        recover(9)
