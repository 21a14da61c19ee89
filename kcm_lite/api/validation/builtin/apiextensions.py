"""CustomResourceDefinitions (CRDs). `kcm_lite.api.custom` checks the contents of their schemas.

See: k8s.io/apiextensions-apiserver ``pkg/apis/apiextensions/validation``.
"""

from collections.abc import Sequence

from kcm_lite.api.custom.definition import (
    APPROVAL,
    SCALE_PATHS,
    approval,
    default_definition,
    schema_of,
    storage_name,
)
from kcm_lite.api.custom.formats import known_format
from kcm_lite.api.custom.schemavalidation import validate_schema
from kcm_lite.api.custom.tree import resolve, subschemas
from kcm_lite.api.golang import quote
from kcm_lite.api.kinds.notices import warn
from kcm_lite.api.kinds.strategy import raise_generation
from kcm_lite.api.meta import OpenObject, replace
from kcm_lite.api.objects.equality import json_equal
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.scheme import Rules
from kcm_lite.api.validation.builtin.admissionregistration import validate_client_config
from kcm_lite.api.validation.builtin.formats import (
    indexed,
    validate_kind,
    validate_label,
    validate_max_items,
)
from kcm_lite.api.validation.builtin.notation import Checks, Errors, Raw, Rule, check, in_spec, when
from kcm_lite.api.validation.content import is_dns1123_subdomain
from kcm_lite.api.validation.field import Causes, duplicate, forbidden, invalid, one_of, required
from kcm_lite.api.validation.meta import immutable, validate_generic_meta

COLUMN_TYPES = ("boolean", "date", "integer", "number", "string")
COLUMN_FORMATS = ("byte", "date", "date-time", "double", "float", "int32", "int64", "password")
MAX_SELECTABLE_FIELDS = 8


def validate_crd_spec(spec: Raw, path: str, *, internal_paths: bool = False) -> Causes:
    """Validate the spec of a CRD.

    Args:
        internal_paths: Use the paths of the API server's internal type, not those of a manifest.
            It has defaults, and keeps what all versions share in fields such as
            ``spec.validation``.
    """
    versions, names = spec.get("versions") or (), spec.get("names") or {}
    causes = list(_validate_group(spec.get("group") or "", f"{path}.group"))
    causes += one_of(spec.get("scope") or "", ("Cluster", "Namespaced"), f"{path}.scope")
    shared: Causes = []
    for i, version in enumerate(versions):
        where = f"{path}.versions[{i}]"
        if value_at(version, "schema.openAPIV3Schema") is None:
            causes.append(required(f"{where}.schema.openAPIV3Schema"))
        causes += validate_label(version.get("name") or "", f"{where}.name")
        causes += _validate_deprecation(version, f"{where}.deprecationWarning")
        for part, validate in _PARTS.items():
            if not internal_paths or _differs(versions, part):
                causes += validate(version, f"{where}.{part}")
            elif i == 0:
                shared += validate(version, f"{path}.{'validation' if part == 'schema' else part}")
    causes += _validate_versions(versions, f"{path}.versions")
    if internal_paths and versions:
        causes += validate_label(versions[0].get("name") or "", f"{path}.version")
    needed = ("plural", "singular", "kind", "listKind") if internal_paths else ("plural", "kind")
    causes += [required(f"{path}.names.{key}") for key in needed if not names.get(key)]
    causes += check(_NAMES, names, f"{path}.names")
    causes += shared
    if (conversion := spec.get("conversion")) is not None:
        causes += _validate_conversion(conversion, path)
    if spec.get("preserveUnknownFields"):
        remedy = "set x-kubernetes-preserve-unknown-fields to true in spec.versions[*].schema"
        detail = f"cannot set to true, {remedy} instead"
        causes.append(invalid(f"{path}.preserveUnknownFields", True, detail))
    return causes


def _differs(versions: Sequence[Raw], part: str) -> bool:
    return any(version.get(part) != versions[0].get(part) for version in versions)


def _validate_group(group: str, path: str) -> Errors:
    if not group:
        yield required(path)
    elif errs := is_dns1123_subdomain(group):
        yield invalid(path, group, ",".join(errs))
    elif "." not in group:
        yield invalid(path, group, "should be a domain with at least one dot")


def _validate_list_kind(names: Raw, path: str) -> Errors:
    if names.get("kind") and names["kind"] == names.get("listKind"):
        yield invalid(f"{path}.listKind", names["kind"], "kind and listKind may not be the same")


_NAMES: Rule = (
    dict.fromkeys(("plural", "singular"), when(bool, validate_label)),
    dict.fromkeys(("kind", "listKind"), when(bool, validate_kind)),
    {"shortNames": [validate_label]},
    _validate_list_kind,
    {"categories": [validate_label]},
)


