"""The contracts of the toolkit's helpers, on which the reader's own controllers rely."""

from collections import defaultdict
from unittest.mock import AsyncMock

import pytest

from tests.package.notebook.template.rig import with_rig

# These rules are the toolkit's own, so the other servers would add nothing.
in_sandbox = pytest.mark.parametrize("on_server", ["sandbox"], indirect=True)


async def ensure(rig, desired, **options):
    await rig.refresh(desired["kind"])
    return await rig.reader.ensure(rig.controller, desired, **options)


async def event_messages(rig):
    events, _ = await rig.reader.list_all(rig.other, "Event")
    return [event["message"] for event in events.values()]


@in_sandbox
@with_rig
async def test_ensure_returns_whether_it_wrote_and_keeps_added_fields_by_default(rig):
    desired = rig.child("ConfigMap", data={"a": "1"})
    assert await ensure(rig, desired) is True
    await rig.edit("ConfigMap", {"data": {"b": "theirs"}})
    assert await ensure(rig, desired) is False
    assert rig.reader.is_up_to_date(await rig.read("ConfigMap"), desired)
    assert not rig.reader.is_up_to_date(await rig.read("ConfigMap"), desired, exact=True)
    assert await ensure(rig, desired | {"data": {"a": "2"}}) is True
    assert (await rig.read("ConfigMap"))["data"] == {"a": "2", "b": "theirs"}


@in_sandbox
@with_rig
async def test_a_kind_without_an_informer_is_explained(rig):
    with pytest.raises(LookupError, match="Secret has no informer; pass it to `owns`"):
        await rig.reader.ensure(rig.controller, rig.child("Secret"))


@in_sandbox
@with_rig
async def test_the_other_controller_of_an_object_is_named(rig):
    other = rig.reader.owner_reference(rig.owner) | {"name": "rival", "uid": "other"}
    await rig.other.create("Secret", rig.child("Secret", False, {"ownerReferences": [other]}))
    with pytest.raises(rig.reader.APIError) as error:
        await ensure(rig, rig.child("Secret"))
    assert error.value.reason == "AlreadyExists"
    assert str(error.value) == (
        f"Secret {rig.key} already exists, and is not ours, "
        "because another ServiceAccount named rival controls it"
    )


@in_sandbox
@with_rig
async def test_our_object_that_the_cache_lacks_is_a_routine_conflict(rig):
    await ensure(rig, desired := rig.child("Secret"))
    with pytest.raises(rig.reader.APIError, match=f"{rig.key} is not in the cache yet") as error:
        await rig.reader.ensure(rig.controller, desired)
    assert error.value.reason == "Conflict"


@in_sandbox
@with_rig
async def test_a_cleanup_can_recreate_a_child_of_its_terminating_owner(rig):
    child = await rig.sync(desired := rig.child("ConfigMap"))
    await rig.other.delete(await rig.reader.set_finalizer(rig.other, rig.owner, "a.b/c", True))
    key = rig.reader.key_of(rig.owner)
    rig.controller.cache[key] = await rig.other.get("ServiceAccount", key)
    await rig.other.delete(child)
    assert await ensure(rig, desired)


@in_sandbox
@with_rig
async def test_after_five_repairs_the_delay_doubles_up_to_a_minute(rig):
    async def seconds_until_repaired():
        await rig.edit("ConfigMap", {"data": {"a": "theirs"}})
        start = rig.skipped
        while True:
            with rig.reader.ignoring("Contested"):
                await ensure(rig, desired)
                return rig.skipped - start
            rig.skipped += 1

    rig.now = lambda: rig.skipped
    rig.restart()
    await ensure(rig, desired := rig.child("ConfigMap", data={"a": "ours"}))
    delays = [await seconds_until_repaired() for _ in range(12)]
    assert delays == [0, 0, 0, 0, 0, 2, 4, 8, 16, 32, 60, 60]
    rig.skipped += 600
    assert await seconds_until_repaired() == 1  # the quiet period ends
    await ensure(rig, desired := rig.child("ConfigMap", data={"a": "new"}))
    assert [await seconds_until_repaired() for _ in range(6)] == [0, 0, 0, 0, 0, 2]


