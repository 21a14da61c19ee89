# Generated from book/kubernetes/05_api_server.ipynb by tools/tangle.py; edit it there.

"""Create, update and remove objects of any kind, with the semantics of the Kubernetes API.

Kind-specific rules are in the strategies (`kcm_lite.api.kinds.strategy`), and cluster-specific
policies are in the admission plugins.

See: chapter *The API server*; upstream ``k8s.io/apiserver/pkg/registry/generic/registry``.
"""

import random
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field

from kcm_lite.api.core import Namespace
from kcm_lite.api.errors import (
    AlreadyExists,
    BadRequest,
    Cause,
    Conflict,
    InternalError,
    Invalid,
    NotFound,
)
from kcm_lite.api.golang import quote
from kcm_lite.api.kinds.gates import is_enabled
from kcm_lite.api.kinds.strategy import STRATEGIES
from kcm_lite.api.meta import Object, ObjectMeta, OwnerReference, replace
from kcm_lite.api.names import generate_name, new_uid
from kcm_lite.api.objects.equality import json_equal
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import BY_TYPE, Resource
from kcm_lite.api.validation import field as fields
from kcm_lite.api.validation.field import aggregate
from kcm_lite.apiserver.apply.fieldmanager import FieldManager
from kcm_lite.apiserver.requests.conversion import as_requested, to_storage, unconverted
from kcm_lite.apiserver.requests.strategies import kind_strategy, strategy_for
from kcm_lite.apiserver.store import Store, Table, commit
from kcm_lite.clock import Clock
from kcm_lite.trace import ApiWrite, Trace

# %% book/kubernetes/05_api_server.ipynb#72dbb309
Admit = Callable[["Registry", Request, Object, Object | None], Object]
"""A mutating admission function. It receives the request, the new object and the stored one."""

Check = Callable[["Registry", Request, Object, Object | None], None]
"""A validating admission function. It raises an error to reject an otherwise valid object."""

Chain = tuple[tuple[Admit, ...], tuple[Check, ...]]


# %% book/kubernetes/05_api_server.ipynb#f2309e1e
@dataclass(frozen=True, slots=True)
class Plugin:
    """An admission plugin and the requests that it applies to.

    Attributes:
        verbs: ``create``, ``update`` or both. A patch counts as an update.
        types: The kinds that the plugin handles. An empty set means all kinds.
        subresources: The subresources that it handles. An empty string means the main resource.
    """

    name: str
    verbs: frozenset[str]
    types: frozenset[type[Object]] = frozenset()
    subresources: frozenset[str] = frozenset({""})
    admit: Admit | None = None
    check: Check | None = None


# %% book/kubernetes/05_api_server.ipynb#eb45255b
@dataclass(slots=True)
class Registry:
    """The state of an API server, passed as the first argument to every request handler."""

    clock: Clock
    store: Store
    rng: random.Random
    trace: Trace | None
    plugins: tuple[Plugin, ...]
    chains: dict[tuple[str, type[Object], str], Chain] = field(default_factory=dict)
    reserved: set[str | int] = field(default_factory=set)  # IPs and ports for future Services


def chain(reg: Registry, verb: str, kind: type[Object], subresource: str = "") -> Chain:
    """Return the mutating and the validating admission functions for a request."""
    found = reg.chains.get((verb, kind, subresource))
    if found is None:
        chosen = [
            plugin
            for plugin in reg.plugins
            if verb in plugin.verbs
            and subresource in plugin.subresources
            and (not plugin.types or kind in plugin.types)
        ]
        admit = tuple(plugin.admit for plugin in chosen if plugin.admit)
        found = admit, tuple(plugin.check for plugin in chosen if plugin.check)
        reg.chains[verb, kind, subresource] = found
    return found


# %% book/kubernetes/05_api_server.ipynb#b6e4a96f
MODIFIED = (
    "the object has been modified; please apply your changes to the latest version and try again"
)


def kind_name(kind: type[Object]) -> str:
    """Return a kind's name with its API group, such as ``Pod`` or ``ReplicaSet.apps``."""
    group = kind.API_VERSION.rpartition("/")[0]
    return f"{kind.KIND}.{group}" if group else kind.KIND


