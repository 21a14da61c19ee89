"""Details of the small manager's expectations. `test_chapters.py` has the chapter's rules."""

from collections import defaultdict

import pytest

from kcm_lite import workload
from kcm_lite.mini.client import Client
from kcm_lite.mini.controller import Controller
from kcm_lite.mini.expectations import EXPECTATIONS_TIMEOUT
from kcm_lite.mini.informer import Informer
from kcm_lite.mini.manager import run
from kcm_lite.mini.objects import changed
from kcm_lite.mini.options import new_config
from kcm_lite.mini.pods import create_pod, delete_pod, new_pod

KEY = "default/web"


@pytest.mark.parametrize("creates", [True, False])
def test_a_key_without_any_event_is_synced_at_its_deadline_if_it_expects_a_pod(sandbox, creates):
    times = []

    async def sync(controller, key):
        times.append(sandbox.now)
        if creates:
            await create_pod(controller, new_pod(controller.cache[key]))

    def build(client, informers):  # it does not watch pods, so their events are lost
        return Controller(client, informers, "ReplicaSet", sync)

    sandbox.start(run, new_config(known={"own": build})).apply(workload("ReplicaSet", "web"))
    sandbox.run_for(2.5 * EXPECTATIONS_TIMEOUT)
    expected = [0, EXPECTATIONS_TIMEOUT, 2 * EXPECTATIONS_TIMEOUT] if creates else [0]
    assert times == pytest.approx(expected, abs=0.5)


def test_deleting_a_pod_that_is_gone_is_no_error_and_leaves_no_record(sandbox):
    async def delete_and_observe(connection):
        controller = Controller(Client(connection), defaultdict(Informer), "ReplicaSet", None)
        owner = changed(workload("ReplicaSet", "web"), "metadata", namespace="default", uid="1")
        pod = changed(new_pod(owner), "metadata", name="gone", uid="2") | {"kind": "Pod"}
        await delete_pod(controller, pod)

        expectations = controller.expectations
        expectations.raise_creations(KEY)
        expectations.lower_creations(KEY)
        assert KEY in expectations.changes and expectations.satisfied(KEY)
        return expectations.creations, expectations.deadlines, expectations.changes

    assert sandbox.call(delete_and_observe) == ({}, {}, {})
