"""Node Leases, which count as renewed without being written."""

import random

import pytest

from kcm_lite import Cluster
from kcm_lite.api.coordination import Lease
from kcm_lite.trace import ApiWrite

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(("interval", "duration"), [(10, 40), (2.6, 11)])
def test_a_lease_lasts_four_intervals(interval, duration):
    (lease,) = Cluster(1, heartbeat=interval).objects(Lease, namespace="kube-node-lease")
    assert lease.spec.lease_duration_seconds == duration


def write_renewals(cluster, node):
    """Renew a Lease as a real kubelet does, without the annotation. Return the task."""
    heartbeats = cluster.kubelets.heartbeats

    async def renew():
        while True:
            heartbeats.stop(node, last=cluster.now)
            await cluster.clock.sleep(heartbeats.interval)

    return cluster.clock.spawn(renew(), name=node)


def readiness_over_time(seed, *, lazy):
    rng = random.Random(seed)
    cluster = Cluster(3, heartbeat=rng.choice([3, 7, 10, 20]))
    names = list(cluster.machines.by_name)
    # Start between two checks of the controller. A renewal that coincides with one is a race.
    cluster.run_for(rng.uniform(0.1, 0.9))
    for name in names:
        cluster.kubelets.resume(name)
    tasks = {name: None if lazy else write_renewals(cluster, name) for name in names}
    for _ in range(12):
        cluster.run_for(rng.uniform(1, 60))
        node = rng.choice(names[:2])
        if node not in tasks:
            cluster.kubelets.resume(node)
            tasks[node] = None if lazy else write_renewals(cluster, node)
        elif task := tasks.pop(node):
            task.cancel()
        else:
            cluster.kubelets.fall_silent(node)
    cluster.run_for(100)
    writes = cluster.trace.of(ApiWrite, resource="nodes", subresource="status")
    history = [(round(w.t), w.name, w.new.status.conditions[-1].status) for w in writes]
    cluster.close()
    return history


@pytest.mark.parametrize("seed", range(12))
def test_nodes_fail_at_the_same_times_as_with_written_renewals(seed):
    history = readiness_over_time(seed, lazy=True)
    assert "Unknown" in {status for _, _, status in history}
    assert history == readiness_over_time(seed, lazy=False)


def test_idle_nodes_do_not_write_their_leases():
    with Cluster() as cluster:
        cluster.run_for(600)
        assert [w for w in cluster.trace.of(ApiWrite, resource="leases") if w.t > 10] == []
