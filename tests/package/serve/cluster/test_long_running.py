"""A served cluster can run all day: memory levels off, and the clock keeps time."""

import asyncio
import gc
import time
from datetime import UTC, datetime
from types import SimpleNamespace

import pytest

from kcm_lite.api.core import ConfigMap, Event, ObjectReference, Pod, PodSpec
from kcm_lite.api.errors import Expired, StatusError
from kcm_lite.api.meta import ObjectMeta, replace
from kcm_lite.api.scheme import BY_TYPE
from kcm_lite.serve.cluster import live as _live
from kcm_lite.serve.cluster import retention
from kcm_lite.serve.cluster.retention import Compactor
from kcm_lite.serve.command import begin
from kcm_lite.serve.http import watches
from kcm_lite.sim.scenario.parse import Scenario
from tests.support.serve import served

pytestmark = pytest.mark.slow

CONFIGMAPS = "/api/v1/namespaces/default/configmaps"


def without_controllers():
    cluster = begin(Scenario("default"), ())
    cluster.run_for(0)
    return cluster


def config(data):
    return ConfigMap(metadata=ObjectMeta(namespace="default", name="a"), data={"key": data})


def event(name):
    about = ObjectReference(kind="Pod", namespace="default", name="web")
    return Event(metadata=ObjectMeta(namespace="default", name=name), involved_object=about)


def alive(kind):
    gc.collect()
    return sum(type(obj) is kind for obj in gc.get_objects())


def test_events_expire_an_hour_after_their_last_write():
    cluster, changes = without_controllers(), []
    cluster.create(event("once"))
    cluster.create(event("repeated"))
    cluster.create(event("deleted"))
    cluster.run_for(1800)
    cluster.patch("event/repeated", {"count": 2})
    cluster.delete("event/deleted")
    cluster.server.subscribe(Event, changes.append, resource_version="999999")
    cluster.run_for(1799)
    assert not changes
    cluster.run_for(2)
    assert [(c.type, c.object.metadata.name) for c in changes] == [("DELETED", "once")]
    cluster.run_for(1800)
    assert not cluster.objects(Event)


def test_old_versions_are_discarded_by_size(monkeypatch):
    monkeypatch.setattr(retention, "MAX_HISTORY_BYTES", 2_000_000)
    cluster = without_controllers()
    compactor, before = Compactor(cluster, 100_000), alive(ConfigMap)
    versions = [cluster.create(config("")).metadata.resource_version]
    for n in range(1, 1501):
        versions.append(cluster.server.update(config(f"{n:010000}")).metadata.resource_version)
        if n % 20 == 0:
            compactor.compact()
    assert 150 <= len(cluster.server.store.tables[ConfigMap].history) <= 200
    assert alive(ConfigMap) - before < 450
    with pytest.raises(Expired):
        cluster.server.subscribe(ConfigMap, print, resource_version=versions[1000])
    replayed = []
    cluster.server.subscribe(ConfigMap, replayed.append, resource_version=versions[-150])
    assert [change.resource_version for change in replayed] == versions[-149:]


def test_rejected_requests_do_not_fill_the_trace():
    cluster = without_controllers()
    compactor = Compactor(cluster, 100)
    cluster.create(config(""))
    for _ in range(500):
        with pytest.raises(StatusError):
            cluster.create(config(""))
        compactor.compact()
    assert len(cluster.trace.records) == 100


def workloads(name):
    def manifest(version, kind, restart, **spec):
        pod = {"containers": [{"name": "c", "image": name}], "restartPolicy": restart}
        template = {"metadata": {"labels": {"app": kind}}, "spec": pod}
        meta = {"namespace": name, "name": name, "annotations": {"note": name}}
        spec["template"] = template
        return {"apiVersion": version, "kind": kind, "metadata": meta, "spec": spec}

    selector = {"matchLabels": {"app": "Deployment"}}
    return [
        manifest("apps/v1", "Deployment", "Always", replicas=2, selector=selector),
        manifest("batch/v1", "Job", "Never"),
    ]


def test_deleted_namespaces_leave_no_objects_behind(monkeypatch):
    monkeypatch.setattr(retention, "MAX_HISTORY_BYTES", 1)
    monkeypatch.setattr(retention, "MIN_HISTORY", 0)
    cluster = begin(Scenario("default"))
    compactor = Compactor(cluster, 100_000)

    def churn(names):
        for name in names:
            cluster.apply(workloads(name))
            cluster.run_for(10)
            assert len(cluster.objects(Pod, namespace=name)) == 3
            cluster.delete(f"namespace/{name}")
            cluster.run_for(60)
            compactor.compact()
        tallies = [obj for obj in gc.get_objects() if type(obj).__name__ == "PodTally"]
        return alive(Pod), alive(PodSpec), sum(len(tally._counts) for tally in tallies)

    gc.collect()
    before = churn("abc")
    assert all(now <= then for now, then in zip(churn("defghijk"), before, strict=True))


