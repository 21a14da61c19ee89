"""What the API server does with an object of each kind before it stores it.

A kind's strategy is made of the rules that it was registered with. The server calls, in this
order, on a create: ``default``, ``prepare_for_create``, ``validate``; on an update: ``default``,
``prepare_for_update``, ``validate_update``; on an update of the status:
``prepare_for_status_update``, ``validate_status_update``.
See: kubernetes ``pkg/registry`` and k8s.io/apiserver ``pkg/registry/rest``.
"""

from __future__ import annotations

import pkgutil
from collections.abc import Callable, Iterator, MutableMapping
from dataclasses import dataclass
from functools import cache
from typing import Any, Generic, TypeVar

from kcm_lite.api import defaults
from kcm_lite.api.apps import Deployment
from kcm_lite.api.batch import (
    CONTROLLER_UID,
    JOB_NAME,
    LEGACY_CONTROLLER_UID,
    LEGACY_JOB_NAME,
    Job,
    JobStatus,
)
from kcm_lite.api.core import Namespace, NamespaceStatus, Pod, PodIP, PodStatus
from kcm_lite.api.frozen import frozen
from kcm_lite.api.memo import by_identity
from kcm_lite.api.meta import Condition, LabelSelector, Object, replace
from kcm_lite.api.scheme import BY_TYPE, ON_LEAVING, RESOURCES, Resource, Rules, resource_of
from kcm_lite.api.validation.field import Causes
from kcm_lite.api.validation.meta import (
    KUBERNETES,
    new,
    updated,
    validate_generic_meta,
    validate_generic_meta_update,
)

O = TypeVar("O", bound=Object)  # noqa: E741 - an object


@dataclass(frozen=True, slots=True)
class Strategy(Generic[O]):
    """The rules of one kind.

    Attributes:
        default: Fills in what the object leaves open.
        prepare_for_create: Drops what a creator may not set; sets the first generation.
        prepare_for_update: Keeps the status; raises the generation when the spec changes.
        prepare_for_status_update: Keeps the spec.
        grace_period: From a pod and the seconds asked for, the seconds until it may go; None for
            a kind that goes at once.
        orphan_dependents: Whether a delete that does not say orphans the dependents; None for a
            kind that no garbage collector looks after.
        unconditional_update: Whether an update may go without the version that it was made from.
        create_on_update: Whether an update of an object that is not there creates it.
    """

    default: Callable[[O], O]
    prepare_for_create: Callable[[O], O]
    prepare_for_update: Callable[[O, O], O]
    prepare_for_status_update: Callable[[O, O], O]
    validate: Callable[[O], Causes]
    validate_update: Callable[[O, O], Causes]
    validate_status_update: Callable[[O, O], Causes]
    grace_period: Callable[[O, int | None], int] | None = None
    orphan_dependents: bool | None = False
    unconditional_update: bool = True
    create_on_update: bool = False


def strategy(
    kind: type[O],
    *,
    validate: Callable[[O], Causes],
    validate_update: Callable[[O, O], Causes],
    validate_status_update: Callable[[O, O], Causes] | None = None,
    default: Callable[[O], O] | None = None,
    prepare_for_create: Callable[[O], O] | None = None,
    prepare_for_update: Callable[[O, O], O] | None = None,
    prepare_for_status_update: Callable[[O, O], O] | None = None,
    generation: bool = False,
    grace_period: Callable[[O, int | None], int] | None = None,
    orphan_dependents: bool | None = False,
    unconditional_update: bool = True,
    create_on_update: bool = False,
) -> Strategy[O]:
    """Return the strategy of a kind with the usual rules where no others are given.

    Args:
        generation: Whether the kind counts the changes of its spec.
    """
    resource = resource_of(kind)
    return Strategy(
        default=default or _same,
        prepare_for_create=prepare_for_create
        or _drop_status(kind, resource.has_status, generation),
        prepare_for_update=prepare_for_update or _keep_status(resource, generation),
        prepare_for_status_update=prepare_for_status_update or _keep_rest(resource),
        validate=validate,
        validate_update=_with_generic_update(validate_update, resource.namespaced),
        validate_status_update=_with_generic_update(
            validate_status_update or validate_update, resource.namespaced
        ),
        grace_period=grace_period,
        orphan_dependents=orphan_dependents,
        unconditional_update=unconditional_update,
        create_on_update=create_on_update,
    )


def _same(obj: O) -> O:
    return obj


def _drop_status(kind: type[O], has_status: bool, generation: bool) -> Callable[[O], O]:
    changes: dict[str, Any] = {"status": kind().status} if has_status else {}  # type: ignore[attr-defined]
    number = 1 if generation else 0

    def prepare(obj: O) -> O:
        meta = obj.metadata
        if generation and meta.generation != number:
            meta = replace(meta, generation=number)
        return replace(obj, metadata=meta, **changes)

    return prepare


