"""The wheel of kcm-lite that comes with a download."""

import io
import shutil
import subprocess
import zipfile

import pytest

from kcm_lite.notebook.downloads import library
from kcm_lite.sim.manifests import examples
from tests.support.saved_work import chapter, written
from tests.support.tools import ROOT


def test_the_list_has_each_committed_example():
    command = ["git", "ls-files"]
    committed = subprocess.run(command, cwd=ROOT / "examples", capture_output=True, text=True)
    if committed.returncode:
        pytest.skip("this copy has no repository")
    assert examples.LIST.read_text() == committed.stdout, f"update {examples.LIST}"


@pytest.mark.slow
@pytest.mark.parametrize("is_installed", [False, True])
def test_it_has_no_notebook_and_only_the_listed_files(tmp_path, monkeypatch, is_installed):
    package = tmp_path / "kcm_lite"
    package.mkdir()
    book = package / "chapters" if is_installed else tmp_path / "book"
    samples = (package if is_installed else tmp_path) / "examples"
    shutil.copytree(ROOT / "examples", samples)
    shutil.copytree(ROOT / "book/images", book / "images")
    written(book / "7_run_your_manager.ipynb", chapter(7))
    added = [package / "__init__.py", samples / "fleet/secret.yaml", book / "images/secret.svg"]
    for path in added:
        path.touch()
    monkeypatch.setattr(library, "PACKAGE", package)
    monkeypatch.setattr(library, "FOLDER", book)
    monkeypatch.setattr(examples, "FOLDER", samples)
    names = zipfile.ZipFile(io.BytesIO(library.build())).namelist()
    assert not [name for name in names if "secret" in name or name.endswith(".ipynb")]
    needed = {"__init__.py", "examples/fleet/controller.py", "chapters/images/job_life.svg"}
    assert {f"kcm_lite/{name}" for name in needed} <= set(names)
