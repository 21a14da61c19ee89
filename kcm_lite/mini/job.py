# Generated from the book's first part by tools/tangle.py; edit it there.
"""The Job controller runs pods until enough of them have succeeded."""

from .client import Client
from .controller import Controller, report_unsupported, update_status
from .informer import Informers
from .objects import (
    Object,
    condition,
    is_terminating,
    key_of,
    owner_key,
    parse_time,
    timestamp,
)
from .ownership import claim, watch_children
from .pods import (
    concurrently,
    create_pods,
    delete_pod,
    deletion_rank,
    has_finished,
    is_active,
    is_ready,
    new_pod,
)
from .tracking import (
    count_pods,
    is_tracked,
    release_pods,
    remove_finalizer,
    set_tracked,
)


def desired_pods(job: Object, active: int) -> int:
    """Return how many pods should be active."""
    spec = job["spec"]
    succeeded = job["status"].get("succeeded", 0)
    if "completions" in spec:
        remaining = max(spec["completions"] - succeeded, 0)
        return int(min(spec["parallelism"], remaining))
    return active if succeeded else int(spec["parallelism"])


async def manage_job(controller: Controller, job: Object, pods: list[Object]) -> None:
    """Create the missing pods after the backoff, or delete the surplus."""
    active = sorted(filter(is_active, pods), key=deletion_rank)
    missing = desired_pods(job, len(active)) - len(active)
    delay = retry_at(pods) - controller.client.now()
    if any(condition(job, name) for name in FINAL):
        await concurrently(delete_pod(controller, pod) for pod in active)
    elif missing > 0 and delay > 0:
        controller.queue.add_after(key_of(job), delay)
    elif missing > 0:
        await create_pods(controller, set_tracked(new_pod(job), True), missing)
    elif missing < 0:
        for pod in active[:-missing]:
            if is_tracked(pod):  # a surplus pod must not count as a failure
                await remove_finalizer(controller, pod)
            await delete_pod(controller, pod)
    else:
        for pod in active:
            if not is_tracked(pod):  # it is no longer surplus
                await controller.client.update(set_tracked(pod, True))


SUPPORTED = {"selector", "manualSelector", "template", "parallelism", "completions"}
SUPPORTED |= {"backoffLimit", "activeDeadlineSeconds", "ttlSecondsAfterFinished"}
ONLY_VALUE = {
    "completionMode": "NonIndexed",
    "suspend": False,
    "podReplacementPolicy": "TerminatingOrFailed",
    "managedBy": "kubernetes.io/job-controller",
}


def unsupported_fields(job: Object) -> list[str]:
    """Return the fields that this controller cannot honor, including future ones."""
    spec = job["spec"]
    others = [name for name in spec if name not in SUPPORTED]
    return [f"spec.{name}" for name in others if spec[name] != ONLY_VALUE.get(name)]


async def sync_job(controller: Controller, key: str) -> None:
    """Move one Job toward its desired state."""
    job = controller.cache.get(key)
    is_finished = job and any(condition(job, name) for name in FINAL.values())
    if not job or is_terminating(job) or is_finished:
        return await release_pods(controller, key, None)
    await release_pods(controller, key, job)
    fields = ", ".join(unsupported_fields(job))
    if fields:
        message = f"Ignoring this Job, because this manager does not support {fields}"
        return await report_unsupported(controller.client, job, message)
    start = job["status"].get("startTime") or timestamp(controller.client.now())
    job = await update_status(controller, job, startTime=start)
    pods = await claim(controller, job, "Pod", lambda pod: set_tracked(pod, True))
    job = await count_pods(controller, job, pods)
    job = await report_job(controller, job, pods)
    await manage_job(controller, job, pods)


