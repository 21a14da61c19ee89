"""The client, the queue and the election are safe for callers other than the book's controllers."""

import asyncio

import pytest

from kcm_lite.mini.client import Client
from kcm_lite.mini.controller import Controller
from kcm_lite.mini.leaderelection import Elector, release_lease, renew
from kcm_lite.mini.manager import run
from kcm_lite.mini.objects import changed
from kcm_lite.mini.options import new_config
from kcm_lite.mini.workqueue import RetryQueue
from kcm_lite.notebook import workload

BAD = ["", " ", ".", "..", "../../b/secrets/db", "a/status", "%2e%2e", "?x=", "#", ".\n.", "\t"]


@pytest.mark.parametrize("field", ["name", "namespace"])
def test_a_name_that_would_change_the_path_is_rejected_before_any_request(sandbox, field):
    async def send(connection, value):
        client, metadata = Client(connection), {"namespace": "a", "name": "db", field: value}
        secret = {"kind": "Secret", "metadata": metadata | {"uid": "1"}}
        requests = [client.update(secret), client.delete(secret)]
        requests.append(client.get("Secret", "{namespace}/{name}".format(**metadata)))
        if field == "namespace" and value:
            requests.append(client.create("Secret", secret))
        return await asyncio.gather(*requests, return_exceptions=True)

    for value in BAD:
        assert {type(result) for result in sandbox.call(send, value)} == {ValueError}, value
    assert sandbox.requests == []


@pytest.mark.parametrize("key", ["node-1", "/node-1", "default/node-1"])
def test_the_keys_of_a_cluster_scoped_object(sandbox, key):
    assert sandbox.call(lambda connection: Client(connection).get("Node", key))["kind"] == "Node"


def test_a_key_keeps_only_its_earliest_timer(sandbox):
    async def take(connection):
        queue = RetryQueue()
        for key, delay in [("a", 30), ("a", 10), ("a", 20), ("b", 40)]:
            queue.add_after(key, delay)
        while True:
            queue.done(key := await queue.get())
            taken.append((key, sandbox.now, len(queue.timers)))

    taken = []
    sandbox.start(take).run_for(100)
    assert taken == [("a", 10, 1), ("b", 40, 0)]


def test_edits_do_not_multiply_a_periodic_sync(sandbox):
    async def sync(controller, key):
        times.append(sandbox.now)
        controller.queue.add_after(key, 60)

    times, known = [], {"own": lambda *parts: Controller(*parts, "ReplicaSet", sync)}
    sandbox.start(run, new_config("--leader-elect=false", known=known))
    for replicas in range(50):
        sandbox.apply(workload("ReplicaSet", "web", replicas=replicas))
        sandbox.run_for(1)
    sandbox.run_for(3600)
    assert sum(time > sandbox.now - 600 for time in times) == 10


def test_only_a_takeover_changes_the_acquire_time_and_the_transitions(sandbox):
    def lease_after(seconds):
        sandbox.run_for(seconds)
        spec = sandbox.read("lease/kube-controller-manager", namespace="kube-system")["spec"]
        return spec["acquireTime"], spec["leaseTransitions"]

    sandbox.start(run, new_config())
    first = lease_after(1)
    assert lease_after(10) == first and first[1] == 0
    sandbox.inject({"fault": "crashManager"})
    second = lease_after(30)
    assert lease_after(10) == second and second[0] > first[0] and second[1] == 1


@pytest.mark.parametrize("successor", ["", "other"])
def test_a_release_survives_its_own_late_renewal_but_not_a_takeover(sandbox, successor):
    async def story(connection):
        await (elector := Elector(client := Client(connection))).try_acquire()

        async def write_first(lease):
            del client.update
            holder = successor or elector.identity
            await client.update(changed(lease, "spec", holderIdentity=holder, leaseTransitions=9))
            return await client.update(lease)

        client.update = write_first
        await release_lease(elector)

    sandbox.call(story)
    (lease,) = sandbox.read_all("leases", namespace="kube-system")
    assert lease["spec"].get("holderIdentity", "") == successor


def test_a_cancellation_at_the_end_of_a_renewal_is_not_lost(sandbox):
    """Otherwise, the manager would ignore SIGTERM."""

    async def story(connection):
        async def finish_and_cancel():
            del elector.try_acquire
            asyncio.get_running_loop().call_soon(task.cancel)
            return True

        elector = Elector(Client(connection))
        elector.try_acquire = finish_and_cancel
        task = asyncio.create_task(renew(elector))
        await asyncio.sleep(5)
        return task.cancelled()

    assert sandbox.call(story)
