"""The scale, binding, finalize, eviction, resize and ephemeralcontainers subresources.

See: chapter *The API server*;
upstream ``pkg/registry/core/pod/storage`` and others.
"""

from collections.abc import Callable
from datetime import datetime
from typing import Any

from kcm_lite.api.autoscaling import Scale, ScaleSpec, ScaleStatus
from kcm_lite.api.core import Binding, Pod, PodSpec, PodStatus
from kcm_lite.api.custom.versions import in_version
from kcm_lite.api.errors import BadRequest, InternalError, NotFound
from kcm_lite.api.golang import quote
from kcm_lite.api.meta import (
    Condition,
    DeleteOptions,
    LabelSelector,
    Object,
    ObjectMeta,
    OpenObject,
    replace,
)
from kcm_lite.api.objects.conditions import set_conditions
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import Scaling, resource_of
from kcm_lite.api.selectors import label_selector_as_selector, selector_from_set
from kcm_lite.api.validation.field import aggregate, not_supported, required
from kcm_lite.api.validation.field import invalid as invalid_value
from kcm_lite.api.validation.meta import validate_labels
from kcm_lite.apiserver.apply.fieldmanager import POD_SUBRESOURCES, nested, record_scaling
from kcm_lite.apiserver.budgets import charge_budget
from kcm_lite.apiserver.deletion import check_preconditions, delete
from kcm_lite.apiserver.patch import merge_patch, patch, patched
from kcm_lite.apiserver.registry import (
    Registry,
    chain,
    check_name,
    conflict,
    find,
    in_namespace,
    invalid,
    key_of,
    record,
    update,
    write,
)
from kcm_lite.apiserver.requests.conversion import as_requested
from kcm_lite.apiserver.store import Table, commit


def get_scale(reg: Registry, table: Table, request: Request) -> Scale:
    """Handle a GET request for the scale subresource."""
    obj = as_requested(request, find(table, request.namespace, request.name))
    if isinstance(obj, OpenObject):
        path = _scale_paths(obj, request.api_version).wanted
        if value_at(obj, path) is None:
            raise InternalError(f'the spec replicas field ".{path}" does not exist')
    return scale_of(obj, request.api_version)


def scale_of(obj: Any, api_version: str = "") -> Scale:
    """Return the Scale object for a workload or a scalable custom resource."""
    if isinstance(obj, OpenObject):
        paths = _scale_paths(obj, api_version)
        desired, current = value_at(obj, paths.wanted), value_at(obj, paths.actual)
        selector = (paths.selector and value_at(obj, paths.selector)) or ""
    else:
        desired, current = obj.spec.replicas, obj.status.replicas
        if isinstance(obj.spec.selector, LabelSelector | None):
            selector = str(label_selector_as_selector(obj.spec.selector))
        else:  # a ReplicationController's selector is a plain map
            selector = str(selector_from_set(obj.spec.selector))
    meta = obj.metadata
    return Scale(
        metadata=ObjectMeta(
            name=meta.name,
            namespace=meta.namespace,
            uid=meta.uid,
            resource_version=meta.resource_version,
            creation_timestamp=meta.creation_timestamp,
        ),
        spec=ScaleSpec(replicas=desired or 0),
        status=ScaleStatus(replicas=current or 0, selector=selector),
    )


def with_replicas(obj: Any, replicas: int, api_version: str = "") -> Any:
    """Return a copy of a workload or custom resource with a new desired replica count."""
    if not isinstance(obj, OpenObject):
        return replace(obj, spec=replace(obj.spec, replicas=replicas))
    change = nested(_scale_paths(obj, api_version).wanted, replicas)
    return replace(obj, extra=merge_patch(obj.extra, change))


def _scale_paths(obj: OpenObject, api_version: str) -> Scaling:
    """Return the field paths that a CRD declares for its scale subresource."""
    paths = in_version(resource_of(obj), api_version).scaling
    if paths is None:
        raise NotFound("the server could not find the requested resource")
    return paths


def write_scale(reg: Registry, table: Table, request: Request) -> Scale:
    """Set an object's replica count by updating or patching its scale subresource."""
    old: Any = as_requested(request, find(table, request.namespace, request.name))
    if request.verb == "patch":
        patch_type = "merge" if request.patch_type == "apply" else request.patch_type
        scale = patched(scale_of(old, request.api_version), patch_type, request.body)
    else:
        scale = request.body
    meta, replicas = scale.metadata, scale.spec.replicas
    in_namespace(table.resource, request.namespace, scale)
    if meta.name:  # a caller in this process may leave it out
        check_name(scale, request.name, "")
    is_built_in = not table.resource.schema  # a custom resource's Scale has unchecked metadata
    if is_built_in and (causes := validate_labels(meta.labels, "metadata.labels")):
        raise invalid(Scale, old.metadata.name, causes)
    if replicas < 0:
        why = "must be greater than or equal to 0"
        raise invalid(Scale, old.metadata.name, [invalid_value("spec.replicas", replicas, why)])
    if meta.uid and meta.uid != old.metadata.uid:
        raise conflict(
            f"{table.resource.group_resource}/scale",
            old.metadata.name,
            f"Precondition failed: UID in precondition: {meta.uid},"
            f" UID in object meta: {old.metadata.uid}",
        )
    metadata = replace(old.metadata, resource_version=meta.resource_version)
    new = replace(with_replicas(old, replicas, request.api_version), metadata=metadata)
    if old.metadata.managed_fields:
        new = record_scaling(request, old, new, reg.clock.timestamp())
    return scale_of(write(reg, table, request, old, new), request.api_version)


