"""Register the ServiceAccount controller."""

from __future__ import annotations

from functools import partial

from kcm_lite.api.services import ServiceAccount
from kcm_lite.controllers.registry import (
    ControllerContext,
    Run,
    new_client,
    register_controller,
    told,
)
from kcm_lite.controllers.serviceaccount import sync


def build(context: ControllerContext) -> Run:
    """Build the ServiceAccount controller."""
    controller = sync.new_service_account_controller(
        new_client(context, sync.AGENT), context.informers, context.clock, **told(context)
    )
    return partial(sync.run, controller)


register_controller("serviceaccount-controller", build, agent=sync.AGENT, kind=ServiceAccount)
