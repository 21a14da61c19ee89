"""Which webhooks ``serve`` calls, and how its controllers wait for them.

tests/fidelity/apiserver has the rules that a real API server can confirm.
"""

import asyncio
import json
import threading
from typing import ClassVar

import pytest

from kcm_lite.api.core import ConfigMap
from kcm_lite.api.custom.cel import admission as cel
from kcm_lite.api.errors import ServerTimeout
from kcm_lite.api.meta import Object, ObjectMeta
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import register, unregister
from kcm_lite.cli.serve import webhook_services_of
from kcm_lite.serve.cluster.live import GuardedLive
from kcm_lite.serve.webhooks import client, exchange
from kcm_lite.serve.webhooks.client import CallError, WebhookClient, endpoint_of
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.input.check import BadInput
from kcm_lite.testing.served import served
from tests.fidelity.apiserver.client import Client
from tests.support.extras import needs_cel
from tests.support.manifests import config_map, crd, manifest, secret
from tests.support.serve import collection_of, served_cluster
from tests.support.webhooks import (
    SKIPPED,
    Raw,
    add,
    allow,
    configuration,
    convert,
    converted_crd,
    deny,
    patch,
    rule,
    webhook,
    webhook_server,
)

MAPS = collection_of(config_map())
PODS = "/api/v1/namespaces/default/pods"
TEMPLATE = {
    "metadata": {"labels": {"a": "b"}},
    "spec": {"containers": [{"name": "a", "image": "a"}]},
}


@pytest.fixture
def hooks():
    with webhook_server("hooks.system.svc") as server:
        yield server


@pytest.mark.parametrize(
    ("url", "address"),
    [
        ("https://127.0.0.1:9443/a", "127.0.0.1:9443"),
        ("https://127.1.2.3", "127.1.2.3:443"),
        ("https://LocalHost:1/", "127.0.0.1:1"),
        ("https://[::1]:2", "[::1]:2"),
        ("https://192.0.2.1", None),
        ("https://0.0.0.0", None),
        ("https://[::]", None),
        ("https://[::1%25eth0]", None),
        ("https://[::ffff:192.0.2.1]", None),
        ("https://127.0.0.1.example.com", None),
        ("https://localhost.example.com", None),
        ("https://a.localhost", None),
        ("https://127.0.0.1@example.com", None),
        ("https://2130706433", None),
        ("https://127.0.0.1:99999", None),
        ("https://[", None),
    ],
)
def test_only_a_loopback_url_has_an_endpoint(url, address):
    endpoint = endpoint_of({"url": url}, {})
    assert (endpoint and endpoint.address) == address


def test_only_a_mapped_service_has_an_endpoint():
    service = {"namespace": "system", "name": "hooks", "path": "@example.com"}
    assert endpoint_of({"service": service}, {"other/hooks": 1}) is None
    endpoint = endpoint_of({"service": service}, webhook_services_of(["system/hooks=1"]))
    assert endpoint[:3] == ("127.0.0.1:1", "/@example.com", "hooks.system.svc")


@pytest.mark.parametrize("value", ["hooks=1", "a/b", "a/b=0", "a/b=65536", "a/b=example.com:1"])
def test_a_malformed_service_mapping_is_rejected(value):
    with pytest.raises(BadInput, match="NAMESPACE/NAME=PORT"):
        webhook_services_of([value])


def post(*endpoints):
    async def run():
        caller, body = WebhookClient(), json.dumps({"request": {"uid": ""}}).encode()
        try:
            return [await caller.post(endpoint, body, 30) for endpoint in endpoints]
        finally:
            await caller.close()

    return asyncio.run(run())


def test_neither_a_redirect_nor_a_proxy_is_used(hooks, monkeypatch):
    with webhook_server() as other:
        target = other.client_config("a", allow)["url"]
        other.verify_request = lambda *_: other.calls.append("connected")
        for name in ("https_proxy", "HTTPS_PROXY"):
            monkeypatch.setenv(name, f"http://127.0.0.1:{other.server_port}")
        for name in ("no_proxy", "NO_PROXY"):
            monkeypatch.delenv(name, raising=False)
        config = hooks.client_config("a", lambda _: Raw(307, headers=[("Location", target)]))
        with pytest.raises(CallError, match="307: kcm-lite follows no redirects"):
            post(endpoint_of(config, {}))
    assert (len(hooks.calls), other.calls) == (1, [])


