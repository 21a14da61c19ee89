"""The printed solutions of page 7 pass in any combination, and plausible mistakes do not."""

from dataclasses import replace
from itertools import combinations

import pytest

from kcm_lite._workbook.modules import names_in
from tests.notebook.support import read, solve_exercises
from tests.rules.support import CELLS, check, edited, in_one_line
from tests.support.trials import trials

pytestmark = pytest.mark.slow

FEATURES = {
    "events": ["feature-events"],
    "suspend": ["feature-suspend"],
    "ttl": ["closing-ttl", "closing-register"],
    "proportional": ["feature-proportional"],
    "indexed": ["feature-indexed"],
}
PAGE = read("7_run_your_manager")
solve_exercises(PAGE)


def solved(*features):
    ids = {cell_id for feature in features for cell_id in FEATURES[feature]}
    sources = {cell.id: cell.source for cell in PAGE.cells if cell.id in ids}
    return [replace(cell, source=sources.get(cell.id, cell.source)) for cell in CELLS]


@pytest.mark.parametrize("feature", FEATURES)
def test_a_solution_passes_alone(feature):
    result = check(solved(feature), **trials({"feature": feature}, full={}))
    assert result.passed and result.features.pop(feature) == "passed"
    assert set(result.features.values()) <= {"not started"}


def test_all_solutions_pass_together():
    result = check(solved(*FEATURES))
    assert {each.status for each in result.rules.values()} == {"passed"}


def test_no_two_solutions_replace_the_same_function_or_a_blank():
    cells = [cell for cell in solved(*FEATURES) if cell not in CELLS]
    blanks = {cell.target for cell in CELLS}
    for first, second in combinations([blanks, *map(names_in, cells)], 2):
        assert not first & second


RECORD = "    job = await update_status(controller, job, **status)\n"
RELEASE = "    await concurrently(remove_finalizer(controller, pod) for pod in new)\n"
MISTAKES = [
    (
        "events.describes_the_deployment",
        'deployment["metadata"][f] for f in ("namespace", "name", "uid")',
        'deployment["metadata"][f] for f in ("namespace", "name")',
        "involvedObject.uid",
    ),
    ("events.records_each_change", '"generateName": "scaling-"', '"name": "x"', "have no Event"),
    (
        "events.records_nothing_else",
        "    if replicas != size(rs):\n        direction",
        "    if True:\n        direction",
        "changes that have not happened",
    ),
    (
        "suspend.waits_until_it_is_resumed",
        '    if spec["suspend"]:\n        return 0\n',
        "",
        "pods created: Expected: at most 0",
    ),
    ("suspend.restarts_the_deadline", "if suspend else now", "", "status.startTime"),
    ("suspend.restarts_the_deadline", 'spec.pop("activeDeadlineSeconds", None)', "pass", "Failed"),
    ("ttl.deletes_on_time", ' or condition(job, "Failed")', "", "It fails, and its TTL is 20"),
    (
        "ttl.deletes_on_time",
        '"ttlSecondsAfterFinished" not in job["spec"]',
        'not job["spec"].get("ttlSecondsAfterFinished")',
        "its TTL is 0",
    ),
    ("ttl.does_not_trust_a_stale_cache", 'if live["spec"]', 'if job["spec"]', "TTL is raised"),
    (
        "proportional.scales_up",
        "limits(deployment)[1] if desired else 0",
        "desired",
        "Expected: app:1=15 to 16",
    ),
    ("proportional.scales_during_a_pause", "result[index] += 1", "pass", "the replicas in all"),
    ("proportional.survives_a_crash", "outdated or active", "active", "crashes after its first"),
    ("indexed.tells_each_pod_its_index", "pod = deepcopy(", "pod = (", "container's environment"),
    ("indexed.runs_each_index_once", "sorted(done)", "sorted(done, key=str)", "completedIndexes"),
    ("indexed.remembers_deleted_pods", RECORD + RELEASE, RELEASE + RECORD, "Actual: 0, 0, 1"),
]


@pytest.mark.parametrize(("rule", "old", "new", "message"), MISTAKES, ids=range(len(MISTAKES)))
def test_a_plausible_mistake_is_not_yet(rule, old, new, message):
    feature = rule.partition(".")[0]
    result = check(edited(old, new, solved(feature)), rule=rule)
    assert result.features == {feature: "not yet"} and not result.passed
    assert message in in_one_line(result.rules[rule])
