"""The steps of the small Deployment controller, on objects that no run easily produces."""

import asyncio
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from kcm_lite import workload
from kcm_lite.mini.deployment import (
    LAST_APPLIED,
    REVISION,
    may_prune,
    new_replica_set,
    template_hash,
    with_settings_of,
)
from kcm_lite.mini.objects import changed, timestamp, with_annotations
from kcm_lite.mini.progress import has_progressed, progressing_condition, status_counters
from kcm_lite.mini.rollout import (
    DESIRED_REPLICAS,
    Rollout,
    needs_proportional_scaling,
    rolling_update,
    scale,
)

STRATEGY = {"type": "RollingUpdate", "rollingUpdate": {"maxSurge": 2, "maxUnavailable": 1}}


def deployment(replicas=4, name="web", **spec):
    manifest = workload("Deployment", name, replicas=replicas, strategy=STRATEGY, **spec)
    return changed(manifest, "metadata", namespace="shop", uid="1", generation=1) | {"status": {}}


def replica_set(size, available=None, sized_for=4):
    status = {"replicas": size, "availableReplicas": size if available is None else available}
    metadata = {"annotations": {DESIRED_REPLICAS: str(sized_for)}}
    return {"metadata": metadata, "spec": {"replicas": size}, "status": status}


def test_the_hash_ignores_the_order_of_keys():
    first = deployment()
    template = dict(reversed(first["spec"]["template"].items()))
    assert template_hash(changed(first, "spec", template=template)) == template_hash(first)


@pytest.mark.parametrize(
    ("name", "prefix"), [("a" * 253, "a" * 242), ("a" * 241 + ".b", "a" * 241)]
)
def test_a_long_name_leaves_room_for_the_hash(name, prefix):
    owner = deployment(name=name)
    assert new_replica_set(owner)["metadata"]["name"] == f"{prefix}-{template_hash(owner)}"


def test_a_selector_with_only_expressions_gets_the_hash_as_a_label():
    rules = {"matchExpressions": [{"key": "app", "operator": "Exists"}]}
    owner = changed(deployment(), "spec", selector=rules)
    spec = new_replica_set(owner)["spec"]
    assert spec["selector"] == rules | {"matchLabels": {"pod-template-hash": template_hash(owner)}}
    assert spec["replicas"] == 0


@pytest.mark.parametrize("annotations", [None, {REVISION: "9", LAST_APPLIED: "{}"}])
def test_a_replica_set_keeps_its_own_revision_and_manifest(annotations):
    owner = with_annotations(deployment(), annotations) if annotations else deployment()
    rs = with_annotations(replica_set(4), {REVISION: "1", LAST_APPLIED: "its own"})
    assert with_settings_of(owner, rs) == rs


@pytest.mark.parametrize(
    ("old", "new", "paused", "expected"),
    [
        ([replica_set(1), replica_set(1)], replica_set(4), True, True),
        ([replica_set(1), replica_set(4)], replica_set(1), True, False),
        ([replica_set(1), replica_set(1)], replica_set(4, available=3), True, False),
        ([replica_set(2)], replica_set(2), True, True),
        ([replica_set(2)], replica_set(2), False, False),
        ([replica_set(3, sized_for=5)], replica_set(3), False, True),
        ([replica_set(0, sized_for=5)], replica_set(3), True, False),
    ],
)
def test_when_kubernetes_might_scale_proportionally(old, new, paused, expected):
    rollout = Rollout(None, deployment(paused=paused), old, new)
    assert needs_proportional_scaling(rollout) is expected


@pytest.mark.parametrize(
    ("old", "written"),
    [
        ([], []),
        ([replica_set(4)], []),
        ([replica_set(4, sized_for=5)], [replica_set(4)]),
        ([replica_set(0), replica_set(0), replica_set(0, 7)], [replica_set(0, 7)]),
    ],
)
def test_scaling_writes_only_what_has_to_change(old, written):
    client = SimpleNamespace(update=AsyncMock())
    asyncio.run(scale(Rollout(SimpleNamespace(client=client), deployment(), old, None)))
    updates = [call.args[0] for call in client.update.await_args_list]
    assert updates == [changed(rs, "spec", replicas=4) for rs in written]


@pytest.mark.parametrize(
    ("old", "new", "sizes"),
    [
        ([replica_set(2), replica_set(2)], replica_set(2), [0, 1, 2]),
        ([replica_set(2), replica_set(2, available=0)], replica_set(2), [1, 0, 2]),
        ([replica_set(2)], replica_set(4, available=0), [2, 4]),
        ([replica_set(7)], replica_set(0), [3, 0]),
        ([replica_set(1)], replica_set(6), [1, 4]),
    ],
)
def test_one_step_of_a_rolling_update(old, new, sizes):
    assert rolling_update(deployment(), old, new) == sizes


def test_history_waits_for_the_new_replica_set_even_without_replicas():
    assert not may_prune(Rollout(None, deployment(0), [replica_set(0)], None))
    assert may_prune(Rollout(None, deployment(0), [replica_set(0)], replica_set(0)))


def test_the_counters_without_a_new_replica_set_and_with_a_lagging_status():
    lagging = changed(replica_set(3), "spec", replicas=2)
    assert status_counters(Rollout(None, deployment(), [lagging], None)) == {
        "observedGeneration": 1,
        "replicas": 3,
        "updatedReplicas": 0,
        "readyReplicas": 0,
        "availableReplicas": 3,
        "unavailableReplicas": 0,
    }


COUNTERS = ("observedGeneration", "updatedReplicas", "readyReplicas", "availableReplicas")
ZEROS = dict.fromkeys(("replicas", *COUNTERS), 0)


@pytest.mark.parametrize("counter", COUNTERS)
def test_each_counter_is_progress_from_an_empty_status(counter):
    assert has_progressed({}, ZEROS | {"replicas": 1, counter: 1})
    assert not has_progressed({}, ZEROS)


@pytest.mark.parametrize(("now", "status"), [(699, "True"), (700, "False")])
def test_the_progress_deadline_keeps_the_time_of_the_last_progress(now, status):
    stored = {"conditions": [{"type": "Progressing", "lastUpdateTime": timestamp(100)}]}
    owner = deployment(progressDeadlineSeconds=600) | {"status": stored}
    fields = progressing_condition(owner, ZEROS, now)
    assert (fields["status"], fields["lastUpdateTime"]) == (status, timestamp(100))
