"""Animations to show in a notebook.

>>> from kcm_lite.sim.cluster import Cluster
>>> from kcm_lite.viz.film.pokes import SHOP
>>> cluster = Cluster(nodes=3)
>>> _ = cluster.apply(SHOP)
>>> cluster.run_for(10)
>>> whole_cluster(cluster.trace, title="A new shop")
Film of A new shop: 8 steps
"""

from kcm_lite.trace import QueueOp, Trace
from kcm_lite.util.values import plain_arguments
from kcm_lite.viz.film.beats import Run
from kcm_lite.viz.film.cluster import drafts_of
from kcm_lite.viz.film.narration import Narration, narrate
from kcm_lite.viz.film.page import Film
from kcm_lite.viz.film.pokes import POKES, record
from kcm_lite.viz.film.queue import beats_of

CLUSTER = "Animation of a cluster: your command, the API server, controllers, nodes and pods"


def first_screen() -> Film:
    """Return the landing page's animation: six actions, and how the cluster responds to each."""
    invite = "Six pods are ready on three nodes. Choose an action above."
    return Film([record(p) for p in POKES], "cluster", CLUSTER, invite=invite, linked=True)


@plain_arguments
def whole_cluster(
    trace: Trace,
    *,
    start: float = 0.0,
    title: str = "A run",
    first: str = "You change the desired state.",
) -> Film:
    """Animate the requests and watch events in a cluster.

    Args:
        trace: The trace of a cluster with at most three nodes.
        start: The time at which the animation starts, in seconds.
        title: The animation's title.
        first: The narration for a user's action.
    """
    picture, drafts = drafts_of(trace, start)
    beats = narrate(drafts, Narration("change", first))
    return Film([Run("run", title, picture, beats)], "cluster", CLUSTER)


def work_queue(trace: Trace, name: str = "") -> Film:
    """Animate the keys that move between a work queue's three collections.

    Args:
        trace: The queue's recorded operations.
        name: The queue's name, if the trace contains several queues.
    """
    steps = [step for step in trace.of(QueueOp) if not name or step.queue == name]
    label = "A work queue: keys that are dirty, queued or being processed"
    return Film([Run("queue", name or "a work queue", [], list(beats_of(steps)))], "queue", label)