def _validate_versions(versions: Sequence[Raw], path: str) -> Errors:
    names = [version.get("name", "") for version in versions]
    if len(set(names)) < len(names):
        yield invalid(path, names, "must contain unique version names")
    if sum(bool(version.get("storage")) for version in versions) != 1:
        yield invalid(path, names, "must have exactly one version marked as storage version")
    # Upstream keeps what all versions share apart, and needs these two in the same place.
    apart = _differs(versions, "selectableFields") and not _differs(versions, "schema")
    for i, version in enumerate(versions):
        if apart and version.get("selectableFields"):
            detail = "may only be set when `version.schema.openAPIV3Schema` is not included"
            yield invalid(f"{path}[{i}].selectableFields", "", detail)


def _validate_deprecation(version: Raw, path: str) -> Errors:
    if (text := version.get("deprecationWarning")) is None:
        return
    if not version.get("deprecated"):
        yield invalid(path, text, "can only be set for deprecated versions")
    elif not text:
        yield invalid(path, text, "must not be an empty string")
    elif len(text.encode(errors="replace")) > 256:
        yield invalid(path, text, "must be <= 256 characters long")
    elif not text.isprintable():
        index = next(i for i, char in enumerate(text) if not char.isprintable())
        found = f"non-printable character found at index {index}"
        yield invalid(path, text, f"must only contain printable UTF-8 characters; {found}")


def _validate_schema(version: Raw, path: str) -> Errors:
    if (schema := value_at(version, "schema.openAPIV3Schema")) is not None:
        has_status = "status" in (version.get("subresources") or {})
        yield from validate_schema(schema, f"{path}.openAPIV3Schema", has_status=has_status)


def _validate_subresources(version: Raw, path: str) -> Errors:
    if (scale := (version.get("subresources") or {}).get("scale")) is None:
        return
    for name, roots in SCALE_PATHS.items():
        value, where = scale.get(name), f"{path}.scale.{name}"
        if not value and name == "labelSelectorPath":
            continue
        if causes := _validate_path(value, where):
            yield from causes
        elif not any(value.startswith(f"{root}.") for root in roots):
            under = f"either {' or '.join(roots)}" if roots[1:] else roots[0]
            yield invalid(where, value, f"should be a json path under {under}")


def _validate_columns(version: Raw, path: str) -> Errors:
    for column, at in indexed(version.get("additionalPrinterColumns"), path):
        if not column.get("name"):
            yield required(f"{at}.name")
        for key, allowed in ("type", COLUMN_TYPES), ("format", COLUMN_FORMATS):
            detail = f"must be one of {','.join(allowed)}"
            if column.get(key) and column[key] not in allowed:
                yield invalid(f"{at}.{key}", column[key], detail)
            elif key == "type" and not column.get(key):
                yield required(f"{at}.type", detail)
        yield from _validate_path(column.get("jsonPath"), f"{at}.JSONPath")


def _validate_path(value: str | None, path: str) -> Causes:
    if not value:
        return [required(path)]
    detail = "must be a simple json path starting with ."
    return [] if value.startswith(".") else [invalid(path, value, detail)]


def _validate_selectable_fields(version: Raw, path: str) -> Errors:
    names = set()
    for field, at in indexed(version.get("selectableFields"), path):
        value, where = field.get("jsonPath"), f"{at}.jsonPath"
        if not value:
            yield required(where)
            continue
        try:
            if "[" in value:
                raise ValueError("array notation is not allowed")
            name, schema = resolve(value, schema_of(version))
        except ValueError as error:
            yield invalid(where, value, f"is an invalid path: {error}")
            continue
        if name.partition(".")[0] == "metadata":
            yield invalid(where, value, "must not point to fields in metadata")
        if schema.get("type") not in ("string", "boolean", "integer"):
            detail = (
                "must point to a field of type string, boolean or integer."
                " Enum string fields and strings with formats are allowed."
            )
            yield invalid(where, value, detail)
        if name in names:
            yield duplicate(where, value)
        names.add(name)
    yield from validate_max_items(names, MAX_SELECTABLE_FIELDS, path)


_PARTS = {
    "schema": _validate_schema,
    "subresources": _validate_subresources,
    "additionalPrinterColumns": _validate_columns,
    "selectableFields": _validate_selectable_fields,
}


def _validate_conversion(conversion: Raw, spec_path: str) -> Errors:
    path, strategy = f"{spec_path}.conversion", conversion.get("strategy") or ""
    webhook = conversion.get("webhook") or {}
    config, versions = webhook.get("clientConfig"), webhook.get("conversionReviewVersions")
    config_path, versions_path = f"{path}.webhookClientConfig", f"{path}.conversionReviewVersions"
    yield from one_of(strategy, ("None", "Webhook"), f"{path}.strategy")
    if strategy != "Webhook":
        for where, is_set in (config_path, config is not None), (versions_path, versions):
            if is_set:
                yield forbidden(where, "should not be set when strategy is not set to Webhook")
        return
    if config is None:
        yield required(config_path, "required when strategy is set to Webhook")
    else:
        yield from validate_client_config(config, config_path)
    for i, name in enumerate(versions or ()):
        if name in (versions or ())[:i]:
            yield invalid(f"{versions_path}[{i}]", name, "duplicate version")
    if not versions:
        yield required(versions_path)
    elif not {"v1", "v1beta1"} & set(versions):
        yield invalid(versions_path, versions, "must include at least one of v1, v1beta1")