def new_job_controller(client: Client, informers: Informers) -> Controller:
    """Build the controller, and subscribe it to Jobs and pods."""
    controller = Controller(client, informers, "Job", sync_job)
    controller.queue.max_delay = 60  # notice soon when a full quota has room again
    watch_children(controller, "Pod")

    def enqueue_tracked(old: Object | None, new: Object | None) -> None:
        for pod in (old, new):
            if pod and is_tracked(pod):  # even if it no longer belongs to a Job
                controller.queue.add(owner_key(pod))

    informers["Pod"].handlers.append(enqueue_tracked)
    return controller


BACKOFF_BASE = 10  # seconds after the first failure
BACKOFF_CAP = 600  # the longest delay


def job_backoff(failures: int) -> int:
    """Return the seconds to wait after failures: the base, doubling up to the cap."""
    delay: int = BACKOFF_BASE * 2 ** (failures - 1)
    return min(delay, BACKOFF_CAP)


def finished_at(pod: Object) -> float:
    """Return when the pod's last container exited, or else when it was created."""
    times = [pod["metadata"]["creationTimestamp"]]
    for container in pod["status"].get("containerStatuses", []):
        times.append(container["state"].get("terminated", {}).get("finishedAt"))
    return max(parse_time(text) for text in times if text)


def retry_at(pods: list[Object]) -> float:
    """Return the earliest time for a new pod. A success resets the backoff."""
    failures = 0
    earliest = 0.0
    for pod in sorted(filter(has_finished, pods), key=finished_at):
        if pod["status"]["phase"] == "Failed":
            failures += 1
            earliest = finished_at(pod) + job_backoff(failures)
        else:
            failures = 0
            earliest = 0.0
    return earliest


FINAL = {"FailureTarget": "Failed", "SuccessCriteriaMet": "Complete"}


def exceeds_backoff_limit(job: Object, active: list[Object]) -> bool:
    """Return whether too many pods have failed, or containers have restarted."""
    limit = job["spec"]["backoffLimit"]
    restarts = 0
    for pod in active:
        if pod["spec"]["restartPolicy"] == "OnFailure":
            for kind in ("initContainerStatuses", "containerStatuses"):
                restarts += sum(c["restartCount"] for c in pod["status"].get(kind, []))
    failed = job["status"].get("failed", 0)
    return bool(failed > limit or restarts >= max(limit, 1))


def verdict(controller: Controller, job: Object, active: list[Object]) -> Object:
    """Return the condition that ends the Job, which is empty if the Job continues."""
    spec = job["spec"]
    status = job["status"]
    now = controller.client.now()
    for name in FINAL:
        if earlier := condition(job, name):
            return earlier
    if exceeds_backoff_limit(job, active):
        return {"type": "FailureTarget", "reason": "BackoffLimitExceeded"}
    if "activeDeadlineSeconds" in spec:
        deadline = parse_time(status["startTime"]) + spec["activeDeadlineSeconds"]
        if deadline <= now:
            return {"type": "FailureTarget", "reason": "DeadlineExceeded"}
        controller.queue.add_after(key_of(job), deadline - now)
    if not active and status.get("succeeded", 0) >= spec.get("completions", 1):
        return {"type": "SuccessCriteriaMet", "reason": "CompletionsReached"}
    return {}


async def report_job(controller: Controller, job: Object, pods: list[Object]) -> Object:
    """Write the status. The final condition waits until every pod is counted."""
    now = timestamp(controller.client.now())
    active = list(filter(is_active, pods))
    conditions = {each["type"]: each for each in job["status"].get("conditions", [])}
    status: Object = {"active": len(active), "ready": sum(map(is_ready, active))}
    if decided := verdict(controller, job, active):
        new = decided | {"status": "True", "lastTransitionTime": now}
        conditions.setdefault(decided["type"], new)
        if all(has_finished(pod) and not is_tracked(pod) for pod in pods):
            final = FINAL[decided["type"]]
            conditions[final] = new | {"type": final}
            status["completionTime"] = now if final == "Complete" else None
    status["conditions"] = list(conditions.values())
    return await update_status(controller, job, **status)
