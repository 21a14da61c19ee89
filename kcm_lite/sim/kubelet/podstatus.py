"""Build the pod statuses that kubelets report, including container statuses and conditions."""

from collections.abc import Collection
from datetime import datetime

import msgspec

from kcm_lite.api.core import (
    Container,
    ContainerState,
    ContainerStateRunning,
    ContainerStatus,
    Pod,
    PodIP,
    PodStatus,
)
from kcm_lite.api.meta import Condition, replace
from kcm_lite.api.objects.frozen import frozen
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.reconcile.podutil import TERMINAL
from kcm_lite.sim.kubelet.containers import is_sidecar
from kcm_lite.sim.kubelet.runtime import ContainerRun, PodRuntime, creating, terminated
from kcm_lite.sim.kubelet.startplan import StartPlan
from kcm_lite.sim.nodes.profile import Behaviour
from kcm_lite.sim.scheduler.podinfo import NOTHING, Demands, NodeUsage

OWN_CONDITIONS = (
    "PodReadyToStartContainers",
    "Initialized",
    "Ready",
    "ContainersReady",
    "PodScheduled",
)


class PodState(msgspec.Struct, eq=False):
    """The scheduler's and kubelet's state for one pod."""

    pod: Pod  # the latest observed version
    index: int  # position in creation order, starting at 1
    behaviour: Behaviour
    bound: bool = False
    deleting: bool = False
    done: bool = False  # all containers have exited
    restarts: int = 0
    started: datetime | None = None  # when the containers last started
    running_since: datetime | None = None  # when the pod first started
    ready: bool = False
    ready_since: datetime | None = None  # when ``ready`` last changed
    demands: Demands = NOTHING  # scheduling requirements
    place: NodeUsage | None = None  # the node on which the pod is counted
    gone: bool = False  # removed from the API server
    runtime: PodRuntime | None = None  # set if the containers run individually
    plan: StartPlan | None = None  # set if the pod started as a whole
    since: float = 0.0  # ``started`` in seconds, for such a pod
    rejection: tuple[str, str] | None = None  # the reason and message of the kubelet
    _stop_code: int = 0  # its exit code, once the kubelet has begun to stop it
    _expired: bool = False  # being stopped because of its activeDeadlineSeconds
    _exported_ready: datetime | None = None  # since when it was ready in another cluster


HOST_IPS = (PodIP(ip="127.0.0.1"),)


def _pod_ip(state: PodState) -> str:
    network, host = divmod(state.index, 250)
    return f"10.{1 + network // 250}.{network % 250}.{host + 1}"


def creating_status(state: PodState, now: datetime, host_ips: tuple[PodIP, ...]) -> PodStatus:
    """Return the status of a pod that its kubelet has accepted, but not started yet."""
    pod, spec, waits = state.pod, state.pod.spec, creating(state.pod.spec)
    serving = (*filter(is_sidecar, spec.init_containers), *spec.containers)
    unready, incomplete = (" ".join(c.name for c in cs) for cs in (serving, spec.init_containers))
    conditions = _conditions(pod.status.conditions, now, now, "Pending", unready, incomplete, False)
    return replace(
        pod.status,
        observed_generation=pod.metadata.generation,
        start_time=now,
        host_ip=host_ips[0].ip,
        host_ips=host_ips,
        conditions=conditions,
        init_container_statuses=tuple(
            _status_of(ContainerRun(c, True, waits), 0) for c in spec.init_containers
        ),
        container_statuses=tuple(
            _status_of(ContainerRun(c, False, waits), 0) for c in spec.containers
        ),
    )


# ---- pods that run as a whole


def started_status(
    seen: PodState, now: datetime, host_ips: tuple[PodIP, ...] = HOST_IPS
) -> PodStatus:
    """Return the status of a pod that has just started on a node with the given addresses."""
    ip = _pod_ip(seen)
    return replace(
        running_status(seen),
        phase="Running",
        start_time=seen.pod.status.start_time or now,
        host_ip=host_ips[0].ip,
        host_ips=host_ips,
        pod_ip=ip,
        pod_ips=(PodIP(ip=ip),),
    )


def running_status(seen: PodState) -> PodStatus:
    """Return the status of a running pod."""
    pod, restarts = seen.pod, seen.restarts + seen.behaviour.initial_restart_count
    statuses, unready = _running(pod.spec.containers, seen.ready, seen.started, restarts)
    before = pod.status.conditions
    return replace(
        pod.status,
        observed_generation=pod.metadata.generation,
        conditions=_conditions(before, seen.running_since, seen.ready_since, "Running", unready),
        container_statuses=statuses,
    )


@by_identity  # pods from one template share the result if they started in the same second
def _running(
    containers: tuple[Container, ...], ready: bool, since: datetime | None, restarts: int
) -> tuple[tuple[ContainerStatus, ...], str]:
    """Return the statuses of running containers, and the names of those that are not ready."""
    state = ContainerState(running=ContainerStateRunning(started_at=since))
    unready = "" if ready else " ".join(c.name for c in containers)
    return _statuses(containers, ready, state, restarts), unready


