"""ControlLoop: which events enqueue which keys, startup, retries and misuse."""

import pytest

from kcm_lite.api.core import ConfigMap, Namespace
from kcm_lite.api.meta import ObjectMeta, replace
from kcm_lite.api.services import ServiceAccount
from kcm_lite.apiserver.server import APIServer
from kcm_lite.apiserver.transport import InMemoryTransport
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import SharedInformerFactory
from kcm_lite.clock import VirtualClock
from kcm_lite.controllers.setup.standalone import standalone_context
from kcm_lite.reconcile.loop import ControlLoop
from kcm_lite.reconcile.podcontrol import new_controller_ref
from kcm_lite.trace import Decision, Trace


class Rig:
    def __init__(self):
        self.clock, self.trace, self.keys = VirtualClock(), Trace(), []
        self.server = APIServer(self.clock)
        client = Client(InMemoryTransport(self.server, self.clock), self.clock, agent="test")
        self.informers = SharedInformerFactory(client, self.clock, resync=100.0)
        self.context = standalone_context(client, self.informers, self.clock, trace=self.trace)
        self.loop = ControlLoop(self.context, "test-controller")

    async def sync(self, key):
        self.keys.append(key)

    def start(self, sync=None, **options):
        self.loop.add_workers(sync or self.sync, **options)
        self.informers.start()
        self.clock.run(self.loop.run())

    def synced(self, seconds=1):
        self.clock.run_for(seconds)
        keys, self.keys = self.keys, []
        return keys

    def create(self, kind, name, **meta):
        return self.server.create(kind(metadata=ObjectMeta(name=name, namespace="default", **meta)))

    def update(self, obj, **meta):
        return self.server.update(replace(obj, metadata=replace(obj.metadata, **meta)))


@pytest.fixture
def rig():
    return Rig()


@pytest.mark.parametrize("on", [("add",), ("update",), ("delete",), ("add", "update", "delete")])
def test_reconciles_enqueues_on_the_chosen_events(rig, on):
    rig.loop.reconciles(ConfigMap, on=on, when=lambda cm: cm.metadata.name != "ignored")
    rig.start()
    rig.create(ConfigMap, "ignored")
    obj = rig.create(ConfigMap, "a")
    assert rig.synced() == ["default/a"] * ("add" in on)
    rig.update(obj, labels={"x": "y"})
    assert rig.synced() == ["default/a"] * ("update" in on)
    rig.server.delete(ConfigMap, "default", "a")
    assert rig.synced() == ["default/a"] * ("delete" in on)


def test_owns_enqueues_the_current_and_the_previous_owner(rig):
    a, b = (new_controller_ref(rig.create(ServiceAccount, name)) for name in "ab")
    rig.loop.reconciles(ServiceAccount, on=())
    rig.loop.owns(ConfigMap)
    rig.start()
    child = rig.create(ConfigMap, "child", owner_references=(a,))
    assert rig.synced() == ["default/a"]
    assert rig.synced(250) == []  # resyncs
    rig.update(child, owner_references=(b,))
    assert rig.synced() == ["default/a", "default/b"]
    rig.server.delete(ConfigMap, "default", "child")
    assert rig.synced() == ["default/b"]


@pytest.mark.parametrize("change", [{"uid": "x"}, {"kind": "Pod"}, {"controller": False}])
def test_owns_ignores_a_reference_to_something_else(rig, change):
    ref = new_controller_ref(rig.create(ServiceAccount, "a"))
    rig.loop.reconciles(ServiceAccount, on=())
    rig.loop.owns(ConfigMap)
    rig.start()
    rig.create(ConfigMap, "child", owner_references=(replace(ref, **change),))
    assert rig.synced() == []


def test_an_owner_can_be_cluster_scoped(rig):
    owner = rig.server.create(Namespace(metadata=ObjectMeta(name="team")))
    rig.loop.reconciles(Namespace, on=())
    rig.loop.owns(ConfigMap)
    rig.start()
    rig.create(ConfigMap, "child", owner_references=(new_controller_ref(owner),))
    assert rig.synced() == ["team"]


def test_watches_maps_the_old_and_the_new_state(rig):
    keys = {"none": None, "one": "abc", "two": ["x", "y"]}
    rig.loop.watches(ConfigMap, lambda cm: keys[cm.metadata.labels["keys"]])
    rig.start()
    obj = rig.create(ConfigMap, "a", labels={"keys": "none"})
    assert rig.synced() == []
    obj = rig.update(obj, labels={"keys": "one"})
    assert rig.synced() == ["abc"]
    rig.update(obj, labels={"keys": "two"})
    assert rig.synced() == ["abc", "x", "y"]


@pytest.mark.parametrize("declared", [True, False])
def test_nothing_starts_before_the_caches_have_synced(rig, declared):
    (rig.loop if declared else rig.informers).informer(ConfigMap)
    second = rig.loop.new_queue("second")
    second.add("queued")
    rig.loop.add_workers(rig.sync, queue=second)
    rig.loop.on_start(lambda: rig.keys.append("hook"))
    rig.loop.on_start(lambda: rig.sync("task"))
    rig.clock.spawn(rig.loop.run(), name="test")
    assert rig.synced() == []
    rig.informers.start()
    assert sorted(rig.synced()) == ["hook", "queued", "task"]


def test_a_key_is_dropped_after_max_retries(rig):
    async def fail(key):
        rig.loop.decide(key, "try", "it is queued")
        raise OSError("down")

    rig.start(fail, max_retries=2)
    rig.loop.queue.add("a")
    rig.synced(60)
    assert [d.what for d in rig.trace.of(Decision)] == ["try", "try", "try", "give up"]


def test_max_retries_does_not_hide_a_bug(rig):
    async def crash(key):
        raise KeyError(key)

    rig.start(crash, max_retries=0)
    rig.loop.queue.add("a")
    with pytest.raises(KeyError):
        rig.synced()


@pytest.mark.parametrize(
    ("misuse", "error", "message"),
    [
        (lambda r: ControlLoop(r.context, ""), ValueError, "needs a name"),
        (lambda r: r.loop.owns(ConfigMap), ValueError, "call reconciles"),
        (lambda r: r.loop.reconciles("pods"), TypeError, "a class such as Pod"),
        (lambda r: r.loop.reconciles(ConfigMap, on="add"), ValueError, "must list events"),
        (lambda r: r.loop.watches(ConfigMap, "key"), TypeError, "keys must be a function"),
        (lambda r: r.loop.add_workers(2), TypeError, "sync must be a function"),
        (lambda r: r.clock.run(r.loop.run()), RuntimeError, "nothing to run"),
        (lambda r: [*map(r.loop.reconciles, (ConfigMap, Namespace))], ValueError, "use owns"),
        (lambda r: (r.loop.add_workers(r.sync), r.start()), ValueError, "already has workers"),
        (lambda r: (r.start(), r.loop.informer(ConfigMap)), RuntimeError, "already started"),
        (lambda r: (r.start(), r.clock.run(r.loop.run())), RuntimeError, "already started"),
    ],
)
def test_misuse_is_explained(rig, misuse, error, message):
    with pytest.raises(error, match=message):
        misuse(rig)
