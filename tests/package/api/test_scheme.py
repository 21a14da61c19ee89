"""Kinds that join: what cannot, and what is known of one that did."""

import asyncio
import weakref
from collections.abc import Iterator
from typing import Any, ClassVar, cast

import msgspec
import pytest

from kcm_lite.api import batch, core
from kcm_lite.api.codec.serial import decode, encode
from kcm_lite.api.errors import BadRequest, Cause, Invalid, NotFound
from kcm_lite.api.fieldselectors import parse_field_selector
from kcm_lite.api.kinds.strategy import STRATEGIES
from kcm_lite.api.meta import Int32, Object, ObjectMeta, Struct, replace
from kcm_lite.api.request import WatchEvent
from kcm_lite.api.scheme import (
    BY_KIND,
    BY_NAME,
    BY_TYPE,
    RESOURCES,
    Rules,
    register,
    resource_of,
    tell_of_new_kinds,
    unregister,
)
from kcm_lite.api.validation.field import required
from kcm_lite.apiserver.server import APIServer
from kcm_lite.apiserver.transport import InMemoryTransport
from kcm_lite.client.clientset import Client, get_scale, update_scale
from kcm_lite.client.informer import SharedInformerFactory
from kcm_lite.clock import VirtualClock


class BackupSpec(Struct, frozen=True, kw_only=True):
    schedule: str = ""
    replicas: Int32 | None = None
    selector: None = None


class BackupStatus(Struct, frozen=True, kw_only=True):
    replicas: Int32 = 0


class Backup(Object, frozen=True, kw_only=True):
    API_VERSION: ClassVar[str] = "example.com/v1"

    spec: BackupSpec = BackupSpec()
    status: BackupStatus = BackupStatus()


class Note(Object, frozen=True, kw_only=True):
    API_VERSION: ClassVar[str] = "example.com/v1"

    text: str = ""
    status: str = ""


def other(kind: str, version: str = "other.example/v1") -> type[Object]:
    """Return a class of a kind of its own."""
    space = {"API_VERSION": version}
    made = msgspec.defstruct(kind, [], bases=(Object,), namespace=space, frozen=True, kw_only=True)
    return cast(type[Object], made)


def needs_schedule(backup: Backup) -> list[Cause]:
    return [] if backup.spec.schedule else [required("spec.schedule")]


def one_copy(backup: Backup) -> Backup:
    if backup.spec.replicas is not None:
        return backup
    return replace(backup, spec=replace(backup.spec, replicas=1))


def join() -> None:
    register(
        Backup,
        "backups",
        has_status=True,
        has_scale=True,
        short_names=["bk"],
        fields=["spec.schedule"],
        rules=Rules(default=one_copy, check=needs_schedule),
    )


@pytest.fixture
def clean() -> Iterator[None]:
    """Whatever joins in a test has left after it."""
    before = list(RESOURCES)
    yield
    for resource in [r for r in RESOURCES if r not in before]:
        unregister(resource.type)
    assert before == RESOURCES


@pytest.fixture
def joined(clean: None) -> None:
    join()


def backup(name: str = "nightly", schedule: str = "0 3 * * *", **more: Any) -> Backup:
    meta = ObjectMeta(namespace="default", name=name, **more)
    return Backup(metadata=meta, spec=BackupSpec(schedule=schedule))


# ---- before and after


def test_a_kind_is_unknown_before_it_joins_and_after_it_leaves(clean: None) -> None:
    server = APIServer(VirtualClock())
    wire = {"apiVersion": "example.com/v1", "kind": "Backup", "metadata": {"name": "a"}}

    def is_unknown() -> None:
        with pytest.raises(BadRequest, match='no matches for kind "Backup"'):
            decode(wire)
        for ask in (
            lambda: server.create(backup()),
            lambda: server.list(Backup),
            lambda: server.subscribe(Backup, print),
        ):
            with pytest.raises(NotFound, match="could not find the requested resource"):
                ask()
        assert Backup not in BY_TYPE and Backup not in STRATEGIES and "bk" not in BY_NAME

    is_unknown()
    join()
    assert isinstance(decode(wire), Backup)
    assert server.create(backup()) == server.get(Backup, "default", "nightly")
    assert BY_NAME["bk"] is BY_NAME["backups.example.com"] is resource_of(Backup)
    unregister(Backup)
    is_unknown()


