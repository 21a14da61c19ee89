"""The three questions of *Use the Python library*, as the site runs them, and with other inputs."""

import json

import pytest

from kcm_lite import Cluster, WaitError, workload
from tests.support.notebooks import run_as_on_site, shown_cells, site_request
from tests.support.simulate import pod_spec

pytestmark = pytest.mark.slow

PAGE = "guides/use_the_python_library"
CELLS = {cell.id: cell.source for cell in shown_cells(PAGE)}

ONE_STARTUP = {"(5, 30, 90)": "(90)"}
OTHER = json.dumps(workload("Deployment", "other", replicas=12))
POLICY = "{scaleUp: {policies: [{type: Pods, value: 1, periodSeconds: 300}]}}"
LONG_WINDOW = "{scaleDown: {stabilizationWindowSeconds: 900}}"
TOO_LATE = "not within 20 minutes"


def outage(edits, *texts):
    return "library-outage", edits, texts


def flaky(edits, *texts):
    return "library-flaky", edits, texts


def spike(edits, *texts):
    return "library-spike", edits | ONE_STARTUP, texts


def in_container(fields):
    return {'image: "web:1",': f'image: "web:1", {fields},'}


CASES = {
    "an outage": outage({}, "Never, backoffLimit must be at least 7 ", "at least 10 "),
    "a long outage": outage({"OUTAGE = 20": "OUTAGE = 40"}, "at least 9 ", "at least 14 "),
    "attempts that fail immediately": outage({"ATTEMPT = 5": "ATTEMPT = 0"}, "at least 7 "),
    "a deadline that leaves a chance": outage({"= None": "= 1300"}, "at least 7 ", "at least 10 "),
    "a deadline during a backoff": outage(
        {"= None": "= 1260"}, "Never, no limit helps", "OnFailure, no limit helps"
    ),
    "a deadline during the next attempt": outage(
        {"ATTEMPT = 5": "ATTEMPT = 1300", "= None": "= 2000"}, "Never, no limit helps"
    ),
    "a Job that always fails": flaky({"50%": "100%", "= 100": "= 3"}, "3 of the 3 runs fail"),
    "short attempts": flaky({"= 60": "= 2", "= 100": "= 10"}, "3 s", "16 s", "39 s"),
    "ten runs, of which the slowest takes 5.2 minutes": flaky(
        {"= 100": "= 10"}, "90th percentile is 3.7 min"
    ),
    "spare pods before the spike": spike(
        {
            "  selector:": "  replicas: 8\n  selector:",
            "maxReplicas: 20": f"maxReplicas: 20\n  behavior: {LONG_WINDOW}",
            "1, 5, 0.5": "1, 4, 0.5",
        },
        *("and 8 were ready before it", "after 0 s"),
    ),
    "a second Deployment": spike({"---\n": f"---\n{OTHER}\n---\n"}, "after 117 s"),
    "a missing target": spike({"deployment/web": "deployment/wbe"}, "NotFound"),
    "a node selector": spike(
        {"      containers:": "      nodeSelector: {pool: a}\n      containers:"},
        *(TOO_LATE, "node affinity/selector"),
    ),
    "too few replicas": spike(
        {"maxReplicas: 20": "maxReplicas: 9"}, TOO_LATE, "more than the maximum replica count"
    ),
    "a slow policy": spike(
        {"maxReplicas: 20": f"maxReplicas: 20\n  behavior: {POLICY}"}, TOO_LATE, "scale rate"
    ),
    "a liveness probe": spike(
        in_container("livenessProbe: {httpGet: {port: 80}}"), TOO_LATE, "liveness probe"
    ),
    "a liveness probe that waits": spike(
        in_container("livenessProbe: {httpGet: {port: 80}, initialDelaySeconds: 120}"),
        "ready before it can serve",
    ),
    "pods that do not stay ready": spike(
        in_container('command: [sh, -c, "sleep 400; exit 1"]'), TOO_LATE, "restarts"
    ),
    "a quotient that floats round up": spike(
        {"1, 5, 0.5": "1, 2.1, 0.3", "500m": "300m"}, "needs 7 pods", "after 102 s"
    ),
    "a request above what a pod serves": spike(
        {"1, 5, 0.5": "1, 2.1, 0.3"}, TOO_LATE, "the HPA asks for no more", "7 pods. When"
    ),
}


@pytest.fixture(scope="module")
def outputs():
    requests = []
    for cell_id, edits, _ in CASES.values():
        source = CELLS[cell_id]
        for old, new in edits.items():
            assert source.count(old) == 1
            source = source.replace(old, new)
        requests.append(site_request(PAGE, cell_id, {cell_id: source}))
    return dict(zip(CASES, run_as_on_site(requests), strict=True))


@pytest.mark.parametrize("case", CASES)
def test_the_output_states_the_finding(outputs, case):
    output = json.dumps(outputs[case])
    assert [text for text in CASES[case][2] if text not in output] == [], output[-1000:]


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
