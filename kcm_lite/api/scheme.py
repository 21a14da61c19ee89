"""The scheme: a registry of kinds, with their names, subresources and validation rules.

Both built-in and custom kinds are added with `register`. A registered kind is available to clients,
informers, the YAML loader, table output and all API servers, including servers that already exist.

See: k8s.io/apimachinery ``pkg/runtime`` (Scheme) and ``pkg/api/meta`` (RESTMapper).
"""

from __future__ import annotations  # the field `type` hides the built-in from its own annotation

import re
import weakref
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Protocol

import msgspec

from kcm_lite.api import apps, autoscaling, batch, coordination, core, policy, services
from kcm_lite.api.errors import Cause
from kcm_lite.api.kinds.catalog import BUILT_IN, APIResource
from kcm_lite.api.meta import Object, OpenObject
from kcm_lite.api.objects.paths import has_field


class Rules[O: Object](msgspec.Struct, frozen=True, kw_only=True):
    """Hooks that customize how the API server handles a kind. Every field is optional.

    Attributes:
        default: Sets defaults for unset fields. Returns the same instance if nothing changes.
        check: Returns the validation errors for everything except the metadata.
        prepare_for_create: Clears fields that cannot be set on creation. By default, it clears the
            status, if that is a subresource.
        prepare_for_update: Restores fields that an update cannot change. By default, it restores
            the status, if that is a subresource.
        prepare_for_status_update: Restores fields that a status update cannot change. By default,
            it restores everything except the status.
        validate: Overrides all validation of a new object, including its metadata.
        validate_update: Overrides all validation of an update. Takes the new and stored objects.
        validate_status_update: Validates a status update. Defaults to `validate_update`.
        generation: Whether changes outside the metadata and status increment
            ``metadata.generation``. Ignored for built-in kinds that have no generation.
        grace_period: Takes an object and the requested grace period, and returns the effective
            period in seconds. None means that the kind has no graceful deletion.
        orphan_dependents: Whether a delete without a propagation policy orphans the dependents.
            None means that the kind is not garbage collected.
        unconditional_update: Whether an update can omit ``resourceVersion``.
        create_on_update: Whether updating a nonexistent object creates it.
    """

    default: Callable[[O], O] | None = None
    check: Callable[[O], list[Cause]] | None = None
    prepare_for_create: Callable[[O], O] | None = None
    prepare_for_update: Callable[[O, O], O] | None = None
    prepare_for_status_update: Callable[[O, O], O] | None = None
    validate: Callable[[O], list[Cause]] | None = None
    validate_update: Callable[[O, O], list[Cause]] | None = None
    validate_status_update: Callable[[O, O], list[Cause]] | None = None
    generation: bool = True
    grace_period: Callable[[O, int | None], int] | None = None
    orphan_dependents: bool | None = False
    unconditional_update: bool = True
    create_on_update: bool = False


@dataclass(frozen=True, slots=True)
class Strategy[O: Object]:
    """A kind's `Rules`, with the standard behavior filled in for every omitted hook."""

    default: Callable[[O], O]
    prepare_for_create: Callable[[O], O]
    prepare_for_update: Callable[[O, O], O]
    prepare_for_status_update: Callable[[O, O], O]
    validate: Callable[[O], list[Cause]]
    validate_update: Callable[[O, O], list[Cause]]
    validate_status_update: Callable[[O, O], list[Cause]]
    grace_period: Callable[[O, int | None], int] | None = None
    orphan_dependents: bool | None = False
    unconditional_update: bool = True
    create_on_update: bool = False


class Scaling(msgspec.Struct, frozen=True):
    """The JSON field paths that back a custom resource's ``scale`` subresource."""

    wanted: str
    actual: str
    selector: str = ""


class Resource(msgspec.Struct, frozen=True):
    """The API resource for a kind. See `register`, which creates it, for the fields."""

    type: type[Object]
    plural: str
    namespaced: bool = True
    has_status: bool = False  # spec and status are updated separately
    has_scale: bool = False
    fields: tuple[str, ...] = ()  # selectable fields, besides name and namespace
    short_names: tuple[str, ...] = ()
    columns: tuple[tuple[str, str], ...] = ()  # heading and path
    rules: Rules[Any] | str = Rules()
    # The name in traces and scenarios: the plural, qualified by the group if ambiguous.
    name: str = ""
    scaling: Scaling | None = None  # custom field paths for the scale subresource
    schema: Mapping[str, Any] = {}  # a custom resource's OpenAPI schema
    _served: tuple[APIResource, ...] | None = None  # the versions that a CRD serves
    _versions: Mapping[str, Resource] = {}  # the schema and rules of each, by API version
    _conversion_webhook: bool = False  # whether a webhook should convert between them
    _list_kind: str = ""  # from a CRD's names
    _storage_version: str = ""  # of a CRD; its class keeps the first one

    @property
    def kind(self) -> str:
        """The kind's name, such as ``ReplicaSet``."""
        return self.type.KIND

    @property
    def api_version(self) -> str:
        """Group and version, such as ``apps/v1``."""
        return self.type.API_VERSION

    @property
    def group(self) -> str:
        """The API group, empty for the core group."""
        return self.type.API_VERSION.rpartition("/")[0]

    @property
    def group_resource(self) -> str:
        """The resource name used in messages, such as ``pods`` or ``replicasets.apps``."""
        return f"{self.plural}.{self.group}" if self.group else self.plural


