"""What we promise about a released edition and the current chapters, whatever those say.

An edit to a cell that the book has not changed reaches the download. Any other edit merges, or a
warning names it. Whether a certain edit merges is for test_editions.py, so a chapter can change.
"""

import ast
import json
import shutil
from functools import partial

import pytest

from kcm_lite.notebook import download_project
from kcm_lite.notebook.chapter.folder import Folder
from kcm_lite.notebook.downloads import wheel
from kcm_lite.notebook.package import loading as package
from kcm_lite.workbook import editions
from kcm_lite.workbook.cells import (
    CHAPTERS,
    FOLDER,
    MANAGER_CHAPTERS,
    NOTEBOOKS,
    SHIPPED_CHAPTERS,
    Cell,
    CellError,
    chapters_up_to,
    read_cells,
    source_of,
)
from kcm_lite.workbook.merge import lacks_changes
from kcm_lite.workbook.modules import assemble
from tests.package.notebook.updates.folders import opened, run_command
from tests.support.definitions import replaced
from tests.support.saved_work import change
from tests.support.small_chapters import (
    edition,
    released_notebooks,
)
from tests.support.trials import evenly_spaced

EDITABLE = ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef | ast.Assign | ast.AnnAssign
EARLIER = [each for each in editions.released() if each != editions.current()]
OWN_NAMESPACE = "--leader-elect-resource-namespace=mine"


def last_versions(cells):
    """Return the definitions that are in the package, by their cell's ID and their name."""
    statements = (each for module in assemble(cells).values() for each in module.body)
    return {(each.cell.id, each.name): each for each in statements if each.name}


def marker(definition):
    return f"Mine: {definition.cell.id} {definition.name}."


def edits_to(old, *, is_changed):
    """Yield the definitions that the book has left alone, or else one for each other cell."""
    now = last_versions(editions.current().cells)
    seen = set()
    for key, definition in last_versions(old.cells).items():
        is_same = key in now and now[key].cell.source == definition.cell.source
        if not isinstance(definition.node, EDITABLE) or is_same == is_changed:
            continue
        if is_same:
            yield definition
        elif definition.cell.id not in seen:
            seen.add(definition.cell.id)
            yield definition


def with_marker(definition):
    """Return a definition's text with more code, which changes no behavior."""
    node, lines = definition.node, definition.text.split("\n")
    if isinstance(node, ast.Assign | ast.AnnAssign):
        value = ast.get_source_segment(definition.cell.source, node.value)
        return definition.text.replace(f"= {value}", f"= {marker(definition)!r} and ({value})", 1)
    line = f"{' ' * node.body[0].col_offset}assert {marker(definition)!r}"
    lines.insert(node.end_lineno - definition.line + 1, line)
    return "\n".join(lines)


def download_with(folder, old, definitions, chapters):
    """Edit some definitions in an edition's notebooks. Return the workbook and its code."""
    for path in released_notebooks(folder, release=old.release).glob("*.ipynb"):
        notebook = json.loads(path.read_bytes())
        for cell in notebook["cells"]:
            for each in (each for each in definitions if each.cell.id == cell["id"]):
                cell["source"] = replaced(source_of(cell), each.text, with_marker(each))
        path.write_text(json.dumps(notebook))
    workbook = Folder(folder).for_download(None, chapters)
    modules = assemble(cell for cell in workbook.cells if cell.chapter in chapters)
    return workbook, "".join(module.source() for module in modules.values())


@pytest.mark.slow
@pytest.mark.parametrize("old", evenly_spaced(EARLIER, usual=2), ids=lambda each: each.release)
def test_an_edit_to_a_cell_that_the_book_has_not_changed_reaches_the_download(tmp_path, old):
    definitions = [e for e in edits_to(old, is_changed=False) if e.cell.chapter in MANAGER_CHAPTERS]
    workbook, code = download_with(tmp_path, old, definitions, MANAGER_CHAPTERS)
    assert (workbook.edition, workbook.warnings) == (editions.current(), [])
    assert definitions and [marker(each) for each in definitions if marker(each) not in code] == []


