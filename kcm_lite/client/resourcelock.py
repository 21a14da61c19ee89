# Generated from book/kubernetes/02_leader_election.ipynb by tools/tangle.py; edit it there.

"""Locks for leader election, stored in the API server and updated by compare-and-swap.

See: chapter *Leader election*; client-go ``tools/leaderelection/resourcelock``.
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from datetime import datetime
from typing import Protocol

import msgspec

from kcm_lite.api.coordination import Lease, LeaseSpec
from kcm_lite.api.meta import ObjectMeta, replace
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.clock import Clock


# %% book/kubernetes/02_leader_election.ipynb#64c10b62
class LeaderElectionRecord(msgspec.Struct, frozen=True):
    """The election state that is stored in the lock.

    Attributes:
        holder_identity: The current leader, or empty if the last leader released the lease.
        lease_duration_seconds: How long the record must stay unchanged before another
            candidate may take over.
        acquire_time, renew_time: Timestamps from the holder's clock. Other candidates use
            them only to detect changes.
        leader_transitions: The number of times that the holder has changed.
    """

    holder_identity: str = ""
    lease_duration_seconds: int = 0
    acquire_time: datetime | None = None
    renew_time: datetime | None = None
    leader_transitions: int = 0


# %% book/kubernetes/02_leader_election.ipynb#7b79b4cd
def record_of(spec: LeaseSpec) -> LeaderElectionRecord:
    """Convert a Lease spec to an election record."""
    return LeaderElectionRecord(
        spec.holder_identity or "",
        spec.lease_duration_seconds or 0,
        spec.acquire_time,
        spec.renew_time,
        spec.lease_transitions or 0,
    )


def spec_of(record: LeaderElectionRecord) -> LeaseSpec:
    """Convert an election record to a Lease spec."""
    return LeaseSpec(
        holder_identity=record.holder_identity,
        lease_duration_seconds=record.lease_duration_seconds,
        acquire_time=record.acquire_time,
        renew_time=record.renew_time,
        lease_transitions=record.leader_transitions,
    )


# %% book/kubernetes/02_leader_election.ipynb#7839c0db
@asynccontextmanager
async def timeout(clock: Clock, seconds: float) -> AsyncIterator[None]:
    """Raise ``TimeoutError`` if the block takes longer than ``seconds`` on the given clock."""
    async with asyncio.timeout(None) as limit:
        timer = clock.call_later(seconds, limit.reschedule, -1.0)
        try:
            yield
        finally:
            timer.cancel()


# %% book/kubernetes/02_leader_election.ipynb#328e0c46
class Lock(Protocol):
    """A shared record that only one process can update at a time.

    Requests raise ``StatusError`` or ``OSError`` if they fail.
    """

    identity: str

    async def get(self) -> LeaderElectionRecord:
        """Read the record, or raise ``NotFound`` if it does not exist."""

    async def create(self, record: LeaderElectionRecord) -> None:
        """Create the record."""

    async def update(self, record: LeaderElectionRecord) -> None:
        """Replace the record, unless it has changed since this process last saw it."""

    def record_event(self, text: str) -> None:
        """Record a Kubernetes Event about the election."""


# %% book/kubernetes/02_leader_election.ipynb#3d32b979
@dataclass
class LeaseLock:
    """A lock backed by a Lease object (``resourcelock.LeaseLock``).

    Attributes:
        identity: The unique name of this candidate.
        timeout: The request timeout in seconds. It keeps one hung request from using up
            the whole renew deadline.
        recorder: Records the *became leader* and *stopped leading* Events.
        lease: The Lease that this process last read or wrote.
    """

    client: Client
    clock: Clock
    namespace: str
    name: str
    identity: str
    timeout: float = 5.0
    recorder: EventRecorder | None = None
    lease: Lease | None = None

    async def get(self) -> LeaderElectionRecord:
        """Read the record, or raise ``NotFound`` if the Lease does not exist."""
        async with timeout(self.clock, self.timeout):
            self.lease = await self.client.get(Lease, self.namespace, self.name)
        return record_of(self.lease.spec)

    async def create(self, record: LeaderElectionRecord) -> None:
        """Create the Lease, or raise ``AlreadyExists`` if another candidate created it first."""
        meta = ObjectMeta(namespace=self.namespace, name=self.name)
        async with timeout(self.clock, self.timeout):
            self.lease = await self.client.create(Lease(metadata=meta, spec=spec_of(record)))

    async def update(self, record: LeaderElectionRecord) -> None:
        """Update the Lease, or raise ``Conflict`` if this process's copy is stale."""
        if self.lease is None:
            raise RuntimeError("lease not initialized, call get or create first")
        async with timeout(self.clock, self.timeout):
            self.lease = await self.client.update(replace(self.lease, spec=spec_of(record)))

    def record_event(self, text: str) -> None:
        """Record an Event for the Lease."""
        if self.recorder is not None and self.lease is not None:
            message = f"{self.identity} {text}"
            self.recorder.event(self.lease, "Normal", "LeaderElection", message)
