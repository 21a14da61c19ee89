"""Build the pod statuses that kubelets report, including container statuses and conditions."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import datetime
from functools import lru_cache
from types import MappingProxyType
from typing import Any

import msgspec

from kcm_lite.api._objects.frozen import frozen
from kcm_lite.api._objects.memo import by_identity
from kcm_lite.api.core import (
    Container,
    ContainerState,
    ContainerStateRunning,
    ContainerStateTerminated,
    ContainerStatus,
    Pod,
    PodIP,
    PodStatus,
)
from kcm_lite.api.meta import Condition, replace
from kcm_lite.sim._kubelet.containers import ScheduledExit, is_sidecar
from kcm_lite.sim._kubelet.runtime import ContainerRun, PodRuntime
from kcm_lite.sim._scheduler.podinfo import NodeUsage
from kcm_lite.sim.nodes.demands import NOTHING, Demands
from kcm_lite.sim.nodes.profile import Behaviour

OWN_CONDITIONS = (
    "PodReadyToStartContainers",
    "Initialized",
    "Ready",
    "ContainersReady",
    "PodScheduled",
)


NONE: Mapping[str, Any] = MappingProxyType({})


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
    endings: Sequence[ScheduledExit] = ()  # pending container exits
    ended: Mapping[str, ContainerState] = NONE  # containers that exited before the others
    restarted: Mapping[str, int] = NONE  # restart counts of individual containers
    demands: Demands = NOTHING  # scheduling requirements
    place: NodeUsage | None = None  # the node on which the pod is counted
    gone: bool = False  # removed from the API server
    runtime: PodRuntime | None = None  # set if the containers run individually


HOST_IPS = (PodIP(ip="127.0.0.1"),)
_HOSTS = [str(number) for number in range(1, 251)]


@lru_cache(maxsize=16)
def _network(number: int) -> str:
    return f"10.{1 + number // 250}.{number % 250}."


def _pod_ip(seen: PodState) -> str:
    high, low = divmod(seen.index, 250)
    return _network(high) + _HOSTS[low]


def started_status(
    seen: PodState, now: datetime, host_ips: tuple[PodIP, ...] = HOST_IPS
) -> PodStatus:
    """Return the status of a pod that has just started on a node with the given addresses."""
    ip, state = _pod_ip(seen), _running(now)
    return replace(
        seen.pod.status,
        observed_generation=seen.pod.metadata.generation,
        phase="Running",
        start_time=now,
        host_ip=host_ips[0].ip,
        host_ips=host_ips,
        pod_ip=ip,
        pod_ips=(PodIP(ip=ip),),
        conditions=_conditions(seen, ""),
        init_container_statuses=_init_containers(seen, state),
        container_statuses=_containers(seen, state),
    )


def running_status(seen: PodState) -> PodStatus:
    """Return the status of a running pod."""
    state = _running(seen.started)
    return replace(
        seen.pod.status,
        observed_generation=seen.pod.metadata.generation,
        conditions=_conditions(seen, ""),
        init_container_statuses=_init_containers(seen, state),
        container_statuses=_containers(seen, state),
    )


def finished_status(
    seen: PodState, code: int, now: datetime, conditions: Iterable[Condition]
) -> PodStatus:
    """Return the status of a pod whose containers have exited with the given code."""
    state = ended_state(seen, code, now)
    return replace(
        seen.pod.status,
        observed_generation=seen.pod.metadata.generation,
        phase="Failed" if code else "Succeeded",
        conditions=(
            *_conditions(seen, "PodFailed" if code else "PodCompleted"),
            *(replace(c, last_transition_time=now) for c in conditions),
        ),
        init_container_statuses=_init_containers(seen, state),
        container_statuses=_containers(seen, state),
    )


def ended_state(seen: PodState, code: int, now: datetime) -> ContainerState:
    """Return the state of a container that has just exited."""
    return ContainerState(
        terminated=ContainerStateTerminated(
            exit_code=code,
            reason="Error" if code else "Completed",
            started_at=seen.started or now,
            finished_at=now,
        )
    )


@lru_cache(maxsize=64)
def _running(since: datetime | None) -> ContainerState:
    return ContainerState(running=ContainerStateRunning(started_at=since))


def _containers(seen: PodState, state: ContainerState) -> tuple[ContainerStatus, ...]:
    """Return a pod's container statuses. ``state`` applies to all that did not exit earlier."""
    count = seen.restarts + seen.behaviour.initial_restart_count
    alike = _shared_statuses(seen.pod.spec.containers, seen.ready, state, count)
    if not seen.ended and not seen.restarted:
        return alike
    return tuple(
        _container(
            c.name,
            c.image,
            c.ready and c.name not in seen.ended,
            c.started and c.name not in seen.ended,
            seen.ended.get(c.name, state),
            count + seen.restarted.get(c.name, 0),
        )
        for c in alike
    )


@by_identity
def _shared_statuses(
    containers: tuple[Container, ...], ready: bool, state: ContainerState, restarts: int
) -> tuple[ContainerStatus, ...]:
    """Return statuses for containers in the same state. Pods from one template share them."""
    running = state.running is not None
    return tuple(_container(c.name, c.image, ready, running, state, restarts) for c in containers)


