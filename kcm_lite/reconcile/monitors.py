"""Informers for the controllers that watch whatever kinds the API server has.

See: upstream ``pkg/controller/garbagecollector`` and ``pkg/controller/resourcequota`` (monitors).
"""

import asyncio
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import partial
from typing import Any

from kcm_lite.api.core import Event
from kcm_lite.api.kinds.lookup import Kinds, PartialObject
from kcm_lite.api.meta import Object
from kcm_lite.api.scheme import BY_TYPE, Resource, resource_of
from kcm_lite.client.informer import SharedInformer, SharedInformerFactory
from kcm_lite.client.log import logger
from kcm_lite.client.resourcelock import timeout
from kcm_lite.reconcile.loop import ControlLoop

PERIOD = 30.0
"""The seconds between two discoveries, and the longest wait for the caches at startup."""

NEW_CACHE_SECONDS = 2.0


def collected_kinds(kinds: Kinds) -> list[Resource]:
    """Return the kinds that the garbage collector watches."""
    verbs = ("delete", "list", "watch")
    return [r for r in kinds if r.type is not Event and kinds.supports(r, *verbs)]


def monitored_type(
    informers: SharedInformerFactory, kinds: Kinds, resource: Resource
) -> type[Object]:
    """Return the class to watch a kind with: only its metadata, unless it is cached in full."""
    partial = kinds.metadata_type(resource)
    shared = resource.type in informers.informers and partial not in informers.informers
    return resource.type if shared else partial


def stop_unserved(
    informers: SharedInformerFactory, kinds: Kinds, watched: set[type[Object]]
) -> list[type[Object]]:
    """Stop the informers of kinds that are no longer served, and remove them from ``watched``.

    Returns:
        The classes of the stopped metadata informers, whose objects may still exist.
    """
    unserved = watched - {kinds.metadata_type(resource) for resource in kinds}
    gone: list[type[Object]] = [kind for kind in unserved if issubclass(kind, PartialObject)]
    # An in-process server deletes a CRD's objects first, but an informer may not have seen that.
    deleted = [
        kind
        for kind, informer in informers.informers.items()
        if kinds.in_process and kind in unserved and _is_custom(kind) and not len(informer.indexer)
    ]
    watched -= unserved - informers.informers.keys()  # another controller has stopped these
    for kind in (*gone, *deleted):
        watched.discard(kind)
        if (informer := informers.informers.pop(kind, None)) is not None:
            for task in informer.tasks:
                task.cancel()
    return gone


def _is_custom(kind: type[Object]) -> bool:
    return kind in BY_TYPE and BY_TYPE[kind]._served is not None


def unreliable(informers: SharedInformerFactory, watched: Iterable[type[Object]]) -> list[str]:
    """Return the resources whose caches have not synced, or whose last list or watch failed."""
    return sorted(
        resource_of(kind).group_resource
        for kind in watched
        if (informer := informers.informers.get(kind)) is None
        or not informer.has_synced
        or _is_failing(informer)
    )


def _is_failing(informer: SharedInformer[Any]) -> bool:
    # Only an HTTP watch retries by itself.
    watch = informer.reflector._watch
    return informer.reflector._failing or getattr(watch, "_retrying", False)


async def wait_for_new(informers: SharedInformerFactory, watched: Iterable[type[Object]]) -> None:
    """Give the informers that are just starting a moment to sync."""
    new = [i for i in map(informers.informer, watched) if not (i.has_synced or _is_failing(i))]
    if new:
        with suppress(TimeoutError):
            async with timeout(informers.clock, NEW_CACHE_SECONDS):
                for informer in new:
                    await informer.processor.synced.wait()


class MonitoringLoop(ControlLoop):
    """A control loop whose kinds come from discovery, and may not all be listable."""

    _watch: Callable[[], object]

    def monitors(self, watch: Callable[[], object]) -> None:
        """Declare the function that requests informers. It is called whenever the kinds change."""
        context, self._watch = self._context, watch
        self.on_start(partial(follow_kinds, context.informers, context.kinds, watch))

    async def _wait_for_caches(self) -> None:
        """Wait for all caches to sync, but start without those that do not sync in time."""
        informers, kinds = self._context.informers, self._context.kinds
        if kinds.polled:
            await kinds.refresh(max_age=1.0)
            self._watch()
            informers.start()
        if not all(informer.tasks for informer in informers.informers.values()):
            # The timeout is for slow lists, and must not hide that the caller started none.
            await informers.wait_for_cache_sync()
        try:
            async with timeout(self.clock, PERIOD):
                await informers.wait_for_cache_sync()
        except TimeoutError:
            unsynced = ", ".join(unreliable(informers, informers.informers))
            logger.warning(
                "%s: starting although these caches have not synced: %s", self.name, unsynced
            )


async def follow_kinds(
    informers: SharedInformerFactory, kinds: Kinds, on_change: Callable[[], object]
) -> None:
    """Call ``on_change`` now and whenever the kinds may have changed, and start new informers."""
    changed = asyncio.Event()
    kinds.tell(changed)
    while True:
        on_change()
        informers.start()
        if kinds.polled:
            with suppress(TimeoutError):
                async with timeout(informers.clock, PERIOD):
                    await changed.wait()
            await kinds.refresh(max_age=1.0)
        else:
            await changed.wait()
        changed.clear()


async def refresh_for_scale(kinds: Kinds, api_version: str, kind: str) -> None:
    """Bring the kinds up to date, immediately if this one is not known to be scalable."""
    if kinds.polled:
        known = kinds.in_group(api_version.rpartition("/")[0], kind)
        await kinds.refresh(max_age=PERIOD if known and known.has_scale else 0.0)
