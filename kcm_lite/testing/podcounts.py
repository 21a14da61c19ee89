"""Count a workload's total and available pods over the course of a simulation."""

from __future__ import annotations

from typing import NamedTuple

from kcm_lite.sim.cluster import Cluster
from kcm_lite.testing._counts import counts_of


class Count(NamedTuple):
    """The pod counts from time ``t`` onward, excluding terminating pods."""

    t: float
    pods: int
    available: int


def pod_counts(cluster: Cluster, ref: str, namespace: str = "") -> list[Count]:
    """Return the pod counts over time for the workload ``kind/name``.

    The pods of its descendants count too, such as those of a CronJob's Jobs or of a custom
    resource's Deployment. So do the pods of an earlier object with the same name.

    A pod is available once it has been ready for ``minReadySeconds``.

    Raises:
        LookupError: The workload never existed.
        ValueError: ``ref`` is not in the form ``kind/name``, or its kind has no pods.
    """
    target = cluster.locate(ref, namespace)
    return [Count(*count) for count in counts_of(cluster, target)]
