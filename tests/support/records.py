"""A short trace with one record of each type."""

from kcm_lite.trace import (
    ApiWrite,
    Decision,
    Delivery,
    ExpectationChange,
    Note,
    QueueOp,
    Record,
    SyncEnd,
    SyncStart,
)

RECORDS: list[Record] = [
    Note(0.0, "scenario", "delete pod web-1"),
    ApiWrite(0.005, "user", "delete", "pods", "", "default", "web-1", 200),
    Delivery(0.007, "manager", "MODIFIED", "pods", "default/web-1", "7"),
    QueueOp(0.007, "replicaset", "add", "default/web"),
    QueueOp(0.007, "replicaset", "get", "default/web"),
    SyncStart(0.007, "replicaset-controller", 0, "default/web"),
    ExpectationChange(0.007, "replicaset-controller", "default/web", "expect", 1, 0),
    Decision(0.007, "replicaset-controller", "default/web", "batch", "default/web", "1 missing"),
    ApiWrite(0.012, "replicaset-controller", "create", "pods", "", "default", "web-", 403),
    SyncEnd(0.02, "replicaset-controller", 0, "default/web", "quota"),
]