def test_a_large_response_is_rejected(hooks):
    config = hooks.client_config("a", lambda _: Raw(200, b" " * (client.MAX_RESPONSE_BYTES + 99)))
    with pytest.raises(CallError, match="the response is larger than"):
        post(endpoint_of(config, {}))


def through_service(config, name="hooks"):
    path = "/" + config["url"].rpartition("/")[2]
    service = {"namespace": "system", "name": name, "path": path}
    return {"service": service, "caBundle": config["caBundle"]}


def test_an_open_connection_does_not_vouch_for_another_service(hooks):
    config = hooks.client_config("a", allow)
    ports = dict.fromkeys(["system/hooks", "system/other"], hooks.server_port)
    with pytest.raises(CallError, match=r"not valid for 'other\.system\.svc'"):
        post(*(endpoint_of(through_service(config, name), ports) for name in ("hooks", "other")))
    assert len(hooks.calls) == 1


@pytest.mark.slow
def test_the_writes_of_controllers_wait_for_a_mapped_service(hooks):
    released, allowed = threading.Event(), threading.Event()

    def inject(request):
        released.wait()
        return patch(add("/metadata/labels/injected", "yes"))

    mutating = hooks.hook("a", inject, rule("pods", "CREATE"), timeoutSeconds=30)
    mutating["clientConfig"] = through_service(mutating["clientConfig"])
    validating = hooks.hook(
        "b", lambda _: allow() if allowed.is_set() else deny(code=403), rule("pods", "CREATE")
    )
    spec = {"replicas": 3, "selector": {"matchLabels": {"a": "b"}}, "template": TEMPLATE}
    with served(webhook_service=f"system/hooks={hooks.server_port}", speed="max") as cluster:
        api = Client(cluster.kubeconfig)
        api.create(configuration("a", "Mutating", mutating))
        api.create(configuration("b", "Validating", validating))
        path = api.create(manifest("apps/v1", "ReplicaSet", spec=spec))
        api.wait_for(PODS, lambda _: hooks.calls)
        api.create(config_map())  # the waiting controller blocks no client
        released.set()
        failed = api.wait_for(path, lambda response: "FailedCreate" in response.text)
        assert "denied the request: no" in failed.text
        assert api.request("GET", PODS).json()["items"] == []
        allowed.set()
        api.wait_for(path, lambda response: response.json()["status"].get("readyReplicas") == 3)
        pods = api.request("GET", PODS).json()["items"]
    assert [pod["metadata"]["labels"]["injected"] for pod in pods] == ["yes"] * 3
    user = "system:serviceaccount:kube-system:replicaset-controller"
    assert {request["userInfo"]["username"] for _, request in hooks.calls} == {user}


@pytest.mark.slow
def test_advancing_the_clock_waits_for_webhooks(hooks):
    job = {"template": {"spec": TEMPLATE["spec"] | {"restartPolicy": "Never"}}}
    spec = {"schedule": "* * * * *", "jobTemplate": {"spec": job}}
    with served() as cluster:
        api = Client(cluster.kubeconfig)
        hook = hooks.hook("a", allow, rule("jobs", "CREATE", "batch"))
        api.create(configuration("a", "Validating", hook))
        api.create(manifest("batch/v1", "CronJob", spec=spec))
        cluster.advance("10m30s")
    assert len(hooks.calls) >= 10


@needs_cel
@pytest.mark.slow
def test_strict_mode_calls_each_webhook_once_and_rejects_only_what_it_skips(hooks, tmp_path):
    crd = converted_crd("example.com", hooks.client_config("convert", convert))
    crd["spec"]["versions"][1]["selectableFields"] = [{"jsonPath": ".spec.color"}]
    initial = manifest("example.com/v2", "Widget", "initial", spec={"replicas": 1})
    (tmp_path / "start.yaml").write_text("\n---\n".join(map(json.dumps, [crd, initial])))
    conditions = [{"name": "a", "expression": "authorizer.path('/').check('get').allowed()"}]
    entries = [
        hooks.hook("a", allow, rule("widgets services ipaddresses", "CREATE", "*")),
        hooks.hook("b", allow, rule("configmaps", "DELETE"), matchConditions=conditions),
    ]
    widgets = "/apis/example.com/{}/namespaces/default/widgets".format
    with (
        pytest.raises(RuntimeError, match=f'(?s){SKIPPED}.*for a write by "kube-apiserver"'),
        served(tmp_path / "start.yaml", skipped_checks="error") as cluster,
    ):
        api = Client(cluster.kubeconfig)
        api.create(configuration("a", "Validating", *entries))
        created = api.request("POST", widgets("v2"), initial | {"metadata": {"generateName": "x"}})
        api.create(manifest("v1", "Service", spec={"ports": [{"port": 80}]}))  # and an IPAddress
        items = api.request("GET", widgets("v1")).json()["items"]
        selected = api.request("GET", f"{widgets('v2')}?fieldSelector=spec.color=red")
        by_name = api.request("GET", f"{widgets('v2')}?fieldSelector=metadata.name=initial")
        unevaluated = api.request("DELETE", api.create(config_map()))
    widget, _ = hooks.requests("a")
    assert (widget["name"], widget["dryRun"]) == (created.json()["metadata"]["name"], False)
    assert [item["spec"] for item in items] == [{"size": 1}] * 2
    assert (selected.status, "for a field selector" in selected.text) == (500, True)
    assert [item["spec"]["replicas"] for item in by_name.json()["items"]] == [1]
    assert (unevaluated.status, "match condition" in unevaluated.text) == (500, True)


