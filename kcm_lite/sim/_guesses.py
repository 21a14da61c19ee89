"""The methods that users expect a cluster to have, and what to call instead."""

_NO_CONTAINERS = "there is no such call, because pods run no containers; try cluster.explain(ref)"
_ROLLOUT = ("history", "pause", "restart", "resume", "status", "undo")

REMEDIES = {
    "plot": "use kcm_lite.plot(cluster, ref)",
    "events": 'use cluster.get("events") or kcm_lite.to_pandas(cluster, "events")',
    "describe": "use cluster.explain(ref), or cluster.read(ref) for the object",
    "drain": "there is no such call; use the drain action of a scenario file",
    "cordon": 'use cluster.patch("node/NAME", {"spec": {"unschedulable": True}})',
    "uncordon": 'use cluster.patch("node/NAME", {"spec": {"unschedulable": False}})',
    "rollback": "use cluster.rollout.undo(ref)",
    "logs": _NO_CONTAINERS,
    "exec": _NO_CONTAINERS,
    **dict.fromkeys(("to_pandas", "to_dataframe"), "use kcm_lite.to_pandas(cluster, ref)"),
    **dict.fromkeys(("list", "pods", "get_pods"), 'use cluster.read_all(kind), as with "pods"'),
    **dict.fromkeys(("wait_for", "wait_until"), "use cluster.wait(ref, condition)"),
    **dict.fromkeys(
        ("run", "advance", "sleep", "step"), "use cluster.run_for(seconds) or cluster.wait(ref)"
    ),
    **{
        prefix + verb: f"use cluster.rollout.{verb}(ref)"
        for verb in _ROLLOUT
        for prefix in ("", "rollout_")
    },
}
