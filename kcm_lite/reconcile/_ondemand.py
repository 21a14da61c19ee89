"""Build a controller only when a simulated cluster first has work for it.

Most simulations have no volumes or certificates. They should not pay for importing those
controllers, or for their informers and workers.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import partial
from pkgutil import resolve_name
from typing import Any, NamedTuple

from kcm_lite.api.scheme import BY_KIND
from kcm_lite.reconcile.loop import ControllerContext, Run


class Trigger(NamedTuple):
    """The objects that give a controller work.

    Attributes:
        when: For a kind with a class, only an added object for which this returns True counts.
    """

    api_version: str
    kind: str
    when: Callable[[Any], object] | None = None


def on_demand(build: str, *triggers: Trigger) -> Callable[[ControllerContext], Run]:
    """Return a build function that, in a simulated cluster, waits for one of the triggers.

    On a real API server, the controller is built at startup like any other.

    Args:
        build: The controller's build function, as ``package.module:name``.
        triggers: The objects without which the controller has nothing to do.
    """
    return partial(_build, build, triggers)


def _build(build: str, triggers: tuple[Trigger, ...], context: ControllerContext) -> Run:
    if not context.kinds.in_process:
        run: Run = resolve_name(build)(context)
        return run
    changed, needed = asyncio.Event(), False

    def on_add(when: Callable[[Any], object] | None, obj: Any, initial: bool) -> None:
        nonlocal needed
        if not needed and (when is None or when(obj)):
            needed = True
            changed.set()

    untyped = set()
    for api_version, kind, when in triggers:
        if resource := BY_KIND.get((api_version, kind)):
            context.informers.informer(resource.type).add_event_handler(partial(on_add, when))
        else:
            untyped.add((api_version, kind))

    async def run_when_needed() -> None:
        context.kinds.tell(changed)
        while not needed and untyped.isdisjoint((r.api_version, r.kind) for r in context.kinds.own):
            await changed.wait()
            changed.clear()
        run = resolve_name(build)(context)
        context.informers.start()
        await run()

    return run_when_needed
