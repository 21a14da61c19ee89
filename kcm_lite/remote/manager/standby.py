"""Decide whether to wait for the current leader, or to exit instead of running beside it.

Like upstream, kcm-lite waits for the Lease after a restart or as a second replica. It does not
become the standby of another implementation, because it would take over without anyone intending
it.
"""

import random
import socket
from collections.abc import Callable

from kcm_lite.api.coordination import Lease, LeaseSpec
from kcm_lite.api.errors import NotFound, StatusError
from kcm_lite.client.clientset import Client
from kcm_lite.client.leaderelection import new_identity
from kcm_lite.manager.groups import LeaderElectionConfiguration

MARKER = "_kcm-lite"
"""Follows the hostname in our identities. A hostname cannot contain an underscore."""

POLL_SECONDS = 0.5

RENEWALS = 2
"""How many renewals prove that the holder is running. One may be its last before it exits."""

MAX_DURATION = 24 * 3600
"""A longer lease, such as that of ``kcm-lite serve``, is held without being renewed."""


def own_identity(rng: random.Random) -> str:
    """Return a new identity by which other replicas recognize this process as kcm-lite."""
    return new_identity(socket.gethostname() + MARKER, rng)


async def read_lease(client: Client, election: LeaderElectionConfiguration) -> LeaseSpec:
    """Return the Lease's spec, which is empty if the Lease does not exist."""
    try:
        return (await client.get(Lease, election.resource_namespace, election.resource_name)).spec
    except NotFound:
        return LeaseSpec()


async def find_conflict(
    client: Client,
    election: LeaderElectionConfiguration,
    spec: LeaseSpec,
    say: Callable[[str], None],
) -> str:
    """Observe the Lease until it is clear whether this manager may run.

    Args:
        spec: The Lease at startup.
        say: Prints which holder the manager is waiting for.

    Returns:
        Why the manager must not run, or an empty string if it may.
    """
    clock, name = client.clock, f"{election.resource_namespace}/{election.resource_name}"
    if spec.holder_identity and election.leader_elect:
        say(f"waiting for the lease {name}, which {spec.holder_identity} holds")
    elif spec.holder_identity:
        say(f"checking whether {spec.holder_identity} is still renewing the lease {name}")
    renewals = 0
    changed = observed = clock.time()
    while holder := spec.holder_identity:
        duration = spec.lease_duration_seconds or 0
        # The holder's clock can differ from ours, so only a change of its renewTime has meaning.
        expired = spec.renew_time is None or observed - changed > duration
        # Without leader election, this process cannot be the standby of another kcm-lite either.
        if expired or (f"{MARKER}_" in holder and election.leader_elect):
            break
        if duration > MAX_DURATION:
            return f"{holder} holds the lease {name} indefinitely: stop that manager first"
        if renewals >= RENEWALS:
            return f"{holder} holds the lease {name} and is renewing it: stop that manager first"
        await clock.sleep(POLL_SECONDS)
        try:
            latest = await read_lease(client, election)
        except StatusError, OSError:
            continue  # a Lease that we cannot read may still be renewed
        observed = clock.time()
        if latest.renew_time != spec.renew_time:
            renewals, changed = renewals + 1, observed
        spec = latest
    return ""
