"""Build the binder, and decide which claims and volumes each event affects."""

import asyncio
from collections.abc import Awaitable, Callable
from functools import partial

from kcm_lite.api.core import PersistentVolumeClaim, Pod
from kcm_lite.api.meta import OpenObject, object_key
from kcm_lite.api.objects import storage
from kcm_lite.client.cache import last_state
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.controllers.volume.binder.claims import sync_claim
from kcm_lite.controllers.volume.binder.state import Binder, by_claim, by_volume
from kcm_lite.controllers.volume.binder.volumes import sync_volume
from kcm_lite.controllers.volume.cache import MutationCache
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run

_BATCH_SECONDS = 1.0
"""How long unbound claims wait for more new volumes, so that they still get the smallest."""


def build(context: ControllerContext) -> Run:
    """Build the PersistentVolume binder."""
    loop = ControlLoop(
        context,
        "persistent-volume-binder",
        queue="claims",
        event_source="persistentvolume-controller",
    )
    claims = loop.reconciles(PersistentVolumeClaim)
    volumes = loop.informer(storage.PERSISTENT_VOLUME)
    classes, pods = loop.informer(storage.STORAGE_CLASS), loop.informer(Pod)
    pods.add_indexers({storage.POD_CLAIM_INDEX: storage.claims_of})
    provisioning = context.setting("enable-dynamic-provisioning", True)
    binder = Binder(
        loop, MutationCache(claims), MutationCache(volumes), classes, pods, provisioning
    )
    volume_queue: RateLimitingQueue[str] = loop.new_queue("volumes")
    batch: asyncio.TimerHandle | None = None

    def enqueue_claims(volume_name: str) -> None:
        for claim in binder.claims.select(by_volume, volume_name):
            loop.queue.add(object_key(claim))

    def retry_unbound_claims(*_: object) -> None:
        nonlocal batch
        if batch is not None:
            batch.cancel()
        batch = loop.clock.call_later(_BATCH_SECONDS, enqueue_claims, "")

    def on_volume(volume: OpenObject) -> None:
        volume_queue.add(volume.metadata.name)
        enqueue_claims(volume.metadata.name)
        if not (key := storage.claim_key_of(volume)):
            retry_unbound_claims()
        elif not storage.claim_uid_of(volume):
            loop.queue.add(key)

    def on_claim(claim: PersistentVolumeClaim) -> None:
        for volume in binder.volumes.select(by_claim, object_key(claim)):
            volume_queue.add(volume.metadata.name)

    async def resync() -> None:
        """Repeat the events that say why a claim is pending, because events expire."""
        while (period := context.setting("pvclaimbinder-sync-period", 15.0)) > 0:
            await loop.clock.sleep(period, background=True)
            enqueue_claims("")

    volumes.add_event_handler(
        lambda new, initial: on_volume(new),
        lambda old, new: on_volume(new),
        lambda deleted: on_volume(last_state(deleted)),
    )
    claims.add_event_handler(
        lambda new, initial: on_claim(new),
        lambda old, new: on_claim(new),
        lambda deleted: on_claim(last_state(deleted)),
    )
    classes.add_event_handler(retry_unbound_claims, retry_unbound_claims, retry_unbound_claims)

    lock = asyncio.Lock()

    async def exclusively(sync: Callable[[Binder, str], Awaitable[None]], key: str) -> None:
        """Run one sync at a time, because both workers write volumes and would conflict."""
        async with lock:
            await sync(binder, key)

    loop.add_workers(partial(exclusively, sync_volume), queue=volume_queue)
    loop.add_workers(partial(exclusively, sync_claim))
    loop.on_start(resync)
    return loop.run
