# Generated from book/kubernetes/06_deletion.ipynb by tools/tangle.py; edit it there.

"""Object deletion, including grace periods, finalizers and propagation policies.

See: chapter *Deletion*; upstream ``pkg/registry/rest/delete.go``.
"""

from datetime import datetime
from typing import Any, NamedTuple

from kcm_lite.api.codec.serial import format_time
from kcm_lite.api.core import Namespace
from kcm_lite.api.errors import Forbidden
from kcm_lite.api.kinds.strategy import STRATEGIES
from kcm_lite.api.meta import (
    DeleteOptions,
    Object,
    ObjectMeta,
    OpenObject,
    Preconditions,
    object_key,
    replace,
)
from kcm_lite.api.objects.timestamps import add_seconds
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import Strategy
from kcm_lite.api.validation.builtin.options import reject_options
from kcm_lite.api.validation.field import not_supported
from kcm_lite.apiserver.registry import Registry, conflict, find, key_of, kind_name, record
from kcm_lite.apiserver.requests.conversion import round_trip
from kcm_lite.apiserver.requests.paging import list_page
from kcm_lite.apiserver.requests.strategies import CRD_FINALIZER
from kcm_lite.apiserver.store import Table, commit


# %% book/kubernetes/06_deletion.ipynb#135e1ce6
def delete(reg: Registry, table: Table, request: Request) -> Object:
    """Remove an object immediately, or mark it for deletion.

    Returns:
        The terminating object, or its last state if it was removed.

    Raises:
        NotFound: The object does not exist.
        Conflict: A precondition does not hold.
    """
    options = request.options or DeleteOptions()
    old = find(table, request.namespace, request.name)
    check_options(options)
    round_trip(request, old)  # a custom resource stays if its conversion webhook fails
    if isinstance(old, Namespace):
        return delete_namespace(reg, table, request, old, options)
    check_preconditions(old, options.preconditions)
    if isinstance(old, OpenObject) and old.KIND == "CustomResourceDefinition":
        return _delete_crd(reg, table, request, old, options)
    return mark_or_remove(reg, table, request, old, options)


# %% book/kubernetes/06_deletion.ipynb#5fd1817b
def mark_or_remove(
    reg: Registry, table: Table, request: Request, old: Object, options: DeleteOptions
) -> Object:
    """Remove the object, or mark it for deletion if it has a grace period or finalizers."""
    strategy = STRATEGIES[request.type]
    name = old.metadata.name
    meta, sets_deadline, is_repeated = begin(reg, strategy, old, options)
    if is_repeated:  # the object is already terminating, and this request changes nothing
        record(reg, request, name, old, old)
        return old
    finalizers = gc_finalizers(strategy, meta.finalizers, options)

    # 1. Mark the object, if it is a pod with a new deadline, or if it has finalizers.
    if sets_deadline:  # watchers observe that deadline even if the grace period is 0
        stored = _store_metadata(reg, table, request, old, meta, finalizers)
    elif finalizers:
        stored = _store_metadata(reg, table, request, old, mark(reg, meta), finalizers)
    else:
        stored = old

    # 2. Keep it while there is something to wait for.
    has_time_left = sets_deadline and meta.deletion_grace_period_seconds != 0
    if finalizers or has_time_left:
        record(reg, request, name, old, stored)
        return stored

    # 3. Otherwise, remove it.
    removed = commit(reg.store, table, key_of(old.metadata.namespace, name), stored, None)
    record(reg, request, name, old, None)
    return removed


# %% book/kubernetes/06_deletion.ipynb#bd9c641c
class _Deletion(NamedTuple):
    meta: ObjectMeta
    sets_deadline: bool
    is_repeated: bool = False


def begin(
    reg: Registry, strategy: Strategy[Any], old: Object, options: DeleteOptions
) -> tuple[ObjectMeta, bool, bool]:
    """Calculate the grace period and its deadline, the deletion timestamp (``BeforeDelete``).

    Returns:
        The metadata, whether this request has set a new deadline in it, and whether the request
        only repeats a deletion whose grace period is still running.
    """
    meta = old.metadata
    if strategy.grace_period is None:  # only pods have a grace period
        return _Deletion(meta, sets_deadline=False)
    requested = options.grace_period_seconds
    if requested is not None and requested < 0:  # upstream treats a negative period as 1 s
        requested = 1

    # The first request starts the grace period.
    if meta.deletion_timestamp is None:
        grace_period = strategy.grace_period(old, requested)
        return _Deletion(_start_grace_period(reg, meta, grace_period), sets_deadline=True)

    # A later request can only shorten it.
    current = meta.deletion_grace_period_seconds
    if not current:  # it is already 0, so only finalizers are keeping the pod
        return _Deletion(meta, sets_deadline=False)
    if requested is not None and requested < current:
        started = add_seconds(meta.deletion_timestamp, -current)
        return _Deletion(_shorten_grace_period(reg, meta, started, requested), sets_deadline=True)
    return _Deletion(meta, sets_deadline=False, is_repeated=True)