RESOURCES: list[Resource] = []
"""All registered kinds, in registration order. Use `register` to add to this list."""

BY_TYPE: dict[type[Object], Resource] = {}
"""Resources by class, including the unregistered kinds from `define`."""

BY_KIND: dict[tuple[str, str], Resource] = {}  # by apiVersion and kind

BY_NAME: dict[str, Resource] = {}
"""Resources by lowercase kind, plural and short name.

Each name is listed with and without its group, as in ``deployments.apps``. If two groups use the
same name, the unqualified name refers to the kind that was registered first.
"""

ON_LEAVING: list[Callable[[], object]] = []
"""Callbacks that clear per-kind caches when a kind is unregistered."""

_WAITING: list[weakref.ref[Signal]] = []

_API_VERSION = re.compile(r"([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?v[0-9]+((alpha|beta)[0-9]+)?")
_NAME = re.compile(r"[a-z]([-a-z0-9]{0,61}[a-z0-9])?")


def register[O: Object](
    type: type[O],
    plural: str,
    *,
    namespaced: bool = True,
    has_status: bool = False,
    has_scale: bool = False,
    short_names: Iterable[str] = (),
    fields: Iterable[str] = (),
    columns: Mapping[str, str] | None = None,
    rules: Rules[O] | str | None = None,
) -> Resource:
    """Register a kind, making it available throughout the process.

    Args:
        type: The object class. Its name is the kind, and ``API_VERSION`` gives the group.
        plural: The resource name in URLs, such as ``backups``.
        namespaced: Whether the kind is namespaced rather than cluster-scoped.
        has_status: Enable the ``status`` subresource, which becomes the only way to update status.
        has_scale: Enable the ``scale`` subresource for ``spec.replicas``.
        short_names: Abbreviations for the resource name.
        fields: Paths that field selectors can use, such as ``spec.nodeName``.
        columns: Table columns to show between NAME and AGE, as a map from heading to field path.
        rules: The defaulting, validation and preparation hooks, or a ``package.module:NAME``
            reference to import on first use.

    Raises:
        ValueError: The definition is invalid or conflicts with another kind. Nothing is registered.
    """
    for option, given in (("short_names", short_names), ("fields", fields)):
        if isinstance(given, str):
            raise ValueError(f'{option}: expected a list, not a string; use ["{given}"]')
    _check_type(type)
    resource = Resource(
        type,
        plural,
        namespaced,
        has_status,
        has_scale,
        tuple(fields),
        tuple(short_names),
        tuple((columns or {}).items()),
        Rules() if rules is None else rules,
        plural if plural not in BY_NAME else f"{plural}.{type.API_VERSION.rpartition('/')[0]}",
    )
    _check_names(resource)
    _check_parts(resource)
    RESOURCES.append(resource)
    BY_TYPE[type] = BY_KIND[resource.api_version, resource.kind] = resource
    _add_names(resource)
    for ref in _WAITING:
        if (signal := ref()) is not None:
            signal.set()
    return resource


def unregister(type: type[Object]) -> None:
    """Unregister a kind from all servers. Any class with its kind and API version is accepted.

    Raises:
        ValueError: The kind is not registered.
    """
    resource = BY_KIND.get((type.API_VERSION, type.KIND))
    if resource is None:
        raise ValueError(f"{type.KIND} of {type.API_VERSION} is not registered")
    RESOURCES.remove(resource)
    del BY_TYPE[resource.type], BY_KIND[resource.api_version, resource.kind]
    BY_NAME.clear()
    for other in RESOURCES:
        _add_names(other)
    for forget in ON_LEAVING:
        forget()


def define(
    kind: str,
    api_version: str,
    plural: str,
    *,
    namespaced: bool = True,
    has_status: bool = False,
    short_names: Iterable[str] = (),
    fields: Iterable[str] = (),
    rules: Rules[Any] | str | None = None,
) -> Resource:
    """Define a kind without registering it globally.

    Each call creates a new `OpenObject` subclass, so every cluster can have its own definitions.
    The arguments match those of `register`.
    """
    body = {"__module__": __name__, "API_VERSION": api_version}
    metaclass: Any = type(Object)
    cls = metaclass(kind, (OpenObject,), body, frozen=True, kw_only=True)
    group = api_version.rpartition("/")[0]
    resource = BY_TYPE[cls] = Resource(
        cls,
        plural,
        namespaced,
        has_status,
        fields=tuple(fields),
        short_names=tuple(short_names),
        rules=Rules() if rules is None else rules,
        name=plural if plural not in BY_NAME else f"{plural}.{group}",
    )
    return resource


class Signal(Protocol):
    """An object with a ``set`` method, such as an ``asyncio.Event``."""

    def set(self) -> None:
        """Wake any waiting tasks."""


