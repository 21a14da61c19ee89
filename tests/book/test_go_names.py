"""The table of Go names agrees with the package, the chapters and the recordings."""

import json
import re

import pytest

from kcm_book.reference import go_names
from kcm_book.style.names import resolve
from kcm_lite.notebook.calls.names import ROOT_CALLERS, SOURCE, go_functions
from kcm_lite.workbook.cells import NOTEBOOKS
from tests.support import notebooks
from tests.support.tools import ROOT

pytestmark = pytest.mark.slow

ROWS = go_functions()
PRINTED_IN_THE_ARTICLES = """
AddAfter AdoptPod ApplyTo ClaimObject ClaimPods Config CreatePods CreatePodsWithGenerateName
CreationObserved DefaultControllerRateLimiter DefaultItemBasedRateLimiter DeletionObserved Done
Forget Fulfilled Get KnownControllers Len Less NewBaseController NewController
NewControllerDescriptors NewControllerInitializers NewControllerManagerCommand
NewDefaultComponentConfig NewItemExponentialFailureRateLimiter NewKubeControllerManagerOptions
NewPodControllerRefManager NewReplicaSetController NumRequeues RecheckDeletionTimestamp ReleasePod
Run SetExpectations StartController StartControllers Swap Until When addPod addRS createPods
deletePod enqueueController enqueueRS getPodsForJob getPodsRankedByRelatedPodsOnSameNode
getPodsToDelete getReplicaSetsForDeployment manageReplicas newReplicaSetControllerDescriptor
processNextWorkItem rolloutRecreate rolloutRolling slowStartBatch startJobController
startReplicaSetController syncDeployment syncJob syncReplicaSet updateJob updatePod worker
"""


def test_every_python_name_exists_or_the_row_says_why_not():
    for row in ROWS:
        assert row.python or row.note, row.full_name
        assert all(keyword in row.note for keyword in row.keywords), row.full_name
        for path in (*row.python, *row.recorded):
            found = resolve(path)
            if row.callers and "<locals>" not in path:  # the recorder goes by these two names
                function = getattr(found, "fget", found)
                assert f"{function.__module__}:{function.__qualname__}" == f"kcm_lite.{path}"


def test_each_function_has_its_own_lines():
    """After you add a row, run tools/go_names.py."""
    urls = [row.url for row in ROWS if row.file]
    assert len(set(urls)) == len(urls)
    assert all(re.search(r"\.go#L\d+-L\d+$", url) for url in urls)


def test_the_articles_functions_are_there():
    names = PRINTED_IN_THE_ARTICLES.split()
    assert len(names) == 63 and set(names) - {row.name for row in ROWS} == set()


def test_a_caller_is_one_function_that_trees_show():
    shown = [row.full_name for row in ROWS if row.callers]
    callers = {caller for row in ROWS for caller in row.callers} - set(ROOT_CALLERS)
    assert [caller for caller in callers if shown.count(caller) != 1] == []


def test_each_page_has_the_section_or_the_cell():
    exported = {}
    for page in {row.page for row in ROWS if row.page and "#" not in row.page}:
        for cell in notebooks.read(f"kubernetes/{page}").cells:
            if match := re.match(r"#\| export (\S+)", cell.source):
                exported |= dict.fromkeys(go_names.taught_by(match[1], cell.source), page)
    for row in ROWS:
        if row.page and "#" not in row.page:
            assert exported.get(row) == row.page, row.full_name
        assert row.page or not row.python, row.full_name


@pytest.mark.parametrize("chapter", NOTEBOOKS[:6])
def test_a_chapter_s_table_agrees(chapter):
    (text,) = [c.source for c in notebooks.read(chapter).cells if "## In the Go source" in c.source]
    lines = [line.split("|")[1:3] for line in text.splitlines() if SOURCE in line]
    assert len(lines) >= 5
    assert "](kubernetes/00a_follow_the_calls.ipynb#" in text
    for yours, upstream in lines:
        small_manager = set()
        for name, file in re.findall(rf"\[`([\w.]+)`\]\({re.escape(SOURCE)}([^#)]+)", upstream):
            rows = [
                row
                for row in ROWS
                if row.file == file and name in (row.full_name, *row.full_name.split("."))
            ]
            assert rows, f"{file} has no {name} in go_names.toml"
            links = [f"[`{name}`]({row.url})" for row in rows]
            assert any(link in upstream for link in links), links
            small_manager |= {re.split("[:.]", path)[-1] for row in rows for path in row.mini}
        named = {name.rpartition(".")[2] for name in re.findall(r"`([\w.]+)`", yours)}
        assert named <= small_manager, upstream


def test_the_recorded_functions_are_in_the_files_that_the_table_says():
    def names(calls):
        for name, *inner in calls:
            yield name
            yield from names(inner)

    stories = (json.loads(path.read_bytes()) for path in ROOT.glob("tests/data/calls/*.json"))
    recorded = {tuple(name.split(":")) for story in stories for name in names(story["calls"])}
    ours = {(row.file, row.full_name) for row in ROWS}
    known = {name for _, name in ours}
    assert len(recorded & ours) > 150
    assert {(file, name) for file, name in recorded - ours if name in known} == set()
