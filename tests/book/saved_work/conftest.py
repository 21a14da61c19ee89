import pytest

from kcm_lite.notebook.chapter import kernel
from tests.book.saved_work.site import Site, started_site
from tests.book.saved_work.support import chapter, written


@pytest.fixture(scope="package")
def node(tmp_path_factory):
    with started_site(tmp_path_factory.mktemp("site") / "notebooks") as started:
        yield started


@pytest.fixture
def site(node):
    node.clear()
    return Site(node.process)


@pytest.fixture
def folder(tmp_path, monkeypatch):
    """The working directory, with only chapter 4."""
    path = tmp_path / "notebooks"
    path.mkdir()
    monkeypatch.chdir(path)
    monkeypatch.setattr(kernel, "opened", None)
    written(path / "4_job.ipynb", chapter(4))
    return path
