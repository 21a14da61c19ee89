"""A test can move a served cluster's clock, inject faults into it and fail its pods."""

import json

import pytest

from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.faults.plans import entry_of, read_plan, unfired
from kcm_lite.sim.input.check import BadInput
from kcm_lite.testing import assert_eventually, watch_pods
from kcm_lite.testing.served import served
from tests.fidelity.apiserver.client import Client
from tests.support.manifests import config_map, crd, cron_job, deployment, manifest, pod, widget
from tests.support.plugin import run_pytest
from tests.support.serve import collection_of

pytestmark = pytest.mark.slow

MAPS = collection_of(config_map())
CRD, WIDGET = crd("a", {"type": "object"}), widget("a")
FAIL = {"fault": "callError", "error": "internal"}
PLANS = [
    FAIL,
    {"fault": "latency", "call": 5, "watch": 500},
    {"fault": "watchLag", "seconds": 500},
    {"fault": "stallWatch", "for": 500},
    {"fault": "stallWatch", "for": 500, "openOnly": True},
    {"fault": "dropWatch", "for": 500},
    {"fault": "duplicateEvents"},
    [{"fault": "staleCache", "for": 500}, {"fault": "crashManager"}],
    {"fault": "crashManager", "restartAfter": None},
    {"fault": "loseLease", "takenOverAfter": 500},
    {"fault": "nodeDeath", "node": 1},
    {"fault": "clockSkew", "ahead": 500},
    {"fault": "podChaos", "every": 5},
]


@pytest.fixture(scope="module")
def cluster():
    with served(release="1.30") as running:
        yield running


@pytest.fixture
def api(cluster):
    return Client(cluster.kubeconfig)


def test_advancing_the_clock_runs_what_is_due(cluster, api):
    path = api.create(cron_job(schedule="*/10 * * * *"))
    cluster.advance("11m")
    assert "lastScheduleTime" in api.request("GET", path).json()["status"]
    api.request("DELETE", path)


@pytest.mark.parametrize("seconds", [-1, float("nan"), float("inf"), "soon", None])
def test_an_invalid_duration(cluster, seconds):
    with pytest.raises(RuntimeError, match="seconds: got"):
        cluster.advance(seconds)


def test_a_fault_on_a_custom_kind_is_scheduled_from_now(cluster, api):
    fault = FAIL | {"resource": "Widget", "verb": "get", "at": "5m", "until": "10m"}
    with pytest.raises(RuntimeError, match='kind "Widget" is not simulated'):
        cluster.inject(fault)
    api.create(CRD)
    path = api.create(WIDGET)
    cluster.advance("10m")
    cluster.inject(fault)
    statuses = []
    for _ in range(3):
        statuses.append(api.request("GET", path).status)
        assert api.request("GET", f"{MAPS}/kube-root-ca.crt").status == 200
        cluster.advance("5m")
    assert statuses == [200, 500, 200]


def test_only_the_open_watches_are_stalled():
    with served() as cluster, watch_pods(cluster.kubeconfig, "") as before:
        api = Client(cluster.kubeconfig)
        api.create(pod("first"))
        assert_eventually(cluster, lambda: before.names)
        cluster.inject({"fault": "stallWatch", "resource": "pods", "for": "1h", "openOnly": True})
        with watch_pods(cluster.kubeconfig, "") as after:
            api.create(pod("second"))
            assert_eventually(cluster, lambda: "second" in after.names)
        assert before.names == {"first"}
        cluster.advance("1h")
        assert_eventually(cluster, lambda: "second" in before.names)
    with pytest.raises(RuntimeError, match="stopped before the condition was met"):
        assert_eventually(cluster, lambda: False)


def test_failing_a_pod(cluster, api):
    path = api.create(pod())
    api.wait_for(path, lambda response: response.json()["status"]["phase"] == "Running")
    with pytest.raises(RuntimeError, match="exit_code: got 0"):
        cluster.fail_pod("lone", exit_code=0)
    cluster.fail_pod("pod/lone", exit_code=137)
    status = api.request("GET", path).json()["status"]
    assert status["phase"] == "Failed"
    assert status["containerStatuses"][0]["state"]["terminated"]["exitCode"] == 137
    with pytest.raises(RuntimeError, match="already finished"):
        cluster.fail_pod("lone")
    with pytest.raises(RuntimeError, match='pods "lone" not found'):
        cluster.fail_pod("lone", "kube-public")


