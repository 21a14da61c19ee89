"""A released function of ``kcm_lite.remote.manager``."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

from kcm_lite.api.coordination import Lease
from kcm_lite.api.errors import NotFound
from kcm_lite.api.meta import object_key
from kcm_lite.client.clientset import Client


async def other_leader(client: Client, namespace: str, name: str) -> str:
    """Describe a Lease's holder and last renewal. Return an empty string if it is not held."""
    try:
        lease = await client.get(Lease, namespace, name)
    except NotFound:
        return ""
    spec, now = lease.spec, datetime.now(UTC)
    if not spec.holder_identity or spec.renew_time is None:
        return ""
    if now > spec.renew_time + timedelta(seconds=spec.lease_duration_seconds or 0):
        return ""
    ago = max((now - spec.renew_time).total_seconds(), 0.0)
    return f"{spec.holder_identity} holds the lease {object_key(lease)}, renewed {ago:.0f} s ago"
