"""Register the StatefulSet controller."""

from __future__ import annotations

from functools import partial

from kcm_lite.api.apps import StatefulSet
from kcm_lite.controllers.registry import (
    ControllerContext,
    Run,
    new_client,
    register_controller,
    told,
)
from kcm_lite.controllers.statefulset import sync
from kcm_lite.controllers.statefulset.types import AGENT, StatefulSetGates


def build(context: ControllerContext) -> Run:
    """Build the StatefulSet controller."""
    controller = sync.new_stateful_set_controller(
        new_client(context, AGENT),
        context.informers,
        context.clock,
        gates=context.gates.of(StatefulSetGates),
        **told(context),
    )
    return partial(sync.run, controller, context.setting("concurrent-statefulset-syncs", 5))


register_controller(
    "statefulset-controller", build, agent=AGENT, kind=StatefulSet, queue="statefulset"
)
