"""Readers' copies of the second part's notebooks run and export after they are migrated."""

import shutil
import zipfile

import nbformat
import pytest

from kcm_lite.cli import main
from kcm_lite.notebook import export_package
from tests.compat.second_part import BEFORE_THE_MOVES, STORED, names_in, unpack
from tests.support.notebooks import (
    ROOT,
    copy_repository,
    execute,
    printed,
    run_as_on_site,
    site_request,
    solve_exercises,
)
from tests.support.trials import chosen, marked

pytestmark = pytest.mark.slow

REPLICASET = "kubernetes/09_replicaset_in_depth.ipynb"
ENDPOINTS = "kubernetes/25_endpoints.ipynb"
VOLUMES = "kubernetes/26_volumes.ipynb"
INFORMERS = "0.17.0-91c55b3e/kubernetes/07_informers.ipynb"
COMMAND = "kcm-lite migrate-notebooks"
NOTEBOOKS = chosen(
    (f"{stored.parent.name}/{name}" for stored in STORED for name in names_in(stored)),
    usual=[
        *(
            f"0.15.3-3ea6caea/{name}"
            for name in (ENDPOINTS, VOLUMES, "reference/all_52_controllers.ipynb")
        ),
        INFORMERS,
        "0.17.0-91c55b3e/kubernetes/28_fault_injection.ipynb",
    ],
)


def read(path):
    return nbformat.read(path, as_version=4)


def edit(path, old, new):
    notebook = read(path)
    (cell,) = (c for c in notebook.cells if c.source.startswith("#| export") and old in c.source)
    cell.source = cell.source.replace(old, new)
    nbformat.write(notebook, path)


@pytest.mark.parametrize("case", marked(NOTEBOOKS, usual=[f"0.15.3-3ea6caea/{VOLUMES}", INFORMERS]))
def test_a_stored_notebook_runs(case, tmp_path):
    release, _, name = case.partition("/")
    path = unpack(ROOT / "releases" / release / "second_part.zip", tmp_path, name) / name
    for folder in "cases", "data":
        shutil.copytree(ROOT / "book" / folder, tmp_path / folder)
    assert main(["migrate-notebooks", str(path)]) == 0
    notebook = read(path)
    solve_exercises(notebook)
    execute(notebook, cwd=path.parent)
    if name == VOLUMES or case == INFORMERS:  # a cell that differs from the package would say so
        assert [printed(c) for c in notebook.cells if c.source.startswith("#|") and c.outputs] == []


def test_a_stored_draft_of_a_generic_class_runs_on_the_site(tmp_path):
    release, _, name = INFORMERS.partition("/")
    stored = read(unpack(ROOT / "releases" / release / "second_part.zip", tmp_path, name) / name)
    (cell,) = (cell for cell in stored.cells if "class Store(Generic[T])" in cell.source)
    drafts = {
        cell.id: cell.source.replace("len(self.items)", "len(self.items) + 7"),
        "3eb88ac2": "from kcm_lite.client.cache import Store\nprint(len(Store()))",
    }
    request = site_request(name.removesuffix(".ipynb"), "3eb88ac2", drafts)
    request["book"].insert(0, [cell.id, cell.source])  # the page has it below the examples
    (items,) = run_as_on_site([request])
    assert "".join(item.get("text", "") + item.get("traceback", "") for item in items) == "7\n"


def test_edits_reach_the_exported_package(tmp_path, monkeypatch):
    copy_repository(tmp_path)
    book = unpack(BEFORE_THE_MOVES, tmp_path / "book")
    monkeypatch.chdir(book)
    edits = {
        "reconcile/slowstart.py": (REPLICASET, "2 * size", "3 * size"),
        "controllers/endpointslice/packing.py": (
            ENDPOINTS,
            "    delete: list[EndpointSlice] =",
            "    mine: tuple[EndpointPort, ...] = ()\n    delete: list[EndpointSlice] =",
        ),
        "controllers/endpointslice/slices.py": (
            ENDPOINTS,
            "def place(",
            "MINE = 2\n\n\ndef place(",
        ),
        "api/scheduling/volumes.py": (VOLUMES, "def mismatch(", "MINE = 1\n\n\ndef mismatch("),
    }
    for name, old, new in edits.values():
        edit(book / name, old, new)
    with pytest.raises(RuntimeError, match=f"(?s)25_endpoints.ipynb.*{COMMAND}"):
        export_package(tmp_path / "wheels")

    assert main(["migrate-notebooks", str(book)]) == 0
    with zipfile.ZipFile(export_package(tmp_path / "wheels")) as wheel:
        for module, (_, _, new) in edits.items():
            assert new in wheel.read(f"kcm_lite/{module}").decode()


def test_a_notebook_that_is_not_migrated_names_the_command(tmp_path):
    sources = [
        "from kcm_lite.notebook import enable_live_cells\nenable_live_cells()",
        "from kcm_lite.api._codec.serial import convert",
        "#| export api._volumematching\nMINE = 1",
        "#| export reconcile.slowstart\nfrom kcm_lite.client._log import log_sync",
        "from kcm_lite.absent import anything",
        "1 / 0  # kcm_lite.api._codec",
    ]
    notebook = nbformat.v4.new_notebook(cells=list(map(nbformat.v4.new_code_cell, sources)))
    execute(notebook, cwd=tmp_path, allow_errors=True)
    named = [COMMAND in str(cell.outputs) for cell in notebook.cells]
    assert named == [False, True, True, True, False, False]