@in_sandbox
@with_rig
async def test_our_finalizer_comes_first_and_is_removed_only_after_the_cleanup(rig):
    async def sync():
        rig.controller.cache[key] = await rig.other.get("ServiceAccount", key)
        return await rig.reader.with_finalizer(rig.controller, key, "a.b/ours", clean_up)

    async def finalizers():
        return (await rig.other.get("ServiceAccount", key))["metadata"]["finalizers"]

    key, clean_up = rig.reader.key_of(rig.owner), AsyncMock(side_effect=[OSError, None])
    await rig.reader.set_finalizer(rig.other, rig.owner, "a.b/theirs", keep=True)
    assert await sync() == await sync() and rig.sent == ["PUT"]
    await rig.other.delete(rig.owner)
    with pytest.raises(OSError):
        await sync()
    assert await finalizers() == ["a.b/theirs", "a.b/ours"]
    assert await event_messages(rig) == ["finalizer a.b/ours: OSError; see the operator's log"]
    assert await sync() is await sync() is None
    assert await finalizers() == ["a.b/theirs"]
    assert [call.args for call in clean_up.await_args_list] == [(rig.controller.client, key)] * 2


@in_sandbox
@with_rig
async def test_a_cleanup_succeeds_if_its_objects_are_already_gone(rig):
    await rig.reader.delete_if_ours(rig.other, rig.child("ConfigMap"))
    key = rig.reader.key_of(rig.owner)
    stale = {"finalizers": ["a.b/ours"], "deletionTimestamp": "2026-01-01T00:00:00Z"}
    rig.controller.cache[key] = rig.reader.changed(rig.owner, "metadata", **stale)
    await rig.other.delete(rig.owner)
    assert await rig.reader.with_finalizer(rig.controller, key, "a.b/ours", AsyncMock()) is None


@in_sandbox
@with_rig
async def test_a_rejected_finalizer_is_an_event_but_a_stale_cache_is_not(rig):
    key = rig.reader.key_of(rig.owner)
    with pytest.raises(rig.reader.APIError, match="Invalid value"):
        await rig.reader.with_finalizer(rig.controller, key, "not a name", None)
    await rig.reader.set_finalizer(rig.other, rig.owner, "a.b/theirs", keep=True)
    with pytest.raises(rig.reader.APIError, match="has been modified"):
        await rig.reader.with_finalizer(rig.controller, key, "a.b/ours", None)
    (message,) = await event_messages(rig)
    assert message.startswith("finalizer not a name: ") and "Invalid value" in message


def test_owns_caches_only_the_objects_with_our_label(reader):
    controller = reader.Controller(None, defaultdict(reader.Informer), "Website", None)
    reader.owns(controller, "Secret")
    assert controller.informers["Secret"].labels == {"app.kubernetes.io/managed-by": "my-operator"}


def test_a_fingerprint_is_short_and_ignores_the_order_of_keys(reader):
    """A new fingerprint for the same value would restart the pods after an upgrade."""
    assert reader.fingerprint({"b": 2, "a": 1}) == "d8497d9d82"  # the SHA-256 of {"a": 1, "b": 2}


def test_an_owned_item_of_a_list_is_found_by_its_key_or_value(reader):
    ports = [{"port": 53, "protocol": "UDP"}, {"port": 53, "name": "dns"}]
    tree = {'k:{"port":53,"protocol":"TCP"}': {".": {}, "f:name": {}}}
    assert reader.pick(ports, tree) == [{"name": "dns"}]
    assert reader.pick(["a", "b"], {".": {}, 'v:"b"': {}}) == ["b"]


@in_sandbox
@with_rig
async def test_exact_leaves_the_metadata_to_others(rig):
    await ensure(rig, desired := rig.child("ConfigMap", data={"a": "1"}), exact=True)
    await rig.edit("ConfigMap", {"metadata": {"annotations": {"theirs": "yes"}}})
    await ensure(rig, desired, exact=True)
    assert rig.sent == ["PATCH"]


@pytest.mark.parametrize("kind", ["Deployment", "CronJob"])
@in_sandbox
@with_rig
async def test_a_workload_without_a_template_gets_the_api_servers_explanation(rig, kind):
    for content in {}, {"spec": {}}, {"spec": {"template": {}}}:
        with pytest.raises(rig.reader.APIError):
            await ensure(rig, rig.child(kind, **content))


