"""Register the PVC protection controller."""

from __future__ import annotations

from functools import partial

from kcm_lite.api.claims import PersistentVolumeClaim
from kcm_lite.controllers.claimprotection import sync
from kcm_lite.controllers.registry import (
    ControllerContext,
    Run,
    new_client,
    register_controller,
    told,
)


def build(context: ControllerContext) -> Run:
    """Build the PVC protection controller."""
    controller = sync.new_claim_protection(
        new_client(context, sync.AGENT), context.informers, context.clock, **told(context)
    )
    return partial(sync.run, controller)


register_controller(
    "persistentvolumeclaim-protection-controller",
    build,
    agent=sync.AGENT,
    kind=PersistentVolumeClaim,
    queue="pvcprotection",
)
