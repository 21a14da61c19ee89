"""Field selectors use the field names of the requested API version."""

import pytest

from tests.support.manifests import manifest

pytestmark = pytest.mark.slow


def outcome(response):
    body = response.json()
    return response.status, body.get("message"), len(body.get("items", ()))


@pytest.mark.parametrize(
    ("selector", "code", "count"),
    [
        ("reportingController=a.io/b", 200, 1),
        ("regarding.name=web", 200, 1),
        ("regarding.name=other", 200, 0),
        ("involvedObject.name=web", 400, 0),
        ("source=a", 400, 0),
    ],
)
def test_events(both, namespace, selector, code, count):
    about = {"kind": "Pod", "namespace": namespace, "name": "web"}
    event = manifest("v1", "Event", involvedObject=about, reportingComponent="a.io/b")
    for server in both:
        server.create(event, namespace)
    path = f"/apis/events.k8s.io/v1/namespaces/{namespace}/events?fieldSelector={selector}"
    assert outcome(both.compare("GET", path, view=outcome))[::2] == (code, count)


def test_signing_requests(both):
    path = "/apis/certificates.k8s.io/v1/certificatesigningrequests"
    url = f"{path}?fieldSelector=spec.signerName=a.io/unused"
    assert both.compare("GET", url, view=outcome).status == 200


def test_a_watch_on_events(both, namespace):
    for name in ("web", "other"):
        about = {"kind": "Pod", "namespace": namespace, "name": name}
        for server in both:
            server.create(manifest("v1", "Event", name, involvedObject=about), namespace)
    path = f"/apis/events.k8s.io/v1/namespaces/{namespace}/events?watch=1&timeoutSeconds=1"
    for server in both:
        event = server.watch(f"{path}&fieldSelector=regarding.name=web", at_least=1).json()
        assert event["object"]["regarding"]["name"] == "web"
    assert both.compare("GET", f"{path}&fieldSelector=source=a", view=outcome).status == 400
