"""Faults in a sandbox: what they affect, and what its list of requests shows of them."""

import pytest

from kcm_lite import workload
from kcm_lite.mini.manager import run
from kcm_lite.mini.options import new_config
from kcm_lite.sim import Sandbox


def test_a_fault_can_affect_only_patches():
    async def read_and_patch(connection):
        path = "/apis/apps/v1/namespaces/default/deployments/web"
        await connection.request("GET", path)
        await connection.request("PATCH", path, {"spec": {"replicas": 1}})
        await connection.request("DELETE", path)

    with Sandbox(faults=[{"fault": "callError", "error": "internal", "verb": "patch"}]) as sandbox:
        sandbox.apply(workload("Deployment", "web", replicas=2))
        sandbox.call(read_and_patch)
        assert [request.code for request in sandbox.requests] == [200, 500, 200]


def test_one_manager_restarts_after_a_crash():
    with Sandbox(faults=[{"fault": "crashManager", "at": 1}]) as sandbox:
        sandbox.start(run, new_config()).start(run, new_config())
        sandbox.run_for(3)
        assert len(sandbox.manager.processes) == 1


def test_a_refused_request_is_not_listed():
    with Sandbox(faults=[{"fault": "callError", "error": "unreachable"}]) as sandbox:
        with pytest.raises(ConnectionError):
            sandbox.call(lambda connection: connection.request("GET", "/api/v1/pods"))
        assert sandbox.requests == []


@pytest.mark.parametrize(("key", "value"), [("for", 3), ("until", 3), ("resource", "pods")])
def test_a_crash_has_no_duration_or_resource(key, value):
    with pytest.raises(ValueError, match=rf"\b{key}\b"):
        Sandbox(faults=[{"fault": "crashManager", "at": 1, key: value}])
