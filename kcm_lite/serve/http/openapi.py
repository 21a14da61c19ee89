"""The parts of the OpenAPI documents that kubectl, Helm and ``kubectl explain`` need.

Types and fields come from the field table.
Only metadata and custom resources have descriptions.
"""

import hashlib
import json
from collections.abc import Iterable, Mapping
from functools import cache
from typing import Any

from kcm_lite.api.codec.fieldtable import Field, fields_of, is_atomic, type_of
from kcm_lite.api.codec.protobuf import encode_field
from kcm_lite.api.custom.openapi import METADATA_DESCRIPTIONS, in_version_two, published
from kcm_lite.api.kinds.catalog import CURRENT_RELEASE, LATEST, APIResource

type Schema = dict[str, Any]

INFO = {"title": "Kubernetes", "version": f"v{LATEST}.2"}

PLAIN: Mapping[str, Schema] = {
    "string": {"type": "string"},
    "bool": {"type": "boolean"},
    "int32": {"type": "integer", "format": "int32"},
    "int64": {"type": "integer", "format": "int64"},
    "float": {"type": "number", "format": "double"},
    "bytes": {"type": "string", "format": "byte"},
    "time": {"type": "string", "format": "date-time"},
    "microtime": {"type": "string", "format": "date-time"},
    "duration": {"type": "string"},
    "quantity": {"oneOf": [{"type": "string"}, {"type": "number"}]},
    "port": {"oneOf": [{"type": "integer"}, {"type": "string"}], "format": "int-or-string"},
    "raw": {"type": "object"},
    "any": {},
}

NAMED = {
    "time": "apis.meta.v1.Time",
    "microtime": "apis.meta.v1.MicroTime",
    "quantity": "api.resource.Quantity",
    "port": "util.intstr.IntOrString",
    "raw": "runtime.RawExtension",
}
"""Scalar types that have a named schema. ``kubectl explain`` prints these names."""

COMMON = ("dryRun", "fieldManager", "fieldValidation", "pretty")
PARAMETERS: Mapping[str, tuple[str, ...]] = {
    "get": ("pretty",),
    "list": (
        "allowWatchBookmarks",
        "continue",
        "fieldSelector",
        "labelSelector",
        "limit",
        "pretty",
        "resourceVersion",
        "resourceVersionMatch",
        "sendInitialEvents",
        "timeoutSeconds",
        "watch",
    ),
    "create": COMMON,
    "update": COMMON,
    "patch": (*COMMON, "force"),
    "delete": ("dryRun", "gracePeriodSeconds", "orphanDependents", "propagationPolicy", "pretty"),
}
METHODS = {"create": "post", "update": "put", "list": "get", "deletecollection": "delete"}
PATCH_TYPES = ("json-patch+json", "merge-patch+json", "strategic-merge-patch+json")


def schema_name(kind: str) -> str:
    """Return the OpenAPI schema name of a built-in type."""
    group = kind.partition(".")[0]
    prefix = {
        "meta": "io.k8s.apimachinery.pkg.apis.",
        "apiextensions": "io.k8s.apiextensions-apiserver.pkg.apis.",
        "apiregistration": "io.k8s.kube-aggregator.pkg.apis.",
    }
    return prefix.get(group, "io.k8s.api.") + kind


def schema_of(kind: str, found: dict[str, Schema]) -> Schema:
    """Return the schema of a type, and add the schemas that it references to ``found``."""
    if kind[:2] == "[]":
        return {"type": "array", "items": schema_of(kind[2:], found)}
    if kind[:2] == "{}":
        return {"type": "object", "additionalProperties": schema_of(kind[2:], found)}
    if kind in NAMED:
        name = f"io.k8s.apimachinery.pkg.{NAMED[kind]}"
        found[name] = dict(PLAIN[kind])
    elif "." not in kind:
        return dict(PLAIN[kind])
    elif (name := schema_name(kind)) not in found:
        found[name] = {}  # types may refer to themselves
        found[name] = _struct(kind, found)
    return {"$ref": f"#/components/schemas/{name}"}


def _struct(kind: str, found: dict[str, Schema]) -> Schema:
    out: Schema = {"type": "object"}
    # A document describes the default release, or the first one that has the type.
    first = min((item.releases.since for item in fields_of(kind).values()), default=CURRENT_RELEASE)
    release = max(first, CURRENT_RELEASE)
    items = {name: item for name, item in fields_of(kind).items() if item.releases.has(release)}
    if items:
        out["properties"] = {name: _field(item, found) for name, item in sorted(items.items())}
    if kind == "meta.v1.ObjectMeta":
        for name, field in out["properties"].items():
            field["description"] = METADATA_DESCRIPTIONS.get(name, "")
    required = [name for name, item in sorted(items.items()) if item.always and not item.is_struct]
    if required and not kind.endswith("Status"):
        out["required"] = required
    if is_atomic(kind):
        out["x-kubernetes-map-type"] = "atomic"
    return out


def _field(item: Field, found: dict[str, Schema]) -> Schema:
    out = schema_of(item.kind, found)
    if "$ref" in out:
        out = {"allOf": [out]}
    if item.kind[:2] == "[]":
        if item.keys in (("atomic",), ("set",)):
            out["x-kubernetes-list-type"] = item.keys[0]
        elif item.keys:
            out["x-kubernetes-list-type"] = "map"
            out["x-kubernetes-list-map-keys"] = list(item.keys)
    elif item.keys == ("atomic",):
        out["x-kubernetes-map-type"] = "atomic"
    if item.merge is not None:
        strategies = ["merge"] if item.kind[:2] == "[]" else []
        strategies += ["retainKeys"] if item.retain else []
        out["x-kubernetes-patch-strategy"] = ",".join(strategies) or "replace"
        if item.merge:
            out["x-kubernetes-patch-merge-key"] = item.merge
    return out


