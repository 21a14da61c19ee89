"""The narration of an animation: a sentence for each step and a label for each message.

The first step of each kind is explained in full and stays on screen long enough to read. Later
steps of that kind get a shorter sentence.
"""

from collections.abc import Iterable
from typing import NamedTuple

from kcm_lite.sim.report.wording import counted
from kcm_lite.viz.film.beats import Beat, Change, Draft, Flight, drop, fold, put

LONG = 20.0
"""The narration mentions gaps between messages that are longer than this many seconds."""
SHORTEST = 1.2
WORDS_PER_SECOND = 4.5


class Narration(NamedTuple):
    """The label and narration for one kind of step.

    Attributes:
        label: The message's label.
        first: The narration for the first occurrence.
        later: The narration for later occurrences. Defaults to ``first``.
        tone: The message's color.
    """

    label: str
    first: str
    later: str = ""
    tone: str = ""


KINDS = {
    "wake": Narration(
        "{news}",
        "A watch event updates the cache and enqueues a key. A worker takes the key.",
        "The {lane} controller starts another sync.",
        "news",
    ),
    "create": Narration(
        "create {pods}",
        "The {who} controller finds {had} of {size} desired pods and creates {pods}.",
        "The {who} controller creates {pods}.",
        "unscheduled",
    ),
    "spawn": Narration("create {pods}", "The {who} controller creates {pods}.", tone="unscheduled"),
    "delete": Narration(
        "delete {pods}",
        "The {who} controller finds more pods than desired and deletes {pods}.",
        "The {who} controller deletes {pods}.",
        "terminating",
    ),
    "bind": Narration(
        "bind",
        "The scheduler assigns each new pod to a node.",
        "The scheduler assigns {pods}.",
        "pending",
    ),
    "running": Narration(
        "running",
        "The kubelet starts the container. The pod is running but not yet ready.",
        "{pods} started.",
        "running",
    ),
    "ready": Narration(
        "ready", "The pod is ready and can serve traffic.", "{pods} became ready.", "ready"
    ),
    "gone": Narration(
        "terminated",
        "The deleted pod has terminated and is removed.",
        "{pods} terminated.",
        "terminating",
    ),
    "newset": Narration(
        "create ReplicaSet",
        "The Deployment controller creates a ReplicaSet for {tag}, starting with {pods_wanted}.",
    ),
    "grow": Narration("scale up to {size}", "The {tag} ReplicaSet is scaled up to {pods_wanted}."),
    "shrink": Narration(
        "scale down to {size}", "The {tag} ReplicaSet is scaled down to {pods_wanted}."
    ),
    "death": Narration(
        "", "The node fails. Until that is detected, its pods still count as ready."
    ),
    "back": Narration("", "The node recovers."),
    "lost": Narration(
        "not ready",
        "The node has stopped sending heartbeats, so the node controller marks it not ready.",
        tone="failed",
    ),
    "found": Narration("ready", "The node is ready again.", tone="ready"),
    "evict": Narration(
        "delete {pods}",
        "The node has not recovered, so its pods are evicted and can be replaced.",
        tone="terminating",
    ),
    "crash": Narration("", "The controller manager crashes. Running pods keep serving traffic."),
    "restart": Narration(
        "list",
        "The controller manager restarts, lists all objects and resumes from the current state.",
        tone="news",
    ),
    "stuck": Narration(
        "no progress",
        "After {deadline} s without progress, the Deployment reports ProgressDeadlineExceeded.",
        tone="failed",
    ),
    "failed": Narration("failed", "A container has failed.", "{pods} failed.", "failed"),
    "succeeded": Narration(
        "succeeded", "A container has exited successfully.", "{pods} succeeded.", "ready"
    ),
    "unset": Narration("delete ReplicaSet", "An old ReplicaSet is deleted."),
}
LANES = {"deployment": "Deployment", "replicaset": "ReplicaSet", "nodes": "node"}


def narrate(drafts: Iterable[Draft], command: Narration) -> list[Beat]:
    """Convert drafts to narrated animation steps.

    Args:
        drafts: The events to narrate.
        command: The narration for the user's action.
    """
    kinds = {**KINDS, "user": command}
    beats: list[Beat] = []
    known: set[str] = set()
    for draft in drafts:
        if beats and (gap := draft.t - beats[-1].t) > LONG:
            beats.append(Beat(round(draft.t - 0.001, 3), 3.0, f"{_span(gap)} pass."))
        beats.append(_beat(draft, kinds[draft.kind], new=draft.kind not in known))
        known.add(draft.kind)
    return beats


def _beat(draft: Draft, words: Narration, *, new: bool) -> Beat:
    n = len(draft.ways)
    facts = {"pods": counted(n), "lane": LANES.get(draft.about, ""), **draft.facts}
    facts |= {"size": draft.size, "pods_wanted": counted(draft.size)}
    say = (words.first if new else words.later or words.first).format(**facts)
    flights = [
        Flight(way, words.label.format(**facts), words.tone) for way in dict.fromkeys(draft.ways)
    ]
    legs = max((len(way) - 1 for way in draft.ways), default=0)
    changes = fold([*draft.changes, *_keys(draft)])
    return Beat(draft.t, display_time(say, legs, new=new), say, flights, changes)


def display_time(say: str, legs: int, *, new: bool) -> float:
    """Return how long to show a step, so that its messages arrive and new narration can be read."""
    reading = len(say.split()) / WORDS_PER_SECOND + 0.6 if new else 0.0
    return round(max(SHORTEST, 0.45 * legs + 0.5, reading), 1)


def _keys(draft: Draft) -> list[Change]:
    """Return the changes that show a worker taking a key, or releasing it after a request."""
    if draft.kind == "wake":
        key = draft.facts["key"].rpartition("/")[2]
        return [put(f"{draft.about}.worker", f"{draft.about}.key", key, "key")]
    lanes = dict.fromkeys(way[0].partition(".")[0] for way in draft.ways if ".worker" in way[0])
    return [drop(f"{lane}.key") for lane in lanes]


def _span(seconds: float) -> str:
    """Return a time in words: ``26 seconds``, ``5 minutes``."""
    return f"{seconds:.0f} seconds" if seconds < 100 else f"{seconds / 60:.0f} minutes"
