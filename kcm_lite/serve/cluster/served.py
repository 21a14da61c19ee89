"""The cluster behind ``kcm-lite serve``."""

from collections.abc import Collection
from typing import Any

from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.scenario.parse import Scenario
from kcm_lite.sim.scenario.settings import cluster_arguments


class ServedCluster(Cluster):
    """A cluster for outside clients, which assumes no objects and has a default StorageClass.

    Args:
        scenario: The cluster and its faults. Its objects are not created.
        disabled: The components that a client provides, as ``--disable`` names them.
        arguments: Additional arguments for `Cluster`, which override the scenario.
    """

    _strict = True
    _is_real_time = True
    _may_elect_leader = True

    def __init__(self, scenario: Scenario, disabled: Collection[str], **arguments: Any) -> None:
        self._disabled = disabled
        super().__init__(**cluster_arguments(scenario) | arguments, detail=False)
        # Later, because the initial objects may include a default class.
        self.clock.call_soon(self.driver.add_default_class)
        if "node-lifecycle-controller" not in self.controllers:
            self.clock.spawn(self.kubelets.heartbeats._renew_forever(), name="node-leases")