def check_definition(obj: OpenObject) -> Causes:
    """Return a CRD's validation errors."""
    spec, causes = obj.extra.get("spec") or {}, []
    if obj.metadata.name != f"{(spec.get('names') or {}).get('plural')}.{spec.get('group')}":
        text = 'must be spec.names.plural+"."+spec.group'
        causes.append(invalid("metadata.name", obj.metadata.name, text))
    causes += [*validate_crd_spec(spec, "spec", internal_paths=True), *_check_state(obj)]
    if not causes:
        _warn_about_formats(spec, {})
    return causes


def _warn_about_formats(spec: Raw, old: Raw) -> None:
    """Warn about the new formats that the API server ignores."""
    known = _unrecognized_formats(old)
    for name in _unrecognized_formats(spec):
        if name not in known:
            warn(f"unrecognized format {quote(name)}")


def _unrecognized_formats(spec: Raw) -> list[str]:
    return [
        schema["format"]
        for version in spec.get("versions") or ()
        for schema, _ in subschemas(schema_of(version))
        if schema.get("format") and not known_format(schema)
    ]


def _check_state(obj: OpenObject) -> Errors:
    """Check that a CRD defines every version that may be stored, and has any approval it needs."""
    path, annotations = "status.storedVersions", obj.metadata.annotations
    stored, versions = value_at(obj, path) or (), value_at(obj, "spec.versions") or ()
    if not stored:
        yield invalid(path, None, "must have at least one stored version")
    for version in versions if stored else ():
        if version.get("storage") and (name := version.get("name", "")) not in stored:
            yield invalid(path, stored, f"must have the storage version {name}")
    for name, at in indexed(stored, path):
        if all(version.get("name", "") != name for version in versions):
            detail = (
                f"missing from spec.versions; {name} was previously a storage version, and must"
                " remain in spec.versions until a storage migration ensures no data remains"
                f" persisted in {name} and removes {name} from status.storedVersions"
            )
            yield invalid(at, name, detail)
    reason, message = approval(value_at(obj, "spec.group") or "", annotations)
    if reason == "MissingAnnotation":
        yield required(f"metadata.annotations[{APPROVAL}]", message)
    elif reason == "InvalidAnnotation":
        yield invalid(f"metadata.annotations[{APPROVAL}]", annotations[APPROVAL], message)


def _validate_update(new: OpenObject, old: OpenObject) -> Causes:
    spec, was = new.extra["spec"], old.extra["spec"]
    if json_equal(spec, was):  # validating a large schema takes long
        return list(_check_state(new))
    causes = validate_crd_spec(spec, "spec", internal_paths=True)
    # Upstream lets the scope and kind change until the CRD is established, and here a kind is
    # served from the start.
    for path in ("spec.scope", "spec.names.kind", "spec.group", "spec.names.plural"):
        causes += immutable(value_at(new, path) or "", value_at(old, path), path)
    if not causes:
        _warn_about_formats(spec, was)
    return [*causes, *_check_state(new)]


def _prepare_for_create(obj: OpenObject) -> OpenObject:
    fresh = replace(obj, metadata=replace(obj.metadata, generation=1), status=None)
    return default_definition(fresh)


def _prepare_for_update(new: OpenObject, old: OpenObject) -> OpenObject:
    """Preserve the status, but add a new storage version to ``storedVersions``."""
    status = old.status or {}
    storage = storage_name(new.extra["spec"])
    stored = list(dict.fromkeys([*(status.get("storedVersions") or ()), *storage]))
    new = replace(new, status={**status, "storedVersions": stored})
    return raise_generation(new, old, ("extra",))


def _validate_new(obj: OpenObject) -> Causes:
    """Check a new CRD. Like a custom resource, it can have finalizers with any name."""
    return validate_generic_meta(obj.metadata, False, is_dns1123_subdomain) + check_definition(obj)


DEFINITION = Rules[OpenObject](
    default=default_definition,
    prepare_for_create=_prepare_for_create,
    prepare_for_update=_prepare_for_update,
    validate=_validate_new,
    validate_update=_validate_update,
    validate_status_update=lambda new, old: check({"status": {"acceptedNames": _NAMES}}, new),
    unconditional_update=False,
)

KINDS = {"CustomResourceDefinition": Checks(in_spec(validate_crd_spec))}
