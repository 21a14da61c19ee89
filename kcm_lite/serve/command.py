"""The ``kcm-lite serve`` command: start a cluster and its HTTP API, and write a kubeconfig."""

import asyncio
import shlex
from collections.abc import Callable, Mapping, Sequence
from contextlib import AsyncExitStack
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from secrets import token_urlsafe

from kcm_lite.api.coordination import Lease, LeaseSpec
from kcm_lite.api.meta import ObjectMeta
from kcm_lite.api.services import Service, ServicePort, ServiceSpec
from kcm_lite.apiserver.auth.bootstrap import create_default_roles
from kcm_lite.apiserver.auth.tokens import sign
from kcm_lite.apiserver.plugins.chain import enable
from kcm_lite.apiserver.plugins.podreferences import RUNTIME_CLASS, SERVICE_ACCOUNT
from kcm_lite.apiserver.plugins.podsecurity import POD_SECURITY
from kcm_lite.apiserver.plugins.servicenetwork import create_service_network
from kcm_lite.manager.heap import collect
from kcm_lite.manager.process import ProcessRunner, interruptible, raise_connection_limits
from kcm_lite.reconcile.loop import Sign
from kcm_lite.serve.cluster.assumed import log_assumed_successes
from kcm_lite.serve.cluster.generatedsecrets import excuse_generated_secrets
from kcm_lite.serve.cluster.live import GuardedLive
from kcm_lite.serve.cluster.loadbalancers import assign_load_balancers
from kcm_lite.serve.cluster.nodeaddresses import NodeAddresses
from kcm_lite.serve.cluster.nodeleases import restore_node_leases
from kcm_lite.serve.cluster.notices import SkippedChecks
from kcm_lite.serve.cluster.retention import Compactor, expire_events
from kcm_lite.serve.cluster.served import ServedCluster
from kcm_lite.serve.http.handler import HOST as HOST
from kcm_lite.serve.http.handler import ApiHandler, certificate, listening
from kcm_lite.serve.kubeconfig import check_path, kubeconfig, temporary_path, write_private
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.engine.fieldowners import FIELD_OWNERS
from kcm_lite.sim.scenario.parse import Scenario
from kcm_lite.sim.scenario.run import populate
from kcm_lite.sim.scenario.steps import attempt

_MAX_TRACE_RECORDS = 100_000
"""The number of trace records to keep. Without a limit, the trace would grow indefinitely."""

MANAGER = "kube-controller-manager"
LEASE_SECONDS = 2**31 - 1


@dataclass(frozen=True)
class Settings:
    """The server's settings.

    Attributes:
        port: The port to listen on, or 0 for any free port.
        speed: Simulated seconds per real second, or 0 to run as fast as clients can keep up.
        kubeconfig: Where to write the kubeconfig. If None, a temporary file is used and removed on
            exit.
        controllers: The names of the controllers to run, or None for all controllers.
        disabled: The components to turn off, as ``--disable`` names them.
        skipped_checks: ``warn`` or ``error``: how to respond to a request that a webhook, an
            admission policy or another check that kcm-lite does not run would apply to.
    """

    port: int = 0
    speed: float = 1.0
    kubeconfig: Path | None = None
    controllers: Sequence[str] | None = None
    disabled: Sequence[str] = ()
    skipped_checks: str = "warn"
    _webhook_services: Mapping[str, int] = field(default_factory=dict)  # ports by namespace/name


