"""The experiments of page 9 show a wrong answer, and still run a reader's stored edits."""

import json
import re
import zipfile

import pytest

from kcm_book.in_pyodide.examples import shared_names
from kcm_book.releases import archive
from kcm_lite.workbook.cells import NOTEBOOKS, code_of, read_cells
from tests.support.on_site import run
from tests.support.trials import chosen

pytestmark = pytest.mark.slow

CELLS = {cell.id: cell for cell in read_cells() if cell.chapter == 9}
WITHOUT_SEARCH = {"reliable-search-rig": "def search(step): pass"}  # the build runs that

POD_METADATA = """
def pod_metadata(website):
    labels = {"example.com/website": "blog"}
    return {"labels": labels, "annotations": {NAME: fingerprint(VALUE)}}
"""
WRONG_ANNOTATIONS = {
    "constant": ("pages", "1"),
    "whole spec": ("pages", "website['spec']"),
    "rejected name": ("my pages", "website['spec']['pages']"),
}
WITH_FINALIZER = "website = await with_finalizer(controller, key, CLEANUP, delete_record)"
WRONG_SYNCS = {
    "no finalizer": (
        WITH_FINALIZER,
        "if not (website := controller.cache.get(key)): "
        "await delete_record(controller.client, key)",
    ),
    "no record": ("await ensure(controller, new_record(key))", "pass"),
    "no children": ("await sync_children(controller, key)", "pass"),
    "no cleanup": ("delete_record)", "lambda client, key: client.get('Website', key))"),
}
STORED_RESULTS = {
    "reliable-update": r"^\d{3,} writes",
    "reliable-autoscaler": r": 1\n",
    "reliable-apply": r"^2 writes\n.* 10\.\n",
    "reliable-silent": r"There is no message",
    "reliable-restart": r"^2 pods were replaced",
    "reliable-search": r"^AssertionError: 2 of \d+ faults",
    "reliable-survives": r"\nNo fault changed",
    "reliable-leak": r"running, records left: 0\n.*restarting, records left: 1",
}
"""What the text of each experiment in release 0.13.0 prints on the current page."""


@pytest.fixture(scope="module")
def stored():
    """The cells of release 0.13.0, by ID."""
    with zipfile.ZipFile(archive.notebooks_of("1021e31f")) as files:
        notebook = json.loads(files.read(f"{NOTEBOOKS[8]}.ipynb"))
    return {cell.id: cell for cell in code_of(notebook, 9)}


@pytest.mark.parametrize("mistake", chosen(WRONG_ANNOTATIONS, usual=["whole spec"]))
def test_a_wrong_annotation_fails_the_experiment_below_it(mistake):
    name, value = WRONG_ANNOTATIONS[mistake]
    answer = POD_METADATA.replace("NAME", repr(name)).replace("VALUE", value)
    output = run("reliable-survives", **WITHOUT_SEARCH, **{"your-pod-metadata": answer})
    assert "(wrong, expected" in output["text"]


@pytest.mark.parametrize("mistake", chosen(WRONG_SYNCS, usual=["no finalizer"]))
def test_a_wrong_finalizer_fails_the_experiment_below_it(mistake):
    solution = CELLS["finalized-website-sync"].source
    answer = solution[solution.index("async def") :].replace(*WRONG_SYNCS[mistake])
    output = run("reliable-cleans-up", **WITHOUT_SEARCH, **{"your-finalizer": answer})
    assert "(wrong, expected" in output["text"]


@pytest.mark.parametrize("cell", chosen(STORED_RESULTS, usual=["reliable-apply", "reliable-leak"]))
def test_a_stored_experiment_runs_at_its_place(stored, cell):
    output = run(cell, **{cell: stored[cell].source})
    assert re.search(STORED_RESULTS[cell], output["text"]), output


def names_up_to(cells, last):
    position = list(cells).index(last)
    examples = [cell for cell in list(cells.values())[: position + 1] if not cell.module]
    return set().union(*map(shared_names, examples))


def test_a_stored_edit_finds_every_name_that_it_could_use(stored):
    for cell_id in stored:
        assert names_up_to(stored, cell_id) <= names_up_to(CELLS, cell_id), cell_id


def test_no_other_cell_needs_a_name_that_a_stored_edit_would_remove(stored):
    for cell in (cell for cell in stored.values() if not cell.module):
        if "setup" not in cell.tags:  # readers cannot edit that
            added = shared_names(CELLS[cell.id]) - shared_names(cell)
            later = list(CELLS.values())[list(CELLS).index(cell.id) + 1 :]
            words = {word for other in later for word in re.findall(r"\w+", other.source)}
            assert not added & words, cell.id
