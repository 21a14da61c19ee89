"""A context for building one controller without a controller manager."""

import random
from dataclasses import dataclass
from typing import Any

from kcm_lite.api.kinds.lookup import Kinds
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import SharedInformerFactory
from kcm_lite.clock import Clock
from kcm_lite.reconcile.loop import ControllerContext
from kcm_lite.trace import Trace


@dataclass(frozen=True, slots=True)
class _OwnGates:
    gates: object

    def of[T](self, switches: type[T], /) -> T:
        return self.gates if isinstance(self.gates, switches) else switches()


def standalone_context(
    client: Client,
    informers: SharedInformerFactory,
    clock: Clock,
    *,
    gates: object = None,
    trace: Trace | None = None,
    kinds: Kinds | None = None,
    **fields: Any,
) -> ControllerContext:
    """Return a context with one client, one controller's feature gates, and any other fields."""
    return ControllerContext(
        clock=clock,
        trace=trace,
        client_for=lambda agent: client,
        informers=informers,
        gates=_OwnGates(gates),
        rng=random.Random(0),
        kinds=kinds or Kinds(),
        **fields,
    )
