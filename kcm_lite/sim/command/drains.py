"""Report whether each node drain completed, and what blocked it if not."""

from __future__ import annotations

from typing import Any

from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.command.holdups import MOST_PODS, Scene, described, plural
from kcm_lite.sim.input.durations import stamp
from kcm_lite.sim.scenario.drain import Drain, drains, is_drained


def drain_reports(cluster: Cluster) -> list[dict[str, Any]]:
    """Return the outcome of each drain as JSON-compatible data."""
    return [
        {
            "node": drain.node,
            "drained": drain.ended is not None and not drain.failed,
            "seconds": round(
                (cluster.now if drain.ended is None else drain.ended) - drain.began, 3
            ),
            "heldUpBy": _held_up_by(cluster, drain),
        }
        for drain in drains(cluster.trace)
    ]


def drain_lines(cluster: Cluster) -> list[str]:
    """Return the outcome of each drain as lines of text."""
    out = []
    for drain, report in zip(drains(cluster.trace), drain_reports(cluster), strict=True):
        span = f"{report['seconds']:.1f} s"
        if report["drained"]:
            out.append(f"{drain.node} was drained in {span}, at {stamp(drain.ended or 0.0)}")
            continue
        why = report["heldUpBy"]
        out.append(f"{drain.node} is not drained after {span}" + (f": {why[0]}" if why else ""))
        out += [f"  held up by: {text}" for text in why[1:]]
    return out


def _held_up_by(cluster: Cluster, drain: Drain) -> list[str]:
    """Explain why pods remain on a node, listing rejected evictions first."""
    if drain.ended is not None and not drain.failed:
        return []
    every = [s.pod for s in cluster.kubelets.pods.values() if is_drained(s.pod, drain.node)]
    refused: dict[str, list[str]] = {}
    others = []
    for pod in every:
        why = drain.refused.get(pod.metadata.name)
        if why is None or pod.metadata.deletion_timestamp is not None:
            others.append(pod)
        else:
            refused.setdefault(why, []).append(pod.metadata.name)
    out = []
    for why, names in refused.items():
        more = ", ..." if len(names) > MOST_PODS else ""
        which = ", ".join(names[:MOST_PODS]) + more
        out.append(f"{len(names)} {plural(len(names))} not evicted ({which}): {why}")
    return out + described(Scene(cluster), others)