def _start_grace_period(reg: Registry, meta: ObjectMeta, seconds: int) -> ObjectMeta:
    """Return the metadata with a deadline that is ``seconds`` from now."""
    if meta.generation:  # not every object has one
        meta = replace(meta, generation=meta.generation + 1)
    return deleting(meta, add_seconds(reg.clock.timestamp(), seconds), seconds)


def _shorten_grace_period(
    reg: Registry, meta: ObjectMeta, started: datetime, seconds: int
) -> ObjectMeta:
    """Return the metadata with a deadline that is ``seconds`` after ``started``, or now."""
    deadline = add_seconds(started, seconds)
    if deadline >= reg.clock.now():
        return deleting(meta, deadline, seconds)
    if seconds == 0:
        return deleting(meta, reg.clock.timestamp(), 0)
    # The time is up, but a grace period of 0 would remove the pod before its containers stop.
    return deleting(meta, reg.clock.timestamp(), 1)


# %% book/kubernetes/06_deletion.ipynb#1e08dfd6
def deleting(meta: ObjectMeta, due: datetime, grace: int) -> ObjectMeta:
    """Return the metadata with its deletion timestamp and grace period set."""
    return replace(meta, deletion_timestamp=due, deletion_grace_period_seconds=grace)


def mark(reg: Registry, meta: ObjectMeta) -> ObjectMeta:
    """Mark an object for deletion without a grace period (``markAsDeleting``)."""
    due = meta.deletion_timestamp
    if due is None and meta.generation:
        meta = replace(meta, generation=meta.generation + 1)
    if due is None or due > reg.clock.now():
        due = reg.clock.timestamp()
    return deleting(meta, due, 0)


# %% book/kubernetes/06_deletion.ipynb#store-metadata
def _store_metadata(
    reg: Registry,
    table: Table,
    request: Request,
    old: Object,
    meta: ObjectMeta,
    finalizers: tuple[str, ...],
) -> Object:
    """Give an object this metadata and these finalizers. Write it only if that changes it."""
    new = round_trip(request, replace(old, metadata=replace(meta, finalizers=finalizers)))
    if new == old:
        return old
    return commit(reg.store, table, key_of(meta.namespace, meta.name), old, new)


# %% book/kubernetes/06_deletion.ipynb#335ae5fd
ORPHAN = "orphan"
FOREGROUND = "foregroundDeletion"
POLICIES = {"Foreground": (FOREGROUND,), "Background": (), "Orphan": (ORPHAN,)}
"""The finalizers that implement each propagation policy."""


def gc_finalizers(
    strategy: Strategy[Any], finalizers: tuple[str, ...], options: DeleteOptions
) -> tuple[str, ...]:
    """Return the object's finalizers, adjusted for the propagation policy.

    The policy in the request takes precedence, followed by an existing garbage collection
    finalizer, and then by the kind's default.
    """
    existing = tuple(name for name in finalizers if name in (ORPHAN, FOREGROUND))
    others = tuple(name for name in finalizers if name not in existing)
    if strategy.orphan_dependents is None:  # this kind is not garbage collected
        requested: tuple[str, ...] = ()
    elif options.propagation_policy is not None:
        requested = POLICIES[options.propagation_policy]
    elif existing:
        requested = existing[:1]
    else:
        requested = (ORPHAN,) if strategy.orphan_dependents else ()
    if set(others + requested) == set(finalizers):
        return finalizers  # keep their order
    return others + requested


def check_options(options: DeleteOptions) -> None:
    """Raise `Invalid` for a propagation policy that does not exist."""
    policy = options.propagation_policy
    if policy is not None and policy not in POLICIES:
        cause = not_supported("propagationPolicy", policy, (*POLICIES, "nil"))
        reject_options("DeleteOptions", [cause])


