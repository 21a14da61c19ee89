"""The search decides about operators that work on timers."""

import re
import secrets
from datetime import UTC, datetime

import pytest

from kcm_lite.mini.client import ignoring
from kcm_lite.mini.objects import timestamp
from tests.package.testing.faultsearch.cronjob_operator import search_cronjobs, seconds
from tests.support.trials import marked
from tests.support.widget_search import CREATE, KEY, change, create, delete, report, search

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:kcm-lite. only")]


def backups(period, bug="", style="cron", duration=10):
    """Return a sync that creates a Job in each period.

    The periods follow the clock (cron, waits, polls), the Widget's age (age), or the last Job
    (drifts). With "waits", the period in which the Widget was created has no Job.
    """

    async def sync(controller, widget):
        client, status = controller.client, widget.get("status", {})
        now, created = client.now(), seconds(widget["metadata"]["creationTimestamp"])
        last = seconds(status["last"]) if status else created * (style == "waits")
        origin = created * (style == "age")
        number = int((now - origin) // period)
        due, new = origin + number * period, {}
        if style == "drifts":
            number, due = status.get("count", 0), int(now) if now >= last + period else last
            new = {"count": number + 1}
        if due > last or bug != "timer":
            controller.queue.add_after(KEY, period if style == "polls" else due + period - now)
        if due <= last:
            return
        updated = widget | {"status": new | {"last": timestamp(due)}}
        if bug == "status":
            await client.update(updated)
        container = {"name": "c", "command": ["sleep", str(duration)], **widget["spec"]}
        spec = {"template": {"spec": {"restartPolicy": "Never", "containers": [container]}}}
        await create(controller, "Job", "a-" if bug == "names" else f"a-{number}", spec=spec)
        if bug != "status":
            await client.update(updated)

    return sync


SCHEDULES = [(60, "waits"), (60, "polls"), (60, "drifts"), (70, "cron"), (130, "age")]


@pytest.mark.parametrize("schedule", marked(SCHEDULES, usual=[(70, "cron")]), ids=str)
def test_a_correct_schedule_passes(schedule):
    period, style = schedule
    sync = backups(period, style=style)
    summary = search(sync, [CREATE, change], controllers=["job"], leader_elect=True)
    assert re.search("Work on timers, tested .* step 1 until .* step 2 until", summary)
    assert "Skipped" not in summary


@pytest.mark.parametrize(
    ("period", "bug", "fault", "cause"),
    [
        (60, "names", "crash:1", "(create Job/a-), after step 1:\n  Job/a-* is extra"),
        (300, "status", "crash:1", "(update Widget/a), after step 1:\n  Job/a-* is missing"),
        (600, "timer", "crash:2", "after step 1:\n  2 x Job/a-* is missing"),
    ],
)
def test_a_bug_is_reported_with_its_fault(period, bug, fault, cause):
    text = report(backups(period, bug), [CREATE, delete], replay=fault, controllers=["job"])
    assert text.startswith("1 of 1 faults changed") and cause in text


@pytest.mark.full
def test_a_cronjob_operator_that_catches_up_and_keeps_one_job():
    assert "Work on timers" in search_cronjobs(420)
    for bug, fault in (("status", "crash-before:6"), ("timer", "crash:2")):
        with pytest.raises(AssertionError, match="Job was not written on schedule"):
            search_cronjobs(420, bug, replay=fault)


@pytest.mark.parametrize(
    ("period", "has_history"),
    [
        pytest.param(420, False, marks=pytest.mark.full),
        (420, True),
        pytest.param(660, False, marks=pytest.mark.full),
    ],
)
def test_a_delayed_activation_can_record_its_time_in_any_format(period, has_history):
    async def sync(controller, widget):
        now, status = controller.client.now(), widget.get("status", {})
        due, date = int(now // period * period), datetime.fromtimestamp(now, UTC)
        controller.queue.add_after(KEY, due + period - now)
        if status.get("last") != timestamp(due):
            await create(controller, "ConfigMap", f"a-{due}")
            new = {"last": timestamp(due), "at": [int(now), date.ctime(), f"{date:%d/%H%M%S}.tgz"]}
            new |= {timestamp(due): "done"} if has_history else {}
            await controller.client.update(widget | {"status": status | new})

    assert "Work on timers" in search(sync)


def test_a_daily_schedule_does_not_renew_its_lease_all_day():
    runs = []
    sync = backups(86400, "names", "waits")
    text = report(sync, replay="crash:1", leader_elect=True, setup=[runs.append])
    assert "Job/a-* is extra" in text
    assert runs[-1].now > 2 * 86400 and len(runs[-1].requests) < 1000


def test_a_rotation_that_stops_leaves_a_state_that_looks_the_same():
    async def sync(controller, widget):
        now, status = controller.client.now(), widget.get("status")
        wait = seconds(status["last"]) + 600 - now if status else 0
        if wait <= 0:
            data = {"stringData": {"password": secrets.token_hex()}}
            if not await create(controller, "Secret", "a", **data):
                await controller.client.update(await controller.client.get("Secret", KEY) | data)
            await controller.client.update(widget | {"status": {"last": timestamp(now)}})
        if (wait <= 0) == buggy:
            controller.queue.add_after(KEY, 600 if buggy else wait)

    buggy = True
    assert "Secret was not written on schedule" in report(sync, replay="crash:2")
    buggy = False
    search(sync)


def expires_after(ttl):
    async def sync(controller, widget):
        await create(controller, "ConfigMap", widget["spec"]["image"].replace(":", "-"))
        left = seconds(widget["metadata"]["creationTimestamp"]) + ttl - controller.client.now()
        if left > 0:
            return controller.queue.add_after(KEY, left)
        with ignoring("NotFound"):
            await controller.client.delete(widget)

    return sync


def test_the_summary_says_which_timers_are_not_tested():
    assert "crashes: 2," in search(expires_after(3600))
    summary = search(expires_after(3600), [CREATE, change])
    assert "not tested. When the search waits for it, step 2 fails: NotFound" in summary
    assert "over 90,000 idle seconds" in search(expires_after(100_000))
    search(expires_after(100_000), timeout=110_000, replay="crash:2")


def test_writes_on_timers_are_numbered_last():
    async def sync(controller, widget):
        await backups(3600, style="waits")(controller, widget)
        if widget["spec"]["image"] == "app:2" and await create(controller, "ConfigMap", "first"):
            await create(controller, "ConfigMap", "second")

    assert "write 1 (create ConfigMap/first)" in report(sync, [CREATE, change], replay="crash:1")


def test_a_step_that_advances_time():
    steps = [CREATE, lambda cluster: cluster.run_for(1000)]
    summary = search(backups(300), steps, replay="crash:5,down:2", controllers=["job"])
    assert "crashes: 1," in summary and "Skipped down:2, because step 2 lasts until" in summary


def test_a_period_that_is_too_short_names_the_setting():
    assert "set quiet to less than its period" in report(backups(10), timeout=100)
    search(backups(10), timeout=100, quiet=5)
