"""The schema of a custom resource as the API server publishes it in its OpenAPI documents.

See: k8s.io/apiextensions-apiserver ``pkg/controller/openapi``.
"""

from collections.abc import Callable
from typing import Any

from kcm_lite.api.custom.tree import EMBEDDED, PRESERVE, Schema, inner_schema, properties

_TYPE_META = {
    "apiVersion": "APIVersion defines the versioned schema of this representation of an object.",
    "kind": "Kind is a string value representing the REST resource this object represents.",
}

METADATA_DESCRIPTIONS = {
    "annotations": "Annotations is a map of arbitrary data that tools can store and retrieve.",
    "creationTimestamp": "CreationTimestamp is a timestamp of when the server created the object.",
    "deletionGracePeriodSeconds": "The number of seconds that the object has to terminate.",
    "deletionTimestamp": "DeletionTimestamp is set by the server when deletion is requested.",
    "finalizers": "Finalizers must be empty before a terminating object is removed.",
    "generateName": "GenerateName is a prefix from which the server generates a unique name.",
    "generation": "Generation is a number that the server increases when the spec changes.",
    "labels": "Labels is a map of strings by which objects can be selected.",
    "managedFields": "ManagedFields records which client owns which fields.",
    "name": "Name must be unique within a namespace, and cannot be changed.",
    "namespace": "Namespace is the scope of the name. It is empty for cluster-scoped objects.",
    "ownerReferences": "The object is garbage collected when all of its owners are deleted.",
    "resourceVersion": "ResourceVersion is an opaque value that changes with every write.",
    "selfLink": "SelfLink is deprecated, and is no longer set.",
    "uid": "UID distinguishes the object from earlier ones with the same name.",
}
"""What ``kubectl explain`` prints for the fields of ``metadata``."""


def _map_declared(schema: Schema, change: Callable[[Schema], Schema]) -> dict[str, Any]:
    out = dict(schema)
    if properties(schema):
        out["properties"] = {name: change(inner) for name, inner in properties(schema).items()}
    for keyword in ("items", "additionalProperties"):
        if (inner := inner_schema(schema, keyword)) is not None:
            out[keyword] = change(inner)
    return out


def published(schema: Schema, metadata: Schema, *, root: bool = True) -> dict[str, Any]:
    """Declare the type and metadata of a resource, and of the resources that are embedded in it.

    Args:
        schema: The schema from the CRD.
        metadata: A reference to the schema of ObjectMeta.
        root: Whether this is the schema of the whole resource.
    """
    out = _map_declared(schema, lambda inner: published(inner, metadata, root=False))
    if root or schema.get(EMBEDDED):
        out["properties"] = {
            **properties(out),
            **{name: {"description": text, "type": "string"} for name, text in _TYPE_META.items()},
            "metadata": {"description": "Standard object's metadata.", "allOf": [metadata]},
        }
    if schema.get(EMBEDDED) and not root:
        out["required"] = list(dict.fromkeys([*schema.get("required", ()), "kind", "apiVersion"]))
    return out


def in_version_two(schema: Schema, *, root: bool = True) -> dict[str, Any]:
    """Loosen a published schema for OpenAPI v2, so that no client rejects a valid object."""
    if root and schema.get(PRESERVE):
        gvk = "x-kubernetes-group-version-kind"
        return {"type": "object", gvk: schema[gvk]}
    out = _map_declared(schema, lambda inner: in_version_two(inner, root=False))
    dropped = {"allOf", "anyOf", "oneOf", "not", "nullable", "default"}
    if schema.get("nullable") or schema.get(PRESERVE):
        dropped |= {"items", "properties"}
        if schema.get("nullable") or schema.get("type") in ("object", "array"):
            dropped.add("type")
    nullable = {name for name, inner in properties(schema).items() if inner.get("nullable")}
    out["required"] = [name for name in schema.get("required", ()) if name not in nullable]
    if not out["required"]:
        dropped.add("required")
    reference: dict[str, Any] = next((one for one in schema.get("allOf", ()) if "$ref" in one), {})
    return {key: value for key, value in out.items() if key not in dropped} | reference