def document(entries: Iterable[APIResource], schemas: Mapping[str, Schema]) -> dict[str, Any]:
    """Return the OpenAPI document for an API version. ``schemas`` has those of CRDs, by kind."""
    found: dict[str, Schema] = {}
    paths: dict[str, Any] = {}
    for entry in entries:
        group, _, version = entry.api_version.rpartition("/")
        gvk = {"group": group, "version": version, "kind": entry.kind}
        if built_in := type_of(entry.api_version, entry.kind):
            name = schema_name(built_in)
            schema_of(built_in, found)
        else:
            name = ".".join([*reversed(group.split(".")), version, entry.kind])
            meta = schema_of("meta.v1.ObjectMeta", found)
            found[name] = published(schemas.get(entry.kind) or {"type": "object"}, meta)
        found[name]["x-kubernetes-group-version-kind"] = [gvk]
        paths |= _paths(entry, gvk, {"$ref": f"#/components/schemas/{name}"})
    components = {"schemas": dict(sorted(found.items()))}
    return {"openapi": "3.0.0", "info": INFO, "paths": paths, "components": components}


def _paths(entry: APIResource, gvk: Mapping[str, str], ref: Schema) -> dict[str, Any]:
    root = f"/apis/{entry.api_version}" if "/" in entry.api_version else f"/api/{entry.api_version}"
    scope = "/namespaces/{namespace}" if entry.namespaced else ""
    base = f"{root}{scope}/{entry.plural}"
    media = {"application/json": {"schema": ref}}

    def operation(verb: str) -> dict[str, Any]:
        names = PARAMETERS.get(verb, PARAMETERS["list"])
        action = {"create": "post", "update": "put"}.get(verb, verb)
        out: dict[str, Any] = {
            "parameters": [
                {"name": name, "in": "query", "schema": {"type": "string", "uniqueItems": True}}
                for name in names
            ],
            "responses": {"200": {"description": "OK", "content": media}},
            "x-kubernetes-action": action,
            "x-kubernetes-group-version-kind": gvk,
        }
        if verb == "patch":
            built_in = type_of(entry.api_version, entry.kind)  # the others have no merge keys
            supported = [name for name in PATCH_TYPES if built_in or "strategic" not in name]
            content = {
                f"application/{name}": {"schema": {"type": "object"}}
                for name in (*supported, "apply-patch+yaml")
            }
            out["requestBody"] = {"content": content, "required": True}
        elif verb in ("create", "update"):
            out["requestBody"] = {"content": {"*/*": {"schema": ref}}, "required": True}
        return out

    out: dict[str, Any] = {}
    for verb in entry.verbs:
        if verb == "watch":
            continue
        path = base if verb in ("list", "create", "deletecollection") else f"{base}/{{name}}"
        out.setdefault(path, {})[METHODS.get(verb, verb)] = operation(verb)
    if entry.namespaced and "list" in entry.verbs:
        out[f"{root}/{entry.plural}"] = {"get": operation("list")}
    return out


@cache
def _built_in(entries: tuple[APIResource, ...]) -> str:
    return json.dumps(document(entries, {}), separators=(",", ":"))


def text_of(entries: tuple[APIResource, ...], schemas: Mapping[str, Schema]) -> str:
    """Return the OpenAPI document for an API version as JSON."""
    if schemas:
        return json.dumps(document(entries, schemas), separators=(",", ":"))
    return _built_in(entries)


def index(versions: Mapping[str, str]) -> dict[str, Any]:
    """Return the ``/openapi/v3`` index, which lists the URL of each API version's document."""
    paths = {}
    for version, text in versions.items():
        path = f"{'apis' if '/' in version else 'api'}/{version}"
        digest = hashlib.sha256(text.encode()).hexdigest().upper()
        paths[path] = {"serverRelativeURL": f"/openapi/v3/{path}?hash={digest}"}
    return {"paths": paths}


PROTOBUF = "application/com.github.proto-openapi.spec.v2.v1.0+protobuf"


def protobuf_two() -> bytes:
    """Return an OpenAPI v2 document without any types, encoded as protobuf for kubectl.

    kubectl falls back to this document only for kinds that it did not find elsewhere, so the
    document can be empty.
    """
    info = encode_field(1, INFO["title"].encode()) + encode_field(2, INFO["version"].encode())
    return encode_field(1, b"2.0") + encode_field(2, info)


def _is_custom(schema: Schema) -> bool:
    return any(
        not type_of(f"{gvk['group']}/{gvk['version']}".lstrip("/"), gvk["kind"])
        for gvk in schema.get("x-kubernetes-group-version-kind", ())
    )


def version_two(texts: Iterable[str]) -> str:
    """Merge all documents into one OpenAPI v2 document."""
    paths: dict[str, Any] = {}
    definitions: dict[str, Any] = {}
    for text in texts:
        document = json.loads(text.replace("#/components/schemas/", "#/definitions/"))
        paths |= document["paths"]
        for name, schema in document["components"]["schemas"].items():
            definitions[name] = in_version_two(schema) if _is_custom(schema) else schema
    whole = {"swagger": "2.0", "info": INFO, "paths": paths, "definitions": definitions}
    return json.dumps(whole, separators=(",", ":"))
