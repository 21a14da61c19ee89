"""The conditions under which the library's arguments apply. Each name starts with its page."""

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
