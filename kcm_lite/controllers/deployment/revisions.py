# Generated from book/kubernetes/15_revisions_and_scaling.ipynb by tools/tangle.py; edit it there.

"""Revision numbers, and the annotations that a Deployment passes to its ReplicaSets.

See: chapter *Revisions and scaling*; upstream ``pkg/controller/deployment/util``.
"""

from collections.abc import Iterable, Mapping

from kcm_lite.api.apps import ROLLBACK_TO, Deployment, ReplicaSet
from kcm_lite.api.golang import parse_int
from kcm_lite.api.meta import replace
from kcm_lite.controllers.deployment.limits import int32, max_surge, wanted

# %% book/kubernetes/15_revisions_and_scaling.ipynb#f3bad26e
REVISION = "deployment.kubernetes.io/revision"
REVISION_HISTORY = "deployment.kubernetes.io/revision-history"
DESIRED_REPLICAS = "deployment.kubernetes.io/desired-replicas"
MAX_REPLICAS = "deployment.kubernetes.io/max-replicas"
LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"

NOT_COPIED = frozenset(
    {LAST_APPLIED, REVISION, REVISION_HISTORY, DESIRED_REPLICAS, MAX_REPLICAS, ROLLBACK_TO}
)
"""Annotations that are not copied from a Deployment to its ReplicaSets."""


def revision(obj: Deployment | ReplicaSet) -> int | None:
    """Return the object's revision: 0 if the annotation is missing, or None if it is invalid."""
    text = obj.metadata.annotations.get(REVISION)
    try:
        return 0 if text is None else parse_int(text)
    except ValueError:
        return None


# %% book/kubernetes/15_revisions_and_scaling.ipynb#2c3a35a4
def max_revision(sets: Iterable[ReplicaSet]) -> int:
    """Return the highest revision, or 0 if there is no positive revision."""
    return max(0, 0, *(revision(rs) or 0 for rs in sets))


def next_revision(old: Iterable[ReplicaSet]) -> str:
    """Return the highest revision plus one, wrapping around like an int64."""
    return str((max_revision(old) + 1 + 2**63) % 2**64 - 2**63)


def last_revision(sets: Iterable[ReplicaSet]) -> int:
    """Return the second-highest revision (the default rollback target), or 0 if there is none."""
    first = second = 0
    for number in map(revision, sets):
        if number is None:
            continue
        if number >= first:
            first, second = number, first
        elif number > second:
            second = number
    return second


# %% book/kubernetes/15_revisions_and_scaling.ipynb#caa15a35
Annotations = Mapping[str, str]

MAX_HISTORY_LENGTH = 2000
"""The maximum length of the revision history, in characters. At least 100 revisions fit."""


def set_new_replica_set_annotations(
    d: Deployment, rs: ReplicaSet, new: str, *, exists: bool, limit: int = MAX_HISTORY_LENGTH
) -> tuple[Annotations, bool]:
    """Return the desired annotations of the new ReplicaSet, and whether they need to be written.

    Args:
        d: The Deployment, whose annotations are copied to the ReplicaSet.
        rs: The ReplicaSet that has the Deployment's current template.
        new: The highest old revision plus one. An existing higher revision is kept.
        exists: Whether the ReplicaSet exists. If not, the replica count annotations are added.
        limit: The maximum length of the revision history, in characters.
    """
    current = rs.metadata.annotations
    copied = {key: text for key, text in d.metadata.annotations.items() if key not in NOT_COPIED}
    try:
        revision_changes = _raise_revision(current, new, limit)
    except ValueError:  # a revision is not an integer; like upstream, do not ask for a write
        return {**current, **copied}, False

    desired = {**current, **copied, **revision_changes}
    if not exists:
        desired |= replicas_annotations(d)
    if desired == current:
        return current, False
    return desired, True


def _raise_revision(current: Annotations, new_revision: str, limit: int) -> Annotations:
    """Return the annotations that must change for a ReplicaSet to have at least this revision."""
    old_revision = current.get(REVISION)
    if parse_int(new_revision) <= parse_int(old_revision or "0"):
        return {}
    if old_revision is None:
        return {REVISION: new_revision}

    # A rollback is reusing this ReplicaSet.
    history = with_revision(current.get(REVISION_HISTORY, ""), old_revision, limit)
    return {REVISION: new_revision, REVISION_HISTORY: history}


# %% book/kubernetes/15_revisions_and_scaling.ipynb#199e9363
def with_revision(history: str, old: str, limit: int) -> str:
    """Append a revision to the history, dropping the oldest entries to stay within ``limit``."""
    numbers = history.split(",")
    if not numbers[0]:
        return old
    for start in range(len(numbers) + 1):
        longer = ",".join([*numbers[start:], old])
        if len(longer) <= limit:
            return longer
    return history


# %% book/kubernetes/15_revisions_and_scaling.ipynb#e84a26bd
def replicas_annotations(d: Deployment) -> dict[str, str]:
    """Return the annotations that record the Deployment's desired and maximum replica counts."""
    most = int32(wanted(d) + max_surge(d))
    return {DESIRED_REPLICAS: str(wanted(d)), MAX_REPLICAS: str(most)}


def number_of(rs: ReplicaSet, annotation: str) -> int | None:
    """Parse a replica count annotation. Return None if it is missing or invalid."""
    text = rs.metadata.annotations.get(annotation, "")
    number = int(text) if text.isascii() and text.isdecimal() and len(text) < 40 else -1
    return number if 0 <= number < 2**31 else None


def set_deployment_revision(d: Deployment, number: str) -> Deployment:
    """Return the Deployment with its revision annotation set to ``number``."""
    annotations = d.metadata.annotations
    if annotations.get(REVISION, "") == number:
        return d
    return replace(d, metadata=replace(d.metadata, annotations={**annotations, REVISION: number}))
