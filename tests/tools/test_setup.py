"""What the package takes from ``book/``. ``.ci/check-installs`` tests the whole wheel."""

import shutil
import subprocess
import sys

import pytest

from tests.support.tools import ROOT, text, write_notebook

pytestmark = pytest.mark.slow

SOURCES = ["setup.py", "pyproject.toml", "README.md", "LICENSE", "NOTICE"]
SOURCES += ["kcm_lite/__init__.py", "kcm_lite/workbook/outputs.py", "kcm_lite/workbook/images.py"]


def test_only_the_chapters_and_their_images_are_packed(tmp_path):
    packed = tmp_path / "build/lib/kcm_lite/chapters"
    for folder in ("book", "examples", "kcm_lite/workbook/data", packed):
        (tmp_path / folder).mkdir(parents=True)
    for name in SOURCES:
        shutil.copy(ROOT / name, tmp_path / name)
    (tmp_path / "kcm_lite/workbook/data/chapters.json").write_text('["10_cleanup", "11_deleted"]')
    for name in ("10_cleanup", "2027_exam_solutions"):
        write_notebook(tmp_path / f"book/{name}.ipynb", [text("image", f"![A plot]({name}.png)")])
        (tmp_path / f"book/{name}.png").touch()
    for name in ("book/grades.json", "book/solutions.py", packed / "from_an_earlier_build.txt"):
        (tmp_path / name).touch()
    (moved_module := packed.parent / "moved.py").touch()
    subprocess.run([sys.executable, "setup.py", "-q", "build_py"], cwd=tmp_path, check=True)
    assert {path.name for path in packed.iterdir()} == {"10_cleanup.ipynb", "10_cleanup.png"}
    assert not moved_module.exists()
