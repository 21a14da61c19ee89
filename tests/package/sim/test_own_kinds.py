"""Kinds and controllers of one's own in a cluster, as the example and a reader would have them."""

import runpy
from collections.abc import Iterator
from pathlib import Path
from typing import Any, ClassVar
from unittest.mock import AsyncMock

import pytest

from kcm_lite.api.codec.yaml import load_documents
from kcm_lite.api.core import ConfigMap
from kcm_lite.api.meta import Object, ObjectMeta, OwnerReference
from kcm_lite.api.scheme import RESOURCES, Rules, register, unregister
from kcm_lite.cli import main
from kcm_lite.controllers.context import CONTROLLERS
from kcm_lite.controllers.registry import register_controller, unregister_controller
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.input.check import BadInput
from kcm_lite.sim.manifests.kinds import resource_named
from kcm_lite.sim.scenario.parse import parse_scenario
from kcm_lite.sim.scenario.run import run_scenario

EXAMPLE = Path(__file__).parents[3] / "examples/own_controller.py"
TASK = """
apiVersion: example.com/v1
kind: Task
metadata: {name: report}
spec: {image: "report:1"}
"""


class Folder(Object, frozen=True, kw_only=True):
    API_VERSION: ClassVar[str] = "example.com/v1"

    title: str = ""


@pytest.fixture(autouse=True)
def clean() -> Iterator[None]:
    """Whatever joins in a test has left after it."""
    kinds, controllers = list(RESOURCES), list(CONTROLLERS)
    yield
    for name in [name for name in CONTROLLERS if name not in controllers]:
        unregister_controller(name)
    for resource in [r for r in RESOURCES if r not in kinds]:
        unregister(resource.type)


@pytest.fixture
def example() -> dict[str, Any]:
    """The example, whose kind and controller have joined."""
    return runpy.run_path(str(EXAMPLE))


# ---- the example


def test_the_example_prints_what_became_of_its_task(capsys: pytest.CaptureFixture[str]) -> None:
    runpy.run_path(str(EXAMPLE), run_name="__main__")
    table, _, story = capsys.readouterr().out.partition("Task/report\n")
    assert [line.split()[:3] for line in table.splitlines()] == [
        ["NAME", "IMAGE", "PHASE"],
        ["report", "report:1", "Succeeded"],
    ]
    assert "sync by worker 0, triggered by 1 x ADDED tasks" in story


def test_a_task_and_its_pod_live_and_go_together(example: dict[str, Any]) -> None:
    cluster = Cluster()
    assert str(cluster.apply(TASK)) == "task.example.com/report created"
    cluster.run_for(5)
    assert cluster.object("task/report").status.phase == "Running"
    assert cluster.object("pod/report").metadata.owner_references[0].kind == "Task"
    cluster.delete("tasks.example.com/report")
    cluster.run_for(5)
    assert not cluster.get("tasks") and not cluster.get("pods")


def test_a_bad_task_is_refused_with_its_place(example: dict[str, Any]) -> None:
    cluster = Cluster()
    for manifest, problem in (
        (TASK.replace("report:1", ""), r"line 5: spec\.image: Required value"),
        (TASK.replace("image", "imgae"), r"spec\.imgae: unknown field \(did you mean"),
    ):
        with pytest.raises(BadInput, match=problem):
            cluster.apply(manifest)
    assert not cluster.get("tasks") and not cluster.inert


def test_a_controller_runs_only_where_it_is_wanted(example: dict[str, Any]) -> None:
    cluster = Cluster(controllers=["replicaset"])
    cluster.apply(TASK)
    cluster.run_for(5)
    assert not cluster.get("pods")
    assert Cluster(controllers=["task"]).controllers == ["task-controller"]


def test_scenarios_know_the_kind_and_its_controller(example: dict[str, Any]) -> None:
    scenario = """
id: own
until: 20
objects:
- {apiVersion: example.com/v1, kind: Task, metadata: {name: report}, spec: {image: "report:1"}}
actions:
- {at: 10, do: delete, kind: Task, name: report}
expect:
- {at: 5, writes: {resource: tasks/status, agent: task-controller}, count: 2}
- {at: 5, syncs: {controller: task-controller, failed: true}, count: 0}
- {at: 5, object: Task/report, path: status.phase, equals: Running}
- {at: 20, pods: {}, count: 0}
"""
    run = run_scenario(parse_scenario(load_documents(scenario)[0]))
    assert [outcome for outcome in run.outcomes if not outcome.ok] == []