# %% book/kubernetes/06_deletion.ipynb#abd56fed
def check_preconditions(old: Object, wanted: Preconditions | None) -> None:
    """Raise `Conflict` if the UID or resource version does not match the preconditions."""
    if wanted is None:
        return
    meta = old.metadata
    for what, expected, stored, hint in (
        ("UID", wanted.uid, meta.uid, "deleted and then recreated"),
        ("ResourceVersion", wanted.resource_version, meta.resource_version, "modified"),
    ):
        if expected is not None and expected != stored:
            raise conflict(
                kind_name(type(old)),
                meta.name,
                f"the {what} in the precondition ({expected}) does not match the {what} in record"
                f" ({stored}). The object might have been {hint}",
            )


# %% book/kubernetes/06_deletion.ipynb#b324604e
IMMORTAL = frozenset({"default", "kube-public", "kube-system"})


def delete_namespace(
    reg: Registry, table: Table, request: Request, old: Namespace, options: DeleteOptions
) -> Object:
    """Mark a namespace as terminating. It remains until ``spec.finalizers`` is empty."""
    meta, requested = old.metadata, options.preconditions or Preconditions()
    if meta.name in IMMORTAL:
        why = "this namespace may not be deleted"
        raise Forbidden(f'namespaces "{meta.name}" is forbidden: {why}')
    for what, expected, stored in (
        ("UID", requested.uid, meta.uid),
        ("ResourceVersion", requested.resource_version, meta.resource_version),
    ):
        if expected is not None and expected != stored:
            why = f"{what} in precondition: {expected}, {what} in object meta: {stored}"
            raise conflict("namespaces", meta.name, f"Precondition failed: {why}")
    if meta.deletion_timestamp is None:
        finalizers = gc_finalizers(STRATEGIES[Namespace], meta.finalizers, options)
        now = reg.clock.timestamp()
        marked = replace(
            old,
            metadata=replace(meta, deletion_timestamp=now, finalizers=finalizers),
            status=replace(old.status, phase="Terminating"),
        )
        new = commit(reg.store, table, meta.name, old, marked)
        record(reg, request, meta.name, old, new)
        return new
    if old.spec.finalizers:
        record(reg, request, meta.name, old, old)
        return old
    return mark_or_remove(reg, table, request, old, options)


# %% book/kubernetes/06_deletion.ipynb#delete-crd
def _delete_crd(
    reg: Registry, table: Table, request: Request, old: OpenObject, options: DeleteOptions
) -> Object:
    """Mark a CRD as terminating. `kcm_lite.apiserver.extensions` completes the deletion."""
    status, now = old.status or {}, reg.clock.timestamp()
    conditions = {c.get("type"): c for c in status.get("conditions") or ()}
    if conditions.get("Established", {}).get("status") != "True":  # its kind is not served
        return mark_or_remove(reg, table, request, old, options)
    if old.metadata.deletion_timestamp is not None:
        return old
    text = "CustomResourceDefinition marked for deletion; CustomResource deletion will begin soon"
    head = {"type": "Terminating", "status": "True", "lastTransitionTime": format_time(now)}
    conditions["Terminating"] = {**head, "reason": "InstanceDeletionPending", "message": text}
    status = {**status, "conditions": list(conditions.values())}
    finalizers = tuple(dict.fromkeys((*old.metadata.finalizers, CRD_FINALIZER)))
    meta = replace(old.metadata, deletion_timestamp=now, finalizers=finalizers)
    marked = replace(old, metadata=meta, status=status)
    new = commit(reg.store, table, request.name, old, marked)
    record(reg, request, request.name, old, new)
    return new


# %% book/kubernetes/06_deletion.ipynb#0bad0612
def delete_collection(reg: Registry, table: Table, request: Request) -> tuple[Object, ...]:
    """Call `delete` for every object that matches the request, and return the objects."""
    deleted = []
    check_options(request.options or DeleteOptions())
    page = list_page(reg.store, table, request).items  # it can come from an earlier snapshot
    existing = [obj for obj in page if object_key(obj) in table.objects]
    if not existing:
        record(reg, request, "", None, None)
    for obj in existing:
        meta = obj.metadata
        single = replace(request, namespace=meta.namespace, name=meta.name)
        deleted.append(delete(reg, table, single))
    return tuple(deleted)
