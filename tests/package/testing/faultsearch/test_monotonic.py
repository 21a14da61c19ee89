"""Steps that change nothing, or something unrelated, hide no fault. Each write also fails once."""

import json
import random
import re
from contextlib import suppress
from functools import cache

import pytest

from kcm_lite.mini.client import APIError, ignoring, list_all, path_of
from kcm_lite.mini.controller import Controller
from kcm_lite.mini.objects import changed
from tests.support.manifests import widget
from tests.support.trials import marked
from tests.support.widget_search import create, delete, search_controller

pytestmark = pytest.mark.filterwarnings("ignore:kcm-lite. only")

CREATE = json.dumps(widget("a", spec={"child": "x"}))
LEAK = "Secret/a-x is extra"


def rename_the_child(cluster):
    cluster.patch("widget/a", {"spec": {"child": "y"}})


def operator(bug):
    """Return the builder of a controller that keeps one Secret for each Widget."""

    async def prune(controller, widget, keep=""):
        name, client = widget["metadata"]["name"], controller.client
        if bug == "trusts-the-cache" and not keep:
            keys = list(controller.informers["Secret"].cache)
        elif bug == "trusts-the-status" and keep:
            keys = [f"default/{child}" for child in widget.get("status", {}).get("children", [])]
        else:
            keys = list((await list_all(client, "Secret"))[0])
        for key in keys:
            if key.startswith(f"default/{name}-") and key != f"default/{keep}":
                with suppress(APIError) if bug == "ignores-errors" else ignoring("NotFound"):
                    await client.send("DELETE", path_of("Secret", key))

    async def sync(controller, key):
        if not (widget := controller.cache.get(key)):
            return
        update, metadata = controller.client.update, widget["metadata"]
        if "deletionTimestamp" in metadata:
            await prune(controller, widget)
            with ignoring("NotFound"):
                await update(changed(widget, "metadata", finalizers=[]))
            return
        if "finalizers" not in metadata:
            widget = await update(changed(widget, "metadata", finalizers=["example.com/child"]))
        child = f"{metadata['name']}-{widget['spec']['child']}"
        await create(controller, "Secret", child)
        await prune(controller, widget, keep=child)
        await update(widget | {"status": {"children": [child]}})

    def build(client, informers):
        informers["Secret"].handlers.append(lambda old, new: None)
        return Controller(client, informers, "Widget", sync)

    return build


def search(bug, steps, **options):
    """Return the report or the summary. No delay of this operator is longer than ``quiet``."""
    try:
        return search_controller(operator(bug), steps, quiet=5, timeout=20, **options)
    except AssertionError as error:
        return str(error)


@pytest.fixture(autouse=True)
def no_wait_for_schedules(monkeypatch):
    monkeypatch.setattr("kcm_lite.testing.faultsearch.schedule._MAX_IDLE_WORK", 0)


# ---- steps that must not matter


def expect_a_status(cluster):
    assert all(widget["status"]["children"] for widget in cluster.read_all("widgets"))


def wait(cluster):
    cluster.run_for(600)


def add_a_config_map(cluster):
    name = f"other-{cluster.created('configmaps')}"
    cluster.apply({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name}})
    return name


def add_and_delete_a_config_map(cluster):
    name = add_a_config_map(cluster)
    cluster.run_for(1)
    cluster.delete(f"configmap/{name}")


def check_and_add_a_config_map(cluster):
    expect_a_status(cluster)
    add_a_config_map(cluster)


def add_a_widget(cluster):
    cluster.apply(json.loads(CREATE) | {"metadata": {"name": f"b{cluster.created('widgets')}"}})


WRITES_PER_WIDGET = 3
EXTRA_STEPS = [
    expect_a_status,
    wait,
    add_a_config_map,
    add_and_delete_a_config_map,
    check_and_add_a_config_map,
    add_a_widget,
]
BUGS = {
    "trusts-the-cache": [CREATE, delete],
    "ignores-errors": [CREATE, delete],
    "trusts-the-status": [CREATE, rename_the_child],
}


def test_a_cleanup_that_trusts_the_cache_behind_a_check():
    steps, fault = [CREATE, expect_a_status, delete], "stale:secrets:1"
    assert (
        "With a cache of secrets that is stale from step 1 to step 3 (without step 2),"
        f" after step 3:\n  {LEAK}"
    ) in search("trusts-the-cache", steps, replay=fault)
    assert search("none", steps, replay=fault).startswith("No fault changed")


def test_a_cleanup_that_ignores_errors():
    text = search("ignores-errors", [CREATE, delete], replay="error:4,error:5")
    assert text.startswith("1 of 2 faults")
    assert f"With status 500 for write 4 (delete Secret/a-x), after step 2:\n  {LEAK}" in text


