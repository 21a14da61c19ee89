"""A client that polls the OpenAPI document downloads it only when it has changed."""


def test_if_none_match(api):
    def status_for(etag):
        return api.request("GET", "/openapi/v2", headers={"If-None-Match": etag}).status

    # A real server updates the document in the background after other tests change CRDs.
    api.wait_for("/openapi/v2", lambda response: status_for(response.headers["ETag"]) == 304)
    assert status_for('"other"') == 200
