"""The search finds planted bugs in virtual time, and accepts the corrected controllers."""

import asyncio
import re
import secrets
import sys
from base64 import b64encode
from contextlib import suppress
from pathlib import Path

import pytest

from kcm_lite.api.codec.serial import decode
from kcm_lite.api.core import ConfigMap
from kcm_lite.api.errors import AlreadyExists, NotFound
from kcm_lite.api.kinds.lookup import untyped
from kcm_lite.api.meta import ObjectMeta, replace
from kcm_lite.api.services import Service
from kcm_lite.client.cache import Tombstone, last_state
from kcm_lite.controllers.registry import register_controller, unregister_controller
from kcm_lite.reconcile.loop import ControlLoop
from kcm_lite.testing import assert_fault_tolerant
from kcm_lite.testing.faultsearch import command
from tests.support.manifests import widget

Secret = untyped("v1", "Secret")
SERVICE = "{apiVersion: v1, kind: Service, metadata: {name: db}, spec: {ports: [{port: 80}]}}"
PASSWORDS = []


def delete(cluster):
    cluster.delete("service/db")


def search(sync, workload=SERVICE, *, prepare=lambda loop: None, **options):
    """Search a controller that calls ``sync(loop, service)`` for each Service."""

    def build(context):
        loop = ControlLoop(context, "planted")
        services = loop.reconciles(Service)
        loop.watches(ConfigMap, lambda _: "default/db")
        prepare(loop)

        async def sync_key(key):
            if service := services.indexer.get(key):
                await sync(loop, service)

        loop.add_workers(sync_key)
        return loop.run

    register_controller("planted", build)
    try:
        return assert_fault_tolerant("planted", workload, controllers=[], **options)
    finally:
        unregister_controller("planted")


def report(*arguments, **options):
    with pytest.raises(AssertionError) as caught:
        search(*arguments, **options)
    return str(caught.value)


async def create(loop, data=None, **metadata):
    with suppress(AlreadyExists):
        metadata = ObjectMeta(namespace="default", **metadata)
        await loop.client.create(ConfigMap(metadata=metadata, data=data or {}))


async def update(loop, service, **metadata):
    await loop.client.update(replace(service, metadata=replace(service.metadata, **metadata)))


async def listed(loop):
    return (await loop.client.list(ConfigMap, "default")).items


# ---- planted bugs


async def marks_first(loop, service):
    if "done" not in service.metadata.annotations:
        await update(loop, service, annotations={"done": "yes"})
        await create(loop, name="settings")


async def marks_last(loop, service):
    if "done" not in service.metadata.annotations:
        await create(loop, name="settings")
        await update(loop, service, annotations={"done": "yes"})


@pytest.mark.slow
def test_a_missing_object():
    text = report(marks_first)
    assert text == (
        "2 of 14 faults changed the outcome.\n"
        "Each run below differs from the run without faults. Either one can be wrong.\n\n"
        "With a crash after write 1 (update Service/db), after step 1:\n"
        "  ConfigMap/settings is missing\n"
        "The same result: error:2\n"
        'To run only this fault, add replay="crash:1"'
    )
    assert report(marks_first, replay="crash:1,error:2") == text.replace("2 of 14", "2 of 2")
    assert search(marks_last) == (
        "No fault changed the outcome (crashes: 2, outages: 1, watch faults: 9).\n"
        "Failed writes to the API server: 2\n"
        "Watch faults: 2 dropped, 2 expired, 2 lagging, 3 stale\n"
        "Never compared: Events, Leases, times, condition messages, pod placement,\n"
        "  node ports, pod status other than phase and readiness, bookkeeping metadata,\n"
        "  the order of finalizers and of list items with distinct types"
    )
    with pytest.warns(UserWarning, match="only crash:1 was tested") as warnings:
        search(marks_last, replay="crash:1")
    assert [(each.category, each.filename) for each in warnings] == [(UserWarning, __file__)]


