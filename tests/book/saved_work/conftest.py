import pytest

from tests.book.saved_work.site import Site, started_site
from tests.support import recorded_book


@pytest.fixture(scope="package")
def node(tmp_path_factory):
    with started_site(tmp_path_factory.mktemp("site") / "notebooks") as started:
        yield started


@pytest.fixture
def site(node):
    node.clear()
    return Site(node.process)


@pytest.fixture(scope="package")
def recorded_node(tmp_path_factory):
    notebooks = recorded_book.notebooks(tmp_path_factory.mktemp("book"))
    with started_site(tmp_path_factory.mktemp("site") / "notebooks", notebooks) as started:
        yield started


@pytest.fixture
def recorded_site(recorded_node, monkeypatch):
    """The site of the recorded book, for tests that quote a chapter or need a certain merge."""
    recorded_book.make_current(monkeypatch)
    recorded_node.clear()
    return Site(recorded_node.process)
