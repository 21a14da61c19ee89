"""Compare a controller's expectations with the pods on the API server and in its cache."""

from __future__ import annotations

from collections.abc import Mapping

import pandas as pd
import plotly.graph_objects as go

from kcm_lite.api.apps import ReplicaSet
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import controller_of, object_key
from kcm_lite.trace import ApiWrite, Delivery, ExpectationChange, Trace
from kcm_lite.viz.plots import stepped

LINES = {
    "wanted": ("#8d99a8", 2, "dot", "desired"),
    "stored": ("#6aa5e3", 5, "solid", "on the API server"),
    "cached": ("#2f9e62", 2.5, "solid", "in the cache"),
    "adds": ("#d9822b", 2, "dash", "creations expected"),
    "dels": ("#9b6bd1", 2, "dash", "deletions expected"),
}
"""Each column's color, width, dash and label. Wide lines come first, so overlaps stay visible."""


def counters(trace: Trace, key: str) -> pd.DataFrame:
    """Return a ReplicaSet's pod counts and expectations, with one row per change.

    Args:
        trace: A detailed trace in which watch events populate a single pod cache.
        key: The ReplicaSet, as ``namespace/name``.

    Returns:
        The columns ``t`` (seconds), ``wanted`` (desired replicas), ``stored`` and ``cached``
        (non-terminating pods on the API server and in the cache), and ``adds`` and ``dels``
        (pending expectations).
    """
    now = dict.fromkeys(LINES, 0)
    rows = [{"t": 0.0, **now}]
    stored: set[str] = set()
    cached: set[str] = set()
    alive: dict[str, bool] = {}  # by resource version
    for record in trace.records:
        if isinstance(record, ApiWrite) and record.code < 300:
            obj = record.new or record.old
            if isinstance(obj, Pod) and _owner(obj) == key:
                active = record.new is not None and obj.metadata.deletion_timestamp is None
                alive[obj.metadata.resource_version] = active
                _set_membership(stored, object_key(obj), active)
            elif isinstance(obj, ReplicaSet) and object_key(obj) == key:
                replicas = obj.spec.replicas if record.new is not None else 0
                now["wanted"] = 1 if replicas is None else replicas
        elif isinstance(record, Delivery) and record.resource == "pods" and record.key:
            active = record.type != "DELETED" and alive.get(record.resource_version, False)
            _set_membership(cached, record.key, active)
        elif isinstance(record, ExpectationChange) and record.key == key:
            now["adds"], now["dels"] = max(record.add, 0), max(record.dele, 0)
        now["stored"], now["cached"] = len(stored), len(cached)
        if now != {name: rows[-1][name] for name in now}:
            rows.append({"t": record.t, **now})
    return pd.DataFrame(rows)


def _owner(pod: Pod) -> str:
    ref = controller_of(pod)
    return f"{pod.metadata.namespace}/{ref.name}" if ref is not None else ""


def _set_membership(pods: set[str], pod: str, active: bool) -> None:
    if active:
        pods.add(pod)
    else:
        pods.discard(pod)


def notes(runs: Mapping[str, Trace], key: str, end: float) -> go.Figure:
    """Plot a ReplicaSet's `counters` with one panel per run, omitting series that stay at 0.

    Args:
        runs: The traces, by panel title.
        key: The ReplicaSet, as ``namespace/name``.
        end: The end of the time axis, in seconds.
    """
    tables = [counters(trace, key).assign(workload=title) for title, trace in runs.items()]
    table = pd.concat(tables)
    table = table[table["t"] <= end]
    return stepped(table, {name: style for name, style in LINES.items() if table[name].any()}, end)
