"""Fakes of outside services take part in the search."""

import asyncio
import threading
from contextlib import contextmanager
from dataclasses import dataclass
from types import SimpleNamespace
from typing import ClassVar
from uuid import uuid4

import pytest

from kcm_lite.testing import assert_fault_tolerant
from tests.support.widget_search import CREATE, create, report, search

pytestmark = pytest.mark.filterwarnings("ignore:kcm-lite. only")


@dataclass
class Volume:
    name: str
    public: bool = True


class Cloud:
    def __init__(self):
        self.volumes, self.reads, self._lock = {}, 0, threading.Lock()

    def find(self, name):
        self.reads += 1
        return next((key for key, volume in self.volumes.items() if volume.name == name), None)

    def create(self, name):
        self.volumes[key := f"vol-{uuid4().hex}"] = Volume(name)
        return key

    def protect(self, key):
        self.volumes[key].public = False

    async def create_protected(self, name):
        await asyncio.sleep(1)
        self.protect(self.create(name))


CLOUD = Cloud()
OPTIONS = {"outside": {"cloud": CLOUD}, "ignore": "cloud.reads"}


@pytest.mark.slow
def test_a_leak():
    async def sync(controller, widget):
        if "status" not in widget:
            key = (not buggy and CLOUD.find("a")) or await asyncio.to_thread(CLOUD.create, "a")
            await controller.client.update(widget | {"status": {"volume": key}})

    buggy, before = True, dict(vars(CLOUD))
    text = report(sync, replay="crash:1", **OPTIONS)
    assert (
        "(call cloud.create), after step 1:\n  cloud.volumes/vol-* is extra: value.name=a" in text
    )
    buggy = False
    assert "entries: cloud.volumes, cloud.reads\n" in search(sync, **OPTIONS)
    assert vars(CLOUD) == before and CLOUD.volumes == {}


def test_a_crash_within_a_blocking_function_allows_no_cleanup():
    def provision():
        if not CLOUD.find("a"):
            try:
                CLOUD.create("a")
            finally:
                CLOUD.protect(CLOUD.find("a"))

    text = report(lambda *_: asyncio.to_thread(provision), replay="crash:1", **OPTIONS)
    assert "value.public=true, not false" in text


def test_a_method_is_one_write_and_a_step_is_none():
    async def sync(controller, widget):
        if not CLOUD.find("a"):
            await CLOUD.create_protected("a")

    summary = search(sync, [CREATE, lambda cluster: CLOUD.create("b")], **OPTIONS)
    assert "crashes: 1," in summary
    assert "not used as crash points: call cloud.find" in summary


@pytest.mark.slow
def test_a_transaction_that_adds_a_nested_id_to_a_class_attribute():
    class DNS:
        zones: ClassVar = {"example.com": {}}

        @contextmanager
        def transaction(self):
            records = dict(self.zones["example.com"])
            yield records
            self.zones["example.com"] = records

    async def sync(controller, widget):
        if "status" not in widget:
            with dns.transaction() as records:
                if buggy or not records:
                    records[uuid4().hex] = "a"
            await controller.client.update(widget | {"status": {"record": [*records][-1]}})

    buggy, dns = True, DNS()
    text = report(sync, replay="crash:1", outside={"dns": dns})
    assert "(change dns), after step 1:\n  dns.zones/example.com: with value.*#2=a" in text
    buggy = False
    assert "crashes: 2," in search(sync, outside={"dns": dns})
    assert dns.zones == {"example.com": {}}


def test_fakes_that_refer_to_each_other():
    async def sync(controller, widget):
        if not other.find("a"):
            other.create("a")
            other._peer.create("a")

    other = Cloud()
    other._peer = CLOUD
    outside = {"other": other, "cloud": CLOUD}
    text = report(sync, replay="crash:1", outside=outside, ignore="other.reads")
    assert "cloud.volumes/vol-* is missing" in text


@pytest.mark.slow
def test_a_key_that_is_the_value_of_a_secret_is_hidden():
    class Tokens:
        def __init__(self):
            self.valid = set()

        def add(self, token):
            self.valid.add(token)

    async def sync(controller, widget):
        if await create(controller, "Secret", "a", stringData={"token": "hunter2"}):
            tokens.add("hunter2")

    tokens = Tokens()
    text = report(sync, replay="crash:1", outside={"tokens": tokens})
    assert "tokens.valid/<redacted> is missing" in text


def test_a_fake_that_the_operator_does_not_use():
    text = report(lambda controller, _: create(controller, "ConfigMap", "a"), **OPTIONS)
    assert "incomplete: the operator called no method of outside['cloud']" in text


@pytest.mark.parametrize(
    ("outside", "message"),
    [
        (CLOUD, "outside: got Cloud, want fakes by name"),
        ({"a": Cloud}, "got type, want an instance"),
        ({"a": SimpleNamespace(_rows=[])}, "state in public attributes"),
        ({"a": SimpleNamespace(rows=[object()])}, "cannot compare the object in a.rows"),
        ({"a": SimpleNamespace(rows=[], _ids=(n for n in "12"))}, "needs a copy of _ids"),
    ],
)
def test_invalid_fakes(outside, message):
    with pytest.raises(ValueError, match=message):
        search(None, outside=outside)


def test_a_command_cannot_call_a_fake():
    with pytest.raises(ValueError, match="outside: a command runs in another process"):
        assert_fault_tolerant(["true"], [], **OPTIONS)