@pytest.mark.slow
@pytest.mark.parametrize(
    "definition", list(edits_to(EARLIER[-1], is_changed=True)), ids=lambda each: each.cell.id
)
def test_any_other_edit_merges_or_is_named_in_a_warning(tmp_path, definition):
    chapters = chapters_up_to(max(definition.cell.chapter, SHIPPED_CHAPTERS))
    workbook, code = download_with(tmp_path, EARLIER[-1], [definition], chapters)
    assert marker(definition) in code, "a conflict or a fallback also keeps the edit"
    if not any(f"cell {definition.cell.id}>" in warning for warning in workbook.warnings):
        assert workbook.edition == editions.current()
        (mine,) = (cell for cell in workbook.cells if cell.id == definition.cell.id)
        (book,) = (cell for cell in workbook.book if cell.id == definition.cell.id)
        assert not lacks_changes(definition.cell.source, mine.source, book.source)


def test_current_notebooks_need_no_released_edition(monkeypatch):
    monkeypatch.delattr(editions, "released")
    assert opened(FOLDER, 9)[0].cells == read_cells()


@pytest.mark.slow
@pytest.mark.parametrize(
    "release", evenly_spaced([each.release for each in editions.released()], usual=2)
)
def test_unedited_notebooks_run_on_their_edition_and_download_the_current_one(tmp_path, release):
    folder = Folder(released_notebooks(tmp_path, release=release))
    workbook = opened(tmp_path, 7)[0]
    assert [c for c in workbook.cells if c.module] == edition(release).cells
    assert (workbook.edition, workbook.warnings) == (edition(release), [])
    cells = folder.for_download(None, CHAPTERS).cells
    assert [c for c in cells if c.module] == editions.current().cells


@pytest.mark.slow
@pytest.mark.parametrize("release", evenly_spaced([each.release for each in EARLIER[1:]], usual=2))
@pytest.mark.parametrize("own_edition", [False, True])
def test_no_download_can_take_the_clusters_lease(tmp_path, download, release, own_edition):
    released_notebooks(tmp_path, release=release)
    change(tmp_path, "    except KeyboardInterrupt:", "    except KeyboardInterrupt:  # Mine")
    _, files = download(download_project, own_edition=own_edition)
    assert b"# Mine" in files["my_manager/__main__.py"]
    run = partial(run_command, files, tmp_path / "project")
    assert "at the front" in run("my_manager")
    assert "cannot use the kubeconfig" in run("my_manager", "--leader-elect-resource-name=mine")
    assert "cannot use the kubeconfig" in run("my_manager", OWN_NAMESPACE)
    assert "cannot use the kubeconfig" in run("my_manager.operator")


def test_in_a_clone_an_unreadable_notebook_can_be_moved_away(tmp_path, monkeypatch, download):
    for name in NOTEBOOKS:
        shutil.copy(FOLDER / f"{name}.ipynb", tmp_path)
    monkeypatch.setattr("kcm_lite.workbook.cells.FOLDER", tmp_path)
    (tmp_path / "3_replicaset.ipynb").write_text("{")
    with pytest.raises(CellError, match="move it to another folder"):
        opened(tmp_path, 4)
    (tmp_path / "3_replicaset.ipynb").unlink()
    assert "sync_replica_set" in opened(tmp_path, 4)[1] and "No cell is edited" in download()[0]


@pytest.mark.parametrize(
    "code",
    [
        "from .supervision import supervised",
        "def mine():\n    from . import supervision",
        "def mine():\n    import my_manager.website",
        "if True:\n    from .supervision import supervised",
    ],
)
def test_a_wheel_that_lacks_a_module_is_rejected_at_the_cell(tmp_path, code):
    cells = [*read_cells(), Cell(6, "mine", f"#| export mini.mine\n{code}")]
    with pytest.raises((CellError, ImportError)) as caught:
        wheel.build(cells, tmp_path)
    assert "<chapter 6, cell mine>" in package.describe(caught.value)
    assert not any(tmp_path.iterdir())
