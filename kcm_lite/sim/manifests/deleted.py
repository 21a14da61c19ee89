"""Skip the workloads of a dump that were being deleted, because they must not get new pods."""

from collections.abc import Sequence
from typing import Any

from kcm_lite.api.validation.meta import ORPHAN
from kcm_lite.sim.manifests.exported import metadata_of, owners_of
from kcm_lite.sim.manifests.reading import Loaded
from kcm_lite.sim.manifests.workloadkinds import WORKLOADS


def without_deleted[Entry: tuple[Any, ...]](
    entries: Sequence[Entry],
) -> tuple[list[Entry], list[str]]:
    """Remove those workloads and their dependents, and return a note for each workload.

    Args:
        entries: Tuples whose first item is an object.
    """
    gone = [obj for obj, *_ in entries if _is_deleted_workload(obj)]
    kept = [entry for entry in entries if not _is_deleted_workload(entry[0])]
    notes = [f"skipped {obj.KIND}/{obj.metadata.name}: it was being deleted" for obj in gone]

    # The garbage collector deletes an object with its last owner, unless that owner orphans it.
    owners: set[str] = set()
    while gone:
        owners.update(m.uid for m in map(metadata_of, gone) if ORPHAN not in m.finalizers)
        gone = [obj for obj, *_ in kept if _has_only(owners, obj)]
        kept = [entry for entry in kept if not _has_only(owners, entry[0])]
    return kept, notes


def _is_deleted_workload(obj: Loaded) -> bool:
    if not isinstance(obj, WORKLOADS):
        return False
    return bool(obj.metadata.uid and obj.metadata.deletion_timestamp)


def _has_only(owners: set[str], obj: Loaded) -> bool:
    references = owners_of(obj)
    return bool(references) and all(ref.uid in owners for ref in references)