def begin(
    scenario: Scenario,
    controllers: Sequence[str] | None = None,
    *,
    root_ca: bytes = b"",
    disabled: Sequence[str] = (),
    _token_signer: Sign | None = None,
    _skipped: SkippedChecks | None = None,
) -> Cluster:
    """Create a scenario's cluster, starting at the current time, and schedule its actions."""
    now = datetime.now(UTC).replace(microsecond=0)
    cluster = ServedCluster(
        scenario,
        disabled,
        start=now,
        controllers=controllers,
        root_ca=root_ca,
        _token_signer=_token_signer,
    )
    if _skipped is not None:
        _skipped.observe(cluster.server)
        excuse_generated_secrets(cluster, _skipped.log.add)
    log_assumed_successes(cluster)
    create_default_roles(cluster.server, cluster.api.release)
    enable(cluster.server.registry, POD_SECURITY)
    populate(cluster, scenario)
    cluster.priority_classes.require()
    enable(cluster.server.registry, RUNTIME_CLASS, FIELD_OWNERS)
    if "serviceaccount-admission" not in disabled:
        enable(cluster.server.registry, SERVICE_ACCOUNT)
    if "default/kubernetes" not in cluster.server.store.tables[Service].objects:
        cluster.put(_kubernetes_service())
    create_service_network(cluster.server)
    if "loadbalancer" not in disabled:
        assign_load_balancers(cluster.server, cluster.clock)
    if controllers is None or controllers:
        cluster.put(_manager_lease(now))
    if cluster.kubelets.enabled:
        NodeAddresses(cluster.server, cluster.clock, cluster.kubelets.host_ips).begin()
        restore_node_leases(cluster)
    cluster.kubelets.events.begin()
    expire_events(cluster.server, cluster.clock)
    for step in scenario.actions:
        cluster.clock.call_at(step.at, attempt, cluster, step)
    return cluster


def _kubernetes_service() -> Service:
    """Return the ``kubernetes`` Service that every API server creates for itself."""
    port = ServicePort(name="https", port=443, protocol="TCP", target_port=6443)
    labels = {"component": "apiserver", "provider": "kubernetes"}
    return Service(
        metadata=ObjectMeta(namespace="default", name="kubernetes", labels=labels),
        spec=ServiceSpec(cluster_ip="10.96.0.1", ports=(port,)),
    )


def _manager_lease(now: datetime) -> Lease:
    """Return the built-in controller manager's Lease, which keeps other managers from starting.

    There is no election, so the Lease lasts for years instead of being renewed every two seconds.
    """
    spec = LeaseSpec(
        holder_identity="kcm-lite-serve",
        lease_duration_seconds=LEASE_SECONDS,
        acquire_time=now,
        renew_time=now,
        lease_transitions=0,
    )
    return Lease(metadata=ObjectMeta(namespace="kube-system", name=MANAGER), spec=spec)


async def run(scenario: Scenario, settings: Settings, say: Callable[[str], None]) -> None:
    """Serve a cluster until SIGINT or SIGTERM.

    Raises:
        OSError: The port is taken, or the kubeconfig cannot be written without losing data.
    """
    raise_connection_limits()
    _, root_ca = certificate()
    token, reject = token_urlsafe(), settings.skipped_checks == "error"
    skipped = SkippedChecks(reject=reject, services=settings._webhook_services)
    with interruptible():  # a large scenario is slow to load
        cluster = begin(
            scenario,
            settings.controllers,
            root_ca=root_ca,
            disabled=settings.disabled,
            _token_signer=partial(sign, token),
            _skipped=skipped,
        )
    async with AsyncExitStack() as cleanup:
        process = cleanup.enter_context(ProcessRunner())
        cleanup.callback(asyncio.create_task(collect()).cancel)
        cleanup.callback(cluster.close)
        live = GuardedLive(cluster, settings.speed, skipped)
        cleanup.push_async_callback(live.runner.close)
        handler = ApiHandler(live, token, cluster=cluster)
        url = await cleanup.enter_async_context(listening(handler, settings.port, grace_period=1.0))
        path = settings.kubeconfig or cleanup.enter_context(temporary_path(say))
        check_path(path)
        with interruptible():  # a named pipe blocks until it has a reader
            write_private(path, kubeconfig(url, root_ca, token, cluster.namespace))
        say(f"Serving a simulated cluster on {url}; stop it with Ctrl-C.")
        say(f"export KUBECONFIG={shlex.quote(str(path))}")
        compactor = Compactor(cluster, _MAX_TRACE_RECORDS)
        cleanup.callback(asyncio.create_task(compactor.run()).cancel)
        cleanup.callback(asyncio.create_task(live.snapshots.run()).cancel)
        simulation = asyncio.create_task(live.run())
        simulation.add_done_callback(lambda _: process.stop())
        cleanup.callback(simulation.cancel)
        await process.wait()
        if live.crashed is not None:
            raise live.crashed
