"""Register the namespace controller."""

from __future__ import annotations

from functools import partial

from kcm_lite.api.core import Namespace
from kcm_lite.client.clientset import Client
from kcm_lite.controllers.namespace import sync
from kcm_lite.controllers.namespace.types import AGENT, NamespaceGates
from kcm_lite.controllers.registry import ControllerContext, Run, register_controller, told

WORKERS = "concurrent-namespace-syncs"
PERIOD = "namespace-sync-period"


def build(context: ControllerContext) -> Run:
    """Build the namespace controller. It sends many requests, so it gets a higher rate limit."""
    usual = context.client_for(AGENT)
    client = Client(
        usual.transport,
        usual.clock,
        agent=AGENT,
        qps=usual.qps * 20,
        burst=usual.burst * 100,
        metrics=usual.metrics,
    )
    controller = sync.new_namespace_controller(
        client,
        context.informers,
        context.clock,
        gates=context.gates.of(NamespaceGates),
        resync=context.setting(PERIOD, 300.0),
        kinds=context.kinds,
        **told(context),
    )
    return partial(sync.run, controller, context.setting(WORKERS, 10))


register_controller(
    "namespace-controller",
    build,
    agent=AGENT,
    kind=Namespace,
    queue=sync.QUEUE,
    flags=(WORKERS, PERIOD),
)
