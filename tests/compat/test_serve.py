"""The released names of `kcm_lite.serve` still work."""

import asyncio

import pytest

from kcm_lite.api.core import ConfigMap
from kcm_lite.api.errors import Invalid
from kcm_lite.api.meta import replace
from kcm_lite.api.request import Request
from kcm_lite.serve import app, apply, bodies, dryrun, lists, managers, paths, reviews, verbs
from tests.support.apiserver import Box, config
from tests.support.manifests import config_map
from tests.support.serve import served

CREATE = Request(verb="create", type=ConfigMap, namespace="default", name="a", body=config())


def test_dry_run_and_pages():
    server = Box().server
    assert dryrun.dry_run(server, CREATE).metadata.uid
    stored = [server.create(config(name)) for name in "ab"]
    request = Request(verb="list", type=ConfigMap)
    items, version, token, remaining = lists.page(server, request, {"limit": "1"})
    assert [*items, *lists.page(server, request, {"continue": token}).items] == stored
    assert (remaining, lists.check_version(server, version)) == (1, server.store.revision)


def test_option_checks():
    with pytest.raises(Invalid, match="ListOptions"):
        lists.check_list({"resourceVersionMatch": "Exact"}, watch=False)
    with pytest.raises(Invalid, match=r"PatchOptions.*fieldManager"):
        bodies.check_write("PatchOptions", {}, applies=True)


def test_managers():
    server = Box().server
    tracker = managers.Managers(server)
    with tracker.write(apply.Manager("alice", "Update", "v1")):
        server.create(config(labels={"a": "b"}))
    request = replace(CREATE, verb="patch", body=config_map(x="1"))
    bob = apply.Manager("bob", "Apply", "v1")
    result = tracker.apply(server, request, bob, force=False, write=server.handle)
    assert [entry["manager"] for entry in result.metadata.managed_fields] == ["bob", "alice"]


def test_verbs():
    async def main():
        async with served() as wire:
            live, kinds = wire.live, app.Face(wire.live, "token").served
            stored = live.server.create(config())
            place = paths.place_of(kinds, "v1", ["namespaces", "default", "configmaps", "a"])
            assert verbs.find_or_none(live.server, place) is stored
            reply = await verbs.VERBS["list"](live, verbs.Call(place, "list", {}))
            assert reply.found == lists.Page((stored,), stored.metadata.resource_version)
            assert reviews.answered(live, "TokenRequest", {}, "t")["status"]["token"] == "t"
            assert live.managers is live.managers and not kinds.custom()

    asyncio.run(main())
