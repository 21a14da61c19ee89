"""The log of what the controllers do."""

import re
from collections import defaultdict
from dataclasses import replace

import pytest

from kcm_lite.mini import Client, Controller, Informer, ignoring, log, new_config, run
from kcm_lite.mini.client import RateLimitedClient
from kcm_lite.mini.requestlog import logged
from kcm_lite.notebook import workload

SECRETS = "/api/v1/namespaces/default/secrets"


@pytest.fixture
def lines(monkeypatch):
    """The messages that were logged at `info`, and at `debug`."""
    lines = {"info": [], "debug": []}
    for level, found in lines.items():
        monkeypatch.setattr(log, level, lambda text, *args, found=found: found.append(text % args))
    return lines


def sync_once(sandbox, sync, wrap=logged):
    async def main(connection):
        build = wrap(lambda *parts: Controller(*parts, "Job", sync))
        controller = build(Client(connection), defaultdict(Informer))
        await controller.sync(controller, "shop/report")

    sandbox.call(main)


def test_each_write_has_one_line_with_its_own_sync_and_an_idle_manager_is_quiet(sandbox):
    config = new_config("--leader-elect=false")
    builders = tuple((logged(build), count) for build, count in config.controllers)
    sandbox.start(run, replace(config, controllers=builders))
    for image in "app:1", "app:2":
        for name in "web", "api":
            sandbox.apply(
                workload("Deployment", name, replicas=3, image=image, revisionHistoryLimit=0)
            )
        sandbox.run_for(60)

    _, *lines = (text for *_, text in sandbox.log)
    lines = [line for line in lines if " failed: " not in line]
    sent = [r for r in sandbox.requests if r.method != "GET" and r.code < 300]
    assert len(lines) == sum(not request.path.endswith("/status") for request in sent)
    for line in lines:
        assert len(set(re.findall("default/(web|api)", line))) == 1, line
    shapes = {re.sub(r"default/[\w-]+", "KEY", line) for line in lines}
    assert shapes == {
        "Deployment KEY: created ReplicaSet KEY",
        "Deployment KEY: updated Deployment KEY",
        "Deployment KEY: deleted ReplicaSet KEY",
        *(f"Deployment KEY: updated ReplicaSet KEY (replicas: {count})" for count in range(4)),
        "ReplicaSet KEY: created Pod KEY",
        "ReplicaSet KEY: deleted Pod KEY",
    }

    sandbox.log.clear()
    sandbox.run_for(600)
    assert sandbox.log == []


def test_only_real_writes_are_for_info_and_no_body_is_logged(sandbox, lines):
    async def sync(controller, key):
        client = controller.client
        metadata = {"namespace": "default", "name": "status"}
        secret = await client.create("Secret", {"metadata": metadata, "stringData": {"a": "b"}})
        await client.get("Secret", "default/status")
        await client.update(secret, "?dryRun=All")
        await client.send("PATCH", f"{SECRETS}/status?fieldManager=test", {})
        await client.delete(secret)
        with ignoring("NotFound"):
            await client.delete(secret)

    sync_once(sandbox, sync)
    verbs = "created", "patched", "deleted"
    assert lines["info"] == [f"Job shop/report: {verb} Secret default/status" for verb in verbs]
    assert lines["debug"] == [
        "Syncing Job shop/report",
        f"Job shop/report: GET {SECRETS}/status",
        f"Job shop/report: PUT {SECRETS}/status?dryRun=All",
    ]


@pytest.mark.parametrize(
    ("wrap", "level"),
    [
        (logged, "debug"),
        (lambda build: logged(logged(build)), "debug"),
        (lambda build: logged(build, shows_status=True), "info"),
        (lambda build: logged(logged(build, shows_status=True)), "info"),
    ],
)
def test_a_status_write_is_logged_once_at_the_builders_level(sandbox, lines, wrap, level):
    async def sync(controller, key):
        node = await controller.client.get("Node", "node-1")
        await controller.client.update(node, "/status")

    sync_once(sandbox, sync, wrap)
    assert lines[level][-1] == "Job shop/report: updated the status of Node node-1"
    assert len(lines["info"] + lines["debug"]) == 3


def test_a_write_that_returns_no_object_is_named_by_its_path(sandbox, lines):
    async def sync(controller, key):
        await controller.client.delete(await controller.client.get("Node", "node-1"))
        await controller.client.send("DELETE", SECRETS)

    sync_once(sandbox, sync)
    assert lines["info"] == [f"Job shop/report: deleted {x}" for x in ("Node node-1", SECRETS)]


def test_a_deletion_whose_options_ask_for_a_dry_run_is_not_for_info(sandbox, lines):
    async def sync(controller, key):
        await controller.client.send("DELETE", "/api/v1/nodes/node-1", {"dryRun": ["All"]})
        await controller.client.get("Node", "node-1")

    sync_once(sandbox, sync)
    assert lines["info"] == []
    assert "Job shop/report: DELETE /api/v1/nodes/node-1" in lines["debug"]


def test_a_controller_keeps_the_attributes_of_the_managers_client(sandbox):
    async def main(connection):
        build = logged(lambda *parts: Controller(*parts, "Job", None))
        client = build(RateLimitedClient(connection, 2, 3), defaultdict(Informer)).client
        await client.wait_for_token()
        return client.qps, client.tokens

    assert sandbox.call(main) == (2, 2)


def test_a_readers_changes_to_the_client_stay_in_effect(sandbox, lines):
    class CautiousClient(RateLimitedClient):
        async def delete(self, obj):
            await self.update(obj)

    async def sync(controller, key):
        controller.client.qps = 1
        await controller.client.delete(await controller.client.get("Node", "node-1"))

    async def main(connection):
        client = CautiousClient(connection, 20, 1)
        build = logged(lambda *parts: Controller(*parts, "Job", sync))
        for key in "first", "second":  # two controllers can share a client
            controller = build(client, defaultdict(Informer))
            await controller.sync(controller, key)

    sandbox.call(main)
    assert lines["info"] == [f"Job {key}: updated Node node-1" for key in ("first", "second")]
    assert sandbox.now > 2
