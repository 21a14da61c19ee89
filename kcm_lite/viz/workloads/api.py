"""`plot` and `to_pandas`, which import their libraries only when they are called."""

from __future__ import annotations

from collections.abc import Collection
from typing import TYPE_CHECKING, Any

from kcm_lite.api.core import Pod
from kcm_lite.api.meta import Object
from kcm_lite.eventloop import collecting_rarely
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.engine.lookup import is_custom, not_found
from kcm_lite.sim.input.check import nearest
from kcm_lite.sim.kubectl import Target
from kcm_lite.sim.manifests.workloadkinds import BATCH, WORKLOADS
from kcm_lite.sim.waiting.messages import notes
from kcm_lite.viz.workloads import output
from kcm_lite.viz.workloads.figures import attempts_figure, counts_figure

if TYPE_CHECKING:
    import pandas as pd
    import plotly.graph_objects as go


def plot(cluster: Cluster, ref: str, *, namespace: str = "") -> go.Figure:
    """Return a Plotly figure of a workload's history. Call its ``show`` or ``write_html``.

    A Job, a CronJob or a pod shows each attempt, and the backoff or other wait before it. Other
    workloads show their pod counts and container restarts, and a Deployment also its revisions and
    a rollout's limits. The subtitle has the cause of a stall or a failure, and what was assumed.

    Args:
        cluster: A `Cluster` or a `Sandbox` that has run.
        ref: ``kind/name``, such as ``job/report``. The workload may have been deleted.
        namespace: Defaults to the cluster's, or else to the only one that has this name.

    Raises:
        ImportError: The ``viz`` extra is missing. The message has the command that installs it.
        NotFound: The workload has never existed.
    """
    _check_cluster("plot", cluster)
    target, obj = _workload(cluster, ref, namespace, (*WORKLOADS, Pod))
    draw = attempts_figure if isinstance(obj, (*BATCH, Pod)) else counts_figure
    with collecting_rarely():
        return output.new_figure(draw(cluster, obj, notes(cluster, target, obj)))


def to_pandas(cluster: Cluster, what: str, *, namespace: str = "") -> pd.DataFrame:
    """Return a run's history as a DataFrame. Times are seconds since the cluster's start.

    ``what`` is one of these:

    - A workload, such as ``"deployment/web"``: a row for each change of its pod counts, with
      ``time``, ``desired``, ``existing``, ``ready`` and ``terminating``. Existing pods are neither
      terminating nor finished. Kinds with rolling updates add ``available``, ``min_available`` and
      ``max_pods``. A Job or a CronJob has ``time``, ``active``, ``ready``, ``terminating``,
      ``succeeded`` and ``failed``.
    - ``"pods"``: a row for every pod that has existed, with ``name``, ``namespace``, ``owner``,
      ``node``, ``phase``, ``restarts``, and the times ``created``, ``started``, ``ready``,
      ``finished`` and ``deleted``. A time is NaN if the pod has not reached it. A running pod that
      is deleted usually ends as Failed, unless the profile has ``"terminationExitCode": 0``.
      ``owner`` is the last owner that the pod had, even if that owner has since released it.
    - ``"events"``: a row for each time that an Event was recorded, with ``time``, ``namespace``,
      ``object``, ``type``, ``reason``, ``message`` and its ``count`` so far. An Event follows
      the change that it reports, so call ``run_for(1)`` after ``wait`` to get the last ones.
    - ``"writes"``: a row for each write request, with ``time``, ``agent``, ``verb``, ``resource``,
      ``subresource``, ``namespace``, ``name`` and ``code``.

    A workload is found as in `plot`. The other tables cover all namespaces, unless you name one.

    Raises:
        ImportError: The ``viz`` extra is missing. The message has the command that installs it.
        NotFound: The workload has never existed.
    """
    _check_cluster("to_pandas", cluster)
    output.require("to_pandas", "pandas")
    from kcm_lite.viz.workloads.tables import TABLES, counts_table

    if not isinstance(what, str) or "/" in what:
        with collecting_rarely():
            return counts_table(cluster, _workload(cluster, what, namespace, WORKLOADS)[1])
    if what not in TABLES:
        raise ValueError(
            f'unknown table "{what}"{nearest(what, TABLES)}; '
            f'use {", ".join(TABLES)} or a workload, such as "deployment/web"'
        )
    with collecting_rarely():
        table = TABLES[what](cluster.trace)
    return table[table["namespace"] == namespace].reset_index(drop=True) if namespace else table


def _check_cluster(function: str, cluster: object) -> None:
    if not isinstance(cluster, Cluster):
        got = type(cluster).__name__
        raise TypeError(
            f"the first argument of {function} must be a Cluster or a Sandbox, not {got}"
        )


def _workload(
    cluster: Cluster, ref: str, namespace: str, allowed: Collection[type[Object]]
) -> tuple[Target, Any]:
    target, obj = cluster.look_up(ref, namespace)
    if target[0].type not in allowed:
        kinds = ", ".join(kind.KIND for kind in allowed)
        if is_custom(target[0]):
            raise ValueError(f"{ref} has a custom kind; name one of these built-in kinds: {kinds}")
        raise ValueError(f"{ref} is not a workload; name one of these kinds: {kinds}")
    if obj is None:
        raise not_found(cluster, target)
    return target, obj
