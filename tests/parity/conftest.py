"""Fixtures for comparing servers. Both run without controllers and nodes.

``api`` runs a test once against each server, so the real one confirms the test's expectations.
``both`` sends each request to the two servers and compares the responses.
"""

import itertools

import pytest

from kcm_lite.testing.served import served
from tests.parity.client import Client, Pair
from tests.support.manifests import manifest

NUMBERS = itertools.count()


@pytest.fixture(scope="session")
def simulated_server():
    with served(controllers="-*", nodes=0, disable="attacher") as cluster:
        yield Client(cluster.kubeconfig)


@pytest.fixture
def namespace():
    """A name that no other test uses. ``api`` and ``both`` create the namespace."""
    return f"test-{next(NUMBERS)}"


def prepared(client, namespace):
    client.create(manifest("v1", "Namespace", namespace))
    # A real server rejects pods until their service account exists.
    account = manifest("v1", "ServiceAccount", "default", automountServiceAccountToken=False)
    client.create(account, namespace)
    return client


@pytest.fixture(params=["simulated_server", "control_plane"])
def api(request, namespace):
    return prepared(request.getfixturevalue(request.param), namespace)


@pytest.fixture
def both(control_plane, simulated_server, namespace):
    return Pair(prepared(simulated_server, namespace), prepared(control_plane, namespace))
