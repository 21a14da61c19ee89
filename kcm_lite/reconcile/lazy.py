"""Import a controller only when it is built, and build it only when a simulation needs it.

Most simulations have no volumes or certificates. They should not pay for importing those
controllers, or for their informers and workers.
"""

import asyncio
from collections.abc import Callable
from pkgutil import resolve_name
from typing import Any, NamedTuple

from kcm_lite.api.meta import Object
from kcm_lite.api.scheme import BY_KIND
from kcm_lite.reconcile.loop import ControllerContext, Run


class Trigger(NamedTuple):
    """The objects that give a controller work.

    Attributes:
        when: For a kind with a class, only an added object for which this returns True counts.
        on_update: Whether an updated object counts too.
    """

    api_version: str
    kind: str
    when: Callable[[Any], object] | None = None
    on_update: bool = False


class LazyBuild:
    """A build function that is imported when it is called, and is equal to that function.

    Args:
        path: The build function, as ``package.module:name``.
        triggers: The objects without which the controller has nothing to do. A simulated cluster
            waits for one of them. On a real API server, the controller is built at startup.
    """

    def __init__(self, path: str, *triggers: Trigger) -> None:
        self._path, self._triggers = path, triggers
        self.__module__, _, self.__name__ = path.partition(":")

    def __call__(self, context: ControllerContext) -> Run:
        if self._triggers and context.kinds.in_process:
            return _build_on_demand(self._path, self._triggers, context)
        run: Run = resolve_name(self._path)(context)
        return run

    def __eq__(self, other: object) -> bool:
        return self._path == f"{getattr(other, '__module__', '')}:{getattr(other, '__name__', '')}"

    def __hash__(self) -> int:
        return hash(self._path)


def _build_on_demand(build: str, triggers: tuple[Trigger, ...], context: ControllerContext) -> Run:
    changed, needed = asyncio.Event(), False

    def notice(when: Callable[[Any], object] | None, obj: Any) -> None:
        nonlocal needed
        if not needed and (when is None or when(obj)):
            needed = True
            changed.set()

    def watch(kind: type[Object], trigger: Trigger) -> None:
        context.informers.informer(kind).add_event_handler(
            lambda obj, initial: notice(trigger.when, obj),
            (lambda old, new: notice(trigger.when, new)) if trigger.on_update else None,
        )

    untyped = set()
    for trigger in triggers:
        if resource := BY_KIND.get(key := (trigger.api_version, trigger.kind)):
            watch(resource.type, trigger)
        else:
            untyped.add(key)

    async def run_when_needed() -> None:
        context.kinds.tell(changed)
        while not needed and untyped.isdisjoint((r.api_version, r.kind) for r in context.kinds.own):
            await changed.wait()
            changed.clear()
        run = resolve_name(build)(context)
        context.informers.start()
        await run()

    return run_when_needed