def test_the_command_line_knows_the_controller(
    example: dict[str, Any], tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file = tmp_path / "task.yaml"
    file.write_text(TASK)
    words = ["controller-manager", f"--cluster={file}", "--secure-port=0", "--until=10"]
    made = "Task/report: 1 pod created by task-controller"
    for controllers, there in (("task", True), ("*", True), ("-task,*", False)):
        assert main([*words, f"--controllers={controllers}"]) == 0
        assert (made in capsys.readouterr().out) is there
    assert main(["simulate", str(file)]) == 0
    assert made in capsys.readouterr().out
    assert main([*words, "--controllers=tsk"]) == 1
    assert '"tsk" is not in the list of known controllers (did you mean task?)' in (
        capsys.readouterr().err
    )


# ---- kinds that join while a cluster runs


def owned_by(owner: Object, name: str) -> ConfigMap:
    ref = OwnerReference(
        api_version=owner.API_VERSION,
        kind=owner.KIND,
        name=owner.metadata.name,
        uid=owner.metadata.uid,
    )
    return ConfigMap(metadata=ObjectMeta(name=name, owner_references=(ref,)))


def test_the_garbage_collector_finds_a_kind_that_joined_later() -> None:
    cluster = Cluster()
    cluster.run_for(1)
    with pytest.raises(ValueError, match='kind "folder" is not simulated'):
        cluster.get("folder")
    register(Folder, "folders", short_names=["fo"], columns={"TITLE": "title"})
    folder = cluster.create(Folder(metadata=ObjectMeta(name="a"), title="Letters"))
    cluster.create(owned_by(folder, "letter"))
    assert [row["TITLE"] for row in cluster.get("fo")] == ["Letters"]
    cluster.run_for(60)
    assert len(cluster.get("cm")) == 1
    cluster.delete("folder/a")
    cluster.run_for(1)
    assert not cluster.get("cm")


def test_a_kind_that_joined_later_may_own_another_one(example: dict[str, Any]) -> None:
    cluster = Cluster(controllers=["garbage-collector"])
    cluster.run_for(1)
    register(Folder, "folders")
    task = cluster.apply(TASK)[0]
    refs = owned_by(task, "").metadata.owner_references
    cluster.create(Folder(metadata=ObjectMeta(name="a", owner_references=refs)))
    cluster.delete("task/report")
    cluster.run_for(1)
    assert not cluster.get("folders")


def test_a_quota_counts_a_kind_that_joined_later() -> None:
    cluster = Cluster()
    register(Folder, "folders")
    cluster.apply(
        """
apiVersion: v1
kind: ResourceQuota
metadata: {name: few}
spec: {hard: {count/folders.example.com: 1}}
"""
    )
    cluster.run_for(1)
    cluster.create(Folder(metadata=ObjectMeta(name="a")))
    with pytest.raises(Exception, match="exceeded quota: few, requested: count/folders"):
        cluster.create(Folder(metadata=ObjectMeta(name="b")))
    cluster.delete("folder/a")
    cluster.run_for(1)
    cluster.create(Folder(metadata=ObjectMeta(name="b")))


# ---- what cannot join


def build(context: Any) -> Any:
    raise AssertionError("not asked for")


@pytest.mark.parametrize(
    ("name", "kind", "message"),
    [
        (
            "job-controller",
            None,
            r"job-controller is already registered; call unregister_controller",
        ),
        ("job", None, '"job": job-controller is already registered'),
        ("Task Controller", None, '"Task Controller": use a lowercase name, such as'),
        ("folder-controller", Folder, "Folder is not registered; call kcm_lite.api.scheme.regis"),
    ],
)
def test_what_cannot_join_changes_nothing(name: str, kind: Any, message: str) -> None:
    before = dict(CONTROLLERS)
    with pytest.raises(ValueError, match=message):
        register_controller(name, build, kind=kind)
    assert before == CONTROLLERS


def test_only_a_controller_that_is_there_can_leave() -> None:
    with pytest.raises(ValueError, match='controller "task-controller" is not registered'):
        unregister_controller("task-controller")


def test_short_names_come_from_the_registry() -> None:
    register(Folder, "folders", short_names=["fo"])
    assert resource_named("FO").type is Folder
    assert resource_named("Folder.example.com").type is Folder


class Memo(Object, frozen=True, kw_only=True):
    API_VERSION: ClassVar[str] = "example.com/v1"

    status: str = ""


@pytest.mark.parametrize(("subresource", "status"), [(True, ""), (False, "sent")])
def test_rules_keep_a_status_that_is_not_a_subresource(request, subresource, status):
    register(Memo, "memos", has_status=subresource, rules=Rules())
    request.addfinalizer(lambda: unregister(Memo))
    memo = Memo(metadata=ObjectMeta(name="web", namespace="default"), status="sent")
    with Cluster(controllers=[]) as cluster:
        assert cluster.server.create(memo).status == status


@pytest.mark.parametrize(("controllers", "runs"), [(None, 1), (["job"], 0)])
def test_a_registered_controller_runs_only_by_default(request, controllers, runs):
    start = AsyncMock()
    register_controller("memo-controller", lambda context: start)
    request.addfinalizer(lambda: unregister_controller("memo-controller"))
    with Cluster(controllers=controllers) as cluster:
        cluster.run_for(1)
    assert start.await_count == runs
