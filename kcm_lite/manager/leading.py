# Generated from book/kubernetes/02_leader_election.ipynb by tools/tangle.py; edit it there.

"""Run a manager's controllers while it holds the lease, and exit when it loses the lease.

See: chapter *Leader election*, *Leader election in the manager*; upstream ``Run`` and
``leaderElectAndRun`` in ``cmd/kube-controller-manager/app``.
"""

import asyncio
import random
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from kcm_lite.client.leaderelection import (
    LeaderCallbacks,
    LeaderElectionConfig,
    LeaderElector,
    LeaderHealthzAdaptor,
    new_leader_elector,
)
from kcm_lite.client.leaderelection import run as run_elector
from kcm_lite.client.metrics import ClientMetrics, ElectionMetrics, Registry
from kcm_lite.client.resourcelock import LeaseLock
from kcm_lite.client.transport import Transport
from kcm_lite.clock import Clock
from kcm_lite.manager.config import CompletedConfig
from kcm_lite.manager.files import LeaderMigration
from kcm_lite.manager.options import NAME
from kcm_lite.manager.registry import ControllerDescriptor, new_controller_descriptors
from kcm_lite.manager.start import ManagerContext, new_context, run, shut_down
from kcm_lite.trace import Trace

# %% book/kubernetes/02_leader_election.ipynb#d6de8562
RELEASE_ON_EXIT = "ControllerManagerReleaseLeaderElectionLockOnExit"

Descriptors = Mapping[str, ControllerDescriptor]


@dataclass
class Manager:
    """One manager process.

    Attributes:
        identity: The manager's unique name in the election.
        on_leading: Called with the name of each lease that the manager acquires.
        on_exit: Called with the exit status and the reason when the process must exit.
        on_built: Called with the name of each controller that is built.
        metrics: The metrics registry, or None to disable metrics.
        health: The *leaderElection* health check.
        electors: One elector, or two during leader migration.
        contexts: One controller context for each lease that the manager has acquired.
    """

    completed: CompletedConfig
    transport: Transport
    clock: Clock
    identity: str
    rng: random.Random
    trace: Trace | None = None
    on_leading: Callable[[str], None] = lambda lease: None
    on_exit: Callable[[int, str], None] = lambda code, why: None
    on_built: Callable[[str], None] = lambda controller: None
    metrics: Registry | None = None
    health: LeaderHealthzAdaptor = field(default_factory=LeaderHealthzAdaptor)
    electors: list[LeaderElector] = field(default_factory=list)
    contexts: list[ManagerContext] = field(default_factory=list)
    _elections: list[asyncio.Task[None]] = field(default_factory=list)
    _started: asyncio.Event = field(default_factory=asyncio.Event)  # main controllers are up
    _terminating: bool = False


# %% book/kubernetes/02_leader_election.ipynb#a083d5e9
def start(manager: Manager) -> None:
    """Join the election, or start the controllers immediately if leader election is off."""
    config = manager.completed.config
    election, plan = config.component.generic.leader_election, config.leader_migration
    if not election.leader_elect:
        _spawn(manager, _work(manager, "", migrated=False), "controllers")
        return
    _spawn(manager, _elect(manager, election.resource_name, migrated=False), "election")
    if plan is not None:
        _spawn(manager, _migrate(manager, plan.leader_name), "migration election")


def terminate(manager: Manager) -> None:
    """Handle SIGTERM by exiting with status 0. By default, upstream is killed by the signal.

    The lease is released only if the feature gate named by ``RELEASE_ON_EXIT`` is enabled.
    """
    manager._terminating = True
    for task in manager._elections:
        task.cancel()


def _spawn(manager: Manager, coro: Any, name: str) -> None:
    manager._elections.append(manager.clock.spawn(coro, name=name))


# %% book/kubernetes/02_leader_election.ipynb#c2061546
async def _migrate(manager: Manager, lease: str) -> None:
    """Compete for the migration lease after the main controllers have started.

    Otherwise one manager could hold the main lease while another held the migration lease.
    """
    await manager._started.wait()
    await _elect(manager, lease, migrated=True)


# %% book/kubernetes/02_leader_election.ipynb#ad261e3e
async def _elect(manager: Manager, lease: str, *, migrated: bool) -> None:
    """Acquire a lease and run the main or the migrated controllers while holding it."""
    config, clock = manager.completed.config, manager.clock
    election = config.component.generic.leader_election
    registry = manager.metrics
    requests = None if registry is None else ClientMetrics(registry, config.client.host)
    client = config.client.new_client(manager.transport, clock, "leader-election", requests)
    lock = LeaseLock(
        client,
        clock,
        election.resource_namespace,
        lease,
        identity=manager.identity,
        timeout=max(1.0, election.renew_deadline / 2),
        recorder=config.client.new_event_recorder(client, clock),
    )

    def stopped() -> None:
        if manager._terminating:
            manager.on_exit(0, "Requested to terminate. Exiting.")
        else:
            what = "migration leaderelection" if migrated else "leaderelection"
            manager.on_exit(1, f"{what} lost/stopped")

    elector = new_leader_elector(
        LeaderElectionConfig(
            lock,
            LeaderCallbacks(lambda: _work(manager, lease, migrated=migrated), stopped),
            election.lease_duration,
            election.renew_deadline,
            election.retry_period,
            release_on_cancel=config.feature_gates.enabled(RELEASE_ON_EXIT),
            name=lease,
            metrics=None if registry is None else ElectionMetrics(registry),
        ),
        clock,
        manager.rng,
    )
    manager.electors.append(elector)
    manager.health.electors.append(elector)
    await run_elector(elector)


# %% book/kubernetes/02_leader_election.ipynb#79b52b4e
async def _work(manager: Manager, lease: str, *, migrated: bool) -> None:
    manager.on_leading(lease)
    plan = manager.completed.config.leader_migration if lease else None
    under_main_lease, under_migration_lease = migration_split(plan, new_controller_descriptors())
    descriptors = under_migration_lease if migrated else under_main_lease
    context = new_context(
        manager.completed,
        manager.transport,
        manager.clock,
        rng=manager.rng,
        trace=manager.trace,
        metrics=manager.metrics,
    )
    manager.contexts.append(context)
    await run(context, descriptors, manager.on_built)
    manager._started.set()
    try:
        await asyncio.Event().wait()  # until it is cancelled
    except asyncio.CancelledError:
        await shut_down(context)
        raise


# %% book/kubernetes/02_leader_election.ipynb#924d8c21
def migration_split(
    plan: LeaderMigration | None, descriptors: Descriptors
) -> tuple[Descriptors, Descriptors]:
    """Return the controllers under the main lease, and those under the migration lease.

    Controllers that the plan assigns to another component are omitted. The token controller
    always runs under the main lease.
    """
    if plan is None:
        return descriptors, {}
    owners = {leader.name: leader.component for leader in plan.controller_leaders}
    main, migrated = {}, {}
    for name, descriptor in descriptors.items():
        if descriptor.special_handling or name not in owners:
            main[name] = descriptor
        elif owners[name] in (NAME, "*"):
            migrated[name] = descriptor
    return main, migrated
