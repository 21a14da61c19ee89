# Generated from book/kubernetes/13_deployment_in_depth.ipynb by tools/tangle.py; edit it there.

"""The Deployment controller's feature gates, dependencies and per-sync state.

See: chapter *Deployment in depth*; upstream ``DeploymentController``.
"""

from dataclasses import dataclass

from kcm_lite.api.apps import Deployment, ReplicaSet
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import Object, object_key
from kcm_lite.client.clientset import Client
from kcm_lite.client.events import EventRecorder
from kcm_lite.client.informer import Cache
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.clock import Clock
from kcm_lite.reconcile.decisions import record_decision
from kcm_lite.trace import Trace


# %% book/kubernetes/13_deployment_in_depth.ipynb#227ff87f
@dataclass(slots=True)
class SyncState:
    """The objects that one sync works on.

    Attributes:
        d: The Deployment, with this sync's changes. It keeps the ``resourceVersion`` that was
            read, so a second write in the same sync fails with a conflict.
        sets: Its ReplicaSets, oldest first.
    """

    d: Deployment
    sets: list[ReplicaSet]


# %% book/kubernetes/13_deployment_in_depth.ipynb#b084fccf
@dataclass(frozen=True, slots=True)
class DeploymentGates:
    """Behavior that differs between Kubernetes releases. The defaults match v1.36.

    Attributes:
        terminating_replicas: The status counts terminating pods (the feature gate
            DeploymentReplicaSetTerminatingReplicas).
        scaled_from: Scaling events include the previous replica count.
        _previous_count_first: They say "from 1 to 3" instead of "to 3 from 1".
    """

    terminating_replicas: bool = True
    scaled_from: bool = True
    _previous_count_first: bool = True


TODAY = DeploymentGates()  # v1.36
RELEASE_1_22 = DeploymentGates(
    terminating_replicas=False, scaled_from=False, _previous_count_first=False
)

# %% book/kubernetes/13_deployment_in_depth.ipynb#532aa9e5
AGENT = "deployment-controller"


@dataclass(slots=True, eq=False)
class DeploymentController:
    """The controller's dependencies, passed to its functions as the first argument.

    Attributes:
        client: Used for writes, and for reads that must bypass the cache.
        recorder: Records events.
        deployments: The Deployment cache.
        sets: The ReplicaSet cache.
        pods: The pod cache. Only the Recreate strategy reads it.
        queue: The keys of Deployments that need a sync.
    """

    client: Client
    recorder: EventRecorder
    deployments: Cache[Deployment]
    sets: Cache[ReplicaSet]
    pods: Cache[Pod]
    queue: RateLimitingQueue[str]
    clock: Clock
    gates: DeploymentGates = TODAY
    trace: Trace | None = None


# %% book/kubernetes/13_deployment_in_depth.ipynb#95d338aa
def decide(dc: DeploymentController, d: Deployment, what: str, obj: Object, reason: str) -> None:
    """Record a decision about ``obj``, and its reason, in the trace."""
    record_decision(dc, AGENT, object_key(d), what, reason, f"{obj.KIND}/{object_key(obj)}")
