"""API discovery, metadata-only requests and the metrics APIs, against a mock server."""

import asyncio
import json
from datetime import UTC, datetime

import pytest
from aiohttp import web

from kcm_lite.api.autoscaling import CrossVersionObjectReference
from kcm_lite.api.core import Pod
from kcm_lite.api.errors import NotFound
from kcm_lite.api.kinds.lookup import NotServed, untyped
from kcm_lite.api.selectors import parse_selector
from kcm_lite.client.resourcemetrics import MetricsError, PodMetric
from tests.support.mockserver import against, status

VERBS = ["create", "delete", "get", "list", "watch"]
WIDGETS = {"widgets": "Widget", "widgets/scale": "Scale"}
WEB, QUEUE = parse_selector("app=web"), parse_selector("queue=a")


class Server:
    """Serves discovery for ``versions``, in which None is unavailable, and ``documents``."""

    def __init__(self, versions=(), documents=(), aggregated=True):
        self.versions = {"v1": {"pods": "Pod", "secrets": "Secret"}, **dict(versions)}
        self.documents, self.aggregated, self.requests = dict(documents), aggregated, []

    async def handle(self, request):
        self.requests.append(request)
        root, _, version = request.path[1:].partition("/")
        if request.path in self.documents:
            found = self.documents[request.path]
            return found() if callable(found) else web.json_response(found)
        if not version:
            return web.json_response(self._root(core=root == "api"))
        if version not in self.versions:
            return web.Response(status=404, text="404 page not found\n")
        if self.versions[version] is None:
            return web.Response(status=503, text="service unavailable\n")
        resources = [
            {"name": name, "kind": kind, "namespaced": True, "verbs": VERBS}
            for name, kind in self.versions[version].items()
        ]
        return web.json_response({"resources": resources})

    def _root(self, core):
        groups = {}
        for name in self.versions:
            if ("/" not in name) is core:
                groups.setdefault(name.rpartition("/")[0], []).append(name)
        if self.aggregated:
            items = [
                {"metadata": {"name": group}, "versions": [*map(self._version, names)]}
                for group, names in groups.items()
            ]
            return {"kind": "APIGroupDiscoveryList", "items": items}
        if core:
            return {"kind": "APIVersions", "versions": groups[""]}
        listed = [{"versions": [{"groupVersion": n} for n in names]} for names in groups.values()]
        return {"kind": "APIGroupList", "groups": listed}

    def _version(self, name):
        kinds = self.versions[name]
        resources = [
            {
                "resource": plural,
                "scope": "Namespaced",
                "responseKind": {"kind": kind},
                "verbs": VERBS,
                "subresources": [{"subresource": "scale"}] if f"{plural}/scale" in kinds else None,
            }
            for plural, kind in (kinds or {}).items()
            if "/" not in plural
        ]
        freshness = "Stale" if kinds is None else "Current"
        return {"version": name.rpartition("/")[2], "resources": resources, "freshness": freshness}


def served(kinds):
    return [f"{resource.api_version}/{resource.plural}" for resource in kinds]


@pytest.mark.parametrize("aggregated", [True, False])
def test_kinds_follow_the_server_and_survive_the_failure_of_their_group(aggregated, caplog):
    server = Server({"a.io/v2": WIDGETS, "a.io/v1": WIDGETS | {"olds": "Old"}}, (), aggregated)

    async def test(client):
        kinds = client.transport.kinds
        assert not served(kinds)
        assert await kinds.refresh() is None
        everything = ["v1/pods", "v1/secrets", "a.io/v2/widgets", "a.io/v1/olds"]
        assert served(kinds) == everything
        assert [r.type for r in kinds][:2] == [Pod, untyped("v1", "Secret")]
        widgets = kinds.find("a.io/v1", "Widget")
        assert (widgets.api_version, widgets.has_scale) == ("a.io/v2", True)
        assert kinds.supports(widgets, "delete", "list")
        assert not kinds.supports(widgets, "deletecollection")

        server.versions["a.io/v2"] = None
        failure = await kinds.refresh()
        assert (failure.groups, served(kinds)) == (("a.io/v2",), everything)
        assert failure.message in caplog.text

        del server.versions["a.io/v2"], server.versions["a.io/v1"]
        assert await kinds.refresh(max_age=3600) == failure
        assert await kinds.refresh() is None
        assert served(kinds) == everything[:2]
        assert kinds.find("a.io/v1", "Widget") is None

    against(server.handle, test)


@pytest.mark.parametrize(
    "response",
    [
        lambda: web.Response(status=503),
        lambda: web.Response(text="<html>Log in</html>"),
        lambda: web.json_response({}),
        lambda: web.json_response({"kind": "APIGroupDiscoveryList", "items": [7]}),
    ],
)
def test_a_failed_discovery_removes_no_kind(response):
    server = Server({"a.io/v1": WIDGETS})

    async def test(client):
        kinds = client.transport.kinds
        await kinds.refresh()
        server.documents["/apis"] = response
        failure = await kinds.refresh()
        assert failure.affects(kinds.find("a.io/v1", "Widget"))
        assert "a.io/v1/widgets" in served(kinds)

    against(server.handle, test)


def test_concurrent_callers_share_a_discovery_that_began_after_they_asked():
    server = Server()

    async def test(client):
        await asyncio.gather(*(client.transport.kinds.refresh() for _ in range(20)))

    against(server.handle, test)
    assert [request.path for request in server.requests] == ["/api", "/apis"] * 2


