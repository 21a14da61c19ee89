"""Metadata that every API object carries, and the base classes of all objects.

Objects are immutable, so the store, informer caches and event handlers can share one instance. Use
`replace` to create a modified copy. See: k8s.io/apimachinery ``pkg/apis/meta/v1``.
"""

from collections.abc import Mapping
from datetime import datetime
from typing import Annotated, Any, ClassVar

import msgspec
from msgspec.structs import replace as replace  # for all who change objects

Time = datetime
"""A UTC time with one-second precision, like a serialized ``metav1.Time``."""

MICROSECONDS, QUANTITY = "micro", "quantity"  # type markers for the decoder and encoder

MicroTime = Annotated[datetime, MICROSECONDS]
"""A UTC time with microsecond precision."""

Int32 = Annotated[int, msgspec.Meta(ge=-(2**31), le=2**31 - 1)]
"""A Go ``int32``. The decoder rejects values that are out of range."""

Strings = Mapping[str, str]

QuantityText = Annotated[str | int | float, QUANTITY]
"""A resource quantity. The decoder converts it to a canonical string."""


class Struct(
    msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True, rename="camel", gc=False
):
    """An immutable part of an API object, serialized in camelCase with default values omitted.

    ``KEPT`` lists the fields that are serialized even when zero. ``unknown_fields`` stores, as
    JSON, any fields from the server that the class does not declare, so that updates preserve them.
    """

    KEPT: ClassVar[tuple[str, ...]] = ()

    unknown_fields: str = ""


class OpenStruct(
    msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True, rename="camel", gc=False
):
    """A partially modelled struct that preserves its other fields as raw data.

    ``extra`` holds the fields that the class does not declare, so that they survive a round trip
    and are included when templates are compared.
    """

    extra: Mapping[str, Any] = {}


class OwnerReference(Struct, frozen=True, kw_only=True, cache_hash=True):
    """A reference to an object's owner, used by controllers and the garbage collector."""

    KEPT: ClassVar[tuple[str, ...]] = ("api_version", "kind", "name", "uid")

    api_version: str = ""
    kind: str = ""
    name: str = ""
    uid: str = ""
    controller: bool | None = None
    block_owner_deletion: bool | None = None


class ObjectMeta(Struct, frozen=True, kw_only=True):
    """Standard object metadata: name, UID, ``resourceVersion``, labels, owners and finalizers."""

    name: str = ""
    generate_name: str = ""
    namespace: str = ""
    uid: str = ""
    resource_version: str = ""
    generation: int = 0
    creation_timestamp: Time | None = None
    deletion_timestamp: Time | None = None
    deletion_grace_period_seconds: int | None = None
    labels: Strings = {}
    annotations: Strings = {}
    owner_references: tuple[OwnerReference, ...] = ()
    finalizers: tuple[str, ...] = ()
    managed_fields: tuple[Any, ...] = ()
    self_link: str = ""


class Object(
    msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True, rename="camel", gc=False
):
    """The base class of API objects.

    A subclass is named after its kind and sets ``API_VERSION``.
    """

    KIND: ClassVar[str] = ""
    API_VERSION: ClassVar[str] = ""

    metadata: ObjectMeta = ObjectMeta()
    unknown_fields: str = ""  # as in a `Struct`

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        cls.KIND = cls.__name__


class OpenObject(Object, frozen=True, kw_only=True):
    """An API object with typed metadata, whose other fields are preserved as raw data.

    ``extra`` holds every field except ``metadata`` and ``status``.
    """

    status: Any = None
    extra: Mapping[str, Any] = {}


class LabelSelectorRequirement(Struct, frozen=True, kw_only=True):
    """A selector expression: a key, an operator (In, NotIn, Exists, DoesNotExist) and values."""

    KEPT: ClassVar[tuple[str, ...]] = ("key", "operator")

    key: str = ""
    operator: str = ""
    values: tuple[str, ...] = ()


class LabelSelector(Struct, frozen=True, kw_only=True):
    """Label requirements that must all be met.

    An empty selector matches everything, whereas None matches nothing.
    """

    match_labels: Strings = {}
    match_expressions: tuple[LabelSelectorRequirement, ...] = ()


class Condition(Struct, frozen=True, kw_only=True, cache_hash=True):
    """A status condition, in the format that most kinds use."""

    KEPT: ClassVar[tuple[str, ...]] = ("type", "status")

    type: str = ""
    status: str = ""
    observed_generation: int | None = None
    last_probe_time: Time | None = None
    last_update_time: Time | None = None
    last_heartbeat_time: Time | None = None
    last_transition_time: Time | None = None
    reason: str = ""
    message: str = ""


class Preconditions(Struct, frozen=True, kw_only=True):
    """The UID and ``resourceVersion`` that an object must have for a delete to succeed."""

    uid: str | None = None
    resource_version: str | None = None


class DeleteOptions(Struct, frozen=True, kw_only=True):
    """The grace period, propagation policy and preconditions of a delete request."""

    grace_period_seconds: int | None = None
    propagation_policy: str | None = None  # Background, Foreground or Orphan
    preconditions: Preconditions | None = None


def controller_of(obj: Object) -> OwnerReference | None:
    """Return the object's controlling owner reference, or None (``GetControllerOf``)."""
    for ref in obj.metadata.owner_references:
        if ref.controller:
            return ref
    return None


def object_key(obj: Object) -> str:
    """Return ``namespace/name``, or the bare name of a cluster-scoped object."""
    meta = obj.metadata
    return f"{meta.namespace}/{meta.name}" if meta.namespace else meta.name


def split_key(key: str) -> tuple[str, str]:
    """Split a key into (namespace, name), like ``SplitMetaNamespaceKey``.

    Raises:
        ValueError: The key has more than one slash.
    """
    parts = key.split("/")
    if len(parts) == 1:
        return "", parts[0]
    if len(parts) == 2:
        return parts[0], parts[1]
    raise ValueError(f'unexpected key format: "{key}"')
