"""An example custom resource and controller: each Task runs one pod and reports its phase.

python examples/own_controller.py
"""

from typing import ClassVar

from kcm_lite.api.core import Container, Pod, PodSpec
from kcm_lite.api.errors import NotFound
from kcm_lite.api.meta import Object, ObjectMeta, Struct, object_key, replace, split_key
from kcm_lite.api.scheme import Rules, register
from kcm_lite.api.validation.field import required
from kcm_lite.client.workqueue import RateLimitingQueue
from kcm_lite.controllers.registry import ControllerContext, Run, new_client, register_controller
from kcm_lite.reconcile.podcontrol import new_controller_ref
from kcm_lite.reconcile.worker import start_workers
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
    """Build the controller: its informers, work queue, event handlers and sync function."""
    client, clock = new_client(context, "task-controller"), context.clock
    tasks, pods = context.informers.informer(Task), context.informers.informer(Pod)
    queue = RateLimitingQueue[str]("task", clock=clock, trace=context.trace)

    def see(obj: Object, is_initial: bool = False) -> None:
        queue.add(object_key(obj))  # a pod has the same key as its Task

    tasks.add_event_handler(see, lambda old, new: see(new))
    pods.add_event_handler(see, lambda old, new: see(new))

    async def sync(key: str) -> None:
        try:
            task = tasks.lister().get(*split_key(key))
        except NotFound:
            return  # deleted: the garbage collector deletes the pod
        pod = pods.indexer.get(key)
        if pod is None:
            await client.create(pod_for(task))
        elif pod.status.phase != task.status.phase:
            await client.update_status(replace(task, status=TaskStatus(phase=pod.status.phase)))

    async def run() -> None:
        await tasks.processor.synced.wait()
        await pods.processor.synced.wait()
        start_workers(
            queue, sync, 1, clock=clock, trace=context.trace, controller="task-controller"
        )

    return run


register_controller("task-controller", build, kind=Task, queue="task")


if __name__ == "__main__":
    cluster = Cluster(profile={"exit": {"after": 5}})
    cluster.create(Task(metadata=ObjectMeta(name="report"), spec=TaskSpec(image="report:1")))
    cluster.run_for(20)
    print(cluster.get("tasks"))
    print(cluster.explain("task/report"))
