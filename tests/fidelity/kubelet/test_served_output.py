"""What kubectl shows of a served pod before it starts, and while it is not ready."""

import pytest

from kcm_lite.api.core import Event
from kcm_lite.api.printers.cells import pod_status
from tests.fidelity.kubelet.pods import manifest_of
from tests.fidelity.kubelet.simulated import served_cluster


@pytest.mark.parametrize(
    ("name", "shown"),
    [
        ("runs", "ContainerCreating"),
        ("init-with-a-break", "Init:0/1"),
        ("unsafe-sysctl", "Pending"),
    ],
)
def test_a_scheduled_pod_that_has_not_started(name, shown):
    with served_cluster(start_after=30.0) as cluster:
        cluster.apply(manifest_of(name, "node-1"))
        cluster.run_for(5)
        early = cluster.object(f"pod/{name}")
        cluster.run_for(60)
        late = cluster.object(f"pod/{name}")
    assert pod_status(early) == shown != pod_status(late)
    assert early.status.start_time in (None, late.status.start_time)


@pytest.mark.parametrize("never_ready", [False, True])
def test_a_readiness_probe_that_the_profile_fails_records_an_event(never_ready):
    with served_cluster(never_ready=never_ready) as cluster:
        for name in ("readiness-passes", "runs"):
            cluster.apply(manifest_of(name, "node-1"))
        cluster.run_for(10)
        pods = [e.involved_object.name for e in cluster.objects(Event) if e.reason == "Unhealthy"]
    assert pods == ["readiness-passes"] * never_ready
