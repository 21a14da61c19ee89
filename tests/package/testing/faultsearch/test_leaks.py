"""The search finds the common leaks of outside resources, and work behind any kind of wait."""

import asyncio
import math
from contextlib import suppress
from uuid import uuid4

import pytest

from kcm_lite.api.services import Service
from kcm_lite.controllers.registry import register_controller, unregister_controller
from kcm_lite.mini import log
from kcm_lite.mini.client import Client, ignoring, watch
from kcm_lite.mini.objects import changed
from kcm_lite.reconcile.loop import ControlLoop
from kcm_lite.testing import assert_fault_tolerant
from tests.support.manifests import service
from tests.support.widget_search import CREATE, KEY, change, create, delete, report, search

pytestmark = pytest.mark.filterwarnings("ignore:kcm-lite. only")

LEAK = "cloud.accounts/* is extra: value=a"
CLEANUP_CALLS = "fail:4,fail:5"


class Cloud:
    def __init__(self):
        self.accounts = {}

    def find(self, name):
        return [key for key, value in self.accounts.items() if value == name]

    def create(self, name):
        self.accounts[uuid4().hex] = name

    async def delete(self, key):
        del self.accounts[key]


CLOUD = Cloud()
OUTSIDE = {"outside": {"cloud": CLOUD}}


async def close_account():
    for key in CLOUD.find("a"):
        await CLOUD.delete(key)


def accounts(*, finalizer_first=True, clean_up=close_account):
    """Return a sync that keeps an account for as long as the Widget exists."""

    async def set_finalizers(controller, widget, finalizers):
        if widget["metadata"].get("finalizers", []) != finalizers:
            with ignoring("NotFound"):
                await controller.client.update(changed(widget, "metadata", finalizers=finalizers))

    async def sync(controller, widget):
        if "deletionTimestamp" in widget["metadata"]:
            await clean_up()
            return await set_finalizers(controller, widget, [])
        if finalizer_first:
            await set_finalizers(controller, widget, ["example.com/account"])
        if not CLOUD.find("a"):
            await asyncio.to_thread(CLOUD.create, "a")
        if not finalizer_first:
            await set_finalizers(controller, widget, ["example.com/account"])

    return sync


def expect_an_account(cluster):
    assert cluster.read("widget/a")["metadata"]["finalizers"]


# ---- a late restart


@pytest.mark.slow
def test_a_finalizer_that_is_added_after_the_account():
    text = report(accounts(finalizer_first=False), [CREATE, delete], **OUTSIDE)
    assert text.startswith("1 of ") and text.endswith(
        "With a crash after write 1 (call cloud.create) and no restart until the end of step 2,"
        f' after step 2:\n  {LEAK}\nTo run only this fault, add replay="late-restart:1:2"'
    )
    summary = search(accounts(), [CREATE, delete], **OUTSIDE)
    assert "\nCrashes with a restart after a later step: 2\n" in summary
    assert "\nFailed calls to outside services: " in summary and "Skipped" not in summary


@pytest.mark.slow
def test_the_deletion_can_follow_other_steps_and_checks():
    steps = [CREATE, expect_an_account, change, expect_an_account, delete]
    options = {"replay": "late-restart:1:3,late-restart:1:5", **OUTSIDE}
    text = report(accounts(finalizer_first=False), steps, **options)
    assert text.startswith("1 of 2 faults") and f"after step 5:\n  {LEAK}" in text
    assert "Skipped" not in search(accounts(), steps, **options)


def test_a_change_that_is_reverted_before_the_restart():
    async def sync(controller, widget):
        client, data = controller.client, widget["spec"]
        if not buggy or widget.get("status") != data:
            if not await create(controller, "ConfigMap", "a", data=data):
                await client.update(await client.get("ConfigMap", KEY) | {"data": data})
            await client.update(widget | {"status": data})

    steps = [CREATE, change, lambda c: c.patch("widget/a", {"spec": {"image": "app:1"}})]
    buggy = True
    assert "data.image=app:2, not app:1" in report(sync, steps, replay="late-restart:3:3")
    buggy = False
    search(sync, steps, replay="late-restart:3:3")


def test_an_operator_need_not_finish_the_work_for_a_spec_that_has_been_replaced():
    async def sync(controller, widget):
        client, name = controller.client, widget["spec"]["image"].replace(":", "-")
        await create(controller, "ConfigMap", name)
        await client.update(await client.get("ConfigMap", f"default/{name}") | {"data": {"a": "b"}})

    summary = search(sync, [CREATE, change], replay="late-restart:1:2,late-restart:2:2")
    assert "later step: 2\n" in summary


@pytest.mark.slow
def test_a_leak_of_an_operator_that_also_has_a_schedule():
    async def sync(controller, widget):
        await accounts(finalizer_first=not buggy)(controller, widget)
        if "deletionTimestamp" not in widget["metadata"]:
            hour, seconds = divmod(int(controller.client.now()), 3600)
            controller.queue.add_after(KEY, 3600 - seconds)
            await create(controller, "ConfigMap", f"backup-{hour}")

    buggy = True
    text = report(sync, [CREATE, delete], **OUTSIDE)
    assert text.startswith("1 of ") and f"after step 2:\n  {LEAK}\nTo run" in text
    buggy = False
    assert "Work on timers" in search(sync, [CREATE, delete], **OUTSIDE)


# ---- a failed call


