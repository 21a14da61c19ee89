# Generated from book/kubernetes/09_replicaset_in_depth.ipynb by tools/tangle.py; edit it there.

"""The ReplicationController controller, which reuses the ReplicaSet controller's code.

See: chapter *ReplicaSet in depth*; upstream ``pkg/controller/replication``.
"""

from kcm_lite.api.core import ReplicationController
from kcm_lite.api.selectors import NOTHING, selector_from_set
from kcm_lite.controllers.replicaset import sync as replicaset
from kcm_lite.controllers.replicaset.types import WorkloadKind
from kcm_lite.reconcile.loop import ControllerContext, Run

# %% book/kubernetes/09_replicaset_in_depth.ipynb#0bdbecd9
REPLICATION_CONTROLLER = WorkloadKind(
    type=ReplicationController,
    agent="replication-controller",
    queue="replicationmanager",
    selector=lambda rc: selector_from_set(rc.spec.selector) if rc.spec.selector else NOTHING,
    terminating_replicas=False,
    consistency=False,
)


# %% book/kubernetes/09_replicaset_in_depth.ipynb#5e343009
def build(context: ControllerContext) -> Run:
    """Build the controller for ReplicationControllers."""
    return replicaset.build(context, REPLICATION_CONTROLLER, "concurrent_rc_syncs")
