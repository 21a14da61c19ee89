"""An example custom resource and controller: each Task runs one pod and reports its phase.

python examples/own_controller.py
"""

from typing import ClassVar

from kcm_lite.api.core import Container, Pod, PodSpec
from kcm_lite.api.meta import Object, ObjectMeta, Struct, replace
from kcm_lite.api.scheme import Rules, register
from kcm_lite.api.validation.field import required
from kcm_lite.controllers.registry import register_controller
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run
from kcm_lite.reconcile.podcontrol import new_controller_ref
from kcm_lite.sim.cluster import Cluster


class TaskSpec(Struct, frozen=True, kw_only=True):
    image: str = ""


class TaskStatus(Struct, frozen=True, kw_only=True):
    phase: str = ""


class Task(Object, frozen=True, kw_only=True):
    API_VERSION: ClassVar[str] = "example.com/v1"

    spec: TaskSpec = TaskSpec()
    status: TaskStatus = TaskStatus()


register(
    Task,
    "tasks",
    has_status=True,
    columns={"IMAGE": "spec.image", "PHASE": "status.phase"},
    rules=Rules(check=lambda task: [] if task.spec.image else [required("spec.image")]),
)


def pod_for(task: Task) -> Pod:
    """Build a Task's pod, which has the Task's name and is garbage collected with it."""
    meta, owner = task.metadata, new_controller_ref(task)
    meta = ObjectMeta(name=meta.name, namespace=meta.namespace, owner_references=(owner,))
    container = Container(name="main", image=task.spec.image)
    return Pod(metadata=meta, spec=PodSpec(containers=(container,), restart_policy="Never"))


def build(context: ControllerContext) -> Run:
    """Build the controller, which syncs a Task whenever the Task or its pod changes."""
    loop = ControlLoop(context, "task-controller")
    tasks = loop.reconciles(Task)
    pods = loop.owns(Pod)

    async def sync(key: str) -> None:
        task = tasks.indexer.get(key)
        if task is None:
            return  # deleted: the garbage collector deletes the pod
        pod = pods.indexer.get(key)
        if pod is None:
            loop.decide(key, "create", "the Task has no pod")
            await loop.client.create(pod_for(task))
        elif pod.status.phase != task.status.phase:
            status = TaskStatus(phase=pod.status.phase)
            await loop.client.update_status(replace(task, status=status))

    loop.add_workers(sync)
    return loop.run


register_controller("task-controller", build, kind=Task, queue="task")


if __name__ == "__main__":
    cluster = Cluster(profile={"exit": {"after": 5}})
    cluster.create(Task(metadata=ObjectMeta(name="report"), spec=TaskSpec(image="report:1")))
    cluster.run_for(20)
    print(cluster.get("tasks"))
    print(cluster.explain("task/report"))
