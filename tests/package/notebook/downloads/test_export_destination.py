"""An export goes to the folder that the reader means, under the version that pip will report."""

from pathlib import Path

import pytest
from packaging.version import Version

from kcm_lite import cli
from kcm_lite.notebook.downloads import distribution, library
from kcm_lite.workbook.cells import FOLDER


@pytest.mark.parametrize("version", ["2027.01.05", "00.100", "1rc01.post00.dev010", "1+007.0a1"])
def test_a_version_loses_its_leading_zeros(version):
    assert distribution.choose(version=version).version == str(Version(version)) != version


@pytest.mark.slow
@pytest.mark.parametrize(
    ("flags", "file"),
    [([], "my_manager-2027.1.5-py3-none-any.whl"), (["--source"], "pyproject.toml")],
)
def test_a_tilde_means_the_home_folder(tmp_path, monkeypatch, flags, file):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(library, "build", bytes)
    for variable in "HOME", "USERPROFILE":
        monkeypatch.setenv(variable, str(tmp_path / "home"))
    assert cli.main(["export", str(FOLDER), "--output=~/x", "--version=2027.01.05", *flags]) == 0
    assert (tmp_path / "home/x" / file).exists() and not Path("~").exists()
