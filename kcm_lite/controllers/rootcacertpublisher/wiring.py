"""Register the root CA certificate publisher."""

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
from kcm_lite.controllers.rootcacertpublisher import sync


def build(context: ControllerContext) -> Run:
    """Build the publisher, if there is a certificate to publish."""
    certificate = context.root_ca().decode("utf-8", "replace")
    if not certificate:
        return Idle("disabled because there is no root certificate")
    controller = sync.new_root_ca_publisher(
        new_client(context, sync.AGENT),
        context.informers,
        context.clock,
        certificate,
        **told(context),
    )
    return partial(sync.run, controller)


register_controller(
    "root-ca-certificate-publisher-controller", build, agent=sync.AGENT, queue=sync.QUEUE
)