def not_found(resource: Resource, name: str) -> NotFound:
    """Return the 404 error for an object that does not exist."""
    return NotFound(f"{resource.group_resource} {quote(name)} not found")


def conflict(resource: str, name: str, why: str) -> Conflict:
    """Return the 409 error for a conflicting write."""
    return Conflict(f"Operation cannot be fulfilled on {resource} {quote(name)}: {why}")


def invalid(kind: type[Object], name: str, causes: Iterable[Cause]) -> Invalid:
    """Return a 422 error that lists all validation errors."""
    causes = tuple(causes)
    message = f"{kind_name(kind)} {quote(name)} is invalid: {aggregate(causes)}"
    return Invalid(message, causes=causes)


def already_exists(resource: Resource, taken: Object, *, generated: bool) -> AlreadyExists:
    """Return the 409 error for a create request that uses an existing object's name."""
    message = f"{resource.group_resource} {quote(taken.metadata.name)} already exists"
    if generated:
        message += ", the server was not able to generate a unique name for the object"
    if taken.metadata.deletion_timestamp:
        message = f"object is being deleted: {message}"
    return AlreadyExists(message)


# %% book/kubernetes/05_api_server.ipynb#4437a483
def key_of(namespace: str, name: str) -> str:
    """Return the key under which an object is stored."""
    return f"{namespace}/{name}" if namespace else name


def find(table: Table, namespace: str, name: str) -> Object:
    """Return a stored object.

    Raises:
        NotFound: The object does not exist.
    """
    obj = table.objects.get(f"{namespace}/{name}" if namespace else name)
    if obj is None:
        raise not_found(table.resource, name)
    return obj


def record(
    reg: Registry, request: Request, name: str, old: Object | None, new: Object | None
) -> None:
    """Record a write in the trace. ``old is new`` means that the write was a no-op."""
    if reg.trace is None:
        return
    reg.trace.write(
        ApiWrite(
            reg.clock.time(),
            request.agent,
            request.verb,
            BY_TYPE[request.type].name,
            request.subresource,
            request.namespace,
            name,
            201 if request.verb == "create" or old is None else 200,
            "",
            old,
            new,
            request.body if request.verb == "patch" else None,
            request.options,
        )
    )


# %% book/kubernetes/05_api_server.ipynb#23fb7106
def create(reg: Registry, table: Table, request: Request) -> Object:
    """Store a new object.

    Raises:
        AlreadyExists: The name is taken.
        Invalid: Validation failed. The error lists every invalid field.
        Forbidden: An admission plugin rejected the object.
    """
    kind, resource = request.type, table.resource
    strategy = strategy_for(request, reg.clock)
    admit, check = chain(reg, "create", kind)
    obj = strategy.default(in_namespace(resource, request.namespace, request.body))
    if obj.metadata.resource_version:
        raise InternalError("resourceVersion should not be set on objects to be created")
    if request.field_manager:  # before admission, because the client does not own its changes
        obj = FieldManager(request, reg.clock.timestamp()).update(None, obj)
    for change in admit:
        obj = change(reg, request, obj, None)
    obj = strategy.prepare_for_create(
        replace(obj, metadata=with_system_fields(reg, table, obj.metadata))
    )
    meta = obj.metadata
    if causes := strategy.validate(obj):
        raise invalid(kind, meta.name, causes)
    for verify in check:
        verify(reg, request, obj, None)
    obj = strategy.default(obj)  # prepare_for_create may have left fields that need defaults
    obj = to_storage(request, obj)
    key = key_of(meta.namespace, meta.name)
    if (taken := table.objects.get(key)) is not None:
        raise already_exists(resource, taken, generated=bool(meta.generate_name))
    new = commit(reg.store, table, key, None, obj)
    record(reg, request, meta.name, None, new)
    return new


