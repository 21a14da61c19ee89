"""A Deployment controller that is made of the released steps still works."""

from importlib import import_module

import pytest

from kcm_lite import Sandbox, workload
from kcm_lite.mini import deployment as deployments
from kcm_lite.mini.manager import run
from kcm_lite.mini.objects import condition
from kcm_lite.mini.options import CONTROLLERS, new_config
from kcm_lite.mini.ownership import claim
from kcm_lite.mini.progress import count_replicas, report_deployment
from kcm_lite.mini.rollout import roll_out, scale_only, size


async def sync(controller, key):
    client = controller.client
    deployment = controller.cache[key]
    sets = sorted(await claim(controller, deployment, "ReplicaSet"), key=deployments.creation_order)
    template = deployments.template_of(deployment)
    new = [rs for rs in sets if deployments.template_of(rs) == template]
    old = [rs for rs in sets if rs not in new]
    if not await scale_only(client, deployment, old + new):
        new = new or [await client.create("ReplicaSet", deployments.new_replica_set(deployment))]
        new = [await deployments.promote(client, deployment, old + new)]
        await roll_out(controller, deployment, old + new)
    await report_deployment(controller, deployment, count_replicas(deployment, old, new))


def build(client, informers):
    controller = deployments.new_deployment_controller(client, informers)
    controller.sync = sync
    return controller


def test_they_scale_roll_out_and_report():
    with Sandbox().start(run, new_config(known=CONTROLLERS | {"deployment": build})) as sandbox:
        for image, replicas in ("app:1", 2), ("app:2", 3):
            sandbox.apply(workload("Deployment", "web", image=image, replicas=replicas))
            sandbox.run_for(60)
        sizes = {deployments.revision(rs): size(rs) for rs in sandbox.read_all("replicasets")}
        progressing = condition(sandbox.read("deployment/web"), "Progressing")
    assert sizes == {1: 0, 2: 3}
    assert progressing["reason"] == "NewReplicaSetAvailable"


@pytest.mark.parametrize(
    ("module", "home", "names"),
    [
        ("deployment", "rollout", "roll_out scale_only stop_old_pods DESIRED_REPLICAS"),
        ("deployment", "progress", "count_replicas report_deployment"),
        ("leaderelection", "objects", "key_of"),
        ("manager", "controller", "Controller"),
        ("progress", "controller", "Controller"),
        ("rollout", "client", "Client"),
    ],
)
def test_a_module_still_has_the_names_that_it_used_to_import(module, home, names):
    importer = import_module(f"kcm_lite.mini.{module}")
    for name in names.split():
        assert getattr(importer, name) is getattr(import_module(f"kcm_lite.mini.{home}"), name)
