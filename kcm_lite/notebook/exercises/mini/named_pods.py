"""The exercise that gives a ReplicaSet's pods fixed names."""

from random import Random
from typing import Any

from kcm_lite.api.core import Pod
from kcm_lite.mini.objects import Object, changed, is_terminating
from kcm_lite.mini.ownership import is_owned_by, owner_reference
from kcm_lite.mini.pods import has_finished
from kcm_lite.notebook.answers import Answer, Mistake
from kcm_lite.notebook.exercises.mini.objects import NAMES
from kcm_lite.notebook.exercises.mini.rig import (
    FLAGS,
    guarded,
    lookup,
    new_sandbox,
    simulated,
    tightened,
)
from kcm_lite.sim import Sandbox
from kcm_lite.sim.manifests.workloads import workload
from kcm_lite.trace import ApiWrite

MISSING = "Create a pod for each desired name that is not in the cache."
CLAIM = "Find the pods with `claim`, which checks the owner's UID and the selector."


class Story:
    """One ReplicaSet, and what has happened to it.

    Attributes:
        owner: The ReplicaSet as it was last applied.
        foreign: Describes each pod that is not the ReplicaSet's, by namespace and name.
        finished: The UIDs of the pods that have finished, which the sync may delete.
        terminating: Whether the ReplicaSet has been deleted.
        has_sibling: Whether a second ReplicaSet exists, whose sync can also delete these pods.
    """

    def __init__(self, sandbox: Sandbox, name: str, lag: float) -> None:
        self.sandbox, self.name = sandbox, name
        self.title = f"ReplicaSet {name}, watch lag {lag} s"
        self.steps: list[str] = []
        self.owner: Object = {}
        self.desired: list[str] = []
        self.foreign: dict[tuple[str, str], str] = {}
        self.finished: set[str] = set()
        self.terminating = False
        self.has_sibling = False
        self.checked_until = 0.0

    def begin(self, step: str) -> None:
        """Forget the earlier steps, which no longer help to explain a failure."""
        self.steps = [f"{len(self.desired)} replicas", step]

    def scale(self, replicas: int) -> None:
        self.sandbox.apply(workload("ReplicaSet", self.name, replicas=replicas))
        self.owner, self.terminating = self.sandbox.read(f"rs/{self.name}"), False
        self.desired = [f"{self.name}-{index}" for index in range(replicas)]
        self.steps.append(f"scale to {replicas}")
        self.sandbox.run_for(0.001)  # so that the new replica count is observed first

    def delete(self, propagation: str) -> None:
        self.sandbox.delete(f"rs/{self.name}", propagation=propagation)
        self.steps.append(f"a user deletes the ReplicaSet with the policy {propagation}")
        self.terminating = True

    def delete_pod(self, index: int, grace: int = 0) -> None:
        self.sandbox.delete(f"pod/{self.name}-{index}", grace_period_seconds=grace)
        self.steps.append(f"a user deletes {self.name}-{index}")

    def finish_pod(self, index: int, phase: str) -> None:
        name, status = f"{self.name}-{index}", {"status": {"phase": phase}}
        pod = self.sandbox.server.patch(
            Pod, self.sandbox.namespace, name, status, patch_type="merge", subresource="status"
        )
        self.finished.add(pod.metadata.uid)
        self.steps.append(f"{name} gets the phase {phase}")

    def trigger_sync(self) -> None:
        self.sandbox.run_for(0.1)  # with a lag, the cache does not show the last sync's writes yet
        self.sandbox.patch(f"rs/{self.name}", {"metadata": {"labels": {"n": str(len(self.steps))}}})
        self.steps.append("a label triggers a sync")

    def mistake(self, diagnosis: str, *details: str) -> Mistake:
        case = "; ".join([self.title, *self.steps])
        return Mistake("\n".join([diagnosis, f"Case: {case}", *details]))

    def run(self, seconds: float = 20) -> None:
        """Let the reader's controller work, and check its writes."""
        failure = ""
        try:
            self.sandbox.run_for(seconds)
        except Mistake as mistake:
            failure = str(mistake)
        writes = self.sandbox.trace.of(ApiWrite, resource="pods", subresource="", agent="manager-1")
        recent = [write for write in writes if write.code < 300 and write.t > self.checked_until]
        self.checked_until = self.sandbox.now
        # A wrong write explains more than the error or the busy loop that follows it.
        if diagnosis := next(filter(None, map(self._judge, recent)), failure):
            raise self.mistake(diagnosis)

    def _judge(self, write: ApiWrite) -> str:
        action = f"your sync {write.verb.removesuffix('e')}ed {write.name}"
        if what := self.foreign.get((write.namespace, write.name)):
            return "" if write.verb == "create" else f"{action}, which is {what}. {CLAIM}"
        if self.terminating:
            return (
                f"{action}, although the ReplicaSet is terminating. Return early in that case, "
                "and leave its pods to the garbage collector."
            )
        if write.verb == "create" and write.name not in self.desired:
            return f"{action}. Set metadata.name to NAME-0, NAME-1 and so on."
        if write.verb == "create" and write.new and not write.new.metadata.owner_references:
            return f"{action} without an owner reference. Build it with `new_pod`."
        old = write.old.metadata if write.old else None
        healthy = old and old.uid not in self.finished and not old.deletion_timestamp
        if write.verb == "delete" and write.name in self.desired and healthy:
            advice = CLAIM if self.has_sibling else "Choose the surplus by name."
            return f"{action}, which is desired and has not finished. {advice}"
        return ""

    def expect_pods(self, missing: str = MISSING, unowned: str = "Use `new_pod`.") -> None:
        """Run, and check the pods. The strings are the advice for two ways to fail."""
        logged = len(self.sandbox.log)
        self.run()
        pods = {
            pod["metadata"]["name"]: pod
            for pod in self.sandbox.read_all("pods")
            if not is_terminating(pod)
            and (self.sandbox.namespace, pod["metadata"]["name"]) not in self.foreign
        }
        actual = sorted(pods, key=lambda name: (len(name), name))
        if strays := [name for name in actual if not is_owned_by(pods[name], self.owner)]:
            diagnosis = f"{strays[0]} has no owner reference to the ReplicaSet. {unowned}"
        elif set(self.desired) - set(actual):
            diagnosis = f"pods are missing. {missing}"
            created = [r.path for r in self.sandbox.requests if r.method == "POST"]
            if created and f"/namespaces/{self.sandbox.namespace}/" not in created[-1]:
                diagnosis = f"pods are missing, because your sync sent POST {created[-1]}. "
                diagnosis += f"Use the ReplicaSet's namespace, here {self.sandbox.namespace}."
        elif done := [name for name in self.desired if has_finished(pods[name])]:
            diagnosis = (
                f"{done[0]} has finished, and was not replaced. A Failed or Succeeded pod keeps "
                "its name, so delete it first."
            )
        elif actual != self.desired:
            diagnosis = "surplus pods remain. Delete each pod whose name is not desired."
        else:
            return
        failures = [f"Log: {text}" for *_, text in self.sandbox.log[logged:] if "failed" in text]
        details = f"Expected: {self.desired}", f"Actual: {actual[:15]}", *failures[:1]
        raise self.mistake(diagnosis, *details)