@pytest.mark.slow
def test_a_webhook_that_the_namespace_controller_skips_is_reported():
    with pytest.warns(UserWarning, match="did not call the webhook"), served() as cluster:
        api = Client(cluster.kubeconfig)
        namespace = api.create(manifest("v1", "Namespace"))
        api.create(secret(), "a")
        api.create(webhook("a", rule("secrets", "DELETE")))
        api.request("DELETE", namespace)
        cluster.advance(60)


def test_match_conditions_are_not_evaluated_without_the_library(monkeypatch):
    monkeypatch.setattr(cel, "is_installed", lambda: False)
    result = cel.evaluate_conditions([{"expression": "false"}], {})
    assert (result.may_hold, "cel-expr-python" in result.unsupported) == (True, True)


def run_with_webhook(hooks, function, test):
    """Run a coroutine function with a live cluster, and a request that needs a webhook."""

    async def run():
        cluster = Cluster(controllers=[], nodes=0)
        live = GuardedLive(cluster, 1.0)
        cluster.apply(
            configuration("a", "Validating", hooks.hook("a", function, rule("configmaps")))
        )
        body = ConfigMap(metadata=ObjectMeta(name="a"))
        request = Request(verb="create", type=ConfigMap, namespace="default", body=body)
        ticking = asyncio.create_task(live.run())
        try:
            await test(live, request)
        finally:
            ticking.cancel()
            await live.runner.close()
        return cluster.server.list(ConfigMap, "default").items

    return asyncio.run(run())


def test_a_write_is_dropped_if_its_client_disconnects(hooks):
    arrived, released = threading.Event(), threading.Event()

    def wait(request):
        arrived.set()
        released.wait()
        return allow()

    async def disconnect(live, request):
        call = asyncio.create_task(live.call(request))
        await asyncio.to_thread(arrived.wait)
        call.cancel()
        await asyncio.wait([call])
        released.set()
        while live.runner.waiting:
            await asyncio.sleep(0.01)
        live.catch_up()

    assert run_with_webhook(hooks, wait, disconnect) == ()


def test_a_request_makes_no_calls_after_its_deadline(hooks, monkeypatch):
    monkeypatch.setattr(exchange, "REQUEST_TIMEOUT", -1)

    async def time_out(live, request):
        with pytest.raises(ServerTimeout):
            await live.call(request)

    assert (run_with_webhook(hooks, allow, time_out), hooks.calls) == ((), [])


def test_a_patch_keeps_the_fields_that_only_the_crd_of_a_registered_class_declares(hooks):
    class Widget(Object, frozen=True, kw_only=True):
        API_VERSION: ClassVar[str] = "patched.example.com/v1"

        size: int = 0

    text = {"type": "string"}
    fields = {"size": {"type": "integer"}, "color": text, "shape": text}
    changes = patch(add("/size", 2), add("/shape", "round"), add("/undeclared", 1))
    hook = hooks.hook("a", lambda _: changes, rule("widgets", group="patched.example.com"))
    setup = crd("patched", {"properties": fields}), configuration("a", "Mutating", hook)
    widget = manifest(Widget.API_VERSION, "Widget", color="red")

    async def create():
        async with served_cluster() as wire:
            for obj in setup:
                await wire.ask("POST", collection_of(obj), obj)
            response = await wire.ask("POST", collection_of(widget), widget)
            await wire.live.runner.close()
            return await response.json()

    register(Widget, "widgets")
    try:
        created = asyncio.run(create())
    finally:
        unregister(Widget)
    assert [created.get(key) for key in (*fields, "undeclared")] == [2, "red", "round", None]