@pytest.mark.parametrize("generated_by", ["server", "operator"])
@pytest.mark.slow
def test_a_duplicate_with_a_generated_name(generated_by):
    async def sync(loop, service):
        service = await loop.client.get(Service, "default", "db")
        if "backup" in service.metadata.annotations:
            return
        if buggy or not await listed(loop):
            own = {"name": f"backup-{secrets.token_hex(8)}"}
            await create(loop, **{"generate_name": "backup-"} if generated_by == "server" else own)
        await update(loop, service, annotations={"backup": (await listed(loop))[0].metadata.name})

    buggy = True
    assert "ConfigMap/backup-* is extra" in report(sync)
    buggy = False
    assert "differ" not in search(sync)  # the reference to the name is compared too


def test_a_decision_from_a_stale_cache():
    async def sync(loop, service):
        existing = cache[0].list() if buggy else await listed(loop)
        if not existing:
            await create(loop, generate_name="shard-")
            await update(loop, service, annotations={"created": "yes"})

    async def corrected(loop, service):
        if not await listed(loop):
            await create(loop, generate_name="shard-")

    def prepare(loop):
        cache[:] = [loop.informer(ConfigMap).indexer]

    cache, buggy = [], True
    text = report(sync, prepare=prepare, replay="lag:configmaps")
    assert "With a lagging watch of configmaps" in text and "shard-* is extra" in text
    search(corrected)


@pytest.mark.slow
def test_a_missed_deletion():
    async def sync(loop, service):
        await create(loop, name=service.metadata.name)

    def prepare(loop):
        def on_delete(obj):
            if not (buggy and isinstance(obj, Tombstone)):
                orphans.add(last_state(obj).metadata.name)

        async def clean_up(name):
            with suppress(NotFound):
                await loop.client.delete(ConfigMap, "default", name)

        orphans = loop.new_queue("orphans")
        loop.add_workers(clean_up, queue=orphans)
        loop.informer(Service).add_event_handler(on_delete=on_delete)

    buggy = True
    text = report(sync, [SERVICE, delete], prepare=prepare)
    assert "With a dropped watch of services, after step 2:\n  ConfigMap/db is extra" in text
    buggy = False  # only a finalizer would also cover a deletion during an outage
    text = report(sync, [SERVICE, delete], prepare=prepare)
    assert text.startswith("1 of 19 faults") and text.endswith('replay="down:2"')


@pytest.mark.slow
def test_a_finalizer_that_is_removed_too_early():
    async def sync(loop, service):
        if not service.metadata.deletion_timestamp:
            await update(loop, service, finalizers=("example.com/cleanup",))
            return await create(loop, name="volume")
        if buggy:
            await update(loop, service, finalizers=())
        with suppress(NotFound):
            await loop.client.delete(ConfigMap, "default", "volume")
        await update(loop, service, finalizers=())

    buggy = True
    assert "after step 2:\n  ConfigMap/volume is extra" in report(sync, [SERVICE, delete])
    buggy = False
    search(sync, [SERVICE, delete])


