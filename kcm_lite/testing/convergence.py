"""Judge a whole cluster by the rules that `Cluster.wait` has for one workload."""

from collections.abc import Iterator
from typing import Any

from kcm_lite.api.apps import Deployment
from kcm_lite.api.batch import Job
from kcm_lite.api.core import Namespace, Pod
from kcm_lite.api.meta import controller_of
from kcm_lite.api.scheme import resource_of
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.diagnosis.blockers import FinalState, describe_pods, stuck_pods
from kcm_lite.sim.engine.engine import Engine
from kcm_lite.sim.manifests.workloadkinds import CONVERGING, REPLICA_CONTROLLERS
from kcm_lite.sim.report.history import accepted_writes, is_owned_by
from kcm_lite.sim.report.status import has_finished
from kcm_lite.sim.report.verdicts import verdict_of
from kcm_lite.sim.scenario.run import is_leaving
from kcm_lite.sim.waiting.causes import describe_failure
from kcm_lite.sim.waiting.caveats import caveats
from kcm_lite.sim.waiting.failures import failed_jobs, why_crashing, why_never_starting
from kcm_lite.sim.waiting.goals import has_rolled_out
from kcm_lite.sim.waiting.messages import error_lines

NOT_FINISHED = "has not finished"
NOT_ROLLED_OUT = "has not rolled out"

MAX_EXPLAINED = 10
"""Each explanation reads the whole trace, and few users read more than these."""


def is_converged(cluster: Cluster) -> bool:
    """Return whether every workload has rolled out or finished, and nothing is being removed."""
    return next(_unfinished(cluster), None) is None


def why_not_converged(cluster: Cluster) -> list[str]:
    """Return the lines that name each unfinished object, with the causes that `wait` gives."""
    found = list(_unfinished(cluster))
    # A rollout always has terminating pods and a ReplicaSet in progress, which explain nothing.
    workloads = [(obj, state) for obj, state in found if isinstance(obj, CONVERGING)]
    found = [(obj, state) for obj, state in workloads if not is_owned_by(obj, Deployment)] or found
    lines = []
    for index, (obj, state) in enumerate(found):
        if obj is None:
            lines.append(state)
            continue
        heading = f"{_label(cluster, obj)} {state}"
        details = []
        if index < MAX_EXPLAINED:
            target = resource_of(obj), obj.metadata.namespace, obj.metadata.name
            details = error_lines(cluster, target, obj, settled=False)
        # The first of a workload's details usually is a better heading.
        if (
            details
            and details[0].startswith(f"{obj.KIND}/")
            and state in (NOT_FINISHED, NOT_ROLLED_OUT)
        ):
            heading = details.pop(0)
        lines += [heading, *(f"  {line.strip()}" for line in details)]
    return lines


def _unfinished(cluster: Cluster) -> Iterator[tuple[Any, str]]:
    """Yield each object that has not converged and its state, or None and an operation."""
    for node in sorted(cluster.draining):
        yield None, f"{node} is being drained"
    if cluster.operations.is_upgrading_nodes or cluster.operations.helm_is_running:
        yield None, "an upgrade is in progress"
    for namespace in cluster.objects(Namespace):
        if namespace.metadata.deletion_timestamp is not None:
            yield namespace, "is terminating"
    for job in cluster.objects(Job, namespace=""):
        if not has_finished(job):
            yield job, NOT_FINISHED
        elif job.spec.ttl_seconds_after_finished is not None:
            yield job, "has finished, but has not been deleted after its ttlSecondsAfterFinished"
    final = FinalState(cluster)
    # A status that is not complete decides without the cost of listing the pods.
    for workload in sorted(_replicated(cluster), key=lambda obj: verdict_of(obj) == "complete"):
        if not has_rolled_out(workload, final.pods_of):
            yield workload, NOT_ROLLED_OUT
    for state in cluster.kubelets.pods.values():
        if is_leaving(cluster, state):
            yield state.pod, "is terminating" if state.deleting else "must leave its node"