def finished_status(
    seen: PodState, code: int, now: datetime, conditions: Collection[Condition]
) -> PodStatus:
    """Return the status of a pod whose containers have exited, or that never started."""
    pod, restarts = seen.pod, seen.restarts + seen.behaviour.initial_restart_count
    state, phase = ended_state(seen, code, now), "Failed" if code else "Succeeded"
    init = pod.spec.init_containers
    return replace(
        pod.status,
        observed_generation=pod.metadata.generation,
        phase=phase,
        conditions=_conditions(pod.status.conditions, now, seen.ready_since, phase, "")
        + _stamped(conditions, now),
        init_container_statuses=_statuses(init, False, state, 0) if init else (),
        container_statuses=_statuses(pod.spec.containers, False, state, restarts),
    )


def ended_state(seen: PodState, code: int, now: datetime) -> ContainerState:
    """Return the state of a container that has just exited."""
    return terminated(code, seen.started or now, now)


@by_identity
def _statuses(
    containers: tuple[Container, ...], ready: bool, state: ContainerState, restarts: int
) -> tuple[ContainerStatus, ...]:
    """Return the statuses of containers that are all in the same state."""
    status = ContainerStatus(
        ready=ready, started=state.running is not None, restart_count=restarts, state=state
    )
    return tuple(frozen(replace(status, name=c.name, image=c.image)) for c in containers)


# ---- pods whose containers run individually


def runtime_status(
    state: PodState,
    now: datetime,
    host_ips: tuple[PodIP, ...],
    code: int | None = None,
    conditions: Collection[Condition] = (),
) -> PodStatus:
    """Return the status of a pod that has a runtime. ``code`` is set if the pod has finished."""
    runtime, before = state.runtime, state.pod.status
    assert runtime is not None
    if code is not None:
        phase = "Failed" if code else "Succeeded"
    elif state.started is not None:
        phase = before.phase  # a scenario can override it
    elif all(run.state.waiting is None or run.last_state.terminated for run in runtime.main):
        phase = "Running"
    else:
        phase = "Pending"
    ip, earlier = _pod_ip(state) if runtime.mounted else "", state.behaviour.initial_restart_count
    unready, incomplete = runtime.unready, runtime.incomplete
    own = _conditions(
        before.conditions, now, state.ready_since, phase, unready, incomplete, bool(ip)
    )
    return replace(
        before,
        observed_generation=state.pod.metadata.generation,
        phase=phase,
        start_time=before.start_time or now,
        host_ip=host_ips[0].ip,
        host_ips=host_ips,
        pod_ip=ip,
        pod_ips=(PodIP(ip=ip),) if ip else (),
        conditions=own + _stamped(conditions, now),
        init_container_statuses=tuple(_status_of(run, 0) for run in runtime.init),
        container_statuses=tuple(_status_of(run, earlier) for run in runtime.main),
    )


def _status_of(run: ContainerRun, earlier_restarts: int) -> ContainerStatus:
    return ContainerStatus(
        name=run.spec.name,
        image=run.spec.image,
        ready=run.ready,
        started=run.started,
        restart_count=run.restarts + earlier_restarts,
        state=run.state,
        last_state=run.last_state,
    )


# ---- conditions


@by_identity
def _conditions(
    before: tuple[Condition, ...],
    now: datetime | None,
    ready_since: datetime | None,
    phase: str,
    unready: str,
    incomplete: str = "",
    mounted: bool = True,
) -> tuple[Condition, ...]:
    """Return the kubelet's conditions, followed by others such as DisruptionTarget.

    Args:
        before: The pod's current conditions.
        now: The transition time for those whose status changes.
        ready_since: The kubelet's own record of the last change of readiness, which survives
            writes by other clients.
        phase: The pod's new phase.
        unready: The names of the containers that are not ready.
        incomplete: The names of the init containers that the pod is waiting for.
        mounted: Whether the pod's volumes are set up.
    """
    own = {kind: Condition(type=kind, status="True") for kind in OWN_CONDITIONS}

    def fail(kind: str, reason: str = "", message: str = "") -> None:
        own[kind] = Condition(type=kind, status="False", reason=reason, message=message)

    if not mounted:
        fail("PodReadyToStartContainers")
    if incomplete:
        message = f"containers with incomplete status: [{incomplete}]"
        fail("Initialized", "ContainersNotInitialized", message)
    elif phase == "Succeeded":
        own["Initialized"] = replace(own["Initialized"], reason="PodCompleted")
    since = {(c.type, c.status): c.last_transition_time for c in before}
    for kind in ("Ready", "ContainersReady"):
        if phase in TERMINAL:
            fail(kind, "PodFailed" if phase == "Failed" else "PodCompleted")
        elif unready:
            fail(kind, "ContainersNotReady", f"containers with unready status: [{unready}]")
        since[kind, own[kind].status] = ready_since
    stamped = (
        replace(c, last_transition_time=since.get((c.type, c.status)) or now) for c in own.values()
    )
    return (*stamped, *(c for c in before if c.type not in own))


def _stamped(conditions: Collection[Condition], now: datetime) -> tuple[Condition, ...]:
    return tuple(replace(c, last_transition_time=now) for c in conditions) if conditions else ()
