"""Register the pod garbage collector."""

from __future__ import annotations

from functools import partial

from kcm_lite.api.core import Pod
from kcm_lite.controllers.podgc import handlers
from kcm_lite.controllers.podgc.sync import AGENT
from kcm_lite.controllers.registry import ControllerContext, Run, new_client, register_controller

MOST_FINISHED, THRESHOLD = 12_500, "terminated-pod-gc-threshold"


def build(context: ControllerContext) -> Run:
    """Build the pod garbage collector."""
    controller = handlers.new_pod_gc(
        new_client(context, AGENT),
        context.informers,
        context.clock,
        context.setting(THRESHOLD, MOST_FINISHED),
        trace=context.trace,
    )
    return partial(handlers.run, controller)


register_controller(
    "pod-garbage-collector-controller", build, agent=AGENT, kind=Pod, flags=[THRESHOLD]
)
