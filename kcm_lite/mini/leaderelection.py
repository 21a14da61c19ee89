# Generated from the book's first part by tools/tangle.py; edit it there.
"""Only the manager that holds a Lease runs controllers."""

import asyncio
from concurrent.futures import ThreadPoolExecutor

from . import log
from .client import Client, ignoring, log_failure
from .objects import Object, changed, key_of, timestamp

LEASE = {"namespace": "kube-system", "name": "kube-controller-manager"}
LEASE_DURATION = 15  # seconds without a renewal before another manager takes over
RENEW_DEADLINE = 10  # seconds of failed renewals before the leader gives up
RETRY_PERIOD = 2  # seconds between attempts


class Elector:
    """One manager's part in the election."""

    def __init__(self, client: Client, lease: Object = LEASE) -> None:
        self.client = client
        self.lease = lease  # its namespace and name
        self.identity = client.connection.identity
        self.observed: Object = {}
        self.observed_at = 0.0

    def may_take(self, spec: Object) -> bool:
        """Return whether the Lease is free, ours, or expired by our own clock."""
        now = asyncio.get_running_loop().time()
        holder = spec.get("holderIdentity")
        if not holder or holder == self.identity:
            return True
        if holder != self.observed.get("holderIdentity"):
            log.info("Standing by, because %s holds the Lease", holder)
        if spec != self.observed:
            self.observed = spec
            self.observed_at = now
        return bool(now > self.observed_at + spec.get("leaseDurationSeconds", 0))

    async def try_acquire(self) -> bool:
        """Take or renew the Lease, and return whether this manager now holds it."""
        spec = {"holderIdentity": self.identity, "leaseDurationSeconds": LEASE_DURATION}
        spec["renewTime"] = timestamp(self.client.now(), "microseconds")
        with ignoring("NotFound"):
            lease = await self.client.get("Lease", key_of({"metadata": self.lease}))
            if not self.may_take(lease["spec"]):
                return False
            if lease["spec"].get("holderIdentity") != self.identity:
                spec["acquireTime"] = spec["renewTime"]
                spec["leaseTransitions"] = lease["spec"].get("leaseTransitions", 0) + 1
            await self.client.update(changed(lease, "spec", **spec))
            return True
        spec |= {"acquireTime": spec["renewTime"], "leaseTransitions": 0}
        await self.client.create("Lease", {"metadata": self.lease, "spec": spec})
        return True


async def acquire(elector: Elector) -> None:
    """Wait until this manager holds the Lease."""
    while True:
        try:
            if await elector.try_acquire():
                return
        except Exception as error:
            log_failure("Acquiring the Lease", error)
        await asyncio.sleep(RETRY_PERIOD)


async def renew(elector: Elector) -> None:
    """Keep renewing the Lease, and return when it is lost."""
    log.info("Became the leader as %s", elector.identity)
    try:
        while True:
            await asyncio.sleep(RETRY_PERIOD)
            async with asyncio.timeout(RENEW_DEADLINE):
                await acquire(elector)
    except TimeoutError:
        log.error("Lost the Lease")


async def release_lease(elector: Elector, may_retry: bool = True) -> None:
    """Free the Lease if this manager holds it. Its controllers must have stopped."""
    try:
        async with asyncio.timeout(5):
            with ignoring("NotFound"):
                key = key_of({"metadata": elector.lease})
                lease = await elector.client.get("Lease", key)
                if lease["spec"].get("holderIdentity") == elector.identity:
                    free = changed(lease, "spec", holderIdentity="")
                    await elector.client.update(free)
                    log.info("Released the Lease")
    except Exception as error:
        # A renewal that was cancelled can still reach the API server after our read.
        if may_retry and getattr(error, "reason", "") == "Conflict":
            return await release_lease(elector, may_retry=False)
        log_failure("Releasing the Lease", error)  # it will expire instead


async def renew_if_held(elector: Elector) -> None:
    """Renew the Lease, but never take it, because our controllers have stopped."""
    lease = await elector.client.get("Lease", key_of({"metadata": elector.lease}))
    if lease["spec"].get("holderIdentity") == elector.identity:
        now = timestamp(elector.client.now(), "microseconds")
        await elector.client.update(changed(lease, "spec", renewTime=now))


async def step_down(elector: Elector, threads: ThreadPoolExecutor) -> None:
    """Hold the Lease until the controllers' threads have finished, and then free it."""
    loop = asyncio.get_running_loop()
    loop.set_default_executor(ThreadPoolExecutor())  # our requests need one for DNS
    finished = loop.run_in_executor(None, threads.shutdown)
    deadline = loop.time() + 60
    while loop.time() < deadline:
        await asyncio.wait([finished], timeout=RETRY_PERIOD)
        if finished.done():
            return await release_lease(elector)
        log.info("Waiting for a call in a thread to finish")
        try:
            await renew_if_held(elector)
        except Exception as error:
            log_failure("Renewing the Lease", error)
    log.warning("A thread is still running, so the Lease is left to expire")
