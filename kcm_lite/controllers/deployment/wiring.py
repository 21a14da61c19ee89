"""Register the Deployment controller."""

from __future__ import annotations

from functools import partial

from kcm_lite.api.apps import Deployment
from kcm_lite.controllers.deployment import sync
from kcm_lite.controllers.deployment.types import AGENT, DeploymentGates
from kcm_lite.controllers.registry import (
    ControllerContext,
    Run,
    new_client,
    register_controller,
    told,
)


def build(context: ControllerContext) -> Run:
    """Build the Deployment controller."""
    controller = sync.new_deployment_controller(
        new_client(context, AGENT),
        context.informers,
        context.clock,
        gates=context.gates.of(DeploymentGates),
        **told(context),
    )
    return partial(sync.run, controller, context.setting("concurrent-deployment-syncs", 5))


register_controller(
    "deployment-controller", build, agent=AGENT, kind=Deployment, queue="deployment"
)
