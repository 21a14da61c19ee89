"""A controller that skips idle work has the same effect as one that does not."""

import random
from contextlib import suppress

import pytest

from kcm_lite.api.errors import NotFound
from kcm_lite.api.meta import replace
from kcm_lite.controllers.setup.builtin import ALL_BUILDS
from kcm_lite.reconcile.ticks import Ticks
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.faults.types import CallError, CrashManager, NodeDeath
from kcm_lite.trace import ApiWrite
from tests.support.manifests import deployment, manifest, pod
from tests.support.storage import claim, consumer, volume, with_ephemeral_volume

pytestmark = pytest.mark.slow

OUT_OF_SERVICE = {"key": "node.kubernetes.io/out-of-service", "effect": "NoExecute"}


def writes_after_node_failures(seed):
    rng = random.Random(seed)
    cluster = Cluster(nodes=5, seed=seed, settings={"terminated-pod-gc-threshold": 1})
    cluster.apply(deployment(6))
    for step in range(12):
        cluster.run_for(rng.choice([3.3, 17.1, 61.7]))
        node, now = f"node-{rng.randint(1, 5)}", cluster.now
        with suppress(NotFound):
            cluster.object(f"node/{node}")
            match rng.randrange(6):
                case 0:
                    cluster.delete(f"node/{node}")
                case 1:
                    cluster.patch(f"node/{node}", {"spec": {"taints": [OUT_OF_SERVICE]}})
                case 2:
                    cluster.apply(pod(f"failed-{step}"))
                    cluster.run_for(4.1)
                    failed = cluster.object(f"pod/failed-{step}")
                    status = replace(failed.status, phase="Failed")
                    cluster.server.update(replace(failed, status=status), subresource="status")
                case 3:
                    cluster.inject(
                        rng.choice(
                            [CrashManager(at=now), CallError(at=now, error="internal", lasts=7)]
                        )
                    )
                case _:
                    cluster.inject(NodeDeath(at=now, node=node, return_after=rng.choice([70, 400])))
    cluster.run_for(500)
    cluster.close()
    agents = "node-controller", "pod-garbage-collector"
    writes = [write for write in cluster.trace.of(ApiWrite) if write.agent in agents]
    return sorted(
        (round(w.t, 1), w.agent, w.verb, w.name) for w in writes if w.resource != "events"
    )


@pytest.mark.parametrize("seed", range(6))
def test_skipping_ticks_does_not_change_what_is_written_or_when(seed, monkeypatch):
    skipping, wait = writes_after_node_failures(seed), Ticks.next

    async def every_tick(ticks):
        ticks.wake()
        await wait(ticks)

    monkeypatch.setattr(Ticks, "next", every_tick)
    assert skipping == writes_after_node_failures(seed) != []


def role(name, **fields):
    found = manifest("rbac.authorization.k8s.io/v1", "ClusterRole", name, **fields)
    found["metadata"] = {"name": name, "labels": {"role": name}}
    return found


RULES = [{"apiGroups": [""], "resources": ["pods"], "verbs": ["get"]}]
TRIGGERS = [
    [volume(), claim(storageClassName="", volumeName="pv"), consumer()],
    [volume("spare", "2Gi"), with_ephemeral_volume("scratch")],
    [role("reader", rules=RULES)],
    [role("all", aggregationRule={"clusterRoleSelectors": [{"matchLabels": {"role": "reader"}}]})],
    [{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "new"}}],
]


def state_after_triggers(seed):
    rng, cluster = random.Random(seed), Cluster(seed=seed)
    for objects in rng.sample(TRIGGERS, len(TRIGGERS)):
        cluster.apply(objects)
        if rng.random() < 0.3:
            cluster.inject(CrashManager(at=cluster.now))
        cluster.run_for(rng.choice([0, 0.5, 20]))
    cluster.run_for(100)
    cluster.close()
    return (
        [cluster.object(f"pod/{name}").status.phase for name in ("app", "scratch")],
        [cluster.object(f"pvc/{name}").spec.volume_name for name in ("data", "scratch-scratch")],
        [cluster.object(f"pv/{name}").metadata.finalizers for name in ("pv", "spare")],
        cluster.object("clusterrole/all").extra["rules"],
        cluster.object("node/new").metadata.annotations,
    )


@pytest.mark.parametrize("seed", range(6))
def test_building_on_demand_does_not_change_the_final_state(seed, monkeypatch):
    on_demand = state_after_triggers(seed)
    for build in ALL_BUILDS.values():
        monkeypatch.setattr(build, "_triggers", ())
    assert on_demand == state_after_triggers(seed)
    assert on_demand[:2] == (["Running", "Running"], ["pv", "spare"])
