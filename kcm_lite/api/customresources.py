"""Default and validate a CustomResourceDefinition (CRD), and build the kind that it defines.

See: k8s.io/apiextensions-apiserver.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from kcm_lite.api._catalog import APIResource
from kcm_lite.api.errors import Cause
from kcm_lite.api.meta import OpenObject, replace
from kcm_lite.api.schemas import HEAD, check, defaulted, pruned
from kcm_lite.api.scheme import BY_TYPE, Resource, Rules, Scaling, define
from kcm_lite.api.serial import to_wire
from kcm_lite.api.validation._crd import validate_crd_spec
from kcm_lite.api.validation.content import is_dns1123_subdomain
from kcm_lite.api.validation.field import invalid, required
from kcm_lite.api.validation.meta import validate_generic_meta

JSON = Mapping[str, Any]

CUSTOM_VERBS = ("delete", "deletecollection", "get", "list", "patch", "create", "update", "watch")
"""The verbs of a custom resource, in discovery order."""

_MAX_REPLICAS = 2**31 - 1


def default_definition(obj: OpenObject) -> OpenObject:
    """Set the defaults for a CRD's names, conversion strategy and stored versions."""
    spec = dict(obj.extra.get("spec") or {})
    names = dict(spec.get("names") or {})
    kind = str(names.get("kind", ""))
    names["singular"] = names.get("singular") or kind.lower()
    names["listKind"] = names.get("listKind") or (f"{kind}List" if kind else "")
    spec["names"] = names
    spec["conversion"] = spec.get("conversion") or {"strategy": "None"}
    status = dict(obj.status or {})
    if not status.get("storedVersions"):
        status["storedVersions"] = [
            v.get("name", "") for v in spec.get("versions") or () if v.get("storage")
        ]
    extra = {**obj.extra, "spec": spec}
    same = extra == obj.extra and status == obj.status
    return obj if same else replace(obj, extra=extra, status=status)


def check_definition(obj: OpenObject) -> list[Cause]:
    """Return a CRD's validation errors."""
    spec = obj.extra.get("spec") or {}
    names, versions, causes = spec.get("names") or {}, spec.get("versions") or [], []
    for name in ("group", "scope"):
        if not spec.get(name):
            causes.append(required(f"spec.{name}"))
    causes += validate_crd_spec(spec, "spec")
    wanted = f"{names.get('plural')}.{spec.get('group')}"
    if obj.metadata.name != wanted:
        text = 'must be spec.names.plural+"."+spec.group'
        causes.insert(0, invalid("metadata.name", obj.metadata.name, text))
    if sum(bool(version.get("storage")) for version in versions) != 1:
        text = "must have exactly one version marked as storage version"
        causes.append(invalid("spec.versions", versions, text))
    for i, version in enumerate(versions):
        if not (version.get("schema") or {}).get("openAPIV3Schema"):
            text = "schemas are required"
            causes.append(required(f"spec.versions[{i}].schema.openAPIV3Schema", text))
    return causes


def _begin(obj: OpenObject) -> OpenObject:
    return replace(obj, metadata=replace(obj.metadata, generation=1), status=None)


def rules_of(
    check: Callable[[OpenObject], list[Cause]], *, namespaced: bool, **more: Any
) -> Rules[OpenObject]:
    """Return rules that apply the metadata validation used for custom resources.

    That validation does not restrict finalizers to the standard names.
    """

    def validate(obj: OpenObject) -> list[Cause]:
        return validate_generic_meta(obj.metadata, namespaced, is_dns1123_subdomain) + check(obj)

    return Rules(validate=validate, validate_update=lambda new, old: check(new), **more)


DEFINITION = rules_of(
    check_definition, namespaced=False, default=default_definition, prepare_for_create=_begin
)


def stored_version(spec: JSON) -> JSON:
    """Return a CRD's storage version."""
    versions: list[JSON] = list(spec.get("versions") or ())
    return next((v for v in versions if v.get("storage")), versions[0])


def resource_of_definition(spec: JSON) -> Resource:
    """Build the resource for the storage version of a CRD spec."""
    version, names = stored_version(spec), spec["names"]
    parts = version.get("subresources") or {}
    scale = parts.get("scale")
    schema = (version.get("schema") or {}).get("openAPIV3Schema") or {}
    scaling = scale and Scaling(
        scale["specReplicasPath"].lstrip("."),
        scale["statusReplicasPath"].lstrip("."),
        scale.get("labelSelectorPath", "").lstrip("."),
    )
    resource = define(
        names["kind"],
        f"{spec['group']}/{version['name']}",
        names["plural"],
        namespaced=spec.get("scope") != "Cluster",
        has_status="status" in parts,
        short_names=names.get("shortNames") or (),
        fields=[f["jsonPath"].lstrip(".") for f in version.get("selectableFields") or ()],
        scale=scaling or None,
        rules=rules_of(
            _check(schema, scaling),
            namespaced=spec.get("scope") != "Cluster",
            default=_default(schema),
        ),
        schema=schema,
    )
    served = tuple(_api_resource(resource, names, v) for v in spec["versions"] if v.get("served"))
    resource = BY_TYPE[resource.type] = replace(resource, _served=served)
    return resource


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
        selectable_fields=resource.fields,
        storage_version="" if api_version == resource.api_version else resource.api_version,
        crd_version=version,
    )


def _wire(obj: OpenObject) -> dict[str, Any]:
    return {**obj.extra, **({} if obj.status is None else {"status": obj.status})}


def _default(schema: JSON) -> Any:
    def default(obj: OpenObject) -> OpenObject:
        was = _wire(obj)
        now = defaulted(pruned(was, schema), schema)
        now = {key: value for key, value in now.items() if key not in HEAD}
        if now == was:
            return obj
        status = now.pop("status", None)
        return replace(obj, extra=now, status=status)

    return default


def _check(schema: JSON, scaling: Scaling | None) -> Any:
    def check_object(obj: OpenObject) -> list[Cause]:
        head = {"apiVersion": obj.API_VERSION, "kind": obj.KIND, "metadata": to_wire(obj.metadata)}
        wire = {**_wire(obj), **head}
        causes = list(check(wire, schema))
        for path in (scaling.wanted, scaling.actual) if scaling else ():
            value: Any = wire
            for step in path.split("."):
                value = value.get(step) if isinstance(value, Mapping) else None
            if value is None:
                continue
            if type(value) not in (int, float) or value % 1 or value < 0:
                causes.append(invalid(f".{path}", value, "should be a non-negative integer"))
            elif value > _MAX_REPLICAS:
                detail = f"should be less than or equal to {_MAX_REPLICAS}"
                causes.append(invalid(f".{path}", value, detail))
        return causes

    return check_object
