"""A manager waits for the Lease, unless another implementation is renewing it."""

import asyncio
import random
from datetime import timedelta

import pytest

from kcm_lite.api.coordination import Lease, LeaseSpec
from kcm_lite.api.meta import ObjectMeta
from kcm_lite.clock import VirtualClock
from kcm_lite.manager.options import new_options
from kcm_lite.remote.manager.standby import find_conflict, own_identity
from kcm_lite.testing.served import served
from tests.support.remote import manager, read_until

pytestmark = pytest.mark.slow

# The Lease keeps its default duration, because a busy machine could cost the leader a shorter one.
FLAGS = "--controllers=deployment", "--leader-elect-retry-period=500ms"
OURS = own_identity(random.Random(0))


class Holder:
    """A client that returns a Lease whose holder renews it every 2 seconds until ``stops``."""

    def __init__(self, identity, stops, skew):
        self.clock = VirtualClock()
        self.identity, self.stops = identity, stops
        self.began = self.clock.now() + timedelta(seconds=skew)

    def spec(self):
        renewed = self.began + timedelta(seconds=min(self.clock.time(), self.stops) // 2 * 2)
        return LeaseSpec(
            holder_identity=self.identity, lease_duration_seconds=15, renew_time=renewed
        )

    async def get(self, kind, namespace, name):
        return Lease(metadata=ObjectMeta(name=name), spec=self.spec())


@pytest.mark.parametrize(
    ("identity", "stops", "skew", "elect", "refused"),
    [
        ("node_1234", 99, 0, True, True),
        ("kcm-lite_1234", 99, 0, True, True),  # upstream's manager on a host with our name
        ("node_1234", 0, 0, True, False),
        ("node_1234", 2, 0, True, False),  # it renews once more while it shuts down
        ("node_1234", 0, 3600, False, False),  # its clock is ahead of ours
        ("node_1234", 99, 3600, True, True),
        ("node_1234", 99, -60, True, True),  # its clock is behind ours
        ("node_1234", 99, -60, False, True),
        ("node_1234", 0, -60, True, False),
        ("node_1234", 0, -60, False, False),
        ("", 0, 0, True, False),
        (OURS, 99, 0, True, False),
        (OURS, 99, 0, False, True),
        (OURS, 0, 0, False, False),
    ],
    ids=lambda value: "ours" if value == OURS else None,
)
def test_only_a_lease_that_is_being_renewed_is_refused(identity, stops, skew, elect, refused):
    holder, election = Holder(identity, stops, skew), new_options().generic.leader_election
    election.leader_elect = elect
    conflict = holder.clock.run(find_conflict(holder, election, holder.spec(), lambda line: None))
    assert ("is renewing it: stop that manager first" in conflict) == refused
    assert holder.clock.time() < 20


@pytest.mark.parametrize("duration", [15, 2**31 - 1])
def test_a_lease_without_a_renew_time_has_expired(duration):
    holder, election = Holder("node_1234", 0, 0), new_options().generic.leader_election
    spec = LeaseSpec(holder_identity="node_1234", lease_duration_seconds=duration)
    assert holder.clock.run(find_conflict(holder, election, spec, lambda line: None)) == ""
    assert holder.clock.time() == 0


@pytest.mark.parametrize(("stops", "refused"), [(999, True), (0, False)])
def test_a_lease_does_not_expire_while_it_cannot_be_read(stops, refused):
    class Unreachable(Holder):
        async def get(self, *key):
            if self.clock.time() < 60:
                raise ConnectionRefusedError
            return await super().get(*key)

    holder, election = Unreachable("node_1234", stops, 0), new_options().generic.leader_election
    conflict = holder.clock.run(find_conflict(holder, election, holder.spec(), lambda line: None))
    assert bool(conflict) == refused


def test_a_manager_without_leader_election_says_why_it_waits():
    holder, election = Holder("node_1234", 0, -3600), new_options().generic.leader_election
    election.leader_elect, lines = False, []
    holder.clock.run(find_conflict(holder, election, holder.spec(), lines.append))
    lease = "kube-system/kube-controller-manager"
    assert lines == [f"checking whether node_1234 is still renewing the lease {lease}"]


def test_a_second_replica_waits_and_takes_over():
    async def run(kubeconfig):
        async with manager(kubeconfig, *FLAGS) as first:
            leader = (await read_until(first, "leading as")).split()[2].rstrip(",")
            async with manager(kubeconfig, *FLAGS) as second:
                assert leader in await read_until(second, "waiting for the lease")
                first.terminate()
                assert await first.wait() == 0
                assert leader not in await read_until(second, "leading as")

    with served(controllers="-*") as cluster:
        asyncio.run(run(cluster.kubeconfig))
