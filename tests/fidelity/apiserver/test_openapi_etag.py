"""A client that polls OpenAPI or discovery downloads a document only when it has changed."""

import pytest

from tests.support.manifests import crd

pytestmark = pytest.mark.slow

AGGREGATED = {"Accept": "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"}


def test_if_none_match(api):
    def status_for(etag):
        return api.request("GET", "/openapi/v2", headers={"If-None-Match": etag}).status

    # A real server updates the document in the background after other tests change CRDs.
    api.wait_for("/openapi/v2", lambda response: status_for(response.headers["ETag"]) == 304)
    assert status_for('"other"') == 200


def discover(api, path, etag='"other"'):
    return api.request("GET", path, headers=AGGREGATED | {"If-None-Match": etag})


@pytest.mark.parametrize("path", ["/api", "/apis"])
def test_aggregated_discovery_has_an_etag(api, path):
    def revalidated():
        return discover(api, path, discover(api, path).headers["ETag"])

    api.wait_for("/version", lambda _: revalidated().status == 304)
    response = discover(api, path)
    assert response.status == 200
    assert (response.headers["Vary"], response.headers["Cache-Control"]) == ("Accept", "public")
    assert "ETag" not in api.request("GET", path).headers


def test_a_crd_changes_the_etag_of_discovery(api, namespace):
    etag = discover(api, "/apis").headers["ETag"]
    api.create(crd(namespace, {"type": "object"}))
    api.wait_for("/version", lambda _: f'"{namespace}.' in discover(api, "/apis", etag).text)