def definition(group):
    schema = {"openAPIV3Schema": {"type": "object"}}
    spec = {
        "group": group,
        "scope": "Namespaced",
        "names": {"kind": "Widget", "plural": "widgets"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}],
    }
    head = {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition"}
    return {**head, "metadata": {"name": f"widgets.{group}"}, "spec": spec}


def test_deleted_crds_leave_no_informers_or_schemas_behind(monkeypatch):
    monkeypatch.setattr(retention, "MAX_HISTORY_BYTES", 1)
    cluster = begin(Scenario("default"))
    compactor, counts = Compactor(cluster, 100_000), []
    for n in range(8):
        group = f"g{n // 2}.example.com"  # each CRD is created twice
        cluster.apply(definition(group))
        cluster.apply({"apiVersion": f"{group}/v1", "kind": "Widget", "metadata": {"name": "w"}})
        owner = {"apiVersion": f"{group}/v1", "kind": "Widget", "name": "w"}
        cluster.create(config(""))
        owner["uid"] = cluster.object("widget/w").metadata.uid
        cluster.patch("configmap/a", {"metadata": {"ownerReferences": [owner]}})
        cluster.run_for(5)
        assert cluster.objects(ConfigMap)
        cluster.delete(f"crd/widgets.{group}")
        cluster.run_for(5)
        assert not cluster.objects(ConfigMap)
        compactor.compact()
        tables = cluster.server.store.tables
        counts.append((len(cluster.informers.informers), len(tables), len(BY_TYPE)))
    assert len(set(counts[2:])) == 1


@pytest.mark.parametrize("limit", [{"_MAX_BACKLOG": 10}, {"_STALLED": 0.1}], ids=str)
def test_a_watch_that_is_not_read_is_closed(monkeypatch, limit):
    for name, value in {
        "_BACKLOG_GRACE_PERIOD": 0.05,
        "_STALLED": 1e9,
        "_MAX_BACKLOG": 1e9,
        **limit,
    }.items():
        monkeypatch.setattr(watches, name, value)

    async def main():
        async with served() as wire, asyncio.timeout(60):
            server = wire.live.server
            stalled = await wire.ask("GET", f"{CONFIGMAPS}?watch=true")
            stored, table = server.create(config("")), server.store.tables[ConfigMap]
            assert table.watchers
            for n in range(400):  # more than the socket's buffers hold
                if table.watchers:
                    stored = server.update(replace(stored, data={"key": f"{n:0200000}"}))
                    wire.live.catch_up()
                    await asyncio.sleep(0)
            while table.watchers:
                await asyncio.sleep(0.01)
            assert not wire.live.unsent
            stalled.close()

    asyncio.run(main())


def test_a_slow_reader_that_catches_up_keeps_its_watch(monkeypatch):
    monkeypatch.setattr(watches, "_BACKLOG_GRACE_PERIOD", 0.01)
    monkeypatch.setattr(watches, "_MAX_BACKLOG", 1)
    cluster, received = without_controllers(), []
    watch = _live.GuardedLive(cluster, 0).watch(ConfigMap, "test")
    cluster.create(config(""))
    for n in range(30):
        cluster.run_for(1)
        cluster.server.update(config(str(n)))
    cluster.run_for(1)

    async def send(line):
        received.append(line)
        time.sleep(0.002)  # blocks the loop, so that an event is sent between any two checks
        await asyncio.sleep(0)

    asyncio.run(watches._send_ready(watch, lambda e: e.type.encode(), send, float("inf")))
    assert received == [b"ADDED", *[b"MODIFIED"] * 30]


@pytest.mark.parametrize("step", [0, 600, -2], ids=["steady", "suspended", "set back"])
def test_the_clock_matches_the_wall_clock(monkeypatch, step):
    cluster = without_controllers()
    now = {"monotonic": 100.0, "wall": cluster.clock.now().timestamp() + 1.7}  # startup took time
    fake = SimpleNamespace(monotonic=lambda: now["monotonic"], time=lambda: now["wall"])
    monkeypatch.setattr(_live, "time", fake)
    monkeypatch.setattr("kcm_lite.manager.process.time", fake)
    live, times = _live.GuardedLive(cluster, 1.0), []
    for tick in range(500):
        now["monotonic"] += _live.TICK
        now["wall"] += _live.TICK + (step if tick == 100 else 0)
        live._tick()
        times.append(cluster.clock.now())
    assert times == sorted(set(times))
    assert abs((times[-1] - datetime.fromtimestamp(now["wall"], UTC)).total_seconds()) < 0.001
