"""Register the controller for ReplicationControllers."""

from __future__ import annotations

from functools import partial

from kcm_lite.controllers.registry import (
    ControllerContext,
    Run,
    new_client,
    register_controller,
    told,
)
from kcm_lite.controllers.replicaset.sync import run
from kcm_lite.controllers.replicaset.types import ReplicaSetGates
from kcm_lite.controllers.replication.sync import REPLICATION_CONTROLLER, new_replication_manager


def build(context: ControllerContext) -> Run:
    """Build the controller for ReplicationControllers."""
    controller = new_replication_manager(
        new_client(context, REPLICATION_CONTROLLER.agent),
        context.informers,
        context.clock,
        gates=context.gates.of(ReplicaSetGates),
        **told(context),
    )
    return partial(run, controller, context.setting("concurrent_rc_syncs", 5))


register_controller(
    "replicationcontroller-controller",
    build,
    agent=REPLICATION_CONTROLLER.agent,
    kind=REPLICATION_CONTROLLER.type,
    queue=REPLICATION_CONTROLLER.queue,
)
