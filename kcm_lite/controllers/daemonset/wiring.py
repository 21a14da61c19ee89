"""Register the DaemonSet controller."""

from __future__ import annotations

from functools import partial

from kcm_lite.api.apps import DaemonSet
from kcm_lite.controllers.daemonset import sync
from kcm_lite.controllers.daemonset.types import AGENT, DaemonSetGates
from kcm_lite.controllers.registry import (
    ControllerContext,
    Run,
    new_client,
    register_controller,
    told,
)


def build(context: ControllerContext) -> Run:
    """Build the DaemonSet controller."""
    controller = sync.new_daemon_set_controller(
        new_client(context, AGENT),
        context.informers,
        context.clock,
        gates=context.gates.of(DaemonSetGates),
        **told(context),
    )
    return partial(sync.run, controller, context.setting("concurrent-daemonset-syncs", 2))


register_controller("daemonset-controller", build, agent=AGENT, kind=DaemonSet, queue="daemonset")