def _rest(resource: Resource) -> tuple[str, ...]:
    """Return the parts of an object besides metadata and status: as a rule, the spec."""
    names = resource.type.__struct_fields__
    separate = ("metadata", "status") if resource.has_status else ("metadata",)
    return tuple(name for name in names if name not in separate)


def _keep_status(resource: Resource, generation: bool) -> Callable[[O, O], O]:
    has_status, rest = resource.has_status, _rest(resource)

    def prepare(new: O, old: O) -> O:
        if has_status:
            new = _with(new, "status", old)
        return raise_generation(new, old, rest) if generation else new

    return prepare


def _keep_rest(resource: Resource) -> Callable[[O, O], O]:
    rest = _rest(resource)

    def prepare(new: O, old: O) -> O:
        for part in rest:
            new = _with(new, part, old)
        return new

    return prepare


def _with(new: O, part: str, old: O) -> O:
    """Return the new object with a part of the old one."""
    kept = getattr(old, part)
    return new if getattr(new, part) is kept else replace(new, **{part: kept})


def raise_generation(new: O, old: O, parts: tuple[str, ...] = ("spec",)) -> O:
    """Return the new object with the next generation if one of these parts has changed."""
    for part in parts:
        now, was = getattr(new, part), getattr(old, part)
        if now is not was and now != was:
            generation = old.metadata.generation + 1
            return replace(new, metadata=replace(new.metadata, generation=generation))
    return new


def _with_generic_update(
    validate: Callable[[O, O], Causes], namespaced: bool
) -> Callable[[O, O], Causes]:
    def check(new: O, old: O) -> Causes:
        if new.metadata is old.metadata:
            return validate(new, old)
        causes = validate_generic_meta(new.metadata, namespaced)
        causes += validate_generic_meta_update(new.metadata, old.metadata)
        return causes + validate(new, old)

    return check


def strategy_of(resource: Resource) -> Strategy[Any]:
    """Return the strategy that a kind's rules make."""
    rules = resource.rules
    if isinstance(rules, str):
        rules = pkgutil.resolve_name(rules)
    assert isinstance(rules, Rules)
    check = rules.check or (lambda obj: [])
    return strategy(
        resource.type,
        validate=rules.validate or new(check, namespaced=resource.namespaced),
        validate_update=rules.validate_update or updated(check),
        validate_status_update=rules.validate_status_update,
        default=rules.default,
        prepare_for_create=rules.prepare_for_create,
        prepare_for_update=rules.prepare_for_update,
        prepare_for_status_update=rules.prepare_for_status_update,
        generation=rules.generation,
        grace_period=rules.grace_period,
        orphan_dependents=rules.orphan_dependents,
        unconditional_update=rules.unconditional_update,
        create_on_update=rules.create_on_update,
    )


class _Made(dict[type[Object], Strategy[Any]]):
    def __missing__(self, kind: type[Object]) -> Strategy[Any]:
        found = self[kind] = strategy_of(BY_TYPE[kind])
        return found


class Strategies(MutableMapping[type[Object], Strategy[Any]]):
    """The strategy of every kind, made when it is first asked for."""

    def __init__(self) -> None:
        self._made = _Made()
        ON_LEAVING.append(self._made.clear)

    def __getitem__(self, kind: type[Object]) -> Strategy[Any]:
        return self._made[kind]

    def __setitem__(self, kind: type[Object], rules: Strategy[Any]) -> None:
        self._made[kind] = rules

    def __delitem__(self, kind: type[Object]) -> None:
        del self._made[kind]  # the kind's own rules count again

    def __iter__(self) -> Iterator[type[Object]]:
        return (resource.type for resource in RESOURCES)

    def __len__(self) -> int:
        return len(RESOURCES)


STRATEGIES = Strategies()


# --- pods ---------------------------------------------------------------------------------------


@cache
def _pending(qos_class: str) -> PodStatus:
    return frozen(PodStatus(phase="Pending", qos_class=qos_class))


def prepare_pod_for_create(pod: Pod) -> Pod:
    """Start a pod's status: Pending, its QoS class, and why it is not scheduled if it is gated."""
    meta = pod.metadata if pod.metadata.generation == 1 else replace(pod.metadata, generation=1)
    status = _pending(defaults.qos_class(pod.spec))
    if pod.spec.scheduling_gates:
        gated = Condition(
            type="PodScheduled",
            status="False",
            reason="SchedulingGated",
            message="Scheduling is blocked due to non-empty scheduling gates",
            last_transition_time=meta.creation_timestamp,
        )
        status = replace(status, conditions=(gated,))
    return replace(pod, metadata=meta, status=status)


