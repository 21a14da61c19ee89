"""Register the garbage collector."""

from __future__ import annotations

from functools import partial

from kcm_lite.controllers.garbagecollector import dump, sync
from kcm_lite.controllers.garbagecollector.attempts import NAME
from kcm_lite.controllers.registry import ControllerContext, Run, register_controller, told


def build(context: ControllerContext) -> Run:
    """Build the garbage collector."""
    collector = sync.new_garbage_collector(
        context.client_for(NAME),
        context.informers,
        context.clock,
        kinds=context.kinds,
        **told(context),
    )
    handler = partial(dump.answer, collector.graph)
    context.debug_handlers["garbage-collector-controller"] = handler

    async def run() -> None:
        await context.informers.wait_for_cache_sync()
        sync.run(collector, context.setting("concurrent-gc-syncs", 20))

    return run


register_controller("garbage-collector-controller", build, agent=NAME)