def secret(name, password):
    PASSWORDS.append(password)
    metadata = {"namespace": "default", "name": name}
    data = {"password": b64encode(password.encode()).decode()}
    return decode(
        {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": data}, Secret
    )


def assert_no_password(text):
    assert not [p for p in PASSWORDS if p in text or b64encode(p.encode()).decode() in text]


@pytest.mark.slow
def test_copies_of_a_generated_password_must_agree():
    async def sync(loop, service):
        password = secrets.token_hex()
        with suppress(AlreadyExists):
            await loop.client.create(secret("a-server", password))
        stored = await loop.client.get(Secret, "default", "a-server")
        copy = replace(stored, metadata=ObjectMeta(namespace="default", name="client"))
        with suppress(AlreadyExists):
            await loop.client.create(secret("client", password) if buggy else copy)

    buggy = True
    text = report(sync)
    assert "client: data.password=<differs from Secret/a-server data.password after step 1>" in text
    assert_no_password(text)
    buggy = False
    assert "  Secret/client data.password" in search(sync)


@pytest.mark.slow
def test_a_finding_never_shows_the_value_of_a_secret():
    async def sync(loop, service):
        with suppress(AlreadyExists):
            await loop.client.create(secret("first", "hunter2-first"))
            await loop.client.create(secret("second", "zq9"))
            await create(loop, {"url": "db://user:hunter2-first@db"}, name="settings")

    def check(cluster):
        assert cluster.objects(ConfigMap), "cannot log in with hunter2-first"

    text = report(sync)
    assert "Secret/second is missing: data.password=<redacted value" in text
    assert "ConfigMap/settings is missing: data.url=<redacted value" in text
    assert_no_password(text)
    text = report(sync, [SERVICE, check], ignore=["Secret/second", "ConfigMap"])
    assert "after step 2:\n  AssertionError: cannot log in with <redacted>" in text


def test_many_differences_do_not_hide_an_object():
    async def sync(loop, service):
        crashed = "done" in service.metadata.annotations and not await listed(loop)
        await update(loop, service, annotations={"done": "yes"})
        await create(loop, dict.fromkeys("abcdefghi" * crashed, "yes"), name="a")
        for name in "" if crashed else "bcdefghij":
            await create(loop, name=name)
        await loop.clock.sleep(10_000)

    text = report(sync, replay="crash:1")
    assert "  ConfigMap/a: and 5 more\n  ConfigMap/b is missing\n" in text
    assert "  and differences in ConfigMap/i, ConfigMap/j\n" in text


def test_an_exception_after_a_restart_is_a_finding():
    def prepare(loop):
        starts.append(loop)
        if len(starts) == 2:
            raise KeyError("lost state")

    starts = []
    text = report(marks_last, setup=lambda cluster: starts.clear(), prepare=prepare)
    assert "KeyError: 'lost state'" in text and "The same result: crash:2" in text


# ---- no false alarms


def test_times_versions_and_identities_may_differ():
    async def sync(loop, service):
        await create(loop, name="first")
        meta, now = service.metadata, loop.clock.now()
        data = {"uid": meta.uid, "version": meta.resource_version, "ip": service.spec.cluster_ip}
        await create(loop, data | {"at": now.isoformat(), "unix": f"{now:%s}"}, name="second")

    fields = search(sync).splitlines()[-2:]
    assert fields == ["  ConfigMap/second data.unix", "  ConfigMap/second data.version"]


# ---- incomplete searches


def test_an_operator_that_never_writes():
    async def sync(loop, service):
        await update(loop, service)  # changes nothing

    assert "incomplete: the operator wrote nothing" in report(sync)


@pytest.mark.parametrize(
    ("seconds", "message"), [(1, "function returned"), (1000, "opened no watch within 120 s")]
)
def test_an_operator_that_does_not_start(seconds, message):
    with pytest.raises(AssertionError, match=f"in startup, the operator.*{message}"):
        assert_fault_tolerant(lambda connection: asyncio.sleep(seconds), SERVICE)


def test_a_secret_in_a_json_log_is_hidden_even_before_the_first_watch(monkeypatch):
    async def main(connection):
        await asyncio.sleep(1000)

    def create_later(cluster):
        cluster.clock.call_later(5, cluster.create, secret("late", "hunter2\nlate"))

    monkeypatch.setattr(command.VirtualRun, "output", lambda run: r'{"key": "hunter2\nlate"}')
    with pytest.raises(AssertionError, match=r"(?s)opened no watch.*key.*<redacted>"):
        assert_fault_tolerant(main, [], setup=create_later)


def test_an_operator_that_never_settles():
    async def sync(loop, service):
        await loop.clock.sleep(5)
        await update(loop, service, annotations={"seen": service.metadata.resource_version})

    text = report(sync, timeout=60)
    assert "without any fault, in step 1, objects were still changing after 60 s" in text
    assert "Service/db metadata.annotations.seen" in text
    assert text.endswith("update Service/db")


def test_an_operator_that_is_slower_than_the_quiet_period(monkeypatch):
    async def sync(loop, service):
        await create(loop, name="first")
        await create(loop, name="second")
        await loop.clock.sleep(100)
        await create(loop, name="late")

    async def skips_a_step(loop, service):
        await marks_first(loop, service)
        await sync(loop, service)

    text = report(skips_a_step)
    assert text.endswith(
        'is missing\nThe same result: error:2\nTo run only this fault, add replay="crash:1"'
    )
    assert "late" not in text
    # The timers of a command are not visible.
    monkeypatch.setattr("kcm_lite.testing.faultsearch.timers.Timers.are_pending", lambda _: False)
    text = report(skips_a_step)
    assert "runs without any fault differ" in text and "ConfigMap/late is extra" in text
    assert "changed the outcome" not in text


def test_runs_without_faults_that_disagree():
    async def sync(loop, service):
        await create(loop, {f"run-{len(runs)}": "yes"}, name="settings")

    runs = []
    assert "runs without any fault differ after step 1" in report(sync, setup=runs.append)
    search(sync, setup=runs.append, ignore="data.run-*")


def test_a_fault_that_never_fires():
    async def sync(loop, service):
        if len(runs) <= 2 and not await listed(loop):
            await create(loop, name="draft")
            await loop.client.delete(ConfigMap, "default", "draft")
        await create(loop, name="settings")

    runs = []
    text = report(sync, setup=runs.append)
    assert "The search is incomplete: crash:2, crash:3, error:2, error:3 never fired" in text


def test_progress_and_the_budget(monkeypatch, capsys):
    runs = []
    for clock in ("time.monotonic", "time.process_time"):
        monkeypatch.setattr(clock, lambda: 40.0 * len(runs))
    text = report(marks_first, setup=runs.append, budget=420)
    assert 'replay="crash:1"' in text and "budget of 420 s ran out after 6 of 14 faults" in text
    progress = capsys.readouterr().err
    assert "kcm-lite: fault 2 of 14 (drop:configmaps), 1 failed so far\n" in progress
    kinds = re.findall(r"\((\w+):", progress)
    assert kinds == ["crash", "drop", "lag", "down", "expire", "stale", "error"]
    remaining = re.search(r'remaining faults, add replay="(.*)"', text)[1]
    monkeypatch.setattr(command.sys.stderr, "isatty", lambda: True)
    with pytest.warns(UserWarning, match="only crash:2, drop:services, .* were tested"):
        summary = search(marks_last, replay=remaining)
    assert "(crashes: 1, outages: 0, watch faults: 5)" in summary
    assert "\rkcm-lite: fault 8 of 8 (" in capsys.readouterr().err


@pytest.mark.slow
def test_a_failure_that_the_budget_leaves_unrepeated(monkeypatch):
    runs = []
    monkeypatch.setattr("time.monotonic", lambda: 40.0 * len(runs))
    text = report(marks_first, setup=runs.append, budget=180, replay=["crash:1", "down:1"])
    assert "changed the outcome" not in text and 'add replay="crash:1,down:1"' in text
    assert "has not been repeated yet:\nWith a crash after write 1" in text


async def asynchronous(cluster):
    pass


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"replay": "crash:9"}, "replay: got 'crash:9', want one of crash:1, crash:2, drop:"),
        ({"replay": ""}, "replay: got '', want the names of faults"),
        ({"replay": [1]}, r"replay: got \[1\], want the names of faults"),
        ({"parallel": 0}, "parallel: got 0, want a positive"),
        ({"parallel": 4}, "parallel: got 4, but only the runs of a command"),
        ({"budget": float("nan")}, "budget: got nan"),
        ({"quiet": "3s"}, "quiet: got '3s'"),
        ({"workload": "deploy.yaml"}, r"workload\[0\]: this is not YAML"),
        ({"setup": [SERVICE, 3]}, r"setup\[1\]: got int"),
        ({"workload": lambda cluster: None, "setup": str(widget("a"))}, "its CRD is missing"),
        ({"workload": asynchronous}, "cannot be asynchronous"),
        ({"workload": Path("missing.yaml")}, "missing.yaml"),
        ({"workload": [SERVICE, "a: [b"]}, "(?s)line 2.*This happened in step 2 "),
        ({"setup": "a: [b"}, "This happened in setup "),
    ],
)
def test_invalid_arguments(options, message):
    with pytest.raises(ValueError, match=message):
        search(marks_last, **options)


@pytest.mark.parametrize("operator", [f"{sys.executable} operator.py", [], None])
def test_an_invalid_operator(operator):
    with pytest.raises(ValueError, match=r"operator: .*a list"):
        assert_fault_tolerant(operator, SERVICE)
