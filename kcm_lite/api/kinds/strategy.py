"""Per-kind strategies that default, prepare and validate objects before they are stored.

A kind's strategy is built from its registered rules. For a create, the API server calls
``default``, ``prepare_for_create`` and ``validate``, in that order. For an update, it calls
``default``, ``prepare_for_update`` and ``validate_update``. For a status update, it calls
``prepare_for_status_update`` and ``validate_status_update``.
See: kubernetes ``pkg/registry`` and k8s.io/apiserver ``pkg/registry/rest``.
"""

import pkgutil
from collections.abc import Callable, Iterator, MutableMapping
from functools import cache
from typing import Any

from kcm_lite.api.apps import (
    TEMPLATE_GENERATION,
    DaemonSet,
    DaemonSetStatus,
    Deployment,
    template_generation,
)
from kcm_lite.api.batch import (
    CONTROLLER_UID,
    JOB_NAME,
    LEGACY_CONTROLLER_UID,
    LEGACY_JOB_NAME,
    Job,
    JobStatus,
)
from kcm_lite.api.codec.fieldtable import type_of
from kcm_lite.api.core import (
    Namespace,
    NamespaceStatus,
    PersistentVolumeClaim,
    PersistentVolumeClaimStatus,
    Pod,
    PodIP,
    PodStatus,
)
from kcm_lite.api.kinds import defaults
from kcm_lite.api.kinds.catalog import BUILT_IN
from kcm_lite.api.meta import Condition, LabelSelector, Object, replace
from kcm_lite.api.objects.equality import json_equal
from kcm_lite.api.objects.frozen import frozen
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.api.objects.semantic import POD_TEMPLATE, semantic_equal, type_at
from kcm_lite.api.scheme import BY_TYPE, ON_LEAVING, RESOURCES, Resource, Rules, Strategy
from kcm_lite.api.services import OUTSIDE, EndpointSlice, Service, ServiceSpec
from kcm_lite.api.validation.field import Causes
from kcm_lite.api.validation.meta import (
    KUBERNETES,
    new,
    updated,
    validate_generic_meta,
    validate_generic_meta_update,
)


def strategy_of(resource: Resource) -> Strategy[Any]:
    """Build a strategy from a resource's registered rules."""
    rules = resource.rules
    if isinstance(rules, str):
        rules = pkgutil.resolve_name(rules)
    assert isinstance(rules, Rules)
    entry = BUILT_IN.get((resource.api_version, resource.kind))
    generation = rules.generation and (entry is None or entry.generation)
    return complete_strategy(rules, resource, generation)


def complete_strategy(rules: Rules[Any], resource: Resource, generation: bool) -> Strategy[Any]:
    """Fill in the standard behavior for the hooks that the rules omit."""
    separate = ("metadata", "status") if resource.has_status else ("metadata",)
    spec_fields = tuple(name for name in resource.type.__struct_fields__ if name not in separate)
    empty: Any = resource.type()
    empty_status = {"status": empty.status} if resource.has_status else {}

    def drop_status[O: Object](obj: O) -> O:
        meta = obj.metadata
        if generation and meta.generation != 1:
            meta = replace(meta, generation=1)
        return replace(obj, metadata=meta, **empty_status)

    def keep_status[O: Object](new: O, old: O) -> O:
        if resource.has_status:
            new = _keep(new, old, "status")
        return raise_generation(new, old, spec_fields) if generation else new

    def keep_spec[O: Object](new: O, old: O) -> O:
        return _keep(new, old, *spec_fields)

    check = rules.check or (lambda obj: [])
    validate_update = rules.validate_update or updated(check)
    validate_status_update = rules.validate_status_update or validate_update
    return Strategy(
        default=rules.default or (lambda obj: obj),
        prepare_for_create=rules.prepare_for_create or drop_status,
        prepare_for_update=rules.prepare_for_update or keep_status,
        prepare_for_status_update=rules.prepare_for_status_update or keep_spec,
        validate=rules.validate or new(check, namespaced=resource.namespaced),
        validate_update=_with_generic_update(validate_update, resource.namespaced),
        validate_status_update=_with_generic_update(validate_status_update, resource.namespaced),
        grace_period=rules.grace_period,
        orphan_dependents=rules.orphan_dependents,
        unconditional_update=rules.unconditional_update,
        create_on_update=rules.create_on_update,
    )


def _keep[O: Object](new: O, old: O, *fields: str) -> O:
    """Return the new object with these fields copied from the old one."""
    for name in fields:
        if getattr(new, name) is not (kept := getattr(old, name)):
            new = replace(new, **{name: kept})
    return new


def raise_generation[O: Object](new: O, old: O, parts: tuple[str, ...] = ("spec",)) -> O:
    """Increment the new object's generation if any field in ``parts`` has changed."""
    for part in parts:
        if _has_changed(new, old, part):
            generation = old.metadata.generation + 1
            return replace(new, metadata=replace(new.metadata, generation=generation))
    return new


