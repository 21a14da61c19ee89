"""The kinds that each controller manages."""

from __future__ import annotations

from kcm_lite.controllers.daemonset.types import AGENT as DAEMON_SET
from kcm_lite.controllers.deployment.types import AGENT as DEPLOYMENT
from kcm_lite.controllers.garbagecollector.attempts import NAME as COLLECTOR
from kcm_lite.controllers.job.types import AGENT as JOB
from kcm_lite.controllers.replicaset.types import REPLICA_SET
from kcm_lite.controllers.replication import REPLICATION_CONTROLLER
from kcm_lite.controllers.statefulset.types import AGENT as STATEFUL_SET
from kcm_lite.controllers.ttlafterfinished import AGENT as TTL

KIND_OF = {
    REPLICA_SET.agent: "ReplicaSet",
    REPLICATION_CONTROLLER.agent: "ReplicationController",
    DEPLOYMENT: "Deployment",
    JOB: "Job",
    STATEFUL_SET: "StatefulSet",
    DAEMON_SET: "DaemonSet",
}
"""Maps each controller's user agent to the kind whose dependents it may delete."""

CONTROLLERS = frozenset({*KIND_OF, COLLECTOR, TTL})
