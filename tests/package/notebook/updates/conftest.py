import zipfile

import pytest

from kcm_lite.notebook import download_manager
from kcm_lite.notebook.downloads import library
from tests.support import recorded_book


@pytest.fixture
def download(tmp_path, monkeypatch, capsys):
    """Return what a download from the test's folder prints, and its files."""

    def run(function=download_manager, **names):
        with zipfile.ZipFile(function(**names)) as archive:
            files = {n.removeprefix("my-operator/"): archive.read(n) for n in archive.namelist()}
        return " ".join(capsys.readouterr().out.split()), files

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(library, "build", bytes)
    return run


@pytest.fixture
def recorded_book_is_current(monkeypatch):
    recorded_book.make_current(monkeypatch)
