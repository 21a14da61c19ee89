"""The answers that the first part asks for."""

from typing import NamedTuple

from kcm_lite.workbook import editions
from kcm_lite.workbook.cells import SHIPPED_CHAPTERS


class Exercise(NamedTuple):
    """The name of a checker, and the chapter, the ID and the function of the book's cell."""

    name: str
    chapter: int
    cell_id: str
    function: str


EXERCISES = [
    Exercise("select_controllers", 2, "options-exercise-select", "select"),
    Exercise("needs_sync", 3, "startup-exercise-filter", "needs_sync"),
    Exercise("spread_pods", 3, "replicaset-exercise-spread", "choose_surplus"),
    Exercise("time_to_fail", 4, "job-exercise-time", "seconds_until_failed"),
    Exercise("next_indexes", 4, "job-exercise-index", "next_indexes"),
    Exercise("undo", 5, "deployment-exercise-undo", "undo"),
    Exercise("scale_proportionally", 5, "deployment-exercise-proportional", "scale_proportionally"),
    Exercise("named_pods", 6, "expectations-exercise-named", "sync_named"),
    Exercise("cache_is_current", 6, "expectations-exercise-current", "cache_is_current"),
    Exercise("release_lease", 7, "startup-exercise-release", "release"),
]
FEATURE_CELLS = {
    "events": {"feature-events"},
    "suspend": {"feature-suspend"},
    "ttl": {"closing-ttl", "closing-register"},
    "proportional": {"feature-proportional"},
    "indexed": {"feature-indexed"},
}


def answers() -> list[tuple[int, str]]:
    """Return the chapter and the name of each blank, exercise and feature, by chapter."""
    found = [(cell.chapter, cell.target) for cell in editions.current().cells if cell.target]
    found += [(each.chapter, each.name) for each in EXERCISES]
    found += [(SHIPPED_CHAPTERS, name) for name in FEATURE_CELLS]
    return sorted(found, key=lambda answer: answer[0])