# %% book/kubernetes/05_api_server.ipynb#36d6909b
def in_namespace(resource: Resource, namespace: str, obj: Object) -> Object:
    """Set the object's namespace from the request, or clear it for a cluster-scoped kind.

    Raises:
        BadRequest: The namespaces differ, or the request lacks a required namespace.
    """
    meta, expected = obj.metadata, namespace if resource.namespaced else ""
    if resource.namespaced and not expected:
        raise BadRequest("an empty namespace may not be set during creation")
    if meta.namespace == expected:
        return obj
    if meta.namespace and expected:
        raise BadRequest(
            "the namespace of the provided object does not match the namespace sent on the request"
        )
    return replace(obj, metadata=replace(meta, namespace=expected))


# %% book/kubernetes/05_api_server.ipynb#c427a527
GENERATE_NAME_ATTEMPTS = 8


def with_system_fields(reg: Registry, table: Table, meta: ObjectMeta) -> ObjectMeta:
    """Fill in the server-managed metadata: generated name, UID and creation timestamp."""
    name = meta.name
    if not name and meta.generate_name:
        for _ in range(GENERATE_NAME_ATTEMPTS if is_enabled("RetryGenerateName") else 1):
            name = generate_name(meta.generate_name, reg.rng)
            if key_of(meta.namespace, name) not in table.objects:
                break
    return replace(
        meta,
        owner_references=dedupe_owner_references(meta.owner_references),
        name=name,
        uid=new_uid(reg.rng),
        creation_timestamp=reg.clock.timestamp(),
        deletion_timestamp=None,
        deletion_grace_period_seconds=None,
        self_link="",
    )


def dedupe_owner_references(refs: tuple[OwnerReference, ...]) -> tuple[OwnerReference, ...]:
    """Remove duplicate owner references."""
    return tuple(dict.fromkeys(refs)) if len(refs) > 1 else refs


# %% book/kubernetes/05_api_server.ipynb#f04a7806
def check_uid(resource: Resource, was: ObjectMeta, uid: str) -> None:
    """Raise `Conflict` if the update's UID differs from the stored object's UID."""
    if uid and uid != was.uid:
        key = f"/registry/{resource.plural}/{key_of(was.namespace, was.name)}"
        raise conflict(
            resource.group_resource,
            was.name,
            f"StorageError: invalid object, Code: 4, Key: {key}, ResourceVersion: 0,"
            f" AdditionalErrorMsg: Precondition failed: UID in precondition: {uid},"
            f" UID in object meta: {was.uid}",
        )


def updated_metadata(
    resource: Resource, request: Request, was: ObjectMeta, new: ObjectMeta
) -> ObjectMeta:
    """Check an update's metadata against ``was``, and preserve the server-managed fields.

    Raises:
        Conflict: ``new`` has another resource version or, unless it is a patch, another UID.
        Invalid: The resource version is missing or "0", and this kind requires one.
    """
    if not request.patch_type:
        check_uid(resource, was, new.uid)
    if new.resource_version in ("", "0"):  # an unconditional update
        is_allowed = request.subresource == "scale" or kind_strategy(request).unconditional_update
        if not is_allowed:
            cause = fields.invalid("metadata.resourceVersion", 0, "must be specified for an update")
            text = f"{resource.group_resource} {quote(was.name)} is invalid: {aggregate([cause])}"
            raise Invalid(text, causes=(cause,))
    elif new.resource_version != was.resource_version:
        raise conflict(resource.group_resource, was.name, MODIFIED)
    grace = new.deletion_grace_period_seconds
    return replace(
        new,
        uid=new.uid or was.uid,
        resource_version=was.resource_version,
        generation=was.generation,
        creation_timestamp=was.creation_timestamp,
        deletion_timestamp=was.deletion_timestamp or new.deletion_timestamp,
        deletion_grace_period_seconds=was.deletion_grace_period_seconds if grace is None else grace,
        owner_references=dedupe_owner_references(new.owner_references),
        self_link="",
    )


