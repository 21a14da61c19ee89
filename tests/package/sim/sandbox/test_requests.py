"""What is special about a sandbox's requests. ``tests/fidelity/apiserver`` has the rest."""

import asyncio
import gc
import weakref
from contextlib import closing

import pytest

from kcm_lite import Sandbox
from kcm_lite.apiserver.apply.fieldmanager import FieldManager, owners_of
from tests.fidelity.apiserver import sequences
from tests.support.manifests import config_map, crd, deployment, job, widget
from tests.support.memory import peak_bytes
from tests.support.serve import collection_of

MAPS = "/api/v1/namespaces/default/configmaps"
DEPLOYMENTS = "/apis/apps/v1/namespaces/default/deployments"
APPLY = f"{MAPS}/a?force=false&fieldManager=me"


def send(sandbox, *request):
    return sandbox.call(lambda connection: connection.request(*request))


def test_a_watch_has_only_the_objects_of_its_field_selector(sandbox):
    async def names(connection):
        path = f"{MAPS}?watch=true&fieldSelector=metadata.name%3Da&timeoutSeconds=5"
        return [event["object"]["metadata"]["name"] async for event in connection.stream(path)]

    sandbox.clock.call_at(1, sandbox.apply, [config_map("b"), config_map("a")])
    assert sandbox.call(names) == ["a"]


def test_every_way_to_get_an_object_gives_the_fields_of_a_real_server(sandbox):
    async def first_event(connection):
        async for event in connection.stream(f"{DEPLOYMENTS}?watch=true"):
            return event["object"]

    def keep(obj):
        seen.append(obj)
        return True

    created = send(sandbox, "POST", DEPLOYMENTS, deployment(name="a"))
    assert created["spec"]["template"]["spec"]["containers"][0]["resources"] == {}
    seen = [
        send(sandbox, "GET", f"{DEPLOYMENTS}/a"),
        send(sandbox, "PUT", f"{DEPLOYMENTS}/a", created),
        send(sandbox, "PATCH", f"{DEPLOYMENTS}/a", {}),
        sandbox.call(first_event),
        sandbox.read("deployment/a"),
        *sandbox.read_all("deployments"),
    ]
    assert seen == [created] * 6
    send(sandbox, "PATCH", f"{DEPLOYMENTS}/a/status", {"status": {"observedGeneration": 1}})
    seen.clear()
    sandbox.history("deployments", keep)
    sandbox.wait("deployment/a", keep)
    assert len(seen) > 2 and all(obj["spec"] == created["spec"] for obj in seen)


def test_only_the_items_of_a_list_of_custom_resources_have_their_kind(sandbox):
    sandbox.apply([config_map(), sequences.WIDGETS, widget("sequences")])
    (built_in,) = send(sandbox, "GET", f"{MAPS}?fieldSelector=metadata.name%3Da")["items"]
    (custom,) = send(sandbox, "GET", collection_of(widget("sequences"), "default"))["items"]
    assert built_in.keys().isdisjoint({"kind", "apiVersion"})
    assert custom.keys() >= {"kind", "apiVersion"}


def test_what_was_read_can_be_applied_again_without_a_change(sandbox):
    sandbox.apply([deployment(name="a"), sequences.pod()])
    sandbox.run_for(5)
    for ref in "deployment/a", "pod/a":
        before = sandbox.read(ref)
        sandbox.apply(before)
        assert sandbox.read(ref)["spec"] == before["spec"]


def test_only_a_named_write_that_is_stored_adds_managed_fields(sandbox):
    created = send(sandbox, "POST", MAPS, config_map(color="red"))
    assert send(sandbox, "PATCH", APPLY, config_map(color="blue"))["code"] == 409
    send(sandbox, "PATCH", f"{APPLY}&dryRun=All", config_map(size="1"))
    send(sandbox, "PUT", f"{MAPS}/a?fieldManager=me", created)
    assert "managedFields" not in created["metadata"]
    assert sandbox.read("configmap/a") == created
    applied = send(sandbox, "PATCH", APPLY, config_map(size="1"))
    assert {entry["manager"] for entry in applied["metadata"]["managedFields"]} == {"me", "kubectl"}


def test_the_users_own_writes_have_an_owner_too(sandbox):
    sandbox.apply(config_map(color="red"))
    assert '"kubectl"' in send(sandbox, "PATCH", APPLY, config_map(color="blue"))["message"]


def test_a_reset_of_the_owners_is_not_undone(sandbox):
    send(sandbox, "POST", MAPS, config_map(color="red"))
    send(sandbox, "PATCH", APPLY, config_map(size="1"))
    send(sandbox, "PATCH", f"{MAPS}/a", {"metadata": {"managedFields": [{}]}})
    applied = send(sandbox, "PATCH", APPLY, config_map(color="blue"))
    assert applied["data"] == {"color": "blue", "size": "1"}


def test_each_write_is_replayed_once(sandbox, monkeypatch):
    send(sandbox, "POST", MAPS, config_map(color="red"))
    updates = []
    update = FieldManager.update
    monkeypatch.setattr(FieldManager, "update", lambda *args: updates.append(1) or update(*args))
    for number in range(20):
        send(sandbox, "PATCH", f"{MAPS}/a", {"data": {"number": str(number)}})
        assert send(sandbox, "PATCH", APPLY, config_map(color="blue"))["code"] == 409
    assert len(updates) == 21