def prepare_pod_for_status_update(new: Pod, old: Pod) -> Pod:
    """Keep the spec, the owners, the QoS class and the generations that were observed."""
    if new.spec is not old.spec:
        new = replace(new, spec=old.spec)
    if new.metadata is not old.metadata:
        meta = replace(
            new.metadata,
            owner_references=old.metadata.owner_references,
            deletion_timestamp=old.metadata.deletion_timestamp,
        )
        new = replace(new, metadata=meta)
    status, before = new.status, old.status
    if status is before:
        return new
    changes: dict[str, Any] = {}
    if not status.qos_class:
        changes["qos_class"] = before.qos_class
    if not status.observed_generation and before.observed_generation:
        changes["observed_generation"] = before.observed_generation
    first = status.pod_ips[0].ip if status.pod_ips else ""
    if status.pod_ip != first:  # both fields say the same; the older one decides
        changes |= {"pod_ips": (PodIP(ip=status.pod_ip),)} if status.pod_ip else {"pod_ip": first}
    if seen := _observed(before.conditions):
        changes["conditions"] = _still_observed(status.conditions, seen)
    return replace(new, status=replace(status, **changes)) if changes else new


@by_identity  # pods that start in one second share them
def _observed(conditions: tuple[Condition, ...]) -> dict[str, int]:
    return {c.type: c.observed_generation for c in conditions if c.observed_generation}


def _still_observed(now: tuple[Condition, ...], seen: dict[str, int]) -> tuple[Condition, ...]:
    return tuple(
        condition
        if condition.observed_generation or condition.type not in seen
        else replace(condition, observed_generation=seen[condition.type])
        for condition in now
    )


def pod_grace_period(pod: Pod, asked: int | None) -> int:
    """Return how long a deleted pod may go on: not at all without a node, or when it has ended."""
    if not pod.spec.node_name or pod.status.phase in ("Failed", "Succeeded"):
        return 0
    seconds = (pod.spec.termination_grace_period_seconds or 0) if asked is None else asked
    return seconds if seconds >= 0 else 1


# --- other kinds --------------------------------------------------------------------------------


def prepare_namespace_for_create(namespace: Namespace) -> Namespace:
    """Make a namespace active, with the finalizer that keeps it until it is empty."""
    namespace = defaults.default_namespace(namespace)  # a generated name is known by now
    spec = namespace.spec
    if KUBERNETES not in spec.finalizers:
        spec = replace(spec, finalizers=(*spec.finalizers, KUBERNETES))
    return replace(namespace, spec=spec, status=NamespaceStatus(phase="Active"))


def prepare_namespace_for_update(new: Namespace, old: Namespace) -> Namespace:
    """Keep the status, and the finalizers: those only the ``finalize`` subresource changes."""
    return _with(_with(new, "spec", old), "status", old)


def prepare_deployment_for_update(new: Deployment, old: Deployment) -> Deployment:
    """Keep the status; annotations raise the generation too, as they go on to the replica sets."""
    raised = raise_generation(_with(new, "status", old), old)
    now, was = raised.metadata, old.metadata
    if now.annotations == was.annotations or raised.spec != old.spec:
        return raised
    return replace(raised, metadata=replace(now, generation=was.generation + 1))


def prepare_deployment_for_status_update(new: Deployment, old: Deployment) -> Deployment:
    """Keep the spec and the labels; the controller writes its revision annotation this way."""
    new = _with(new, "spec", old)
    if new.metadata.labels == old.metadata.labels:
        return new
    return replace(new, metadata=replace(new.metadata, labels=old.metadata.labels))


def prepare_job_for_create(job: Job) -> Job:
    """Drop the status; give the pods labels, and the Job a selector, that nobody else has."""
    meta = replace(job.metadata, generation=1)
    if job.spec.manual_selector:
        return replace(job, metadata=meta, status=JobStatus())
    given = job.spec.template.metadata.labels
    generated = {
        LEGACY_JOB_NAME: meta.name,
        JOB_NAME: meta.name,
        LEGACY_CONTROLLER_UID: meta.uid,
        CONTROLLER_UID: meta.uid,
    }
    labels = {**generated, **given}
    if given and meta.labels is given:  # taken over by defaulting: the two stay alike
        meta = replace(meta, labels=labels)
    template = job.spec.template
    template = replace(template, metadata=replace(template.metadata, labels=labels))
    selector = job.spec.selector or LabelSelector()
    wanted = {CONTROLLER_UID: meta.uid, **selector.match_labels}
    selector = replace(selector, match_labels=wanted)
    spec = replace(job.spec, template=template, selector=selector)
    return replace(job, metadata=meta, spec=spec, status=JobStatus())
