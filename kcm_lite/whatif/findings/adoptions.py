"""Report the standalone pods and ReplicaSets that a controller adopted, and may have deleted."""

from kcm_lite.api.apps import ReplicaSet
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import controller_of
from kcm_lite.sim.report.history import accepted_writes, grouped
from kcm_lite.sim.report.timeline import name_of
from kcm_lite.sim.report.wording import first_names
from kcm_lite.trace import Trace


def adoption_lines(trace: Trace) -> list[str]:
    """Return one line for each group of objects with the same new owner and outcome."""
    standalone: dict[str, str] = {}  # the names, by UID
    outcomes: dict[str, str] = {}
    deleted: set[str] = set()
    for write, obj in accepted_writes(trace):
        uid = obj.metadata.uid
        if write.old is None and isinstance(obj, Pod | ReplicaSet) and not controller_of(obj):
            standalone[uid] = name_of(obj)
        elif uid in standalone and uid not in deleted and (owner := controller_of(obj)):
            outcomes[uid] = f"adopted by {owner.kind}/{owner.name}, whose selector matches"
            if write.new is None or obj.metadata.deletion_timestamp:
                outcomes[uid] += f", and then deleted by {write.agent}"
                deleted.add(uid)
    lines = []
    for outcome, uids in grouped(outcomes, outcomes.get).items():
        names = first_names([standalone[uid] for uid in uids])
        verb = "was" if len(uids) == 1 else "were"
        lines.append(f"{names} {verb} {outcome}; to prevent adoption, use other labels")
    return lines
