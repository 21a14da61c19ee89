"""A comment in any exported cell of any release still gives a wheel that works."""

import ast
import io
import json
import subprocess
import sys
import tokenize
import zipfile
from functools import cache, partial
from itertools import count

import pytest

from kcm_lite.notebook import download_manager, download_project, workload
from kcm_lite.notebook.downloads import library
from kcm_lite.notebook.updates import lifecycle, trial
from kcm_lite.testing.served import served
from kcm_lite.testing.server.admin import Admin
from kcm_lite.workbook import editions
from kcm_lite.workbook.cells import MANAGER_CHAPTERS
from kcm_lite.workbook.merge import merge
from tests.support.operator import eventually
from tests.support.small_chapters import released_notebooks, tried_editions
from tests.support.trials import evenly_spaced

pytestmark = pytest.mark.slow

NUMBERS = count()
GROUPS = {"ReplicaSet": "apps", "Deployment": "apps", "Job": "batch"}
COMMENT = "  # A reader's comment"


def commented(cell):
    """Return a cell's text with a comment, on a line that the book has changed if there is one."""
    current = next((c for c in editions.current().cells if c.id == cell.id), cell)
    lines, texts = cell.source.split("\n"), []
    for token in tokenize.generate_tokens(io.StringIO(cell.source).readline):
        if token.type in (tokenize.NEWLINE, tokenize.NL) and (row := token.start[0]) > 1:
            texts.append("\n".join([*lines[: row - 1], lines[row - 1] + COMMENT, *lines[row:]]))
    return next((text for text in texts if not merge(cell.source, text, current.source)), texts[0])


@cache
def code_of(source):
    """Return a key that is the same for texts that differ only in comments."""
    return hash(ast.dump(ast.parse(source)))


def chosen_cells(edition):
    """Usually, try three of the cells that the book has changed since, and two of the others."""
    current = {(cell.chapter, cell.id, cell.source) for cell in editions.current().cells}
    same = [cell for cell in edition.cells if (cell.chapter, cell.id, cell.source) in current]
    changed = [cell for cell in edition.cells if cell not in same]
    return [*evenly_spaced(changed, usual=3), *evenly_spaced(same, usual=2)]


@pytest.fixture(scope="module")
def cluster():
    with served(controllers="-*") as cluster:
        yield cluster


@pytest.fixture(scope="module")
def known():
    """Comments change no result, so each version of the code has to run only once."""
    results = {}

    def once(run, cells, toolkit):
        key = run, tuple(code_of(cell.source) for cell in cells), toolkit
        if key not in results:
            results[key] = run(cells, toolkit)
        return results[key]

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(trial, "failure", partial(once, trial.failure))
        patch.setattr(lifecycle, "problems", partial(once, lifecycle.problems))
        patch.setattr(library, "build", bytes)
        yield set()


def check_manager(cluster, wheel):
    """Run a wheel's command against a server, until each controller has created a pod."""
    names = {kind: f"web-{next(NUMBERS)}" for kind in GROUPS}
    admin = Admin(cluster.kubeconfig)
    flags = f"--kubeconfig={cluster.kubeconfig}", "--leader-elect=false", "--kube-api-qps=1000"
    command = [sys.executable, "-m", "my_manager", *flags]

    def has_pods():
        assert manager.poll() is None
        pods = admin.request("GET", "/api/v1/namespaces/default/pods")["items"]
        return set(names.values()) <= {pod["metadata"]["labels"]["app"] for pod in pods}

    with subprocess.Popen(command, env={"PYTHONPATH": str(wheel)}) as manager:
        try:
            for kind, name in names.items():
                path = f"/apis/{GROUPS[kind]}/v1/namespaces/default/{kind.lower()}s"
                admin.request("POST", path, workload(kind, name))
            eventually(has_pods)
        finally:
            manager.kill()


@pytest.mark.parametrize("edition", tried_editions(), ids=lambda edition: edition.release)
def test_a_comment_reaches_a_download_that_works(
    edition, known, cluster, tmp_path, monkeypatch, capsys
):
    monkeypatch.chdir(released_notebooks(tmp_path, release=edition.release))
    for cell in chosen_cells(edition):
        (path,) = tmp_path.glob(f"{cell.chapter}_*.ipynb")
        notebook = json.loads(saved := path.read_bytes())
        next(c for c in notebook["cells"] if c["id"] == cell.id)["source"] = commented(cell)
        path.write_text(json.dumps(notebook))
        is_manager = cell.chapter in MANAGER_CHAPTERS
        download = download_manager() if is_manager else download_project()
        path.write_bytes(saved)
        edited = capsys.readouterr().out.partition("Edited cells in the package:")[2]
        assert cell.target or f"cell {cell.id}> in" in edited, cell.filename
        with zipfile.ZipFile(download) as archive:
            names = [n for n in archive.namelist() if n.endswith(".py") and "my_manager/" in n]
            key = tuple(code_of(archive.read(name)) for name in names)
        if key in known:
            continue
        known.add(key)
        if is_manager:
            check_manager(cluster, download)
        else:
            command = [sys.executable, "-m", "my_manager.operator", "--help"]
            subprocess.run(command, env={"PYTHONPATH": f"{download}/my-operator"}, check=True)