def test_a_server_that_was_there_before_serves_a_kind_that_joined(clean: None) -> None:
    server, events = APIServer(VirtualClock()), list[WatchEvent]()
    join()
    server.subscribe(Backup, events.append)
    made = server.create(backup())
    assert (made.spec.replicas, made.metadata.generation) == (1, 1)
    with pytest.raises(Invalid, match=r"spec\.schedule: Required value"):
        server.create(backup("b", schedule=""))
    more = replace(made, spec=replace(made.spec, replicas=2), status=BackupStatus(replicas=9))
    more = server.update(more)
    assert (more.metadata.generation, more.status.replicas) == (2, 0)
    seen = server.update(
        replace(more, spec=BackupSpec(), status=BackupStatus(replicas=2)), subresource="status"
    )
    assert (seen.spec.replicas, seen.status.replicas, seen.metadata.generation) == (2, 2, 2)
    server.delete(Backup, "default", "nightly")
    assert [event.type for event in events] == ["ADDED", "MODIFIED", "MODIFIED", "DELETED"]


def test_selectable_fields_are_those_that_were_registered(joined: None) -> None:
    server = APIServer(VirtualClock())
    server.create(backup("a"))
    server.create(backup("b", schedule="weekly"))
    found = server.list(Backup, field_selector=parse_field_selector("spec.schedule=weekly"))
    assert [b.metadata.name for b in found.items] == ["b"]
    with pytest.raises(BadRequest, match=r"field label not supported: spec\.replicas"):
        server.list(Backup, field_selector=parse_field_selector("spec.replicas=1"))


def test_clients_and_informers_know_a_kind_that_joined_while_they_ran(clean: None) -> None:
    clock = VirtualClock()
    client = Client(InMemoryTransport(APIServer(clock), clock), clock)
    informers = SharedInformerFactory(client, clock)

    async def main() -> None:
        informers.informer(core.Pod)
        informers.start()
        await clock.sleep(1)
        join()
        cache = informers.informer(Backup)
        informers.start()
        await client.create(backup())
        scale = await get_scale(client, Backup, "default", "nightly")
        await update_scale(client, Backup, replace(scale, spec=replace(scale.spec, replicas=4)))
        await clock.sleep(1)
        assert cache.lister().get("default", "nightly").spec.replicas == 4
        with pytest.raises(NotFound, match=r'backup.example.com "x" not found'):
            cache.lister().get("default", "x")

    clock.run(main())


def test_a_kind_without_a_spec(clean: None) -> None:
    register(Note, "notes", namespaced=False, has_status=True)
    server = APIServer(VirtualClock())
    made = server.create(Note(metadata=ObjectMeta(name="a"), text="x", status="lost"))
    assert made.status == "" and made.metadata.generation == 1
    seen = server.update(replace(made, text="y", status="read"), subresource="status")
    assert (seen.text, seen.status, seen.metadata.generation) == ("x", "read", 1)
    assert server.update(replace(seen, text="y")).metadata.generation == 2
    assert encode(seen)["text"] == "x"


def test_who_waits_for_kinds_is_told_and_not_kept_alive(clean: None) -> None:
    told, forgotten = asyncio.Event(), asyncio.Event()
    tell_of_new_kinds(told)
    tell_of_new_kinds(forgotten)
    there = weakref.ref(forgotten)
    del forgotten
    join()
    assert told.is_set() and there() is None


# ---- two groups