def test_metadata_requests_keep_nothing_of_a_secret_but_its_identity():
    meta = {"name": "a", "uid": "1", "annotations": {"last-applied": "hunter2"}}
    item = {"kind": "Secret", "metadata": meta, "data": {"password": "hunter2"}}
    event = json.dumps({"type": "ADDED", "object": item}) + "\n"
    server = Server(documents={"/api/v1/secrets": {"metadata": {}, "items": [item]}})

    async def test(client):
        kinds = client.transport.kinds
        kind = kinds.metadata_type(kinds.find("v1", "Secret"))
        [listed] = (await client.list(kind)).items
        server.documents["/api/v1/secrets"] = lambda: web.Response(text=event)
        [watched] = await client.watch(kind).next()
        assert listed == watched.object
        assert (listed.KIND, listed.metadata.uid) == ("Secret", "1")
        assert "hunter2" not in repr(listed)

    against(server.handle, test)
    forms = [request.headers["Accept"].split(";")[1] for request in server.requests]
    assert forms == ["as=PartialObjectMetadataList", "as=PartialObjectMetadata"]


def test_a_missing_api_is_not_mistaken_for_a_missing_object():
    absent = status(404, "NotFound", 'widgets.a.io "gone" not found')
    path = "/apis/a.io/v1/namespaces/default/widgets/gone"
    server = Server({"a.io/v1": WIDGETS}, {path: lambda: web.json_response(absent, status=404)})

    async def test(client):
        kinds = client.transport.kinds
        await kinds.refresh()
        kind = kinds.metadata_type(kinds.find("a.io/v1", "Widget"))
        with pytest.raises(NotFound):
            await client.get(kind, "default", "gone")
        with pytest.raises(NotServed, match="does not serve widgets"):
            await client.get(kind, "default", "unreachable")
        assert not issubclass(NotServed, NotFound)

    against(server.handle, test)


# ---- metrics

NOW = datetime(2030, 1, 1, tzinfo=UTC)
TIME = {"timestamp": "2030-01-01T00:00:00Z"}
POD_METRICS = "/apis/metrics.k8s.io/v1beta1/namespaces/ns/pods"


def usage(name, **containers):
    listed = [{"name": key, "usage": value} for key, value in containers.items()]
    return {"metadata": {"name": name}, "window": "15.5s", "containers": listed, **TIME}


def test_a_pod_has_a_resource_metric_only_if_all_its_containers_do():
    items = [
        usage("a", app={"cpu": "100m"}, log={"cpu": "1500000n"}),
        usage("b", app={"cpu": "1"}, log={"memory": "1Mi"}),
        usage("c"),
    ]
    server = Server(documents={POD_METRICS: {"items": items}})

    async def test(client):
        read = client.transport.metrics.resource
        assert await read("cpu", "ns", WEB) == {"a": PodMetric(102, NOW, 15.5)}
        by_container = await read("cpu", "ns", WEB, "app")
        assert {name: m.value for name, m in by_container.items()} == {"a": 100, "b": 1000}

    against(server.handle, test)
    assert dict(server.requests[0].query) == {"labelSelector": "app=web"}


@pytest.mark.parametrize(
    ("version", "window"), [("v1beta1", "window"), ("v1beta2", "windowSeconds")]
)
def test_custom_and_external_metrics(version, window):
    def values(*amounts, **fields):
        items = [
            {"describedObject": {"name": f"p{i}"}, "value": amount, **TIME, **(fields if i else {})}
            for i, amount in enumerate(amounts)
        ]
        return {"items": items}

    custom = f"/apis/custom.metrics.k8s.io/{version}/namespaces/ns"
    documents = {
        f"{custom}/pods/*/rps": values("1500m", "2", **{window: 5}),
        f"{custom}/widgets.a.io/w/rps": values("3"),
        f"{custom}/metrics/rps": values("4"),
        "/apis/external.metrics.k8s.io/v1beta1/namespaces/ns/jobs": values("5", "6k"),
    }
    server = Server({f"custom.metrics.k8s.io/{version}": {}, "a.io/v1": WIDGETS}, documents)

    async def test(client):
        metrics = client.transport.metrics
        pods = await metrics.pods("rps", "ns", WEB, QUEUE)
        assert pods == {"p0": PodMetric(1500, NOW, 60), "p1": PodMetric(2000, NOW, 5)}
        query = {"labelSelector": "app=web", "metricLabelSelector": "queue=a"}
        assert dict(server.requests[-1].query) == query
        widget = CrossVersionObjectReference(api_version="a.io/v1", kind="Widget", name="w")
        other = CrossVersionObjectReference(api_version="v1", kind="Namespace", name="other")
        assert [await metrics.object("rps", "ns", r, QUEUE) for r in (widget, other)] == [
            3000,
            4000,
        ]
        assert await metrics.external("jobs", "ns", QUEUE) == [5000, 6_000_000]
        assert dict(server.requests[-1].query) == {"labelSelector": "queue=a"}
        with pytest.raises(MetricsError, match="not a valid name"):
            await metrics.external("../secrets", "ns", QUEUE)

    against(server.handle, test)


@pytest.mark.parametrize(
    ("response", "message"),
    [
        ({"items": []}, "no metrics returned from resource metrics API"),
        ({"items": [usage("a", app={"cpu": "much"})]}, "unable to fetch metrics"),
        ({"items": [7]}, "unable to fetch metrics"),
        ({"items": 7}, "unable to fetch metrics"),
        (
            lambda: web.Response(status=503, text="service unavailable\n"),
            r"currently unable to handle the request \(get pods.metrics.k8s.io\)",
        ),
    ],
)
def test_unavailable_metrics_are_reported(response, message):
    async def test(client):
        with pytest.raises(MetricsError, match=message):
            await client.transport.metrics.resource("cpu", "ns", WEB)
        with pytest.raises(MetricsError, match="no custom metrics API"):
            await client.transport.metrics.pods("rps", "ns", WEB, QUEUE)

    against(Server(documents={POD_METRICS: response}).handle, test)
