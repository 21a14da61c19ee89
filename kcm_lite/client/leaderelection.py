# Generated from book/kubernetes/02_leader_election.ipynb by tools/tangle.py; edit it there.

"""Leader election: one process is active while the others stand by to take over.

>>> lock = LeaseLock(client, clock, "kube-system", "web", identity="host-1")   # doctest: +SKIP
>>> callbacks = LeaderCallbacks(lead, stopped)                                 # doctest: +SKIP
>>> elector = new_leader_elector(LeaderElectionConfig(lock, callbacks), clock) # doctest: +SKIP
>>> await run(elector)                                                         # doctest: +SKIP

See: chapter *Leader election*; client-go ``tools/leaderelection``.
"""

import asyncio
import random
from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Protocol

import msgspec

from kcm_lite.api.errors import AlreadyExists, Conflict, NotFound, StatusError
from kcm_lite.api.names import new_uid
from kcm_lite.client.log import log_failure
from kcm_lite.client.resourcelock import LeaderElectionRecord, Lock, timeout
from kcm_lite.clock import Clock

# %% book/kubernetes/02_leader_election.ipynb#6f06e285
JITTER_FACTOR = 1.2
"""The maximum random delay that a candidate adds to each retry, in retry periods."""


@dataclass(frozen=True)
class LeaderCallbacks:
    """Callbacks that the elector invokes when leadership changes.

    Attributes:
        on_started_leading: Runs the leader's work. It is cancelled when leadership is lost.
        on_stopped_leading: Called at the end of `run`, even if this process never led.
        on_new_leader: Called with the identity of each new leader, including this process.
    """

    on_started_leading: Callable[[], Coroutine[Any, Any, None]]
    on_stopped_leading: Callable[[], None]
    on_new_leader: Callable[[str], None] | None = None


# %% book/kubernetes/02_leader_election.ipynb#5fa0ffcd
class LeaderMetrics(Protocol):
    """The interface for recording leader election metrics."""

    def leader_on(self, name: str) -> None:
        """Record that this process is the leader."""

    def leader_off(self, name: str) -> None:
        """Record that this process is not the leader."""

    def slowpath_exercised(self, name: str) -> None:
        """Record that the leader had to read the lock before it could renew."""


# %% book/kubernetes/02_leader_election.ipynb#ed9b3210
@dataclass(frozen=True)
class LeaderElectionConfig:
    """The settings of an elector. Durations are in seconds.

    Attributes:
        lease_duration: How long the lease must stay unchanged before a candidate takes over.
        renew_deadline: How long the leader retries a failed renewal before it steps down.
        retry_period: The interval between attempts to acquire or renew the lease.
        release_on_cancel: Whether to release the lease after the leader's work has stopped.
        name: The name of the lease in metrics and health checks.
    """

    lock: Lock
    callbacks: LeaderCallbacks
    lease_duration: float = 15.0
    renew_deadline: float = 10.0
    retry_period: float = 2.0
    release_on_cancel: bool = False
    name: str = ""
    metrics: LeaderMetrics | None = None


def check_durations(lease_duration: float, renew_deadline: float, retry_period: float) -> None:
    """Reject durations that would make a healthy leader lose its lease.

    Raises:
        ValueError: The durations are invalid. The message matches upstream.
    """
    lease, renew, retry = (round(s * 1e9) for s in (lease_duration, renew_deadline, retry_period))
    if lease <= renew:
        raise ValueError("leaseDuration must be greater than renewDeadline")
    if renew <= int(JITTER_FACTOR * retry):
        raise ValueError("renewDeadline must be greater than retryPeriod*JitterFactor")
    for name, value in (("leaseDuration", lease), ("renewDeadline", renew), ("retryPeriod", retry)):
        if value < 1:
            raise ValueError(f"{name} must be greater than zero")


# %% book/kubernetes/02_leader_election.ipynb#71fe0965
NOTHING = LeaderElectionRecord()


@dataclass
class LeaderElector:
    """The state of one candidate.

    Attributes:
        observed_record: The record that was last read or written.
        observed_raw: The record that was last read, in the form used to detect changes.
        observed_time: When the last change was observed, by this process's clock.
        reported_leader: The last identity that was passed to ``on_new_leader``.
    """

    config: LeaderElectionConfig
    clock: Clock
    rng: random.Random
    observed_record: LeaderElectionRecord = NOTHING
    observed_raw: LeaderElectionRecord | None = None
    observed_time: float = float("-inf")
    reported_leader: str = ""

    @property
    def is_leader(self) -> bool:
        """Whether the last observed record names this process as the holder."""
        return self.observed_record.holder_identity == self.config.lock.identity


