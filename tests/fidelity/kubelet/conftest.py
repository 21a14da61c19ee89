import pytest

from tests.support.node import real_node


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    """A one-node cluster that the tests of a file share."""
    with real_node(tmp_path_factory.mktemp("node")) as node:
        yield node