def test_only_the_administrator_controls_the_cluster(api):
    group = "rbac.authorization.k8s.io"
    role = {"apiGroup": group, "kind": "ClusterRole", "name": "cluster-admin"}
    subjects = [{"apiGroup": group, "kind": "User", "name": "operator"}]
    api.create(manifest(f"{group}/v1", "ClusterRoleBinding", roleRef=role, subjects=subjects))
    operator = api.using(Impersonate_User="operator")
    assert operator.request("GET", MAPS).status == 200
    assert operator.request("POST", "/kcm-lite/advance", {"seconds": 1}).status == 403
    assert operator.request("GET", "/kcm-lite/denied").status == 403
    assert api.request("POST", "/kcm-lite/advance", b"{").status == 400
    assert api.request("GET", "/kcm-lite/advance").status == 404


def test_the_emulated_release_is_the_servers_version(api):
    version = api.request("GET", "/version").json()
    assert (version["minor"], version["gitVersion"]) == ("30", "v1.30.0+kcm-lite")


def test_every_fault_survives_the_trip_to_the_server():
    spreads = [
        {"fault": "latency", "call": c} for c in ("1s..2s", {"mean": 1}, {"median": 1, "p99": 2})
    ]
    faults = read_plan(
        [
            *(fault for plan in PLANS for fault in read_plan(plan)),
            *spreads,
            FAIL | {"resource": "widgets", "rate": "20%"},
        ]
    )
    assert read_plan(json.loads(json.dumps([entry_of(fault) for fault in faults]))) == faults


def test_a_simulated_cluster_takes_what_the_marker_takes():
    cluster = Cluster()
    with pytest.raises(BadInput, match="apply its CRD first"):
        cluster.inject([FAIL, FAIL | {"resource": "widgets"}])
    with pytest.raises(BadInput, match="crashManager"):
        cluster.inject("crashManager")
    assert not cluster.faults.added
    cluster.inject(FAIL | {"resource": "pods", "verb": "create"})
    cluster.apply(deployment())
    cluster.run_for(10)
    assert not cluster.get("pods").rows
    cluster.close()


@pytest.mark.parametrize("fault", PLANS, ids=str)
def test_a_fault_counts_as_fired_and_leaves_nothing_behind_when_cleared(fault):
    cluster = Cluster(nodes=1)
    cluster.apply(deployment(name="first"))
    cluster.run_for(10)
    cluster.inject(fault)
    cluster.inject(FAIL | {"at": 50})
    cluster.scale("deployment/first", 5)
    cluster.run_for(20)
    (line,) = unfired(cluster.faults)["unfired"]
    assert line.endswith('"at": 50.0, "error": "internal"}: it never started')
    cluster.faults.clear()
    cluster.run_for(60)
    cluster.apply(deployment(2, name="second"))
    cluster.run_for(10)
    assert cluster.object("deployment/second").status.available_replicas == 2
    assert not cluster.faults.busy
    cluster.close()


def test_the_fault_marker(tmp_path):
    (tmp_path / "start.yaml").write_text(f"{json.dumps(CRD)}\n---\n{json.dumps(deployment())}")
    (tmp_path / "test_it.py").write_text(
        f"""
import pytest
from tests.fidelity.apiserver.client import Client

FAIL = {FAIL}

@pytest.mark.kcm_served("start.yaml")
@pytest.mark.kcm_faults(plan=[FAIL | dict(resource=r, verb="create") for r in ("widgets", "pods")]
                             + [dict(fault="crashManager", afterWrite=30000)])
def test_served(kcm_served):
    api = Client(kcm_served.kubeconfig)
    kcm_served.advance(10)
    assert api.request("GET", "/api/v1/pods").json()["items"] == []
    assert api.request("POST", {collection_of(WIDGET)!r}, {WIDGET}).status == 500

@pytest.mark.kcm_cluster(release="1.30")
@pytest.mark.kcm_faults(idle=FAIL | dict(resource="jobs"), typo=FAIL | dict(resource="jobz"))
def test_simulated(kcm_cluster):
    assert kcm_cluster.release == "1.30"
"""
    )
    _, output = run_pytest(tmp_path)
    assert "2 failed, 1 passed, 2 warnings, 1 error" in output, output
    assert '"afterWrite": 30000}: it never started' in output
    assert '"resource": "jobs"}: it affected nothing' in output
    assert output.count('\n  {"fault": ') == 2
    assert 'kind "jobz" is not simulated (did you mean "Job"?)' in output


def test_a_list_repeats_an_option():
    with served(disable=["provisioner", "loadbalancer"]) as cluster:
        assert {"--disable=provisioner", "--disable=loadbalancer"} <= set(cluster.process.args)