# %% book/kubernetes/02_leader_election.ipynb#91656102
def new_leader_elector(
    config: LeaderElectionConfig, clock: Clock, rng: random.Random | None = None
) -> LeaderElector:
    """Validate the configuration and create an elector.

    Raises:
        ValueError: The durations are inconsistent, or the lock has no identity.
    """
    check_durations(config.lease_duration, config.renew_deadline, config.retry_period)
    if not config.lock.identity:
        raise ValueError("Lock identity is empty")
    if config.metrics is not None:
        config.metrics.leader_off(config.name)
    return LeaderElector(config, clock, rng or random.Random(config.lock.identity))


# %% book/kubernetes/02_leader_election.ipynb#16e55ea5
def observe(elector: LeaderElector, record: LeaderElectionRecord) -> None:
    """Store a record and the local time at which it was observed."""
    elector.observed_record, elector.observed_time = record, elector.clock.time()


def is_lease_valid(elector: LeaderElector, now: float) -> bool:
    """Whether the time since the last observed change is less than the lease duration."""
    end = elector.observed_time + elector.observed_record.lease_duration_seconds
    return round(end - now, 9) > 0


def raw(record: LeaderElectionRecord) -> LeaderElectionRecord:
    """Truncate the record's timestamps to whole seconds, for change detection."""
    acquired, renewed = record.acquire_time, record.renew_time
    return msgspec.structs.replace(
        record,
        acquire_time=acquired and acquired.replace(microsecond=0),
        renew_time=renewed and renewed.replace(microsecond=0),
    )


# %% book/kubernetes/02_leader_election.ipynb#89411fa8
async def try_acquire_or_renew(elector: LeaderElector) -> bool:
    """Try once to acquire or renew the lease, and return whether that succeeded."""
    try:
        return await _try(elector)
    except AlreadyExists, Conflict:  # another candidate wrote first
        return False
    except (StatusError, OSError) as error:
        log_failure("leader-election", "acquire or renew the lease", error, key=elector.config.name)
        return False


async def _try(elector: LeaderElector) -> bool:
    """Write this candidate into the Lease, or return False if another candidate holds it."""
    now = elector.clock.time()  # expiry is measured on this monotonic clock
    timestamp = elector.clock.now()
    desired = LeaderElectionRecord(
        holder_identity=elector.config.lock.identity,
        lease_duration_seconds=int(elector.config.lease_duration),
        acquire_time=timestamp,
        renew_time=timestamp,
    )

    # Fast path: a leader renews without reading the Lease first.
    if elector.is_leader and is_lease_valid(elector, now):
        desired = _follow(desired, elector.observed_record)  # copies acquire_time from that record
        try:
            return await _write(elector, desired)
        except StatusError, OSError:
            pass  # our copy may be stale, so fall back to reading the Lease
    return await _take_slow_path(elector, desired, now)


async def _take_slow_path(
    elector: LeaderElector, desired: LeaderElectionRecord, now: float
) -> bool:
    """Read the Lease, and then write ``desired``, unless another candidate still holds it."""
    lock = elector.config.lock
    try:
        found = await lock.get()
    except NotFound:
        await lock.create(desired)
        observe(elector, desired)
        return True

    # A changed record restarts the expiry. Like upstream, compare its times in whole seconds.
    in_whole_seconds = raw(found)
    if in_whole_seconds != elector.observed_raw:
        observe(elector, found)
        elector.observed_raw = in_whole_seconds

    held_by_other = found.holder_identity and not elector.is_leader  # as just observed
    if held_by_other and is_lease_valid(elector, now):
        return False

    # The Lease is ours, released or expired.
    _count_slow_renewal(elector)
    successor = _follow(desired, found)  # counts a transition if the holder changes
    return await _write(elector, successor)


# %% book/kubernetes/02_leader_election.ipynb#b0e28e9e
def _follow(desired: LeaderElectionRecord, old: LeaderElectionRecord) -> LeaderElectionRecord:
    """Return the successor of ``old``, counting a transition if the holder changes."""
    if old.holder_identity == desired.holder_identity:
        return msgspec.structs.replace(
            desired, acquire_time=old.acquire_time, leader_transitions=old.leader_transitions
        )
    return msgspec.structs.replace(desired, leader_transitions=old.leader_transitions + 1)


async def _write(elector: LeaderElector, record: LeaderElectionRecord) -> bool:
    await elector.config.lock.update(record)
    observe(elector, record)
    return True


def report_transition(elector: LeaderElector) -> None:
    """Call ``on_new_leader`` if the leader has changed."""
    leader = elector.observed_record.holder_identity
    callback = elector.config.callbacks.on_new_leader
    if leader != elector.reported_leader:
        elector.reported_leader = leader
        if callback is not None:
            elector.clock.call_soon(callback, leader)


# %% book/kubernetes/02_leader_election.ipynb#count-slow-renewal
def _count_slow_renewal(elector: LeaderElector) -> None:
    """If this is the leader, count in the metrics that it had to read the Lease to renew it."""
    if elector.is_leader and elector.config.metrics is not None:
        elector.config.metrics.slowpath_exercised(elector.config.name)