def owners_at_the_end(seed, *, names_every_write):
    """Play a sequence, and return the owners of each object according to a dry run."""
    with sequences.sandbox_sender("test") as send:

        def named(method, path, body):
            is_unnamed = method in ("POST", "PUT", "PATCH") and "fieldManager" not in path
            if names_every_write and is_unnamed:
                path += f"{'&' if '?' in path else '?'}fieldManager=kubectl"
            return send(method, path, body)

        list(sequences.play(seed, "test", named))
        collection = sequences.Sequence(seed, "test").collection
        found = []
        for name in sequences.NAMES:
            obj, _ = send("PATCH", f"{collection}/{name}?dryRun=All&fieldManager=x", {})
            found.append(owners_of(obj["metadata"].get("managedFields", [])))
        return found


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(40))
def test_replaying_gives_the_owners_that_tracking_every_write_would(seed):
    replayed = owners_at_the_end(seed, names_every_write=False)
    assert replayed == owners_at_the_end(seed, names_every_write=True)


def test_the_log_has_no_advice_about_valid_requests(sandbox):
    jobs = "/apis/batch/v1/namespaces/default/jobs"
    send(sandbox, "POST", jobs, job() | {"metadata": {"name": "a", "finalizers": ["a.b/c"]}})
    assert send(sandbox, "DELETE", f"{jobs}/a")["kind"] == "Job"  # a real server warns of orphans
    assert sandbox.log == []


def test_a_malformed_request_takes_time_so_that_retries_cannot_stop_the_clock():
    async def retry(connection):
        for _ in range(1000):
            await connection.request("PATCH", APPLY, {"data": {}})
        await asyncio.Event().wait()

    with closing(Sandbox().start(retry)) as sandbox:
        sandbox.run_for(0.105)
        assert [request.code for request in sandbox.requests] == [400] * 10


@pytest.mark.parametrize("url", [f"{MAPS}?resourceVersion=None", f"{MAPS}?limit=x", "/api/v1/typo"])
def test_every_rejection_takes_a_round_trip(sandbox, url):
    async def watch(connection):
        return [event["type"] async for event in connection.stream(url)]

    assert sandbox.call(watch) == ["ERROR"]
    assert sandbox.now == 0.01
    assert send(sandbox, "GET", url)["status"] == "Failure"
    assert sandbox.now == 0.02


def test_a_deletion_obeys_its_rarer_options(sandbox):
    sandbox.apply([config_map("a"), config_map("b"), job("a")])
    assert send(sandbox, "DELETE", f"{MAPS}/a?uid=another")["code"] == 409
    send(sandbox, "DELETE", f"{MAPS}?limit=1")
    assert [obj["metadata"]["name"] for obj in sandbox.read_all("configmaps")] == ["b"]
    path = "/apis/batch/v1/namespaces/default/jobs/a"
    assert send(sandbox, "DELETE", path, {"orphanDependents": False})["status"] == "Success"


def test_a_stale_replica_can_answer_a_list(sandbox):
    pages = []

    async def main(connection):
        pages.append(await connection.request("GET", MAPS))

    sandbox.apply(config_map())
    sandbox.inject({"fault": "staleCache", "versions": 1, "for": 5})
    sandbox.start(main).run_for(1)
    assert pages[0]["items"] == []


@pytest.mark.slow
def test_a_bodys_memory_grows_with_its_size_and_not_with_its_depth(sandbox):
    sandbox.apply(crd("test", {"x-kubernetes-preserve-unknown-fields": True}))
    sandbox.run_for(1)

    def cost(size, depth):
        values = [1.0] * size
        for _ in range(depth):
            values = [values]
        body = widget("test", spec={"values": values})
        url = f"{collection_of(body, 'default')}?dryRun=All"
        assert send(sandbox, "POST", url, body)["kind"] == "Widget"
        return peak_bytes(lambda: send(sandbox, "POST", url, body))

    base = cost(2000, 8)
    assert cost(20_000, 8) <= 12 * base
    assert cost(2000, 80) <= 2 * base


def test_a_wrapper_around_the_transport_receives_the_object(sandbox, monkeypatch):
    call = sandbox.transport.call
    names = []

    async def recording_call(request):
        result = await call(request)
        if request.agent == "user":
            names.append(result.metadata.name)
        return result

    monkeypatch.setattr(sandbox.transport, "call", recording_call)
    send(sandbox, "PATCH", APPLY, config_map("a"))
    assert names == ["a"]
    assert sandbox.requests[-1].code == 201


def test_a_repeated_pod_creation_follows_its_own_body_and_options(sandbox):
    pods = "/api/v1/namespaces/default/pods"
    container = {"name": "app", "image": "app:1"}
    body = {"metadata": {"generateName": "web-"}, "spec": {"containers": [container]}}

    async def create(connection):
        created = [await connection.request("POST", pods, body) for _ in range(2)]
        await connection.request("POST", f"{pods}?dryRun=All", body)
        container["image"] = "app:2"
        return [*created, await connection.request("POST", pods, body)]

    created = sandbox.call(create)
    assert [pod["spec"]["containers"][0]["image"] for pod in created] == ["app:1", "app:1", "app:2"]
    assert len({pod["metadata"]["name"] for pod in created}) == sandbox.created("pods") == 3


@pytest.mark.slow
def test_a_sandbox_that_is_closed_during_a_request_is_freed():
    async def main(connection):
        await connection.request("GET", MAPS)

    with Sandbox().start(main) as sandbox:
        sandbox.run_for(0.001)
        assert not sandbox.requests
    reference = weakref.ref(sandbox)
    del sandbox
    gc.collect()
    assert reference() is None