def convergence_failures(cluster: Cluster) -> Iterator[str]:
    """Say what has failed, or is going to, in a cluster that has converged."""
    final = FinalState(cluster)
    for job in failed_jobs(cluster):
        yield f"{_label(cluster, job)} has failed: {describe_failure(final, job)}"
        if cluster.stored((resource_of(job), job.metadata.namespace, job.metadata.name)) is None:
            yield f"  it has since expired; if it is meant to fail, {_expiry_remedy(cluster, job)}"
    for obj, pods in _pods_outside_jobs(final):
        if isinstance(obj, Pod) and (why := why_never_starting(cluster, obj)):
            yield f"{_label(cluster, obj)} can never start: {why}"
        elif why := why_crashing(final, pods):
            yield f"{_label(cluster, obj)} {why}"


def _expiry_remedy(cluster: Cluster, job: Job) -> str:
    """Say how to pass, although it is too late to delete the Job."""
    instead = "or call wait for each of the other workloads instead of assert_converges"
    if (owner := controller_of(job)) and owner.kind == "CronJob":
        return f"delete CronJob/{owner.name} first, {instead}"
    wait, delete = _call(cluster, "wait", job, '"Failed"'), _call(cluster, "delete", job)
    return f"call {wait} and then {delete} before it expires, {instead}"


def convergence_notes(cluster: Cluster) -> Iterator[str]:
    """Say what is unhealthy or unproven in a cluster that has converged without a failure."""
    final = FinalState(cluster)
    workloads = _top_level_workloads(cluster)
    for workload in workloads:
        for text in caveats(cluster, workload, final.pods_of(workload)):
            if "crash loop" in text:
                call = _call(cluster, "wait", workload)
                text += f"; to be strict, call {call} with warnings as errors"
            yield f"{_label(cluster, workload)} {text}"
    if pods := _unhealthy_pods_without_workload(final):
        states = "; ".join(describe_pods(final, pods))
        yield (
            f"only built-in workloads are awaited, so this passes with {states}; "
            f"to be strict, call {_call(cluster, 'wait', pods[0])}"
        )
    if not workloads and not _has_had_workloads(cluster):
        yield "the cluster has had no pods, so nothing was checked; apply a workload first"


def _top_level_workloads(cluster: Engine) -> list[Any]:
    return [obj for obj in _replicated(cluster) if not is_owned_by(obj, Deployment)]


def _pods_outside_jobs(final: FinalState) -> Iterator[tuple[Any, list[Pod]]]:
    """Yield each workload with its pods, and then each other pod by itself."""
    for workload in _top_level_workloads(final.cluster):
        yield workload, final.pods_of(workload)
    for pod in _pods_without_workload(final):
        yield pod, [pod]


def _pods_without_workload(final: FinalState) -> Iterator[Pod]:
    """Yield the standalone pods, and those of custom kinds."""
    workload_kinds = {(kind.API_VERSION, kind.KIND) for kind in CONVERGING}
    for pods in final.pods.values():
        owner = controller_of(pods[0])
        if owner is None or (owner.api_version, owner.kind) not in workload_kinds:
            yield from pods


def _unhealthy_pods_without_workload(final: FinalState) -> list[Pod]:
    """Return those that `wait` would not accept yet."""
    stuck = {pod.metadata.uid for pod in stuck_pods(final)}
    pods = _pods_without_workload(final)
    return [pod for pod in pods if verdict_of(pod) != "complete" or pod.metadata.uid in stuck]


def _has_had_workloads(cluster: Cluster) -> bool:
    writes = accepted_writes(cluster.trace)
    return any(isinstance(obj, (*CONVERGING, Pod)) for _, obj in writes)


def _replicated(cluster: Engine) -> Iterator[Any]:
    for kind in (Deployment, *REPLICA_CONTROLLERS):  # in the order of the messages
        yield from cluster.objects(kind, namespace="")


def _label(cluster: Cluster, obj: Any) -> str:
    label = f"{obj.KIND}/{obj.metadata.name}"
    namespace = obj.metadata.namespace
    return label if namespace in ("", cluster.namespace) else f"{label} in {namespace}"


def _call(cluster: Cluster, method: str, obj: Any, *more: str) -> str:
    """Return the call of one of the cluster's methods for an object."""
    arguments = [f'"{obj.KIND.lower()}/{obj.metadata.name}"', *more]
    if obj.metadata.namespace != cluster.namespace:
        arguments.append(f'namespace="{obj.metadata.namespace}"')
    return f"{method}({', '.join(arguments)})"
