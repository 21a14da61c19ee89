"""A cluster whose controllers record metrics."""

import random
from typing import Any

from prometheus_client.parser import text_string_to_metric_families

from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import SharedInformerFactory
from kcm_lite.client.metrics import Registry
from kcm_lite.controllers.context import TODAY, Gates
from kcm_lite.controllers.setup.builtin import ALL_BUILDS
from kcm_lite.reconcile.loop import ControllerContext
from kcm_lite.sim.cluster import Cluster


class Lab:
    """Runs every controller with a metrics registry."""

    def __init__(self, *, gates: Gates = TODAY, **how: Any) -> None:
        self.cluster, self.registry = Cluster(controllers=(), **{"qps": 0, **how}), Registry()
        cluster, rng = self.cluster, random.Random(0)
        client = Client(cluster.transport, cluster.clock, agent="informers", qps=0)
        informers = SharedInformerFactory(client, cluster.clock, rng=rng, name="informers")
        context = ControllerContext(
            cluster.clock,
            cluster.trace,
            cluster.client_for,
            informers,
            gates,
            rng,
            metrics=self.registry,
        )
        runs = [build(context) for build in ALL_BUILDS.values()]
        informers.start()
        for run in runs:
            cluster.clock.spawn(run(), name="controller")
        cluster.run_for(1)

    def apply(self, manifest: dict[str, Any], seconds: float) -> None:
        self.cluster.apply(manifest)
        self.cluster.run_for(seconds)

    def values(self, name: str) -> dict[tuple[str, ...], float]:
        """The samples of a metric that are not 0, by the values of their labels."""
        found = {}
        for family in text_string_to_metric_families(self.registry.expose()):
            for sample in family.samples:
                if sample.name == name and sample.value:
                    found[tuple(sample.labels.values())] = sample.value
        return found
