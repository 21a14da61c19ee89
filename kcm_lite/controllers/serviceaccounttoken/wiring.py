"""Register the token controller."""

from __future__ import annotations

from functools import partial

from kcm_lite.controllers.registry import (
    ControllerContext,
    Idle,
    Run,
    new_client,
    register_controller,
    told,
)
from kcm_lite.controllers.serviceaccounttoken import sync


def build(context: ControllerContext) -> Run:
    """Build the token controller, if there is a key to sign with."""
    sign = context.token_signer()
    if sign is None:
        return Idle("disabled because there is no private key")
    secret = context.kinds.find("v1", "Secret")
    assert secret is not None, "every cluster has Secrets"
    controller = sync.new_token_controller(
        new_client(context, sync.AGENT),
        context.informers,
        context.clock,
        secret.type,
        sign,
        root_ca=context.root_ca(),
        **told(context),
    )
    return partial(
        sync.run, controller, context.setting("concurrent-serviceaccount-token-syncs", 5)
    )


register_controller("serviceaccount-token-controller", build, agent=sync.AGENT, queue=sync.QUEUE)
