import pytest

from kcm_lite.notebook.chapter import kernel
from tests.support.saved_work import chapter, written


@pytest.fixture
def folder(tmp_path, monkeypatch):
    """The working directory, with only chapter 4."""
    path = tmp_path / "notebooks"
    path.mkdir()
    monkeypatch.chdir(path)
    monkeypatch.setattr(kernel, "opened", None)
    written(path / "4_job.ipynb", chapter(4))
    return path
