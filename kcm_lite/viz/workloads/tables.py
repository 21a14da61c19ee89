"""The DataFrames of `to_pandas`."""

from typing import Any

import pandas as pd

from kcm_lite.api.core import Event, Pod
from kcm_lite.api.meta import Object, controller_of
from kcm_lite.api.objects.conditions import is_ready
from kcm_lite.reconcile.podutil import is_pod_terminal
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.diagnosis.containers import statuses_of
from kcm_lite.sim.report.history import accepted_writes
from kcm_lite.trace import Trace
from kcm_lite.viz import frames
from kcm_lite.viz.workloads.attempts import has_started
from kcm_lite.viz.workloads.counts import Counts


def counts_table(cluster: Cluster, workload: Object) -> pd.DataFrame:
    """Return a row for each change of a workload's counts."""
    table = pd.DataFrame(Counts(cluster, workload).columns).sort_index().ffill().astype(int)
    return table[table.diff().ne(0).any(axis=1)].reset_index(names="time")


def _pods(trace: Trace) -> pd.DataFrame:
    times = ("created", "started", "ready", "finished", "deleted")
    rows: dict[str, dict[str, Any]] = {}
    for write, pod in accepted_writes(trace, resource="pods"):
        assert isinstance(pod, Pod)
        meta = pod.metadata
        row = rows.setdefault(
            meta.uid, {"name": meta.name, "namespace": meta.namespace, "owner": ""}
        )
        if owner := controller_of(pod):
            row["owner"] = f"{owner.kind}/{owner.name}"
        restarts = sum(status.restart_count for status in statuses_of(pod))
        row.update(node=pod.spec.node_name, phase=pod.status.phase, restarts=restarts)
        is_gone = write.new is None
        reached = (True, has_started(pod), is_ready(pod), is_pod_terminal(pod) or is_gone, is_gone)
        for column, is_reached in zip(times, reached, strict=True):
            if is_reached:
                row.setdefault(column, write.t)
    columns = ["name", "namespace", "owner", "node", "phase", "restarts", *times]
    table = pd.DataFrame(list(rows.values()), columns=columns)
    return table.astype({"restarts": int, **dict.fromkeys(times, float)})


def _events(trace: Trace) -> pd.DataFrame:
    rows = []
    for write, event in accepted_writes(trace):
        if isinstance(event, Event) and write.new is not None:
            subject = f"{event.involved_object.kind}/{event.involved_object.name}"
            details = event.type, event.reason, event.message, event.count or 1
            rows.append((write.t, write.namespace, subject, *details))
    columns = ["time", "namespace", "object", "type", "reason", "message", "count"]
    return pd.DataFrame(rows, columns=columns).astype({"time": float, "count": int})


def _writes(trace: Trace) -> pd.DataFrame:
    return frames.writes(trace).rename(columns={"t": "time"})


TABLES = {"pods": _pods, "events": _events, "writes": _writes}
