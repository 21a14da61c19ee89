"""Who owns a field after an apply. tests/fidelity/apiserver compares with a real server."""

from contextlib import closing

import pytest

from kcm_lite import workload
from kcm_lite.sim import Sandbox


async def apply(connection, manager, data, force="true"):
    path = f"/api/v1/namespaces/default/configmaps/a?fieldManager={manager}&force={force}"
    body = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}, "data": data}
    return await connection.request("PATCH", path, body)


def test_taking_a_field_needs_force(sandbox):
    sandbox.call(apply, "theirs", {"page": "1"})
    assert sandbox.call(apply, "ours", {"page": "2"}, "false")["reason"] == "Conflict"
    assert sandbox.call(apply, "ours", {"page": "2"})["data"] == {"page": "2"}


def test_a_field_with_another_owner_is_not_removed(sandbox):
    sandbox.call(apply, "ours", {"own": "1", "shared": "1"})
    sandbox.call(apply, "theirs", {"shared": "1"})
    assert sandbox.call(apply, "ours", {})["data"] == {"shared": "1"}


def test_removed_replicas_return_to_one(sandbox):
    async def replicas_after(connection, spec):
        path = "/apis/apps/v1/namespaces/default/deployments/web?fieldManager=ours&force=true"
        web = await connection.request("PATCH", path, workload("Deployment", "web", **spec))
        return web["spec"]["replicas"]

    assert [sandbox.call(replicas_after, spec) for spec in ({"replicas": 3}, {})] == [3, 1]


@pytest.mark.parametrize(("scaled", "replicas"), [(False, 1), (True, 8)])
def test_a_count_that_another_manager_has_set_is_kept(scaled, replicas):
    path = "/apis/apps/v1/namespaces/default/deployments/web"
    apply = f"{path}?fieldManager=kubectl&force=false"

    async def remove_replicas(connection):
        await connection.request("PATCH", apply, workload("Deployment", "web", replicas=2))
        if scaled:
            larger = workload("Deployment", "web", replicas=8)
            await connection.request("PUT", f"{path}?fieldManager=other", larger)
        return await connection.request("PATCH", apply, workload("Deployment", "web"))

    with closing(Sandbox()) as sandbox:
        assert sandbox.call(remove_replicas)["spec"]["replicas"] == replicas