def tell_of_new_kinds(signal: Signal) -> None:
    """Set ``signal`` whenever a kind is registered. Only a weak reference to it is kept."""
    _WAITING[:] = [*(ref for ref in _WAITING if ref() is not None), weakref.ref(signal)]


def resource_of(obj_or_type: Object | type[Object]) -> Resource:
    """Return the resource of an object or of its type.

    Raises:
        KeyError: The type is not an API kind.
    """
    kind = obj_or_type if isinstance(obj_or_type, type) else type(obj_or_type)
    return BY_TYPE[kind]


def _names_of(resource: Resource) -> tuple[str, ...]:
    return (resource.plural, resource.kind.lower(), *resource.short_names)


def _add_names(resource: Resource) -> None:
    for name in _names_of(resource):
        BY_NAME.setdefault(name, resource)
        if resource.group:
            BY_NAME[f"{name}.{resource.group}"] = resource


# --- registration checks ------------------------------------------------------------------------


def _check_type(kind: type[Object]) -> None:
    """Reject a class that does not define a valid kind."""
    if not (isinstance(kind, type) and issubclass(kind, Object)):
        raise ValueError(f"expected a subclass of kcm_lite.api.meta.Object, got {kind!r}")
    if not kind.KIND:
        raise ValueError(f"{kind.__name__} has no KIND: register a subclass of it")
    if not _API_VERSION.fullmatch(kind.API_VERSION):
        want = 'but must be a group and a version, such as "example.com/v1"'
        raise ValueError(f'{kind.KIND}: API_VERSION is "{kind.API_VERSION}", {want}')
    try:
        kind()
    except TypeError as error:
        raise ValueError(f"{kind.KIND}: every field needs a default: {error}") from None


def _check_names(resource: Resource) -> None:
    """Reject duplicate kinds, and names that are invalid or already used in the group."""
    kind, group = resource.kind, resource.group or "the core group"
    if (resource.api_version, kind) in BY_KIND:
        remedy = f"call unregister({kind}) first"
        raise ValueError(f"{kind} of {resource.api_version} is already registered; {remedy}")
    for name in (resource.plural, *resource.short_names):
        if not _NAME.fullmatch(name):
            raise ValueError(f'{kind}: "{name}" must be a lowercase DNS label, such as "backups"')
    for other in RESOURCES:
        taken = set(_names_of(other)) if other.group == resource.group else set()
        for name in _names_of(resource):
            if name in taken:
                raise ValueError(f'{kind}: "{name}" is already used in {group} by {other.kind}')


def _check_parts(resource: Resource) -> None:
    """Reject subresources and paths that refer to fields missing from the class."""
    empty = resource.type()
    fields_by_option: dict[str, Iterable[str]] = {
        "has_status": ["status"] if resource.has_status else [],
        "has_scale": ["spec.replicas", "status.replicas"] if resource.has_scale else [],
        "fields": resource.fields,
        "columns": [path for _, path in resource.columns],
    }
    for option, paths in fields_by_option.items():
        for path in paths:
            if not has_field(empty, path):
                raise ValueError(f"{resource.kind}: {option}: there is no field {path}")


# --- built-in kinds -----------------------------------------------------------------------------


def _register_built_in(kind: type[Object], module: str) -> None:
    """Register a class as the catalog describes it, with rules such as ``batch.CRON_JOB``."""
    entry = BUILT_IN[kind.API_VERSION, kind.KIND]
    constant = re.sub(r"\B(?=[A-Z])", "_", kind.KIND).upper()
    register(
        kind,
        entry.plural,
        namespaced=entry.namespaced,
        has_status="status" in entry.subresources,
        has_scale="scale" in entry.subresources,
        short_names=entry.short_names,
        fields=entry.selectable_fields,
        # By name, so that they are imported on first use.
        rules=f"kcm_lite.api.validation.builtin.{module}:{constant}",
    )


# Controllers that watch every kind start their informers in this order, so it affects traces.
for _kind, _module in (
    (core.Namespace, "core.namespaces"),
    (core.Node, "core.nodes"),
    (core.Pod, "core.pods"),
    (core.ReplicationController, "apps"),
    (core.ResourceQuota, "core.namespaces"),
    (core.LimitRange, "core.namespaces"),
    (core.PersistentVolumeClaim, "core.persistentvolumes"),
    (core.ConfigMap, "core.configuration"),
    (core.Event, "events"),
    (apps.Deployment, "apps"),
    (apps.ReplicaSet, "apps"),
    (apps.StatefulSet, "apps"),
    (apps.DaemonSet, "apps"),
    (apps.ControllerRevision, "apps"),
    (coordination.Lease, "coordination"),
    (batch.Job, "batch"),
    (batch.CronJob, "batch"),
    (autoscaling.HorizontalPodAutoscaler, "autoscaling"),
    (policy.PodDisruptionBudget, "policy"),
    (services.Service, "core.services"),
    (services.Endpoints, "core.services"),
    (services.EndpointSlice, "core.services"),
    (services.ServiceAccount, "core.configuration"),
):
    _register_built_in(_kind, _module)