@simulated("the right pods exist after every change, and no others were touched, at any lag.")
def check_named_pods(sync: Answer) -> None:
    """Take a ReplicaSet through its life, with several watch lags."""
    random = Random(0)
    for name, lag, peak in zip(random.sample(NAMES, 3), (0.002, 0.3, 2), (4, 12, 7), strict=True):
        with new_sandbox(lag=lag, namespace=random.choice(["default", "shop"])) as sandbox:
            _start(sandbox, sync)
            story = Story(sandbox, name, lag)
            _scale(story, random, peak)
            _survive_errors(story)
            with tightened():
                _replace_finished_pods(story, random)
                _leave_others_alone(story)
                _leave_terminating_alone(story)
                _adopt_orphans(story, random)


def _start(sandbox: Sandbox, sync: Answer) -> None:
    async def checked(controller: Any, key: str) -> None:
        try:
            if len(controller.informers["Pod"].cache) < 30:  # stop a runaway controller
                await sync(controller, key)
        except lookup("APIError") as error:
            # `claim` can also raise NotFound, which the reader need not handle.
            method = next((r.method for r in reversed(sandbox.requests) if r.code == 404), "")
            if error.reason != "AlreadyExists" and (error.reason, method) != ("NotFound", "DELETE"):
                raise
            advice = f'A stale cache makes this routine, so use `ignoring("{error.reason}")`.'
            raise Mistake(f"your sync let an error escape: {error}. {advice}") from None

    def build(client: Any, informers: Any) -> Any:
        built = lookup("Controller")(client, informers, "ReplicaSet", guarded(checked, 500))
        lookup("watch_children")(built, "Pod")
        return built

    sandbox.start(lookup("run"), lookup("new_config")(*FLAGS, known={"replicaset": build}))