def test_two_groups_may_have_a_kind_of_one_name(clean: None) -> None:
    job = other("Job")
    register(job, "jobs", namespaced=False)
    assert BY_NAME["job"] is BY_NAME["jobs"] is BY_TYPE[batch.Job]
    assert BY_NAME["jobs.batch"] is BY_TYPE[batch.Job]
    assert BY_NAME["jobs.other.example"] is BY_TYPE[job]
    assert (BY_TYPE[batch.Job].name, BY_TYPE[job].name) == ("jobs", "jobs.other.example")
    server = APIServer(VirtualClock())
    server.create(job(metadata=ObjectMeta(name="a")))
    assert len(server.list(job).items) == 1 and not server.list(batch.Job).items
    assert type(decode({"apiVersion": "other.example/v1", "kind": "Job"})) is job


def test_only_pods_are_bound_whatever_else_is_called_so(clean: None) -> None:
    pod = other("Pod")
    register(pod, "pods")
    server = APIServer(VirtualClock())
    server.create(pod(metadata=ObjectMeta(name="a", namespace="default")))
    with pytest.raises(NotFound, match="could not find the requested resource"):
        server._ask("create", pod, "default", "a", subresource="binding", body=core.Binding())


# ---- what cannot join


class Needy(Object, frozen=True, kw_only=True):
    API_VERSION: ClassVar[str] = "example.com/v1"

    text: str


@pytest.mark.parametrize(
    ("kind", "plural", "more", "message"),
    [
        (str, "strings", {}, "a subclass of kcm_lite.api.meta.Object, got <class 'str'>"),
        (Object, "objects", {}, "Object has no KIND: register a subclass of it"),
        (other("A", ""), "as", {}, 'A: API_VERSION is "", but must be a group and a version'),
        (other("A", "a.b"), "as", {}, 'A: API_VERSION is "a.b"'),
        (Needy, "needies", {}, "Needy: every field needs a default: .*text"),
        (core.Pod, "pods", {}, r"Pod of v1 is already registered; call unregister\(Pod\) first"),
        (other("Pod", "v1"), "x", {}, "Pod of v1 is already registered"),
        (other("Pod", "v2"), "x", {}, '"pod" is already used in the core group by Pod'),
        (
            other("A", "apps/v1"),
            "replicasets",
            {},
            '"replicasets" is already used in apps by ReplicaSet',
        ),
        (
            other("A", "apps/v1"),
            "as",
            {"short_names": ["rs"]},
            '"rs" is already used in apps by Rep',
        ),
        (Backup, "Backups", {}, 'Backup: "Backups" must be a lowercase DNS label'),
        (Backup, "backups", {"short_names": "bk"}, r"short_names: expected a list, not a string"),
        (Backup, "backups", {"fields": ["spec.x"]}, "Backup: fields: there is no field spec.x"),
        (Backup, "backups", {"columns": {"X": "x"}}, "Backup: columns: there is no field x"),
        (other("A"), "as", {"has_status": True}, "A: has_status: there is no field status"),
        (Note, "notes", {"has_scale": True}, "has_scale: there is no field spec.replicas"),
    ],
)
def test_what_cannot_join_changes_nothing(kind: Any, plural: str, more: Any, message: str) -> None:
    before = RESOURCES[:], dict(BY_TYPE), dict(BY_KIND), dict(BY_NAME)
    with pytest.raises(ValueError, match=message):
        register(kind, plural, **more)
    assert before == (RESOURCES, BY_TYPE, BY_KIND, BY_NAME)


def test_only_a_kind_that_is_there_can_leave() -> None:
    with pytest.raises(ValueError, match=r"Backup of example.com/v1 is not registered"):
        unregister(Backup)


def test_a_class_of_the_same_kind_takes_it_out(joined: None) -> None:
    again = other("Backup", "example.com/v1")
    unregister(again)
    register(again, "backups")
    assert type(decode({"apiVersion": "example.com/v1", "kind": "Backup"})) is again
