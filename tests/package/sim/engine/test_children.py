"""The index of owners must give the same answers as a pass over all objects."""

import pytest

from kcm_lite import Cluster, workload
from kcm_lite.api.core import Pod
from kcm_lite.reconcile.podutil import is_pod_terminal
from kcm_lite.sim.report.history import owner_uid


@pytest.mark.parametrize("is_compacted", [False, True])
def test_the_index_follows_pods_that_finish_disappear_and_are_orphaned(is_compacted):
    with Cluster() as cluster:
        job = workload("Job", "sum", command="sleep 3", completions=6, parallelism=2)
        applied = cluster.apply([job, workload("ReplicaSet", "web", replicas=4)])
        owners = [obj.metadata.uid for obj in applied]
        table = cluster.server.store.tables[Pod]
        cluster.clock.call_at(5, cluster.scale, "rs/web", 2)
        cluster.clock.call_at(9, lambda: cluster.delete("rs/web", propagation="Orphan"))
        for _ in range(15):
            cluster.run_for(2)
            if is_compacted:
                table.history.clear()
                table.forgotten = cluster.server.store.revision
            pods = [pod for pod in table.objects.values() if owner_uid(pod) in owners]
            unfinished = [pod for pod in pods if not is_pod_terminal(pod)]
            assert cluster._children.of(Pod, owners) == pods
            assert cluster._children.of(Pod, owners, finished=False) == unfinished
        assert (len(pods), unfinished) == (6, [])
