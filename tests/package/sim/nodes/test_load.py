"""The metrics of one workload do not depend on, or examine, the pods of the others."""

import asyncio

from kcm_lite import Cluster
from kcm_lite.api.selectors import parse_selector
from kcm_lite.sim.nodes.load import SimulatedMetrics, parse_load
from tests.support.manifests import deployment


def metrics_of(cluster, *names):
    loads = [{"target": f"deployment/{name}", "metric": "cpu", "total": 1} for name in names]
    return SimulatedMetrics(cluster.server, cluster.clock, parse_load(loads))


def usage(metrics, selector):
    """Return the millicores of each selected pod."""
    found = asyncio.run(metrics.resource("cpu", "default", parse_selector(selector)))
    return sorted(sample.value for sample in found.values())


def test_only_the_loads_on_the_selected_pods_are_shared_out(monkeypatch):
    with Cluster() as cluster:
        cluster.apply([deployment(2, "web"), deployment(4, "api"), deployment(1, "db")])
        cluster.run_for(60)
        metrics = metrics_of(cluster, "web", "api", "db", "absent")
        shares, targets = metrics.shares, []
        monkeypatch.setattr(
            metrics, "shares", lambda load, ns: targets.append(load.target[1]) or shares(load, ns)
        )
        assert usage(metrics, "app=web") == [500, 500]
        assert targets == ["web"]
        assert usage(metrics, "app in (api, db)") == [250, 250, 250, 250, 1000]


def test_a_target_has_one_selector_which_follows_its_changes():
    relabeled = deployment(1, "site")
    relabeled["metadata"]["name"] = "web"
    with Cluster() as cluster:
        metrics = metrics_of(cluster, "web")
        for replicas in (1, 2, 4):
            cluster.apply(deployment(replicas))
            cluster.run_for(60)
            assert usage(metrics, "app=web") == [1000 // replicas] * replicas
        cluster.delete("deployment/web")
        cluster.apply(relabeled)
        cluster.run_for(60)
        assert usage(metrics, "app=site") == [1000]
    assert len(metrics._selectors) == 1
