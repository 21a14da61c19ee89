"""Code that runs on the site also runs on Binder and in the project's image."""

import re
import tomllib

import pytest

from kcm_book.assets import runtime
from kcm_lite.notebook.downloads import project, wheel
from kcm_lite.workbook import pythons
from tests.support.tools import ROOT

SITE = "{}.{}".format(*pythons.OLDEST_PYTHON)


def test_the_site_has_that_python():
    assert f"--python-version={SITE}" in runtime.PLATFORM
    # Pyodide's major version is its Python's.
    assert runtime.PYODIDE.version.partition(".")[0] == SITE.replace(".", "")


@pytest.mark.parametrize(
    ("path", "pattern"),
    [
        (ROOT / "binder/runtime.txt", r"^python-([\d.]+)$"),
        (project.TEMPLATE / "Dockerfile.txt", r"^FROM python:([\d.]+)"),
        (ROOT / ".ci/run", r'python([\d.]+)/bin/python" -m venv "\$scratch/binder"'),
        (ROOT / ".python-version", r"^(.+)$"),
    ],
    ids=["Binder", "Dockerfile", "CI", "clone"],
)
def test_it_has_the_python_of_the_site(path, pattern):
    assert re.findall(pattern, path.read_text(), re.MULTILINE) == [SITE]


def test_the_package_and_both_downloads_support_the_oldest_python():
    oldest = ">={}.{}".format(*pythons.OLDEST_PYTHON)
    assert (
        tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["requires-python"] == oldest
    )
    assert f"Requires-Python: {oldest}\n" in wheel.METADATA
    assert f'requires-python = "{oldest}"' in (project.TEMPLATE / "pyproject.toml.txt").read_text()
    source = project.TEMPLATE.with_name("downloads") / "source_template/pyproject.toml.txt"
    assert f'requires-python = "{oldest}"' in source.read_text()
