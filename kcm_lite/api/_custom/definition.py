"""Default and validate a CustomResourceDefinition (CRD), and build the kind that it defines.

See: k8s.io/apiextensions-apiserver.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from kcm_lite.api._custom.crdvalidation import (
    SCALE_PATHS,
    schema_of,
    validate_approval,
    validate_crd_spec,
    validate_names,
    validate_stored_versions,
)
from kcm_lite.api._custom.formats import known_format
from kcm_lite.api._custom.rules import VersionRules
from kcm_lite.api._custom.tree import subschemas
from kcm_lite.api._custom.versions import version_priority
from kcm_lite.api._kinds.catalog import APIResource
from kcm_lite.api._kinds.notices import warn
from kcm_lite.api._kinds.strategy import raise_generation
from kcm_lite.api._objects.equality import json_equal
from kcm_lite.api.errors import Cause
from kcm_lite.api.golang import quote
from kcm_lite.api.meta import OpenObject, replace
from kcm_lite.api.scheme import BY_TYPE, Resource, Rules, Scaling, define
from kcm_lite.api.validation.content import is_dns1123_subdomain
from kcm_lite.api.validation.field import invalid
from kcm_lite.api.validation.meta import immutable, validate_generic_meta

JSON = Mapping[str, Any]

CUSTOM_VERBS = ("delete", "deletecollection", "get", "list", "patch", "create", "update", "watch")
"""The verbs of a custom resource, in discovery order."""


def default_definition(obj: OpenObject) -> OpenObject:
    """Set the defaults for a CRD's names, conversion strategy and stored versions."""
    spec = dict(obj.extra.get("spec") or {})
    names = dict(spec.get("names") or {})
    kind = str(names.get("kind", ""))
    names["singular"] = names.get("singular") or kind.lower()
    names["listKind"] = names.get("listKind") or (f"{kind}List" if kind else "")
    spec["names"] = names
    if spec.get("conversion") is None:
        spec["conversion"] = {"strategy": "None"}
    webhook = spec["conversion"].get("webhook") or {}
    config = webhook.get("clientConfig") or {}
    if "service" in config:
        config = {**config, "service": {"port": 443, **config["service"]}}
        spec["conversion"] = {**spec["conversion"], "webhook": {**webhook, "clientConfig": config}}
    status = dict(obj.status or {})
    if not status.get("storedVersions"):
        status["storedVersions"] = _storage_name(spec)
    extra = {**obj.extra, "spec": spec}
    same = extra == obj.extra and status == obj.status
    return obj if same else replace(obj, extra=extra, status=status)


def _storage_name(spec: JSON) -> list[str]:
    """Return the name of the storage version, or nothing for a spec that has none."""
    return [v.get("name", "") for v in spec.get("versions") or () if v.get("storage")][:1]


def check_definition(obj: OpenObject) -> list[Cause]:
    """Return a CRD's validation errors."""
    spec, causes = obj.extra.get("spec") or {}, []
    if obj.metadata.name != f"{(spec.get('names') or {}).get('plural')}.{spec.get('group')}":
        text = 'must be spec.names.plural+"."+spec.group'
        causes.append(invalid("metadata.name", obj.metadata.name, text))
    causes += validate_crd_spec(spec, "spec", internal_paths=True) + _check_state(obj)
    if not causes:
        _warn_about_formats(spec, {})
    return causes


def _warn_about_formats(spec: JSON, old: JSON) -> None:
    """Warn about the new formats that the API server ignores."""
    known = _unrecognized_formats(old)
    for name in _unrecognized_formats(spec):
        if name not in known:
            warn(f"unrecognized format {quote(name)}")


def _unrecognized_formats(spec: JSON) -> list[str]:
    return [
        schema["format"]
        for version in spec.get("versions") or ()
        for schema, _ in subschemas(schema_of(version))
        if schema.get("format") and not known_format(schema)
    ]


def _check_state(obj: OpenObject) -> list[Cause]:
    """Check that a CRD's stored versions and annotations agree with its spec."""
    spec, status = obj.extra.get("spec") or {}, obj.status or {}
    return [
        *validate_stored_versions(status.get("storedVersions") or (), spec.get("versions") or ()),
        *validate_approval(spec.get("group") or "", obj.metadata.annotations),
    ]


def _validate_update(new: OpenObject, old: OpenObject) -> list[Cause]:
    spec, was = new.extra["spec"], old.extra["spec"]
    if json_equal(spec, was):  # validating a large schema takes long
        return _check_state(new)
    causes = validate_crd_spec(spec, "spec", internal_paths=True)
    # Upstream lets the scope and kind change until the CRD is established, and here a kind is
    # served from the start.
    causes += immutable(spec.get("scope", ""), was["scope"], "spec.scope")
    causes += immutable(spec["names"].get("kind", ""), was["names"]["kind"], "spec.names.kind")
    causes += immutable(spec.get("group", ""), was["group"], "spec.group")
    plural = spec["names"].get("plural", "")
    causes += immutable(plural, was["names"]["plural"], "spec.names.plural")
    if not causes:
        _warn_about_formats(spec, was)
    return causes + _check_state(new)


