"""Register the node lifecycle controller."""

from __future__ import annotations

from functools import partial

from kcm_lite.api.core import Node
from kcm_lite.controllers.nodelifecycle import handlers
from kcm_lite.controllers.nodelifecycle.types import AGENT, QUEUE, Settings
from kcm_lite.controllers.registry import (
    ControllerContext,
    Run,
    new_client,
    register_controller,
    told,
)

FLAGS = {
    "node-monitor-period": "monitor_period",
    "node-startup-grace-period": "startup_grace_period",
    "node-monitor-grace-period": "monitor_grace_period",
    "node-eviction-rate": "eviction_rate",
    "secondary-node-eviction-rate": "secondary_eviction_rate",
    "large-cluster-size-threshold": "large_cluster_size",
    "unhealthy-zone-threshold": "unhealthy_zone_threshold",
}
"""Maps the controller's flags to the fields of ``Settings``."""


def build(context: ControllerContext) -> Run:
    """Build the node lifecycle controller."""
    usual = Settings()
    settings = Settings(
        **{field: context.setting(flag, getattr(usual, field)) for flag, field in FLAGS.items()}
    )
    controller = handlers.new_node_lifecycle_controller(
        new_client(context, AGENT),
        context.informers,
        context.clock,
        settings=settings,
        **told(context),
    )
    return partial(handlers.run, controller)


register_controller(
    "node-lifecycle-controller", build, agent=AGENT, kind=Node, queue=QUEUE, flags=FLAGS
)