def test_pruning_by_the_status_behind_an_unrelated_step():
    steps, fault = [CREATE, add_a_config_map, rename_the_child], "late-restart:2:3"
    text = search("trusts-the-status", steps, replay=fault)
    assert f"the end of step 3 (without step 2), after step 3:\n  {LEAK}" in text
    assert search("none", steps, replay=fault).startswith("No fault changed")


# ---- the property


@cache
def faults_that_find(bug):
    text = search(bug, BUGS[bug])
    names = re.findall(r'The same result: (.*)|replay="(.*)"', text)
    assert names and LEAK in text, text
    return ", ".join(others or first for others, first in names).split(", ")


def renumbered(fault, steps, original):
    """Return the name that a fault of the original workload has among more steps."""
    kind, *parts = fault.split(":")
    if kind in ("error", "late-restart"):
        cause = original[0] if int(parts[0]) <= WRITES_PER_WIDGET else original[1]
        earlier_widgets = steps[: steps.index(cause)].count(add_a_widget)
        parts[0] = int(parts[0]) + WRITES_PER_WIDGET * earlier_widgets
    if kind != "error":
        parts[-1] = steps.index(original[int(parts[-1]) - 1]) + 1
    return ":".join(map(str, [kind, *parts]))


@pytest.mark.slow
@pytest.mark.parametrize("seed", marked(range(len(EXTRA_STEPS)), usual=[4]))
@pytest.mark.parametrize("bug", BUGS)
def test_more_steps_hide_no_fault(bug, seed):
    rng, (first, second) = random.Random(f"{bug}/{seed}"), BUGS[bug]
    steps = [first, EXTRA_STEPS[seed], second]
    for extra in rng.choices(EXTRA_STEPS, k=2):
        steps.insert(rng.randint(0, len(steps)), extra)
    faults = [renumbered(fault, steps, BUGS[bug]) for fault in faults_that_find(bug)]
    text = search(bug, steps, replay=faults)
    assert text.startswith(f"{len(faults)} of {len(faults)} faults") and LEAK in text, (steps, text)


@pytest.mark.slow
def test_the_correct_operator_passes_with_more_steps():
    steps = [CREATE, expect_a_status, rename_the_child, add_a_config_map, delete]
    summary = search("none", steps)
    assert summary.startswith("No fault changed") and "Skipped" not in summary, summary
    assert "crashes: 8," in summary and "Failed writes to the API server: 8\n" in summary


# ---- steps that depend on each other


def test_a_later_step_that_needs_an_omitted_one_is_omitted_too():
    def edit_the_config_map(cluster):
        cluster.patch("configmap/other-0", {"data": {"a": "b"}})

    steps = [CREATE, add_a_config_map, delete, edit_the_config_map]
    text = search("trusts-the-cache", steps, replay="stale:secrets:1")
    assert f"(without steps 2, 4), after step 3:\n  {LEAK}" in text


@pytest.mark.slow
@pytest.mark.parametrize("others", [[], [check_and_add_a_config_map, wait]])
def test_a_stale_cache_keeps_a_step_that_its_last_step_needs(others):
    def delete_both(cluster):
        delete(cluster)
        cluster.delete("configmap/other-0")

    steps = [CREATE, add_a_config_map, *others, delete_both]
    text = search("trusts-the-cache", steps, replay="stale:secrets:1")
    assert f"after step {len(steps)}:\n  {LEAK}" in text
    assert search("none", steps, replay="stale:secrets:1").startswith("No fault changed")


@pytest.mark.slow
def test_a_later_check_that_needs_every_state_to_be_seen():
    def expect_a_former_child(cluster):
        assert cluster.created("secrets") == 1

    steps, fault = [CREATE, delete, expect_a_former_child], "stale:secrets:1"
    text = search("trusts-the-cache", steps, replay=fault)
    assert f"(without step 3), after step 2:\n  {LEAK}" in text
    assert search("none", steps, replay=fault).startswith("No fault changed")


def test_a_late_restart_keeps_a_step_that_its_last_step_needs():
    def rename_and_edit(cluster):
        rename_the_child(cluster)
        cluster.patch("configmap/other-0", {"data": {"a": "b"}})

    steps = [CREATE, add_a_config_map, check_and_add_a_config_map, rename_and_edit]
    text = search("trusts-the-status", steps, replay="late-restart:2:4")
    assert f"(without step 3), after step 4:\n  {LEAK}" in text


def test_a_step_that_does_not_wait_for_the_retry_of_a_write():
    def create_and_check(cluster):
        cluster.apply(CREATE)
        cluster.run_for(0.05)
        expect_a_status(cluster)

    summary = search("none", [create_and_check], replay="error:3")
    assert "Skipped error:3, because step 1 fails until the operator has caught up" in summary
