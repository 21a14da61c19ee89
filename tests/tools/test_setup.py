"""What pip's wheel takes from a clone. ``.ci/check-installs`` tests the whole wheel."""

import shutil
import subprocess
import sys
import sysconfig
import zipfile

import pytest

from tests.support.tools import ROOT

pytestmark = pytest.mark.slow

SOURCES = ["setup.py", "pyproject.toml", "README.md", "LICENSE", "NOTICE", "kcm_lite/__init__.py"]
LISTS = {
    "kcm_lite/workbook/data/images.txt": "images/job.svg\nimages/deleted.svg\n",
    "kcm_lite/sim/manifests/examples.txt": "web.yaml\nfleet/controller.py\n",
}
LISTED = ["book/images/job.svg", "examples/web.yaml", "examples/fleet/controller.py"]
PRIVATE = ["book/4_job.ipynb", "book/grades.json", "book/solutions.py", "book/images/token.png"]
PRIVATE += ["examples/mine.py", "examples/fleet/secret.yaml"]
LEFTOVERS = [
    "build/lib/kcm_lite/moved.py",
    f"build/bdist.{sysconfig.get_platform()}/wheel/kcm_lite/interrupted.py",
]


def test_the_wheel_has_no_private_file_and_nothing_from_an_earlier_build(tmp_path):
    for name in [*SOURCES, *LISTS, *LISTED, *PRIVATE, *LEFTOVERS]:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(LISTS.get(name, ""))
    for name in SOURCES:
        shutil.copy(ROOT / name, tmp_path / name)
    build = "from setuptools.build_meta import build_wheel; build_wheel('dist')"
    subprocess.run([sys.executable, "-c", build], cwd=tmp_path, check=True, capture_output=True)
    (path,) = tmp_path.glob("dist/*.whl")
    with zipfile.ZipFile(path) as wheel:
        names = {name for name in wheel.namelist() if name.startswith("kcm_lite/")}
    listed = {f"kcm_lite/{name.replace('book', 'chapters')}" for name in LISTED}
    assert names == {"kcm_lite/__init__.py", *LISTS, *listed}
