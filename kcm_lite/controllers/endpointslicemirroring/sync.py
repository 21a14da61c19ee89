"""Reconcile EndpointSlices with the user-managed Endpoints of a Service without a selector.

See: upstream ``pkg/controller/endpointslicemirroring``.
"""

from __future__ import annotations

from functools import partial

from kcm_lite.api.errors import Forbidden
from kcm_lite.api.services import Endpoints
from kcm_lite.controllers.endpointslice.packing import Plan
from kcm_lite.controllers.endpointslice.sync import carry_out, slices_kept, tell
from kcm_lite.controllers.endpointslicemirroring.content import Content, content_of, plan_writes
from kcm_lite.controllers.endpointslicemirroring.types import (
    AGENT,
    MANAGER,
    MirroringController,
    is_by_hand,
    should_mirror,
)
from kcm_lite.reconcile.worker import start_workers


async def sync_endpoints(mc: MirroringController, key: str) -> None:
    """Update the slices that mirror an Endpoints object, and delete obsolete ones.

    Raises:
        RuntimeError: The cache is behind the controller's own writes.
        StatusError: The API server rejected a write.
    """
    slices = slices_kept(mc.slices, key, MANAGER)
    if mc.written.is_behind(key, slices):
        raise RuntimeError("EndpointSlice informer cache is out of date")
    endpoints = mc.endpoints.indexer.get(key)
    if (
        endpoints is None
        or not should_mirror(endpoints)
        or not is_by_hand(mc.services.indexer.get(key))
    ):
        await write(mc, key, Plan(delete=slices), create=False)
        if not slices:
            mc.written.forget(key)
        return
    content, alive = content_of(endpoints, mc.most), endpoints.metadata.deletion_timestamp is None
    warn(mc, endpoints, content)
    for family, wanted in content.groups.items():
        own = [found for found in slices if found.address_type == family]
        await write(mc, key, plan_writes(endpoints, own, wanted, family), create=alive)


async def write(mc: MirroringController, key: str, plan: Plan, *, create: bool) -> None:
    """Apply a plan, ignoring creations that are rejected because the namespace is terminating."""
    try:
        await carry_out(mc.client, mc.written, plan, create=create)
    except Forbidden as error:
        if "is being terminated" not in error.message:
            raise
    else:
        tell(mc.trace, mc.clock.time(), AGENT, key, plan)


def warn(mc: MirroringController, endpoints: Endpoints, content: Content) -> None:
    """Record warning events for addresses that were not mirrored."""
    if content.invalid:
        text = f"Skipped {content.invalid} invalid IP addresses when mirroring to EndpointSlices"
        mc.recorder.event(endpoints, "Warning", "InvalidIPAddress", text)
    if content.skipped > content.invalid:
        text = (
            f"A max of {mc.most} addresses can be mirrored to EndpointSlices per Endpoints subset."
            f" {content.skipped} addresses were skipped"
        )
        mc.recorder.event(endpoints, "Warning", "TooManyAddressesToMirror", text)


async def run(mc: MirroringController, workers: int = 5) -> None:
    """Start the workers once the caches have synced."""
    for cache in (mc.services, mc.endpoints, mc.slices):
        await cache.processor.synced.wait()
    sync = partial(sync_endpoints, mc)
    start_workers(mc.queue, sync, workers, clock=mc.clock, trace=mc.trace, controller=AGENT)
