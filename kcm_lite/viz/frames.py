"""Convert a trace to pandas data frames. Times are seconds since the start of the run."""

from typing import Any

import pandas as pd

from kcm_lite.trace import Decision, SyncEnd, SyncStart, Trace
from kcm_lite.viz import rows
from kcm_lite.viz.rows import Rows


def _frame(table: Rows) -> pd.DataFrame:
    return pd.DataFrame(table.values, columns=list(table.columns))


def writes(trace: Trace) -> pd.DataFrame:
    """Return every write request, with its client, verb, object and response code."""
    return _frame(rows.writes(trace))


def queues(trace: Trace) -> pd.DataFrame:
    """Return every work queue operation, with the resulting queue depth."""
    table = _frame(rows.queues(trace))
    return table.assign(key=[str(key) for key in table["key"]])


def decisions(trace: Trace) -> pd.DataFrame:
    """Return every controller decision, with its reason."""
    columns = ["t", "controller", "key", "what", "subject", "reason"]
    return _frame(rows.records(trace, Decision, columns))


def syncs(trace: Trace) -> pd.DataFrame:
    """Return every finished sync, with its worker, key, start time, end time and error."""
    columns = ["controller", "worker", "key", "start", "end", "error"]
    open_syncs: dict[tuple[str, int], float] = {}
    found: list[list[Any]] = []
    for record in trace.records:
        if isinstance(record, SyncStart):
            open_syncs[record.controller, record.worker] = record.t
        elif isinstance(record, SyncEnd):
            start = open_syncs.pop((record.controller, record.worker))
            who = [record.controller, record.worker, str(record.key)]
            found.append([*who, start, record.t, record.error])
    return pd.DataFrame(found, columns=columns)


def replicas(trace: Trace) -> pd.DataFrame:
    """Return each workload's replica counts, with one row per change.

    The counts are null after the workload is deleted.
    """
    return _frame(rows.replicas(trace))


def jobs(trace: Trace) -> pd.DataFrame:
    """Return each Job's pod counts, with one row per change.

    The counts are null after the Job is deleted.
    """
    return _frame(rows.jobs(trace))


def rollouts(trace: Trace, *, end: float) -> pd.DataFrame:
    """Return each Deployment's pod counts over time, with the limits of its strategy.

    The columns are those of `kcm_lite.sim.report.deployments.Point`, and ``workload``.
    """
    return _frame(rows.rollouts(trace, end=end))


def pod_states(trace: Trace, *, end: float) -> pd.DataFrame:
    """Return the intervals that each pod spent in each of the `rows.STATES`.

    Args:
        trace: The trace of the run.
        end: The end time for intervals that are still open, in seconds.
    """
    return _frame(rows.pod_states(trace, end=end))
