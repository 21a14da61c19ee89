"""Controller registration, and the context from which controllers are built.

Startup has two phases. A controller is built first, so that it can request its informers, and it
runs after the informers have started. `register_controller` makes a controller available to
``--controllers``, clusters and scenarios. See: upstream ``cmd/kube-controller-manager/app``
(ControllerContext, ControllerDescriptor).
"""

from __future__ import annotations

import random
import re
from collections.abc import Callable, Coroutine, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Protocol, TypedDict, TypeVar

from kcm_lite.api.kinds import Kinds
from kcm_lite.api.meta import Object
from kcm_lite.api.scheme import BY_TYPE
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import SharedInformerFactory
from kcm_lite.client.metrics import Registry
from kcm_lite.client.resourcemetrics import NO_METRICS, MetricsClient
from kcm_lite.clock import Clock
from kcm_lite.trace import Trace

T = TypeVar("T")

Run = Callable[[], Coroutine[Any, Any, None]]
"""Starts a controller's workers once its caches have synced."""


@dataclass(frozen=True, slots=True)
class Idle:
    """Returned by a build function when its controller has nothing to do and should not start.

    Attributes:
        reason: The reason shown in the controller manager's list of skipped controllers.
    """

    reason: str

    async def __call__(self) -> None:
        """Do nothing."""


Sign = Callable[[Mapping[str, str]], str]
"""Creates a signed JSON Web Token from a set of claims."""

DebugHandler = Callable[[str, Mapping[str, Sequence[str]]], tuple[str, str] | None]
"""Maps a path and query to a content type and body, or to None for an unknown path."""


class Switches(Protocol):
    """The feature gates that determine which Kubernetes version the controllers emulate."""

    def of(self, switches: type[T], /) -> T:
        """Return the feature gates of the given type. The defaults match v1.36."""


@dataclass(frozen=True, slots=True)
class MetricsGates:
    """Version differences in the metrics of all controllers. The defaults match v1.36.

    Attributes:
        limiter: The name suffix of each controller's rate limiter gauge, or empty for no gauge. The
            gauge was removed in v1.26 because it was never set.
    """

    limiter: str = ""


METRICS_TODAY = MetricsGates()


@dataclass(frozen=True, slots=True)
class ControllerContext:
    """The dependencies passed to a controller's build function.

    Attributes:
        clock: The real or virtual clock.
        trace: The trace in which the controller records its actions.
        client_for: Creates a client with the given user agent and its own rate limiter.
        informers: The shared informer factory.
        gates: The feature gates.
        rng: The random number generator for jitter.
        settings: Flag values by name. Empty if there was no command line.
        metrics: The metrics registry, or None to disable metrics.
        debug_handlers: Debug handlers by controller name. A controller can add its own.
        resource_metrics: The client for pod usage metrics.
        kinds: The kinds that the cluster serves.
        root_ca: Returns the API server's PEM-encoded CA bundle, which may be empty.
        token_signer: Loads the service account private key and returns a signing function, or None
            if there is no key.
    """

    clock: Clock
    trace: Trace | None
    client_for: Callable[[str], Client]
    informers: SharedInformerFactory
    gates: Switches
    rng: random.Random
    settings: Mapping[str, Any] = field(default_factory=dict)
    metrics: Registry | None = None
    debug_handlers: dict[str, DebugHandler] = field(default_factory=dict)
    resource_metrics: MetricsClient = NO_METRICS
    kinds: Kinds = field(default_factory=Kinds)
    root_ca: Callable[[], bytes] = bytes
    token_signer: Callable[[], Sign | None] = lambda: None

    def setting(self, flag: str, default: T) -> T:
        """Return a flag's value, or ``default`` if the flag is not in ``settings``."""
        value: T = self.settings.get(flag, default)
        return value


def new_client(context: ControllerContext, agent: str) -> Client:
    """Return a controller's client. For v1.22, also add a rate limiter gauge that stays at 0."""
    client, ending = context.client_for(agent), context.gates.of(MetricsGates).limiter
    if context.metrics is not None and ending and client.qps > 0:
        owner = agent.replace("-", "_")
        text = f"A metric measuring the saturation of the rate limiter for {owner}"
        context.metrics.gauge(f"{owner}_{ending}", text).with_labels()
    return client


class Told(TypedDict):
    """The ``trace`` and ``metrics`` keyword arguments of a controller's constructor."""

    trace: Trace | None
    metrics: Registry | None


def told(context: ControllerContext) -> Told:
    """Return the context's trace and metrics registry as keyword arguments."""
    return {"trace": context.trace, "metrics": context.metrics}


# ---- registration

Build = Callable[[ControllerContext], Run]


@dataclass(frozen=True, slots=True)
class Controller:
    """A controller's registration data. See `register_controller` for the fields."""

    name: str
    agent: str
    kind: type[Object] | None = None
    queue: str = ""
    flags: tuple[str, ...] = ()


REGISTERED: dict[str, Controller] = {}
"""The controllers by name, in registration order."""

CONTROLLERS: dict[str, Build] = {}
"""The build function of each controller, by the name used in ``--controllers``."""

_NAME = re.compile(r"[a-z][-a-z0-9]*")


def register_controller(
    name: str,
    build: Build,
    *,
    agent: str = "",
    kind: type[Object] | None = None,
    queue: str = "",
    flags: Iterable[str] = (),
) -> None:
    """Register a controller, so that every cluster or manager started afterwards runs it.

    Args:
        name: The name for ``--controllers``, where the ``-controller`` suffix is optional.
        build: Builds the controller and returns a function that starts it. It must request its
            informers but not start anything. If the controller has nothing to do, it should request
            no informers and return `Idle`.
        agent: The controller's user agent and its name in traces. Defaults to ``name``.
        kind: The kind that the controller reconciles.
        queue: The name of its work queue, which ``explain`` uses to account for delays.
        flags: The command-line flags that affect the controller. Scenarios can also set them.

    Raises:
        ValueError: The name is invalid or already in use, or the kind is not registered.
    """
    if not _NAME.fullmatch(name):
        raise ValueError(f'controller "{name}": use a lowercase name, such as "backup-controller"')
    for taken in CONTROLLERS:
        if short_name(taken) == short_name(name):
            remedy = f'call unregister_controller("{taken}") first'
            raise ValueError(f'controller "{name}": {taken} is already registered; {remedy}')
    if kind is not None and kind not in BY_TYPE:
        remedy = "call kcm_lite.api.scheme.register first"
        raise ValueError(f'controller "{name}": {kind.__name__} is not registered; {remedy}')
    REGISTERED[name] = Controller(name, agent or name, kind, queue, tuple(flags))
    CONTROLLERS[name] = build


def unregister_controller(name: str) -> None:
    """Unregister a controller. Running instances are not affected.

    Raises:
        ValueError: No controller has that name.
    """
    if name not in REGISTERED:
        raise ValueError(f'controller "{name}" is not registered')
    del REGISTERED[name], CONTROLLERS[name]


def short_name(name: str) -> str:
    """Return a controller's name without the ``-controller`` suffix, such as ``replicaset``."""
    return name.removesuffix("-controller")


def agent_of(name: str) -> str:
    """Return a controller's user agent."""
    found = REGISTERED.get(name)
    return name if found is None else found.agent
