"""Default a CustomResourceDefinition (CRD), and build the kind that it defines.

See: k8s.io/apiextensions-apiserver.
"""

from collections.abc import Mapping
from typing import Any

from kcm_lite.api.codec.addresses import parse_request_uri
from kcm_lite.api.custom import cel
from kcm_lite.api.custom.patterns import unavailable_warning
from kcm_lite.api.custom.tree import has_rules, subschemas
from kcm_lite.api.custom.versions import version_priority
from kcm_lite.api.golang import quote
from kcm_lite.api.kinds.catalog import APIResource
from kcm_lite.api.meta import OpenObject, replace
from kcm_lite.api.scheme import BY_TYPE, Resource, Scaling, define

JSON = Mapping[str, Any]

CUSTOM_VERBS = ("delete", "deletecollection", "get", "list", "patch", "create", "update", "watch")
"""The verbs of a custom resource, in discovery order."""


SCALE_PATHS = {
    "specReplicasPath": (".spec",),
    "statusReplicasPath": (".status",),
    "labelSelectorPath": (".spec", ".status"),
}


APPROVAL = "api-approved.kubernetes.io"


def schema_of(version: JSON) -> JSON:
    """Return the OpenAPI schema of an item of ``spec.versions``."""
    return (version.get("schema") or {}).get("openAPIV3Schema") or {}


def skipped_checks(schema: JSON) -> list[str]:
    """Return warnings if a schema has patterns or rules that this installation cannot check."""
    if not schema:
        return []
    found = []
    warning = unavailable_warning()
    if warning and any(inner.get("pattern") for inner, _ in subschemas(schema)):
        found.append(warning)
    if not cel.is_installed() and has_rules(schema):
        found.append(cel.unavailable_warning())
    return found


def approval(group: str, annotations: Mapping[str, str]) -> tuple[str, str]:
    """Return the reason and message about a CRD's approval, which Kubernetes' own groups need."""
    if not f".{group}".endswith((".k8s.io", ".kubernetes.io")):
        return "", ""
    value, needed = annotations.get(APPROVAL), "protected groups must have approval annotation"
    link = "see https://github.com/kubernetes/enhancements/pull/1111"
    if not value:
        return "MissingAnnotation", f'{needed} "{APPROVAL}", {link}'
    if value.startswith("unapproved"):
        return "UnapprovedAnnotation", f"not approved: {quote(value)}"
    if (url := parse_request_uri(value)) and url.scheme and url.netloc:
        return "ApprovedAnnotation", f"approved in {value}"
    either = 'with either a URL or a reason starting with "unapproved"'
    return "InvalidAnnotation", f'{needed} "{APPROVAL}" {either}, {link}'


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
        status["storedVersions"] = storage_name(spec)
    extra = {**obj.extra, "spec": spec}
    same = extra == obj.extra and status == obj.status
    return obj if same else replace(obj, extra=extra, status=status)


def storage_name(spec: JSON) -> list[str]:
    """Return the name of the storage version, or nothing for a spec that has none."""
    return [v.get("name", "") for v in spec.get("versions") or () if v.get("storage")][:1]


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
        _storage_version=base.api_version,
        _list_kind=names.get("listKind") or "",
        _conversion_webhook=(spec.get("conversion") or {}).get("strategy") == "Webhook",
    )
    return resource


def _in_version(base: Resource, version: JSON, *, unconditional_update: bool) -> Resource:
    """Give a resource the schema, subresources and selectable fields of a version."""
    from kcm_lite.api.custom.rules import VersionRules  # most clusters have no custom resources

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
