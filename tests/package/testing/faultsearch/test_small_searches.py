"""Cheap cases of the search's faults and reports, for ``make test``."""

import json
from urllib.parse import quote, quote_plus

import pytest

from kcm_lite import workload
from tests.support.widget_search import CREATE, KEY, change, create, delete, report, search

pytestmark = pytest.mark.filterwarnings("ignore:kcm-lite. only")


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["down:2", "drop:widgets", "expire:widgets:2", "stale:widgets:2"])
def test_an_operator_that_misses_an_event(fault):
    async def sync(controller, widget):
        is_late = controller.client.now() - edits[-1] > 0.5
        if not (buggy and is_late):
            await create(controller, "ConfigMap", widget["spec"]["image"].replace(":", "-"))

    def edit(cluster):
        edits.append(cluster.clock.now().timestamp())
        change(cluster)

    edits, buggy = [], True
    options = {"replay": fault, "setup": [lambda cluster: edits.append(float("inf"))]}
    assert "ConfigMap/app-2 is missing" in report(sync, [CREATE, edit], **options)
    buggy = False
    search(sync, [CREATE, edit], **options)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "first", "second", "cause"),
    [
        ("ServiceAccount", {}, {"automountServiceAccountToken": False}, "Token=false"),
        ("NetworkPolicy", {"spec": {"ingress": [{}]}}, {"spec": {}}, "with spec.ingress[0]={}"),
    ],
)
def test_a_second_write_that_changes_only_an_empty_value(kind, first, second, cause):
    async def sync(controller, widget):
        if await create(controller, kind, "a", **first) or not buggy:
            await controller.client.update(await controller.client.get(kind, KEY) | second)

    buggy = True
    assert cause in report(sync, replay="crash:1")
    buggy = False
    search(sync, replay="crash:1")


def test_the_run_without_faults_can_be_the_wrong_one():
    async def sync(controller, widget):
        if controller not in started:  # only a restart notices a change
            started.append(controller)
            await create(controller, "ConfigMap", widget["spec"]["image"].replace(":", "-"))

    started = []
    text = report(sync, [CREATE, change], replay="down:2")
    assert "ConfigMap/app-2 is extra" in text
    assert "Either one can be wrong" in text and "expected" not in text


@pytest.mark.slow
@pytest.mark.parametrize(
    "copy", [str.strip, quote, lambda p: quote_plus(p.strip()), lambda p: quote(p, "$").lower()]
)
def test_a_copy_of_a_password_is_hidden(copy):
    async def sync(controller, widget):
        if await create(controller, "Secret", "a", stringData={"password": password}) or not buggy:
            await create(controller, "ConfigMap", "a", data={"url": f"db://a:{copy(password)}@db"})

    password, buggy = "hunter2 $/é@\n", True
    text = report(sync, replay="crash:1")
    assert "data.url=<redacted" in text and "hunter2" not in text
    buggy = False
    search(sync, replay="crash:1")


def test_a_step_can_be_a_dictionary_or_a_list_of_them():
    async def sync(controller, widget):
        seen.add(widget["metadata"]["name"])
        await create(controller, "ConfigMap", widget["metadata"]["name"])

    seen = set()
    first = json.loads(CREATE)
    others = [first | {"metadata": {"name": name}} for name in "bc"]
    search(sync, [first, others], replay="crash:1", setup=[workload("Deployment", "web")])
    assert seen == {"a", "b", "c"}
    with pytest.raises(ValueError, match=r"workload\[0\]: got list, want .* dictionaries"):
        search(sync, [[first, 1]])


def test_the_uid_of_a_deleted_object_can_stay_as_a_key():
    async def sync(controller, widget):
        await create(controller, "ConfigMap", "a", data={widget["metadata"]["uid"]: "seen"})

    search(sync, [CREATE, delete], replay="crash:1")