def _has_changed[O: Object](new: O, old: O, part: str) -> bool:
    now, was = getattr(new, part), getattr(old, part)
    if now == was:
        return not json_equal(now, was)
    kind = type_of(new.API_VERSION, new.KIND)
    if not kind:  # a custom resource has no quantities
        return True
    return not semantic_equal(now, was, kind if part == "extra" else type_at(kind, part))


def _with_generic_update[O: Object](
    validate: Callable[[O, O], Causes], namespaced: bool
) -> Callable[[O, O], Causes]:
    def check(new: O, old: O) -> Causes:
        if new.metadata is old.metadata:
            return validate(new, old)
        causes = validate_generic_meta(new.metadata, namespaced)
        causes += validate_generic_meta_update(new.metadata, old.metadata)
        return causes + validate(new, old)

    return check


class Strategies(MutableMapping[type[Object], Strategy[Any]]):
    """A mapping from each kind to its strategy, which is built on first use."""

    def __init__(self) -> None:
        self._cache: dict[type[Object], Strategy[Any]] = {}
        ON_LEAVING.append(self._cache.clear)

    def __getitem__(self, kind: type[Object]) -> Strategy[Any]:
        if (strategy := self._cache.get(kind)) is None:
            strategy = self._cache[kind] = strategy_of(BY_TYPE[kind])
        return strategy

    def __setitem__(self, kind: type[Object], rules: Strategy[Any]) -> None:
        self._cache[kind] = rules

    def __delitem__(self, kind: type[Object]) -> None:
        del self._cache[kind]  # revert to the kind's registered rules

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
    """Initialize a pod's status: Pending, its QoS class, and SchedulingGated if it has gates."""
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
    """Preserve the spec, owner references, QoS class and observed generations."""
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
    if status.pod_ip != first:  # keep podIP and podIPs consistent; podIP takes precedence
        changes |= {"pod_ips": (PodIP(ip=status.pod_ip),)} if status.pod_ip else {"pod_ip": first}
    if generations := _observed(before.conditions):
        changes["conditions"] = _still_observed(status.conditions, generations)
    return replace(new, status=replace(status, **changes)) if changes else new


@by_identity  # pods that start in the same second share their conditions
def _observed(conditions: tuple[Condition, ...]) -> dict[str, int]:
    return {c.type: c.observed_generation for c in conditions if c.observed_generation}


def _still_observed(
    now: tuple[Condition, ...], generations: dict[str, int]
) -> tuple[Condition, ...]:
    return tuple(
        condition
        if condition.observed_generation or condition.type not in generations
        else replace(condition, observed_generation=generations[condition.type])
        for condition in now
    )


def pod_grace_period(pod: Pod, asked: int | None) -> int:
    """Return a pod's deletion grace period, which is 0 if it is unscheduled or finished."""
    if not pod.spec.node_name or pod.status.phase in ("Failed", "Succeeded"):
        return 0
    seconds = (pod.spec.termination_grace_period_seconds or 0) if asked is None else asked
    return seconds if seconds >= 0 else 1


# --- other kinds --------------------------------------------------------------------------------


def prepare_namespace_for_create(namespace: Namespace) -> Namespace:
    """Mark a namespace Active, and add the finalizer that blocks deletion until it is empty."""
    namespace = defaults.default_namespace(namespace)  # a generated name is known by now
    spec = namespace.spec
    if KUBERNETES not in spec.finalizers:
        spec = replace(spec, finalizers=(*spec.finalizers, KUBERNETES))
    return replace(namespace, spec=spec, status=NamespaceStatus(phase="Active"))


def prepare_namespace_for_update(new: Namespace, old: Namespace) -> Namespace:
    """Preserve the status and ``spec.finalizers``, which only ``finalize`` requests can change."""
    return _keep(new, old, "spec", "status")


def prepare_deployment_for_update(new: Deployment, old: Deployment) -> Deployment:
    """Preserve the status, and increment the generation if the spec or annotations change.

    Annotations count because they are copied to ReplicaSets.
    """
    raised = raise_generation(_keep(new, old, "status"), old)
    now, was = raised.metadata, old.metadata
    if now.annotations == was.annotations or _has_changed(new, old, "spec"):
        return raised
    return replace(raised, metadata=replace(now, generation=was.generation + 1))


def prepare_deployment_for_status_update(new: Deployment, old: Deployment) -> Deployment:
    """Preserve the spec and labels.

    Annotations can change, because the controller sets its revision annotation in a status update.
    """
    new = _keep(new, old, "spec")
    if new.metadata.labels == old.metadata.labels:
        return new
    return replace(new, metadata=replace(new.metadata, labels=old.metadata.labels))


