"""Released names for kinds and fields, derived from the catalog and the field table."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from typing import TYPE_CHECKING, Any, NamedTuple

import msgspec

from kcm_lite.api._codec.fieldtable import ReleaseRange, field_types
from kcm_lite.api._codec.serial import PARTIAL_TYPES
from kcm_lite.api._kinds.catalog import BUILT_IN, REMOVED_IN, APIResource
from kcm_lite.api._kinds.conversion import from_storage_version, to_storage_version
from kcm_lite.api._kinds.strategy import complete_strategy
from kcm_lite.api._objects.quota import LEGACY_COUNTS
from kcm_lite.api._objects.rawfields import typed_fields
from kcm_lite.api._rules.untyped import name_rule, validate_rest, validate_values
from kcm_lite.api.errors import Cause
from kcm_lite.api.meta import Object, OpenObject, replace
from kcm_lite.api.scheme import RESOURCES, Resource, Rules, Strategy, resource_of
from kcm_lite.api.validation.content import is_dns1123_subdomain
from kcm_lite.api.validation.meta import validate_generic_meta

if TYPE_CHECKING:
    from kcm_lite.apiserver.extensions import Extensions

SERVED = {version: tuple(sorted(k for v, k in BUILT_IN if v == version)) for version, _ in BUILT_IN}
REMOVED: dict[str, dict[str, tuple[str, ...]]] = {}
for (_version, _kind), _release in REMOVED_IN.items():
    _removals = REMOVED.setdefault(_version, {})
    _removals[_release] = (*_removals.get(_release, ()), _kind)

MANIFEST_KINDS = {version: SERVED[version] for version in ("v1", "apps/v1", "batch/v1")}
MANIFEST_GROUPS = ("", "apps", "batch", "extensions")
CORE = SERVED["v1"]
RBAC = SERVED["rbac.authorization.k8s.io/v1"]
REVIEWS = SERVED["authorization.k8s.io/v1"]
FLOWS = SERVED["flowcontrol.apiserver.k8s.io/v1"]
DEVICES = SERVED["resource.k8s.io/v1"]
WEBHOOKS = REMOVED["admissionregistration.k8s.io/v1beta1"]["1.22"]
STORAGE = REMOVED["storage.k8s.io/v1beta1"]["1.22"]
POLICIES = ("ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding")
COUNTED = frozenset(entry.kind for entry in BUILT_IN.values() if entry.generation)
RETURNED = frozenset(entry.kind for entry in BUILT_IN.values() if entry.returns_deleted)
KEPT_IN = {entry[:2]: entry.storage_version for entry in BUILT_IN.values() if entry.storage_version}


def catalog() -> Mapping[tuple[str, str], APIResource]:
    """Return the built-in resources by API version and plural."""
    return {entry[:2]: entry for entry in BUILT_IN.values()}


class Custom(NamedTuple):
    """A version of a custom resource."""

    entry: APIResource
    resource: Resource
    version: Mapping[str, Any]


class ServedKinds:
    """The kinds that an API server serves."""

    def __init__(self, extensions: Extensions) -> None:
        self.extensions = extensions

    def groups(self) -> dict[str, list[str]]:
        """Return the versions of each group."""
        return self.extensions.server.kinds.groups()

    def entries(self) -> list[APIResource]:
        """Return the discovery entries of all resources."""
        return self.extensions.server.kinds.entries()

    def at(self, api_version: str, plural: str) -> Resource | None:
        """Return the resource for an API version and plural name, or None."""
        return self.extensions.server.kinds.at(api_version, plural)

    def custom(self) -> list[Custom]:
        """Return the custom resources in all versions that are served."""
        kinds = self.extensions.server.kinds
        return [Custom(e, r, e.crd_version or {}) for r in kinds.own for e in r._served or ()]

    def custom_at(self, api_version: str, plural: str) -> Custom | None:
        """Return the custom resource for an API version and plural name, or None."""
        return next((c for c in self.custom() if c.entry[:2] == (api_version, plural)), None)


def to_kept(place: Any, raw: Any) -> Any:
    """Convert a request body to the storage version."""
    return to_storage_version(place.resource, place.api_version, raw)


def as_asked(place: Any, found: dict[str, Any]) -> dict[str, Any]:
    """Convert a serialized object to the requested API version."""
    return from_storage_version(place.resource, place.api_version, found)


class Field(NamedTuple):
    """A field's name, type and supported releases, and whether it is required."""

    name: str
    type: str
    life: ReleaseRange
    needed: bool


def names_of(name: str) -> frozenset[str]:
    """Return the names of a type's fields in the latest release."""
    return frozenset(field_types(name))


CARRIED: dict[type[msgspec.Struct], frozenset[str]] = {
    struct: names_of(name) - {field.encode_name for field in typed_fields(struct)}
    for struct, name in PARTIAL_TYPES.items()
}
"""The fields that each type does not model."""


def strategy(kind: type[Object], *, generation: bool = False, **hooks: Any) -> Strategy[Any]:
    """Build a kind's strategy from the hooks of `Rules`."""
    return complete_strategy(Rules(**hooks), resource_of(kind), generation)


def countable() -> set[str]:
    """Return the resource names that limit the object counts of Secrets and registered kinds."""
    counts = {f"count/{r.group_resource}" for r in RESOURCES if r.namespaced}
    return {"pods", "count/secrets", *LEGACY_COUNTS} | counts


def rules_of(
    check: Callable[[OpenObject], list[Cause]], *, namespaced: bool, **more: Any
) -> Rules[OpenObject]:
    """Return rules that apply the metadata validation used for custom resources.

    That validation does not restrict finalizers to the standard names.
    """

    def validate(obj: OpenObject) -> list[Cause]:
        return validate_generic_meta(obj.metadata, namespaced, is_dns1123_subdomain) + check(obj)

    return Rules(validate=validate, validate_update=lambda new, old: check(new), **more)


def _validate_spec(key: tuple[str, str], spec: Mapping[str, Any], path: str) -> list[Cause]:
    causes = validate_values({"apiVersion": key[0], "kind": key[1], "metadata": {}, "spec": spec})
    return [replace(cause, field=path + cause.field.removeprefix("spec")) for cause in causes]


NAMES = {key: rule for key in BUILT_IN if (rule := name_rule(*key)) is not is_dns1123_subdomain}
RULES = {key: partial(_validate_spec, key) for key in BUILT_IN}
WHOLE = dict.fromkeys(BUILT_IN, validate_rest)
