"""Fixtures for comparing servers. Both run without controllers and nodes.

``api`` runs a test once against each server, so the real one confirms the test's expectations.
``both`` sends each request to the two servers and compares the responses.
"""

import pytest

from kcm_lite.testing.served import served
from tests.fidelity.apiserver.client import Client, Pair
from tests.support import controlplane
from tests.support.manifests import manifest, secret
from tests.support.serve import collection_of
from tests.support.webhooks import configuration, deny, rule, webhook_server


@pytest.fixture(scope="package")
def control_plane(tmp_path_factory):
    """Most files of this folder need the real server, so they share it."""
    with controlplane.control_plane(tmp_path_factory.mktemp("control-plane")) as client:
        yield client


@pytest.fixture(scope="package")
def simulated_server():
    with served(controllers="-*", nodes=0, disable=controlplane.ABSENT_COMPONENTS) as cluster:
        yield Client(cluster.kubeconfig)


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


@pytest.fixture
def hooks():
    with webhook_server() as server:
        yield server


@pytest.fixture
def install(api, hooks, namespace):
    """Register webhooks for the test's namespace, and wait until the server calls them."""
    paths = []

    def create(phase, *entries, suffix=""):
        name = f"{namespace}-{phase.lower()}{suffix}"
        selector = {"objectSelector": {"matchLabels": {"probe": name}}}
        probe = hooks.hook("probe", lambda _: deny(), rule("secrets"), **selector)
        scope = {"namespaceSelector": {"matchLabels": {"kubernetes.io/metadata.name": namespace}}}
        entries = [scope | entry for entry in (probe, *entries)]
        paths.append(api.create(configuration(name, phase, *entries)))
        body = secret() | {"metadata": {"name": "probe", "labels": {"probe": name}}}
        url = f"{collection_of(body, namespace)}?dryRun=All"
        api.wait_for("/version", lambda _: api.request("POST", url, body).status == 400)
        hooks.calls.clear()

    yield create
    for path in paths:
        api.request("DELETE", path)
