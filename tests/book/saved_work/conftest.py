import pytest

from tests.book.saved_work.site import Site, started_site


@pytest.fixture(scope="package")
def node(tmp_path_factory):
    with started_site(tmp_path_factory.mktemp("site") / "notebooks") as started:
        yield started


@pytest.fixture
def site(node):
    node.clear()
    return Site(node.process)