@pytest.mark.slow
@pytest.mark.parametrize(
    "handler", [lambda: None, lambda: log.exception("No cleanup")], ids=["silent", "logged"]
)
def test_a_finalizer_that_is_removed_although_the_cleanup_failed(handler):
    async def clean_up():
        try:
            await close_account()
        except OSError:
            handler()

    text = report(accounts(clean_up=clean_up), [CREATE, delete], replay=CLEANUP_CALLS, **OUTSIDE)
    assert f"With a ConnectionError from call 4 (cloud.find), after step 2:\n  {LEAK}" in text
    assert "The same result: fail:5\n" in text
    search(accounts(), [CREATE, delete], replay=CLEANUP_CALLS, **OUTSIDE)


def test_a_worker_retries_after_an_error_of_its_own_type():
    async def clean_up():
        try:
            await close_account()
        except OSError as error:
            raise RuntimeError("cannot close the account") from error

    search(accounts(clean_up=clean_up), [CREATE, delete], replay=CLEANUP_CALLS, **OUTSIDE)


def test_a_registered_controller_is_retried_too():
    async def sync(key):
        with suppress(*suppressed):
            if not CLOUD.find("a"):
                CLOUD.create("a")

    def build(context):
        loop = ControlLoop(context, "accounts")
        loop.reconciles(Service)
        loop.add_workers(sync)
        return loop.run

    steps = [lambda cluster: cluster.apply(service())]
    register_controller("accounts", build)
    try:
        suppressed = [OSError]
        with pytest.raises(AssertionError, match=r"cloud.accounts/\* is missing"):
            assert_fault_tolerant("accounts", steps, replay="fail:2", controllers=[], **OUTSIDE)
        suppressed = []
        assert_fault_tolerant("accounts", steps, replay="fail:2", controllers=[], **OUTSIDE)
    finally:
        unregister_controller("accounts")


def test_only_a_few_of_the_calls_that_change_nothing_fail():
    async def sync(controller, widget):
        for name in "aaaaaaaaab":
            if not CLOUD.find(name):
                CLOUD.create(name)

    with pytest.raises(ValueError, match=r"fail:1, fail:2, fail:3, fail:4, fail:5, fail:12$"):
        search(sync, replay="fail:6", **OUTSIDE)


# ---- operators that are plain functions


def beside_a_watch(work):
    """Return an operator that runs ``work(client)``. The search waits for its first watch."""

    async def follow(client):
        while True:
            with suppress(Exception):
                async for _ in watch(client, "Secret", ""):
                    pass

    async def main(connection):
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(follow(Client(connection)))
            await work(Client(connection))

    return main


def test_an_operator_that_exits_after_a_failed_call_is_restarted():
    async def work(client):
        if not CLOUD.find("a"):
            CLOUD.create("a")

    summary = assert_fault_tolerant(beside_a_watch(work), [], **OUTSIDE)
    assert "Failed calls to outside services: 2\n" in summary


def test_an_operator_that_cannot_restart_after_a_failed_call():
    async def work(client):
        await client.create("ConfigMap", {"metadata": {"namespace": "default", "name": "a"}})
        CLOUD.create("a")

    with pytest.raises(AssertionError, match=r"cloud.create\), after startup:\n.*already exists"):
        assert_fault_tolerant(beside_a_watch(work), [], replay="fail:1", **OUTSIDE)


def test_an_operator_that_sleeps_forever_has_no_timer():
    async def work(client):
        with ignoring("AlreadyExists"):
            await client.create("ConfigMap", {"metadata": {"namespace": "default", "name": "a"}})
        await asyncio.sleep(math.inf)

    summary = assert_fault_tolerant(beside_a_watch(work), [])
    assert "crashes: 1," in summary and "idle seconds" not in summary


async def wait_for_an_event(seconds):
    with suppress(TimeoutError):
        await asyncio.wait_for(asyncio.Event().wait(), seconds)


WAITS = {
    "sleep": asyncio.sleep,
    "gather": lambda s: asyncio.gather(asyncio.sleep(s)),
    "wait": lambda s: asyncio.wait([asyncio.create_task(asyncio.sleep(s))]),
    "shield": lambda s: asyncio.shield(asyncio.wait_for(asyncio.sleep(s), 2 * s)),
    "timeout": wait_for_an_event,
}


@pytest.mark.slow
@pytest.mark.parametrize(
    "wait",
    [pytest.param(name, marks=[] if name == "gather" else pytest.mark.slow) for name in WAITS],
)
def test_an_hourly_backup_that_is_recorded_before_it_is_made(wait):
    async def add(client, name):
        with ignoring("AlreadyExists"):
            metadata = {"namespace": "default", "name": f"{name}-{int(client.now() // 3600)}"}
            return await client.create("ConfigMap", {"metadata": metadata})

    async def work(client):
        while True:
            if client.now() % 3600 < 600 < asyncio.get_running_loop().time():
                if not buggy:
                    await add(client, "backup")
                if await add(client, "record") and buggy:
                    await add(client, "backup")
            await WAITS[wait](3600 - client.now() % 3600)

    buggy = True
    with pytest.raises(AssertionError, match=r"(?s)create ConfigMap/record-.* is missing"):
        assert_fault_tolerant(beside_a_watch(work), [])
    buggy = False
    assert "Work on timers, tested" in assert_fault_tolerant(beside_a_watch(work), [])