def prepare_job_for_create(job: Job) -> Job:
    """Clear the status, and generate a unique selector with matching pod labels."""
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
    if given and meta.labels is given:  # defaulted from the template, so keep them in sync
        meta = replace(meta, labels=labels)
    template = job.spec.template
    template = replace(template, metadata=replace(template.metadata, labels=labels))
    selector = job.spec.selector or LabelSelector()
    match_labels = {CONTROLLER_UID: meta.uid, **selector.match_labels}
    selector = replace(selector, match_labels=match_labels)
    spec = replace(job.spec, template=template, selector=selector)
    return replace(job, metadata=meta, spec=spec, status=JobStatus())


def prepare_claim_for_create(claim: PersistentVolumeClaim) -> PersistentVolumeClaim:
    """Reset a new PVC's status to Pending."""
    return replace(claim, status=PersistentVolumeClaimStatus(phase="Pending"))


def _with_generations(ds: DaemonSet, template: int, generation: int) -> DaemonSet:
    annotations = {**ds.metadata.annotations, TEMPLATE_GENERATION: str(template)}
    meta = replace(ds.metadata, annotations=annotations, generation=generation)
    return replace(ds, metadata=meta)


def prepare_daemon_set_for_create(ds: DaemonSet) -> DaemonSet:
    """Clear the status and initialize both generations.

    A malformed annotation is kept so that validation rejects it.
    """
    ds, number = replace(ds, status=DaemonSetStatus()), template_generation(ds)
    if number is None:
        return replace(ds, metadata=replace(ds.metadata, generation=1))
    return _with_generations(ds, max(1, number), 1)


def prepare_daemon_set_for_update(new: DaemonSet, old: DaemonSet) -> DaemonSet:
    """Preserve the status, and increment the template and object generations as needed."""
    new = replace(new, status=old.status)
    template, generation = template_generation(old) or 0, old.metadata.generation
    if not semantic_equal(new.spec.template, old.spec.template, POD_TEMPLATE):
        template += 1
    return _with_generations(new, template, generation + _has_changed(new, old, "spec"))


_MANAGED = {
    "endpoints.kubernetes.io/managed-by": "endpoint-controller",
    "endpointslice.kubernetes.io/managed-by": "endpointslice-controller.k8s.io",
}.items()


def is_managed(new: Object, old: Object) -> bool:
    """Whether a built-in controller manages an object both before and after an update.

    Such an update skips the addresses, because checking them whenever a pod changes would double
    the cost of a rollout. An admission plugin checks them for all other clients.
    """
    return not any(_MANAGED.isdisjoint(obj.metadata.labels.items()) for obj in (new, old))


def has_health_check(spec: ServiceSpec) -> bool:
    """Return whether a Service needs a ``healthCheckNodePort``."""
    return spec.type == "LoadBalancer" and spec.extra.get("externalTrafficPolicy") == "Local"


def prepare_service_for_update(new: Service, old: Service) -> Service:
    """Preserve the status, and clear server-assigned fields that the new type does not use.

    Fields that the user changed in the same update are kept, so that validation rejects them.
    """
    spec, was = new.spec, old.spec
    changes: dict[str, Any] = {}
    if spec.type == "ExternalName" != was.type:
        for field in ("cluster_ip", "cluster_ips", "ip_families", "ip_family_policy"):
            if getattr(spec, field) == getattr(was, field):
                changes[field] = getattr(ServiceSpec(), field)
    same_ports = [p.node_port for p in spec.ports] == [p.node_port for p in was.ports]
    if was.type in OUTSIDE and spec.type not in OUTSIDE and same_ports:
        changes["ports"] = tuple(replace(p, node_port=0) for p in spec.ports)
    if was.type == "LoadBalancer" != spec.type:
        allocate = spec.allocate_load_balancer_node_ports
        if allocate == was.allocate_load_balancer_node_ports:
            changes["allocate_load_balancer_node_ports"] = None
    unused = {
        "externalTrafficPolicy": defaults.is_exposed(was) and not defaults.is_exposed(spec),
        "healthCheckNodePort": has_health_check(was) and not has_health_check(spec),
        "loadBalancerClass": was.type == "LoadBalancer" != spec.type,
    }
    if any(unused.values()):
        changes["extra"] = {
            k: v for k, v in spec.extra.items() if not unused.get(k) or v != was.extra.get(k)
        }
    status = old.status
    if spec.type != "LoadBalancer" and status.load_balancer:
        status = replace(status, load_balancer={})
    return replace(new, spec=replace(spec, **changes), status=status)


def prepare_slice_for_update(new: EndpointSlice, old: EndpointSlice) -> EndpointSlice:
    """Increment the generation if the content or labels change.

    Labels count because they identify the Service that the slice belongs to.
    """
    now, was = new.metadata, old.metadata
    if now.labels == was.labels and replace(new, metadata=was) == old:
        return new
    return replace(new, metadata=replace(now, generation=was.generation + 1))