@pytest.mark.parametrize(
    "rejection",
    [
        {"reason": "UnsupportedMediaType", "message": "unknown format"},
        {"reason": "Invalid", "message": "force: may not be specified for non-apply patch"},
    ],
)
@in_sandbox
@with_rig
async def test_a_wrong_content_type_is_explained(rig, rejection):
    rig.request = AsyncMock(return_value={"status": "Failure"} | rejection)
    with pytest.raises(rig.reader.APIError, match=r"cannot apply.*content_type\(method, path\)"):
        await ensure(rig, rig.child("ConfigMap"))


@in_sandbox
@with_rig
async def test_five_prompt_repairs_follow_a_quiet_period_even_for_a_removed_label(rig):
    async def restore_label():
        await rig.edit("ConfigMap", {"metadata": {"labels": None}})
        with rig.reader.ignoring("Conflict"):
            await ensure(rig, rig.child("ConfigMap"))

    await ensure(rig, rig.child("ConfigMap"))
    for _ in range(2):
        rig.skipped += 601
        for _ in range(5):
            await restore_label()
    with pytest.raises(rig.reader.APIError, match=f"keeps changing ConfigMap {rig.key}$"):
        await restore_label()


def test_none_is_left_out_inside_lists_and_tuples_too(reader):
    desired = {"ports": [{"port": 80, "name": None}], "args": ("a", "b")}
    assert reader.resolved(desired, None) == {"ports": [{"port": 80}], "args": ["a", "b"]}


@in_sandbox
@with_rig
async def test_a_terminating_object_without_finalizers_needs_no_cleanup(rig):
    terminating = {"deletionTimestamp": "2026-01-01T00:00:00Z"}  # as a pod in its grace period
    rig.controller.cache["a/b"] = rig.reader.changed(rig.owner, "metadata", **terminating)
    assert await rig.reader.with_finalizer(rig.controller, "a/b", "a.b/ours", None) is None


@in_sandbox
@with_rig
async def test_ensure_can_remove_a_field_that_exact_has_written(rig):
    await ensure(rig, rig.child("ConfigMap", data={"a": "1"}))
    await ensure(rig, rig.child("ConfigMap", data={"a": "1", "b": "2"}), exact=True)
    await ensure(rig, rig.child("ConfigMap", data={"a": "1"}))
    assert (await rig.read("ConfigMap"))["data"] == {"a": "1"}


@in_sandbox
@with_rig
async def test_a_child_needs_a_fixed_name(rig):
    without_key = rig.child("Job") | {"metadata": {"generateName": "a-"}}
    for job in without_key, rig.child("Job", metadata={"name": None, "generateName": "a-"}):
        with pytest.raises(ValueError, match="a desired Job needs a fixed name"):
            await rig.reader.ensure(rig.controller, job)


@in_sandbox
@with_rig
async def test_a_created_child_that_the_cache_cannot_have_is_logged_and_not_changed(rig):
    reader, log = rig.reader, rig.connection.sandbox.log
    reader.owns(rig.controller, "ConfigMap", "Secret")

    async def create(**fields):
        metadata = reader.child_metadata(rig.owner, name=None, generateName="a-", **fields)
        return await rig.controller.client.create("ConfigMap", {"metadata": metadata})

    await create(labels=reader.MANAGED_BY)
    await create(ownerReferences=[])
    assert all(" created " in text for *_, text in log)
    log.clear()
    assert "labels" not in (await create())["metadata"]
    _, (*_, text) = log
    assert "never be in the cache without the label app.kubernetes.io/managed-by=my-op" in text


@with_rig
async def test_reporting_writes_ready_once_for_a_kind_without_a_generation(rig):
    async def report():
        def status_of(controller, obj):
            return (True, "Published", "It has a record"), {}

        async with rig.reader.reporting(rig.controller, await rig.read("Service"), status_of):
            pass

    await rig.other.create("Service", rig.child("Service", spec={"ports": [{"port": 80}]}))
    await report()
    await report()
    assert rig.reader.condition(await rig.read("Service"), "Ready")["status"] == "True"
    assert rig.sent == ["PUT"]