def _validate_status_update(new: OpenObject, old: OpenObject) -> list[Cause]:
    names = (new.status or {}).get("acceptedNames") or {}
    return list(validate_names(names, "status.acceptedNames"))


def _prepare_for_create(obj: OpenObject) -> OpenObject:
    fresh = replace(obj, metadata=replace(obj.metadata, generation=1), status=None)
    return default_definition(fresh)


def _prepare_for_update(new: OpenObject, old: OpenObject) -> OpenObject:
    """Preserve the status, but add a new storage version to ``storedVersions``."""
    status = old.status or {}
    storage = _storage_name(new.extra["spec"])
    stored = list(dict.fromkeys([*(status.get("storedVersions") or ()), *storage]))
    new = replace(new, status={**status, "storedVersions": stored})
    return raise_generation(new, old, ("extra",))


def rules_of(
    check: Callable[[OpenObject], list[Cause]], *, namespaced: bool, **more: Any
) -> Rules[OpenObject]:
    """Return rules that apply the metadata validation used for custom resources.

    That validation does not restrict finalizers to the standard names.
    """

    def validate(obj: OpenObject) -> list[Cause]:
        return validate_generic_meta(obj.metadata, namespaced, is_dns1123_subdomain) + check(obj)

    return Rules(validate=validate, validate_update=lambda new, old: check(new), **more)


DEFINITION = replace(
    rules_of(check_definition, namespaced=False, default=default_definition),
    prepare_for_create=_prepare_for_create,
    prepare_for_update=_prepare_for_update,
    validate_update=_validate_update,
    validate_status_update=_validate_status_update,
    unconditional_update=False,
)


def stored_version(spec: JSON) -> JSON:
    """Return a CRD's storage version."""
    versions: list[JSON] = list(spec.get("versions") or ())
    return next((v for v in versions if v.get("storage")), versions[0])


def resource_of_definition(spec: JSON) -> Resource:
    """Build the resource for the storage version of a CRD spec."""
    storage, names, group = stored_version(spec), spec["names"], spec["group"]
    served = sorted(
        (version for version in spec["versions"] if version.get("served")),
        key=lambda version: version_priority(version["name"]),
    )
    base = define(
        names["kind"],
        f"{group}/{storage['name']}",
        names["plural"],
        namespaced=spec.get("scope") != "Cluster",
        short_names=names.get("shortNames") or (),
    )
    versions = {
        f"{group}/{version['name']}": _in_version(base, version, unconditional_update=False)
        for version in spec["versions"]
    }
    resource = BY_TYPE[base.type] = replace(
        _in_version(base, storage, unconditional_update=True),
        _served=tuple(_api_resource(base, names, version) for version in served),
        _versions=versions,
        _list_kind=names.get("listKind") or "",
        _conversion_webhook=(spec.get("conversion") or {}).get("strategy") == "Webhook",
    )
    return resource


def _in_version(base: Resource, version: JSON, *, unconditional_update: bool) -> Resource:
    """Give a resource the schema, subresources and selectable fields of a version."""
    parts = version.get("subresources") or {}
    scaling = None
    if scale := parts.get("scale"):
        scaling = Scaling(*((scale.get(key) or "").lstrip(".") for key in SCALE_PATHS))
    api_version = f"{base.group}/{version['name']}"
    hooks = VersionRules(api_version, schema_of(version), base.namespaced, scaling)
    return replace(
        base,
        has_status="status" in parts,
        has_scale=scaling is not None,
        scaling=scaling,
        fields=_selectable_fields(version),
        rules=hooks.rules(unconditional_update=unconditional_update),
        schema=schema_of(version),
    )


def _selectable_fields(version: JSON) -> tuple[str, ...]:
    return tuple(field["jsonPath"].lstrip(".") for field in version.get("selectableFields") or ())


def _api_resource(resource: Resource, names: JSON, version: JSON) -> APIResource:
    api_version = f"{resource.group}/{version['name']}"
    subresources = version.get("subresources") or {}
    return APIResource(
        api_version,
        resource.plural,
        resource.kind,
        resource.namespaced,
        resource.short_names,
        categories=tuple(names.get("categories") or ()),
        subresources=tuple(name for name in ("status", "scale") if name in subresources),
        verbs=CUSTOM_VERBS,
        singular=names.get("singular", ""),
        selectable_fields=_selectable_fields(version),
        storage_version="" if api_version == resource.api_version else resource.api_version,
        crd_version=version,
    )