# %% book/kubernetes/02_leader_election.ipynb#d0af456a
async def acquire(elector: LeaderElector) -> None:
    """Retry until this process becomes the leader."""
    config = elector.config
    while True:
        won = await try_acquire_or_renew(elector)
        report_transition(elector)
        if won:
            break
        pause = config.retry_period * (1 + JITTER_FACTOR * elector.rng.random())
        await elector.clock.sleep(pause, background=True)
    config.lock.record_event("became leader")
    if config.metrics is not None:
        config.metrics.leader_on(config.name)


# %% book/kubernetes/02_leader_election.ipynb#796b77a1
@contextmanager
def ending(callback: Callable[[], object]) -> Iterator[None]:
    """Call ``callback`` when the block returns, fails or is cancelled.

    The callback is skipped if the enclosing coroutine is merely garbage collected.
    """
    try:
        yield
    except Exception, asyncio.CancelledError:
        callback()
        raise
    callback()


# %% book/kubernetes/02_leader_election.ipynb#12068023
async def renew(elector: LeaderElector) -> None:
    """Keep renewing the lease until a renewal misses the renew deadline."""
    with ending(partial(_stopped, elector.config)):
        while await _renew_once(elector):
            await elector.clock.sleep(elector.config.retry_period, background=True)


def _stopped(config: LeaderElectionConfig) -> None:
    if config.metrics is not None:
        config.metrics.leader_off(config.name)
    config.lock.record_event("stopped leading")


async def _renew_once(elector: LeaderElector) -> bool:
    """Retry until one renewal succeeds, or return False at the renew deadline."""
    clock = elector.clock
    period = elector.config.retry_period
    try:
        async with timeout(clock, elector.config.renew_deadline):
            next_attempt = clock.time() + period
            while not await try_acquire_or_renew(elector):
                await clock.sleep(max(0.0, next_attempt - clock.time()), background=True)
                next_attempt = clock.time() + period
    except TimeoutError:
        return False
    finally:
        report_transition(elector)
    return True


# %% book/kubernetes/02_leader_election.ipynb#4bd5c725
async def release(elector: LeaderElector) -> bool:
    """Release the lease by clearing its holder and setting its duration to one second.

    Returns:
        Whether this process is known to no longer hold the lease.
    """
    clock, lock = elector.clock, elector.config.lock
    try:
        async with timeout(clock, elector.config.renew_deadline):
            found = await lock.get()
            if not elector.is_leader:
                return True
            now = clock.now()
            free = LeaderElectionRecord("", 1, now, now, found.leader_transitions)
            try:
                return await _write(elector, free)
            except Conflict:  # a renewal that was cancelled can still reach the API server
                is_ours = (await lock.get()).holder_identity == lock.identity
                return is_ours and await _write(elector, free)
    except StatusError, OSError:
        return False


# %% book/kubernetes/02_leader_election.ipynb#c108282d
async def run(elector: LeaderElector) -> None:
    """Acquire the lease, then act as leader until the lease is lost or the task is cancelled."""
    config = elector.config
    with ending(config.callbacks.on_stopped_leading):
        await acquire(elector)
        start = config.callbacks.on_started_leading()
        work = elector.clock.spawn(start, name=f"{config.lock.identity} leads {config.name}")
        try:
            with ending(work.cancel):
                await renew(elector)
        except asyncio.CancelledError:
            await _release_after(elector, work)
            raise
        await _release_after(elector, work)


async def _release_after(elector: LeaderElector, work: asyncio.Task[None]) -> None:
    if elector.config.release_on_cancel and not getattr(elector.clock, "crashed", False):
        await asyncio.wait([work])
        await release(elector)


# %% book/kubernetes/02_leader_election.ipynb#128b4b16
def check(elector: LeaderElector, tolerance: float) -> None:
    """Check that a leader has renewed within the lease duration plus ``tolerance`` seconds.

    Raises:
        RuntimeError: The leader failed to step down, so the process should be restarted.
    """
    age = elector.clock.time() - elector.observed_time
    if elector.is_leader and round(age, 9) > elector.config.lease_duration + tolerance:
        raise RuntimeError(f"failed election to renew leadership on lease {elector.config.name}")


@dataclass
class LeaderHealthzAdaptor:
    """The *leaderElection* health check, which can be registered before the elector exists."""

    timeout: float = 20.0
    electors: list[LeaderElector] = field(default_factory=list)
    name = "leaderElection"

    def check(self) -> None:
        """Run `check` on the latest elector. The check passes if there is no elector yet."""
        for elector in self.electors[-1:]:
            check(elector, self.timeout)


# %% book/kubernetes/02_leader_election.ipynb#90b8ea6f
def new_identity(hostname: str, rng: random.Random) -> str:
    """Return ``hostname_uuid``, which is unique even among processes on the same host."""
    return f"{hostname}_{new_uid(rng)}"