def _init_containers(seen: PodState, state: ContainerState) -> tuple[ContainerStatus, ...]:
    """Return the statuses of init containers: sidecars are in ``state``, the others are done."""
    if not seen.pod.spec.init_containers:
        return seen.pod.status.init_container_statuses
    running = state.running is not None
    done = ended_state(seen, 0, seen.running_since) if seen.running_since else state
    statuses = []
    for c in seen.pod.spec.init_containers:
        if is_sidecar(c):
            statuses.append(_container(c.name, c.image, running, running, state))
        else:
            statuses.append(_container(c.name, c.image, True, False, done))
    return tuple(statuses)


@lru_cache(maxsize=256)
def _container(
    name: str, image: str, ready: bool, started: bool, state: ContainerState, restarts: int = 0
) -> ContainerStatus:
    """Return the status of a container; pods that start together share it."""
    return frozen(
        ContainerStatus(
            name=name,
            image=image,
            ready=ready,
            started=started,
            restart_count=restarts,
            state=state,
        )
    )


def _conditions(seen: PodState, reason: str) -> tuple[Condition, ...]:
    """Return the kubelet's conditions, followed by others such as DisruptionTarget."""
    own = _kubelet_conditions(
        seen.running_since, seen.ready and not seen.ended, seen.ready_since, reason
    )
    return own + _other_conditions(seen.pod.status.conditions)


@by_identity
def _other_conditions(conditions: tuple[Condition, ...]) -> tuple[Condition, ...]:
    return tuple(c for c in conditions if c.type not in OWN_CONDITIONS)


@lru_cache(maxsize=256)
def _kubelet_conditions(
    running: datetime | None, ready: bool, since: datetime | None, reason: str
) -> tuple[Condition, ...]:
    """Return the five conditions that the kubelet owns. ``reason`` is set for a finished pod."""
    out = []
    for kind in OWN_CONDITIONS:
        follows = kind in ("Ready", "ContainersReady")
        value = ready if follows else True
        why = "" if value else reason or "ContainersNotReady"
        if kind == "Initialized" and reason == "PodCompleted":
            why = reason
        out.append(
            Condition(
                type=kind,
                status="True" if value else "False",
                reason=why,
                last_transition_time=since if follows else running or since,
            )
        )
    return tuple(out)


# ---- pods whose containers run individually


def runtime_status(
    seen: PodState, now: datetime, host_ips: tuple[PodIP, ...], code: int | None = None
) -> PodStatus:
    """Return the status of a pod that has a runtime. ``code`` is set if the pod has finished."""
    runtime, before = seen.runtime, seen.pod.status
    assert runtime is not None
    if code is not None:
        phase = "Failed" if code else "Succeeded"
    elif all(run.state.waiting is None or run.last_state.terminated for run in runtime.main):
        phase = "Running"
    else:
        phase = "Pending"
    extra = seen.behaviour.initial_restart_count
    ip = _pod_ip(seen) if runtime.mounted else ""
    conditions = _runtime_conditions(runtime, phase, before.conditions, now)
    return replace(
        before,
        observed_generation=seen.pod.metadata.generation,
        phase=phase,
        start_time=before.start_time or now,
        host_ip=host_ips[0].ip,
        host_ips=host_ips,
        pod_ip=ip,
        pod_ips=(PodIP(ip=ip),) if ip else (),
        conditions=(*conditions, *_other_conditions(before.conditions)),
        init_container_statuses=tuple(_status_of(run, 0) for run in runtime.init),
        container_statuses=tuple(_status_of(run, extra) for run in runtime.main),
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


def _runtime_conditions(
    runtime: PodRuntime, phase: str, before: Iterable[Condition], now: datetime
) -> Iterator[Condition]:
    """Yield the kubelet's conditions. Each keeps its transition time until its status changes."""
    false: dict[str, tuple[str, str]] = {}
    if not runtime.mounted:
        false["PodReadyToStartContainers"] = "", ""
    if runtime.init and not runtime.initialized:
        names = " ".join(run.spec.name for run in runtime.init if not run.initialized)
        text = f"containers with incomplete status: [{names}]"
        false["Initialized"] = "ContainersNotInitialized", text
    serving = (run for run in runtime.runs if not run.init or is_sidecar(run.spec))
    if phase in ("Succeeded", "Failed"):
        reason = "PodFailed" if phase == "Failed" else "PodCompleted"
        false["Ready"] = false["ContainersReady"] = reason, ""
    elif names := " ".join(run.spec.name for run in serving if not run.ready):
        text = f"containers with unready status: [{names}]"
        false["Ready"] = false["ContainersReady"] = "ContainersNotReady", text
    since = {(c.type, c.status): c.last_transition_time for c in before}
    for kind in OWN_CONDITIONS:
        status, (reason, message) = str(kind not in false), false.get(kind, ("", ""))
        yield Condition(
            type=kind,
            status=status,
            reason=reason,
            message=message,
            last_transition_time=since.get((kind, status)) or now,
        )
