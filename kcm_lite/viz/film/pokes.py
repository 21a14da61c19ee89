"""The landing page's scenarios: a Deployment with six pods, and what a visitor can do to it."""

from collections.abc import Callable
from typing import Any, NamedTuple

from kcm_lite.api.core import Pod
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.faults.types import CrashManager, NodeDeath
from kcm_lite.viz.film.beats import Beat, Run, put
from kcm_lite.viz.film.cluster import drafts_of
from kcm_lite.viz.film.narration import Narration, narrate

DEADLINE = 30
SHOP = f"""
apiVersion: apps/v1
kind: Deployment
metadata: {{name: shop}}
spec:
  replicas: 6
  progressDeadlineSeconds: {DEADLINE}
  selector: {{matchLabels: {{app: shop}}}}
  template:
    metadata: {{labels: {{app: shop}}}}
    spec: {{containers: [{{name: shop, image: "shop:v1"}}]}}
"""
PROFILE = {"overrides": [{"match": {"image": "shop:bad"}, "neverStart": True}]}
SETTLED = 20.0  # by then all six pods are ready and the cluster is idle


class Poke(NamedTuple):
    """An action that a visitor can trigger.

    Attributes:
        id: The action's identifier in URLs.
        title: The button label.
        command: The equivalent shell command.
        first: The opening narration.
        last: The closing narration, which states the lesson.
        act: Performs the action on a cluster.
        seconds: How long to simulate after the action.
    """

    id: str
    title: str
    command: str
    first: str
    last: str
    act: Callable[[Cluster], Any]
    seconds: float = 10.0


def _delete(cluster: Cluster) -> None:
    cluster.delete(f"pod/{cluster.objects(Pod)[0].metadata.name}")


def _set_image(tag: str) -> Callable[[Cluster], Any]:
    return lambda cluster: cluster.set_image("deploy/shop", {"shop": f"shop:{tag}"})


def _crash(cluster: Cluster) -> None:
    cluster.inject(CrashManager(at=cluster.now + 1.5, restart_after=3.0))
    _set_image("v2")(cluster)


POKES = (
    Poke(
        "delete",
        "Delete a pod",
        "kubectl delete pod shop-...",
        "You delete a pod. It starts terminating.",
        "Six pods are ready again. The controller restored the desired state on its own.",
        _delete,
    ),
    Poke(
        "rollout",
        "New image",
        "kubectl set image deploy/shop shop=shop:v2",
        "You set a new image. This changes only the Deployment's pod template.",
        "The rolling update is complete. Every pod runs v2, and there was no downtime.",
        _set_image("v2"),
    ),
    Poke(
        "broken",
        "Broken image",
        "kubectl set image deploy/shop shop=shop:bad",
        "You set an image that cannot start.",
        "The rollout is stuck. Five v1 pods keep serving until you roll back or fix the image.",
        _set_image("bad"),
        40.0,
    ),
    Poke(
        "scale",
        "Scale to 12",
        "kubectl scale deploy/shop --replicas=12",
        "You scale the Deployment to 12 replicas.",
        "All 12 pods are ready. Slow start created the new ones in batches of increasing size.",
        lambda cluster: cluster.scale("deploy/shop", 12),
    ),
    Poke(
        "node",
        "Kill a node",
        "# node-1 loses power",
        "",
        "Six pods are ready. Evicted pods stay terminating until node-1 recovers or is deleted.",
        lambda cluster: cluster.inject(NodeDeath(node=1)),
        400.0,
    ),
    Poke(
        "crash",
        "Crash the manager",
        "kubectl set image deploy/shop shop=shop:v2",
        "You set a new image. The controller manager will crash during the rollout.",
        "The rollout completes despite the crash, because its state is stored in the API server.",
        _crash,
        20.0,
    ),
)


def record(poke: Poke, seed: int = 4) -> Run:
    """Record an action on a new cluster. The same seed produces the same animation."""
    cluster = Cluster(nodes=3, seed=seed, profile=PROFILE)
    cluster.apply(SHOP)
    cluster.run_for(SETTLED)
    start = cluster.now
    poke.act(cluster)
    cluster.run_for(poke.seconds)
    cluster.close()
    picture, drafts = drafts_of(cluster.trace, start)
    picture.append(put("user", "command", poke.command, "command"))
    label = " ".join(poke.command.split()[1:3]).removesuffix(" deploy/shop")
    beats = narrate(drafts, Narration(label, poke.first))
    beats.append(Beat(beats[-1].t, 5.0, poke.last))
    return Run(poke.id, poke.title, picture, beats)
