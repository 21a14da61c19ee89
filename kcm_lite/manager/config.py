# Generated from book/kubernetes/03_options_in_depth.ipynb by tools/tangle.py; edit it there.

"""Config: the validated copy of the options that the manager runs with.

See: chapter *Options in depth*; upstream ``Config``, ``ApplyTo`` and ``Complete``.
"""

import copy
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Any

from kcm_lite.client.clientset import Client, RequestMetrics
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.leaderelection import check_durations
from kcm_lite.client.transport import Transport
from kcm_lite.clock import Clock
from kcm_lite.manager.checks import feature_gates, validate
from kcm_lite.manager.featuregates import FeatureGates
from kcm_lite.manager.files import (
    LeaderMigration,
    check_delegation,
    read_leader_migration,
    refuse,
    server_address,
)
from kcm_lite.manager.groups import (
    DelegatingAuthenticationOptions,
    DelegatingAuthorizationOptions,
    KubeControllerManagerConfiguration,
    KubeControllerManagerOptions,
    LeaderElectionConfiguration,
    MetricsOptions,
    SecureServingOptions,
)
from kcm_lite.manager.options import NAME
from kcm_lite.manager.pki import serving_certificate
from kcm_lite.manager.registry import known_names
from kcm_lite.manager.validation import Names


# %% book/kubernetes/03_options_in_depth.ipynb#da053f1b
def apply_to(
    options: KubeControllerManagerOptions,
    config: Config,
    names: Names,
    pair: tuple[bytes, bytes] | None,
) -> None:
    """Copy the option groups into the config, so that the two share no objects.

    ``pair`` is the HTTPS server's certificate and key, or None if that server is off.
    """
    for name in KubeControllerManagerConfiguration.parts():
        setattr(config.component, name, copy.deepcopy(getattr(options, name)))
    config.metrics = copy.deepcopy(options.metrics)
    config.controller_shutdown_timeout = options.controller_shutdown_timeout

    # Replace the aliases in --controllers.
    generic = config.component.generic
    generic.controllers = [names.canonical(entry) for entry in options.generic.controllers]

    # Leader migration has a configuration file of its own.
    migration = options.leader_migration
    generic.leader_migration_enabled = migration.enabled
    if migration.enabled:
        config.leader_migration = read_leader_migration(migration.controller_migration_config)

    # --service-cluster-ip-range can hold two ranges, one for each IP family.
    ipam = config.component.node_ipam_controller
    ipam.service_cidr, _, ipam.secondary_service_cidr = ipam.service_cidr.partition(",")

    # Only the HTTPS server has clients to authenticate and authorize.
    if pair is not None:
        config.secure_serving = SecureServingInfo(copy.deepcopy(options.secure_serving), *pair)
        config.authentication = copy.deepcopy(options.authentication)
        config.authorization = copy.deepcopy(options.authorization)


# %% book/kubernetes/03_options_in_depth.ipynb#3282890d
def new_config(
    options: KubeControllerManagerOptions,
    names: Names | None = None,
    *,
    now: datetime = datetime(2026, 1, 1, tzinfo=UTC),
) -> Config:
    """Validate the options and build a config from them, like upstream's ``Config()``.

    Args:
        options: The parsed options. Changing them later does not affect the config.
        names: The valid controller names; by default, all registered controllers.
        now: The time at which a generated certificate is issued.

    Raises:
        InvalidOptions: An option is invalid. Nothing has been started.
    """
    names = names or known_names()
    validate(options, names)
    serving = options.secure_serving
    connection = options.generic.client_connection
    certificate_and_key = None
    if serving.bind_port:  # port 0 turns the HTTPS server off
        certificate_and_key = serving_certificate(serving, now)
        check_delegation(options.authentication, options.authorization)
    client = ClientConfig(
        server_address(options.master, connection.kubeconfig),
        connection.qps,
        connection.burst,
        connection.content_type,
        connection.accept_content_types,
    )
    config = Config(client, feature_gates(options), KubeControllerManagerConfiguration())
    apply_to(options, config, names, certificate_and_key)
    check_election(config.component.generic.leader_election)
    return config


# %% book/kubernetes/03_options_in_depth.ipynb#448674d6
@dataclass(frozen=True)
class CompletedConfig:
    """A config that is ready to use. A manager can be started only from this type."""

    config: Config


def complete(config: Config) -> CompletedConfig:
    """Mark a config as ready to use; it must not be modified afterwards."""
    return CompletedConfig(config)


# %% book/kubernetes/03_options_in_depth.ipynb#d7a41c90
@dataclass(frozen=True)
class ClientConfig:
    """The settings for API clients.

    Attributes:
        host: The API server's address; empty for the in-process server.
        qps: Requests per second. Each client has its own token bucket.
        authority: The PEM bundle of CAs that verify the server; empty if unknown.
    """

    host: str
    qps: float
    burst: int
    content_type: str
    accept_content_types: str
    disable_compression: bool = True
    authority: bytes = b""

    def new_client(
        self,
        transport: Transport,
        clock: Clock,
        agent: str = NAME,
        metrics: RequestMetrics | None = None,
    ) -> Client:
        """Return a rate-limited client that sends its requests over ``transport``."""
        qps, burst = self.qps, self.burst
        return Client(transport, clock, agent=agent, qps=qps, burst=burst, metrics=metrics)

    def new_event_recorder(self, client: Client, clock: Clock) -> EventRecorder:
        """Return a recorder for the manager's own events."""
        return EventRecorder(client, clock, NAME)


# %% book/kubernetes/03_options_in_depth.ipynb#e29d7bba
@dataclass(frozen=True)
class SecureServingInfo:
    """The HTTPS server's settings, and its PEM-encoded certificate and key."""

    settings: SecureServingOptions
    certificate: bytes
    key: bytes = field(repr=False)


@dataclass
class Config:
    """Everything that a manager needs to run. It shares no objects with the options.

    If the secure port is 0, the serving, authentication and authorization fields are None.
    """

    client: ClientConfig
    feature_gates: FeatureGates
    component: KubeControllerManagerConfiguration
    metrics: MetricsOptions = field(default_factory=MetricsOptions)
    secure_serving: SecureServingInfo | None = None
    authentication: DelegatingAuthenticationOptions | None = None
    authorization: DelegatingAuthorizationOptions | None = None
    leader_migration: LeaderMigration | None = None
    controller_shutdown_timeout: float = 0.0
    _given_flags: dict[str, Any] = field(default_factory=dict)  # as set on the command line


# %% book/kubernetes/03_options_in_depth.ipynb#77d6287a
ELECTION_FLAGS = {
    "leaseDuration": "leader-elect-lease-duration",
    "renewDeadline": "leader-elect-renew-deadline",
    "retryPeriod": "leader-elect-retry-period",
}


def check_election(election: LeaderElectionConfiguration) -> None:
    """Reject durations that the leader elector would reject later.

    Raises:
        InvalidOptions: The durations violate lease > renew deadline > 1.2 * retry period > 0.
    """
    if not election.leader_elect:
        return
    try:
        check_durations(election.lease_duration, election.renew_deadline, election.retry_period)
    except ValueError as error:
        refuse(str(error), ELECTION_FLAGS[str(error).partition(" ")[0]])