def _scale(story: Story, random: Random, peak: int) -> None:
    for replicas in random.randint(1, 2), peak:
        story.scale(replicas)
        story.expect_pods()
    story.delete_pod(peak // 2, grace=5)
    story.expect_pods()
    for replicas in random.randint(2, 3), 0:
        last = len(story.desired) - 1
        story.scale(replicas)
        story.delete_pod(last)  # so that the controller finds it gone
        story.expect_pods()


def _survive_errors(story: Story) -> None:
    story.begin("the API server rejects every creation for a moment")
    outage = {"fault": "callError", "error": "internal", "resource": "pods", "verb": "create"}
    story.sandbox.inject(outage | {"for": 3})
    story.scale(4)
    story.expect_pods("Ignore only the errors that you expect, so that the worker retries others.")


def _replace_finished_pods(story: Story, random: Random) -> None:
    for phase in "Failed", "Succeeded":
        story.begin("all pods are running")
        story.finish_pod(random.randrange(4), phase)
        story.trigger_sync()
        story.expect_pods("Create a finished pod's replacement once its name is free.")
    story.begin("all pods are running")
    story.scale(3)  # first, or a correct sync could replace the pod before it sees the new count
    story.finish_pod(3, "Failed")
    story.expect_pods()


def _leave_others_alone(story: Story) -> None:
    sandbox, name, here = story.sandbox, story.name, story.sandbox.namespace
    story.begin("other workloads appear")
    sandbox.ensure_namespace("other")
    job = workload("Job", name)
    sandbox.apply(job)
    owners = [owner_reference(sandbox.read(f"job/{name}"))]
    pod = {"apiVersion": "v1", "kind": "Pod"} | job["spec"]["template"]
    for namespace, suffix, metadata, what in (
        (here, "20", {"labels": {"app": "debug"}}, "a pod that the selector does not match"),
        (here, "21", {"ownerReferences": owners}, "the pod of a Job with the same name"),
        ("other", "22", {}, "a pod in another namespace"),
    ):
        story.foreign[namespace, f"{name}-{suffix}"] = what
        sandbox.apply(
            changed(pod, "metadata", namespace=namespace, name=f"{name}-{suffix}", **metadata)
        )
    story.trigger_sync()
    story.run(5)
    story.steps.append(f"ReplicaSet {name}-2 appears, with the same selector")
    story.has_sibling = True
    story.foreign[here, f"{name}-2-0"] = "another ReplicaSet's pod with the same labels"
    sandbox.apply(changed(workload("ReplicaSet", name, replicas=1), "metadata", name=f"{name}-2"))
    story.run(5)
    story.trigger_sync()
    story.expect_pods()
    # Otherwise, it would compete for the orphans of a later step.
    sandbox.delete(f"rs/{name}-2")
    story.has_sibling = False


def _leave_terminating_alone(story: Story) -> None:
    story.begin("a finalizer delays the ReplicaSet's removal")
    story.sandbox.patch(f"rs/{story.name}", {"metadata": {"finalizers": ["example.com/wait"]}})
    story.run(5)
    story.delete("Background")
    story.run(5)
    story.delete_pod(0)
    story.run(5)
    story.sandbox.patch(f"rs/{story.name}", {"metadata": {"finalizers": None}})
    story.desired = []
    story.expect_pods()


def _adopt_orphans(story: Story, random: Random) -> None:
    story.steps = []
    story.scale(4)
    story.expect_pods()
    story.delete("Orphan")
    story.run()
    story.steps.append("a user creates it again")
    story.scale(random.randint(1, 2))
    story.expect_pods(unowned="Adopt orphans with `claim`.")
    story.delete("Foreground")
    story.desired = []
    story.expect_pods()
