"""The namespace controller's state and feature gates."""

from __future__ import annotations

from dataclasses import dataclass, field

from kcm_lite.api.core import Namespace
from kcm_lite.api.kinds import Kinds
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import Cache
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.trace import Trace

AGENT = "namespace-controller"


@dataclass(frozen=True, slots=True)
class NamespaceGates:
    """The namespace controller's feature gates. The defaults match v1.36.

    Attributes:
        ordered_deletion: Delete all pods before any other objects (`OrderedNamespaceDeletion`).
    """

    ordered_deletion: bool = True


TODAY = NamespaceGates()
RELEASE_1_22 = NamespaceGates(ordered_deletion=False)


@dataclass(frozen=True, slots=True, eq=False)
class NamespaceController:
    """The controller's state, passed as the first argument to its functions."""

    client: Client
    namespaces: Cache[Namespace]
    queue: RateLimitingQueue[str]
    clock: Clock
    gates: NamespaceGates = TODAY
    trace: Trace | None = None
    kinds: Kinds = field(default_factory=Kinds)
