"""Register the ReplicaSet controller."""

from __future__ import annotations

from functools import partial

from kcm_lite.controllers.registry import (
    ControllerContext,
    Run,
    new_client,
    register_controller,
    told,
)
from kcm_lite.controllers.replicaset import sync
from kcm_lite.controllers.replicaset.types import REPLICA_SET, ReplicaSetGates


def build(context: ControllerContext) -> Run:
    """Build the ReplicaSet controller."""
    controller = sync.new_replica_set_controller(
        new_client(context, REPLICA_SET.agent),
        context.informers,
        context.clock,
        gates=context.gates.of(ReplicaSetGates),
        **told(context),
    )
    return partial(sync.run, controller, context.setting("concurrent-replicaset-syncs", 5))


register_controller(
    "replicaset-controller",
    build,
    agent=REPLICA_SET.agent,
    kind=REPLICA_SET.type,
    queue=REPLICA_SET.queue,
)