def with_condition(pod: Pod, condition: Condition) -> Pod:
    """Set a pod condition, keeping its ``lastTransitionTime`` if its status is unchanged."""
    conditions = set_conditions(pod.status.conditions, condition, condition.last_transition_time)
    return replace(pod, status=replace(pod.status, conditions=conditions))


def admitted(reg: Registry, request: Request, pod: Object) -> None:
    """Run the admission plugins for a create request on a subresource."""
    admit, check = chain(reg, "create", request.type, request.subresource)
    for plugin in admit + check:
        plugin(reg, request, pod, None)


def bind(reg: Registry, table: Table, request: Request) -> None:
    """Bind an unscheduled pod to a node.

    Raises:
        Conflict: The pod is already bound, is terminating, or has a different UID.
    """
    binding: Binding = request.body
    name, target = request.name, binding.target
    if name != binding.metadata.name:
        raise BadRequest("name in URL does not match name in Binding object")
    in_namespace(table.resource, request.namespace, binding)
    if target.kind not in ("", "Node"):
        cause = not_supported("target.kind", target.kind, ("Node", "<empty>"))
        raise BadRequest(aggregate([cause]))
    if not target.name:
        raise BadRequest(aggregate([required("target.name")]))
    pod = find(table, request.namespace, name)
    assert isinstance(pod, Pod)
    admitted(reg, request, pod)
    if why := unbindable(pod, binding.metadata.uid):
        raise conflict("pods/binding", name, why)
    status = scheduled(pod.status, reg.clock.timestamp())
    bound = replace(pod, spec=with_node_name(pod.spec, target.name), status=status)
    new = commit(reg.store, table, key_of(pod.metadata.namespace, name), pod, bound)
    record(reg, request, name, pod, new)


@by_identity
def scheduled(status: PodStatus, now: datetime) -> PodStatus:
    """Return the status of a newly bound pod. Pods bound in the same second share the result."""
    condition = Condition(type="PodScheduled", status="True", last_transition_time=now)
    return with_condition(Pod(status=replace(status, nominated_node_name="")), condition).status


@by_identity
def with_node_name(spec: PodSpec, node: str) -> PodSpec:
    """Set ``nodeName`` in a spec. Pods with the same template and node share the result."""
    return replace(spec, node_name=node)


def unbindable(pod: Pod, uid: str) -> str:
    """Return the reason that a pod cannot be bound, or an empty string if it can."""
    meta = pod.metadata
    if uid and uid != meta.uid:
        return f"Precondition failed: UID in precondition: {uid}, UID in object meta: {meta.uid}"
    if meta.deletion_timestamp:
        return f"pod {meta.name} is being deleted, cannot be assigned to a host"
    if pod.spec.node_name:
        return f"pod {meta.name} is already assigned to node {quote(pod.spec.node_name)}"
    if pod.spec.scheduling_gates:
        return f"pod {meta.name} has non-empty .spec.schedulingGates"
    return ""


def evict(reg: Registry, table: Table, request: Request) -> Object:
    """Evict a pod: add the DisruptionTarget condition, then delete the pod.

    The deletion uses the delete options from the request.

    Raises:
        TooManyRequests: A PodDisruptionBudget currently blocks the eviction.
    """
    pod = find(table, request.namespace, request.name)
    assert isinstance(pod, Pod)
    admitted(reg, request, pod)
    options = request.options or DeleteOptions()
    check_preconditions(pod, options.preconditions)
    charge_budget(reg, pod)
    condition = Condition(
        type="DisruptionTarget",
        status="True",
        reason="EvictionByEvictionAPI",
        message="Eviction API: evicting",
        last_transition_time=reg.clock.timestamp(),
    )
    marked = with_condition(pod, condition)
    if marked != pod:
        key = key_of(pod.metadata.namespace, pod.metadata.name)
        commit(reg.store, table, key, pod, marked)
    return delete(reg, table, replace(request, options=replace(options, preconditions=None)))


def _get(reg: Registry, table: Table, request: Request) -> Object:
    return find(table, request.namespace, request.name)


# Handlers by verb and subresource. The status subresource is handled separately.
SUBRESOURCES: dict[tuple[str, str], Callable[[Registry, Table, Request], Any]] = {
    ("get", "scale"): get_scale,
    ("update", "scale"): write_scale,
    ("patch", "scale"): write_scale,
    ("create", "binding"): bind,
    ("create", "eviction"): evict,
    ("update", "finalize"): update,
    **{
        (verb, subresource): handler
        for verb, handler in (("get", _get), ("update", update), ("patch", patch))
        for subresource in POD_SUBRESOURCES
    },
}