# %% book/kubernetes/05_api_server.ipynb#9cc0fa4c
def update(reg: Registry, table: Table, request: Request) -> Object:
    """Replace an object, or update its ``status`` or ``finalize`` subresource.

    A missing object is created if the kind's strategy allows that.

    Raises:
        NotFound: The object does not exist.
        Conflict: The object was modified or recreated after the caller read it.
        Invalid: Validation failed. The error lists every invalid field.
    """
    new = in_namespace(table.resource, request.namespace, request.body)
    namespace = new.metadata.namespace
    check_name(new, request.name, namespace)
    if (
        not request.subresource
        and STRATEGIES[request.type].create_on_update
        and key_of(namespace, request.name) not in table.objects
    ):
        meta = new.metadata
        check_uid(table.resource, replace(meta, uid=""), meta.uid)
        fresh = replace(new, metadata=replace(meta, resource_version=""))
        return create(reg, table, replace(request, body=fresh))
    old = as_requested(request, find(table, namespace, request.name))
    return write(reg, table, request, old, new)


def check_name(new: Object, name: str, namespace: str) -> None:
    """Raise `BadRequest` if an update or patch changes the object's name or namespace."""
    meta = new.metadata
    if meta.name != name:
        text = f"the name of the object ({meta.name}) does not match the name on the URL ({name})"
        raise BadRequest(text)
    if namespace and meta.namespace not in ("", namespace):
        raise BadRequest(
            f"the namespace of the object ({meta.namespace}) does not match"
            f" the namespace on the request ({namespace})"
        )


def write(reg: Registry, table: Table, request: Request, old: Object, new: Object) -> Object:
    """Replace ``old`` with ``new``. Update, patch and scale requests all use this function.

    Both objects are in the API version of the request, which may not be the one that is stored.
    Removing the last finalizer from a terminating object without a grace period removes the object.
    The response is then the updated object with its previous resource version.
    """
    kind, was = request.type, old.metadata
    if new.metadata is not was:
        new = replace(new, metadata=updated_metadata(table.resource, request, was, new.metadata))
    new, causes = before_update(reg, request, old, new)
    if causes:
        raise invalid(kind, was.name, causes)
    key = key_of(was.namespace, was.name)
    before = table.objects[key] if request._convert else old
    if was.deletion_timestamp and should_delete_during_update(was, new):
        commit(reg.store, table, key, before, None)
        record(reg, request, was.name, before, None)
        return unconverted(request, new)
    after = to_storage(request, new)
    after = before if json_equal(after, before) else commit(reg.store, table, key, before, after)
    record(reg, request, was.name, before, after)
    if request._convert and request.subresource == "scale":  # its paths depend on the version
        return replace(new, metadata=after.metadata)
    return after


# %% book/kubernetes/05_api_server.ipynb#86ff1400
def before_update(
    reg: Registry, request: Request, old: Object, new: Object
) -> tuple[Object, Iterable[Cause]]:
    """Restore the fields that the request may not change, and return the object and any errors."""
    strategy = strategy_for(request, reg.clock)
    if isinstance(old, Namespace) and request.subresource == "finalize":
        return strategy.default(replace(new, status=old.status)), ()
    of_status = request.subresource in ("status", "approval")
    admit, check = chain(reg, "update", request.type, request.subresource if of_status else "")
    if not of_status or BY_TYPE[request.type].schema:  # a CRD also prunes and defaults the status
        new = strategy.default(new)
    if request.field_manager and not request.subresource:
        new = FieldManager(request, reg.clock.timestamp()).update(old, new)
    for change in admit:
        new = change(reg, request, new, old)
    if of_status:
        new = strategy.prepare_for_status_update(new, old)
        if request.field_manager and old.metadata.managed_fields:
            new = FieldManager(request, reg.clock.timestamp()).update(old, new)
        causes = strategy.validate_status_update(new, old)
    else:
        new = strategy.prepare_for_update(new, old)
        causes = strategy.validate_update(new, old)
    if not causes:
        for verify in check:
            verify(reg, request, new, old)
    return new, causes


def should_delete_during_update(was: ObjectMeta, new: Object) -> bool:
    """Whether a terminating object has no finalizers and no grace period left."""
    return not (
        new.metadata.finalizers
        or was.deletion_grace_period_seconds
        or (isinstance(new, Namespace) and new.spec.finalizers)
    )
