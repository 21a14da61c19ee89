"""One command records a release, and the export asks for it until then."""

import os
import re
import shutil
import subprocess
import sys
import zipfile

import pytest

from kcm_book.export import stamp
from kcm_lite.workbook import editions
from tests.support.notebooks import copy_repository
from tests.support.tools import ROOT
from tests.support.trials import trials

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(("version", "warns"), [("0.9.0", False), ("99.0.0", True)])
def test_a_changed_cell_is_exported_with_a_warning(tmp_path, monkeypatch, capsys, version, warns):
    current = editions.CURRENT.read_bytes()
    monkeypatch.setattr(editions, "CURRENT", tmp_path / "current.json")
    editions.CURRENT.write_bytes(current.replace(b"def ", b"def  "))
    monkeypatch.setattr(stamp, "outdated_outlines", lambda *_: {})
    monkeypatch.setattr("kcm_lite.__version__", version)
    assert stamp.run(check=False) == 0
    assert editions.CURRENT.read_bytes() == current
    assert ("make release COMMIT=" in capsys.readouterr().err) == warns


@pytest.mark.skipif(trials(True, full=False), reason="it runs every chapter")
def test_a_release_is_recorded_from_its_commit(tmp_path):
    def run(*command):
        environment = os.environ | {"PYTHONPATH": str(tmp_path)}
        return subprocess.run(
            command, cwd=tmp_path, env=environment, capture_output=True, text=True
        )

    copy_repository(tmp_path)
    shutil.copy(ROOT / ".gitignore", tmp_path)
    shutil.copytree(ROOT / "tests", tmp_path / "tests", ignore=shutil.ignore_patterns("*.pyc.*"))
    init = tmp_path / "kcm_lite/__init__.py"
    init.write_text(re.sub("__version__ = .*", '__version__ = "99.0.0"', init.read_text()))
    toc = tmp_path / "_toc.yml"
    toc.write_text(toc.read_text().replace("reference/glossary", "reference/released"))
    for command in ("init", "add .", "-c user.name=a -c user.email=a@b commit --no-gpg-sign -m a"):
        run("git", *command.split()).check_returncode()
    shutil.copy(ROOT / "_toc.yml", toc)

    done = run(sys.executable, "tools/release.py", "HEAD")
    assert done.returncode == 0, done.stderr
    assert (tmp_path / "releases/pages.txt").read_text().endswith("book/reference/released\n")
    assert "already recorded" in run(sys.executable, "tools/release.py", "HEAD").stderr
    script = "import tools; from kcm_book.export import stamp; stamp.run(check=False)"
    run(sys.executable, "-c", script).check_returncode()
    commit = re.search(r"Recorded (\w+)", done.stdout)[1]
    assert f"after-{commit}" in (tmp_path / "book/1_startup.ipynb").read_text()
    with zipfile.ZipFile(tmp_path / f"releases/99.0.0-{commit}/second_part.zip") as stored:
        assert "kubernetes/25_endpoints.ipynb" in stored.namelist()
    loaded = run(sys.executable, "-m", "pytest", "tests/compat/test_saved_work.py", "-k", commit)
    assert "2 passed" in loaded.stdout
