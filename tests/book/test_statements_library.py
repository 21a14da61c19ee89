"""The conditions under which the library's arguments apply. Each name starts with its page."""

import logging

import pytest

from kcm_lite import Cluster, Sandbox, workload
from kcm_lite.mini.manager import run
from kcm_lite.mini.options import new_config
from kcm_lite.testing import assert_converges


def test_library_guide_a_function_sees_a_taint_within_a_minute():
    with Cluster(controllers=[]) as cluster:
        taints = {"spec": {"taints": [{"key": "gpu", "effect": "NoSchedule"}]}}
        cluster.clock.call_at(5, cluster.patch, "node/node-1", taints)
        assert 5 <= cluster.wait("node/node-1", lambda node: node["spec"]["taints"]) <= 65


def test_sandbox_guide_one_manager_restarts_after_a_crash():
    with Sandbox(faults=[{"fault": "crashManager", "at": 1}]) as sandbox:
        sandbox.start(run, new_config()).start(run, new_config())
        sandbox.run_for(3)
        assert len(sandbox.manager.processes) == 1


def test_sandbox_guide_a_refused_request_is_not_listed():
    with Sandbox(faults=[{"fault": "callError", "error": "unreachable"}]) as sandbox:
        with pytest.raises(ConnectionError):
            sandbox.call(lambda connection: connection.request("GET", "/api/v1/pods"))
        assert sandbox.requests == []


def test_pytest_plugin_a_job_with_a_ttl_converges_when_it_is_deleted():
    with Cluster() as cluster:
        cluster.apply(workload("Job", "report", command="true", ttlSecondsAfterFinished=20))
        assert assert_converges(cluster, within=60) > 20


def test_pytest_guide_a_suspended_job_does_not_converge():
    with Cluster() as cluster:
        cluster.apply(workload("Job", "report", command="true", suspend=True))
        with pytest.raises(AssertionError):
            assert_converges(cluster, within=10)
        cluster.patch("job/report", {"spec": {"suspend": False}})
        assert_converges(cluster, within=10)


@pytest.mark.parametrize(("controllers", "pods"), [(["-job"], 0), (["*", "-job"], 1)])
def test_api_a_minus_only_excludes_from_the_star(controllers, pods):
    with Cluster(controllers=controllers) as cluster:
        cluster.apply(workload("ReplicaSet", "web", replicas=1))
        cluster.run_for(1)
        assert cluster.created("pods") == pods


def pod(**spec):
    containers = [{"name": "app", "image": "app:1", "command": ["sleep", "20"]}]
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "web"},
        "spec": {"containers": containers} | spec,
    }


@pytest.mark.parametrize(("policy", "phase"), [("Never", "Succeeded"), ("Always", "Running")])
@pytest.mark.filterwarnings("ignore:.*will be in a crash loop")
def test_library_guide_a_pod_that_restarts_only_has_to_be_ready(policy, phase):
    with Cluster() as cluster:
        cluster.apply(pod(restartPolicy=policy))
        cluster.wait("pod/web")
        assert cluster.read("pod/web")["status"]["phase"] == phase


@pytest.mark.parametrize(("version", "left"), [({}, 1), ({"version": 2}, 0)])
def test_sandbox_guide_the_grace_period_is_a_limit_in_version_2(version, left):
    with Sandbox(profile={"terminationGrace": 15} | version) as sandbox:
        sandbox.apply(pod(terminationGracePeriodSeconds=3))
        sandbox.run_for(3)
        sandbox.delete("pod/web")
        sandbox.run_for(6)
        assert len(sandbox.read_all("pods")) == left


@pytest.mark.parametrize(("name", "listed"), [("controller-manager", True), ("other", False)])
def test_sandbox_guide_only_one_logger_is_recorded(name, listed):
    async def log(connection):
        logging.getLogger(name).warning("hello")

    with Sandbox() as sandbox:
        sandbox.call(log)
        assert ("hello" in str(sandbox.log)) == listed
