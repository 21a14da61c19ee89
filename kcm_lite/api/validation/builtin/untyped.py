"""Look up and apply the rules for objects that are validated in wire format.

The field table checks types, required fields and enum values. The ``KINDS`` of each API group add
the rules that the table cannot express.
"""

from collections.abc import Mapping
from functools import cache
from importlib import import_module

from kcm_lite.api.codec.fieldcheck import Reading, check_fields
from kcm_lite.api.codec.fieldtable import kinds, normalize, type_of
from kcm_lite.api.codec.scalars import DecodeError
from kcm_lite.api.codec.serial import convert, encode, to_wire
from kcm_lite.api.errors import Cause
from kcm_lite.api.kinds.catalog import APIResource
from kcm_lite.api.kinds.defaults import default_untyped, with_pending_phase
from kcm_lite.api.meta import ObjectMeta, OpenObject, replace
from kcm_lite.api.scheme import Rules
from kcm_lite.api.validation.builtin.notation import Checks, Raw, check
from kcm_lite.api.validation.content import is_dns1123_subdomain
from kcm_lite.api.validation.field import Causes
from kcm_lite.api.validation.meta import NameRule, updated, validate_generic_meta, validate_meta

_GROUPS = (
    "admissionregistration",
    "apiextensions",
    "apiregistration",
    "certificates",
    "flowcontrol",
    "networking",
    "node",
    "rbac",
    "resource",
    "scheduling",
    "storage",
)
_CORE_MODULES = {
    "Endpoints": "core.services",
    "EndpointSlice": "core.services",
    "PersistentVolume": "core.persistentvolumes",
    "Secret": "core.configuration",
    "Service": "core.services",
}
_NEED_RESOURCE_VERSION = (
    *("APIService", "ClusterTrustBundle", "CSIDriver", "CSINode", "CSIStorageCapacity"),
    *("PodCertificateRequest", "RuntimeClass", "StorageVersionMigration", "VolumeAttachment"),
)
"""The kinds whose updates must have a ``resourceVersion``, besides the admission configurations."""


@cache
def checks_for(api_version: str, kind: str) -> Checks:
    """Return the checks for a built-in kind, and import its API group if necessary."""
    group = api_version.partition(".")[0]
    if not (module := group if group in _GROUPS else _CORE_MODULES.get(kind)):
        return Checks()
    table: Mapping[str, Checks] = import_module(f"{__spec__.parent}.{module}").KINDS
    return table.get(kind, Checks())


def untyped_rules(entry: APIResource) -> Rules[OpenObject]:
    """Return the API server's rules for a built-in kind that has no class."""
    key = entry.api_version, entry.kind

    def check_content(obj: OpenObject) -> Causes:
        raw = encode(obj)
        errors = check_fields(raw, Reading(complete=True))
        causes = [Cause(reason=e.cause, message=e.problem, field=e.path) for e in errors]
        return causes or validate_values(raw)

    def validate(obj: OpenObject) -> Causes:
        causes = validate_meta(obj.metadata, namespaced=entry.namespaced, rule=name_rule(*key))
        return causes + check_content(obj)

    return Rules(
        default=default_untyped,
        prepare_for_create=with_pending_phase if entry.kind == "PersistentVolume" else None,
        validate=validate,
        validate_update=updated(check_content, lambda new, old: checks_for(*key).update(new, old)),
        unconditional_update=entry.kind not in _NEED_RESOURCE_VERSION
        and entry.group != "admissionregistration.k8s.io",
        create_on_update=entry.group in ("node.k8s.io", "rbac.authorization.k8s.io"),
    )


def validate_stored(raw: Raw) -> Causes:
    """Validate a manifest that has already passed the field type checks.

    Raises:
        DecodeError: A field has the wrong type.
    """
    try:
        # Ignore the namespace, which a manifest can omit.
        meta = replace(convert(raw.get("metadata"), ObjectMeta), namespace="")
    except DecodeError as error:
        raise error.inside("metadata") from None
    if meta.generate_name and not meta.name:  # the server generates the name before validating
        meta = replace(meta, name=f"{meta.generate_name}x")
    kind = (raw["apiVersion"], raw["kind"])
    if kind not in kinds():  # a custom resource: its finalizers may have any name
        return validate_generic_meta(meta, False, is_dns1123_subdomain)
    return validate_meta(meta, namespaced=False, rule=name_rule(*kind)) + validate_rest(raw, meta)


def name_rule(api_version: str, kind: str) -> NameRule:
    """Return the name validator for a kind."""
    return checks_for(api_version, kind).name


def validate_rest(raw: Raw, meta: ObjectMeta) -> Causes:
    """Check an object apart from its metadata, which some rules read from ``meta``."""
    return validate_values({**raw, "metadata": to_wire(meta)})


def validate_values(raw: Raw) -> Causes:
    """Apply the rule for a built-in kind to an object whose fields have the right types."""
    kind = raw["apiVersion"], raw["kind"]
    rule = checks_for(*kind).rule
    return check(rule, normalize(raw, type_of(*kind))) if rule else []
