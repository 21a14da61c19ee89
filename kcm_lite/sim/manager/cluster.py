"""A simulated cluster whose controllers run in a controller manager with leader election."""

import asyncio
import random
from collections.abc import Callable
from dataclasses import replace
from typing import Any

from kcm_lite.client.leaderelection import new_identity
from kcm_lite.client.metrics import Registry
from kcm_lite.manager.config import CompletedConfig
from kcm_lite.manager.featuregates import text_of
from kcm_lite.manager.leading import Manager, start
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.faults.process import Process
from kcm_lite.sim.scenario.parse import Scenario
from kcm_lite.sim.scenario.settings import cluster_arguments
from kcm_lite.trace import Trace

HOST = "kcm-lite"


class ManagerExit(Exception):
    """The controller manager exited on its own.

    Attributes:
        code: Its exit code.
    """

    def __init__(self, code: int, why: str) -> None:
        super().__init__(why)
        self.code = code


def leave(code: int, why: str) -> None:
    """Abort the simulation when the manager exits."""
    raise ManagerExit(code, why)


class ManagedCluster(Cluster):
    """A cluster that is built from a scenario and run by a full controller manager.

    If a fault kills the manager, it restarts with a new identity and must wait for the previous
    lease to expire.

    Args:
        completed: The manager's config.
        scenario: The cluster and its faults. The config sets the release and the manager's flags.
        on_exit: Called with the exit code and reason when the newest manager exits on its own.
        on_built: Called with the name of each controller after it is built.
        metrics: The registry for the manager's metrics.

    Raises:
        InvalidOptions: A controller cannot be built.

    Attributes:
        candidate: The latest manager.
    """

    candidate: Manager
    _may_elect_leader = True

    def __init__(
        self,
        completed: CompletedConfig,
        scenario: Scenario,
        *,
        on_exit: Callable[[int, str], None] = leave,
        on_built: Callable[[str], None] = lambda name: None,
        metrics: Registry | None = None,
    ) -> None:
        self._completed, self._metrics = completed, metrics
        self._on_exit, self._on_built = on_exit, on_built
        scenario = replace(scenario, release=text_of(completed.config.feature_gates.release))
        super().__init__(**cluster_arguments(replace(scenario, settings={})), controllers=())

    def build_manager(self, process: Process, trace: Trace, lives: int) -> None:
        """Start a manager in a process.

        :meta private:
        """
        rng = random.Random(f"{self.seed}/{lives}/manager")
        election = self._completed.config.component.generic.leader_election
        self.ensure_namespace(election.resource_namespace)
        self.candidate = Manager(
            self._completed,
            self._connect(process),
            process.clock,
            new_identity(HOST, rng),
            rng,
            trace,
            on_exit=lambda code, why: self._exited(process, code, why),
            on_built=self._built,
            metrics=self._metrics,
        )
        start(self.candidate)

    def _built(self, name: str) -> None:
        self.storage.controllers.add(name)
        self._on_built(name)

    def tasks(self) -> list[asyncio.Task[Any]]:
        """Return the tasks of the managers, the oldest first."""
        return [task for process in self.manager.processes for task in process.tasks]

    def close(self) -> None:
        """Kill the managers and stop the simulation."""
        self.manager.kill()
        super().close()

    def _exited(self, process: Process, code: int, why: str) -> None:
        """Handle a manager's exit. Only the newest manager triggers ``on_exit``."""
        if process.alive:
            latest = process is self.manager.processes[-1]
            self.manager.note(f"exit {code}: {why}")
            self.manager.terminate([process])
            if latest:
                self._on_exit(code, why)
