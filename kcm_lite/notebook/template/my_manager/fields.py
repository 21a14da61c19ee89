"""Server-side apply, and the record of who owns which field.

For each field manager, `metadata.managedFields` has a tree of keys. If ours is
`{"f:spec": {"f:ports": {'k:{"port":80}': {".": {}, "f:port": {}}}}}`, we own one item of a list,
and `owned_fields` picks `{"spec": {"ports": [{"port": 80}]}}` out of the stored object.
"""

import hashlib
import json
from typing import Any

from .client import APIError, Client
from .names import OPERATOR
from .objects import Object, changed, key_of


async def apply_to(
    client: Client, actual: Object | None, manifest: Object, query: str = "force=true"
) -> Object:
    """Apply to this version of an object, or create it. Any other version is a conflict."""
    # An apply has no "only create" option. The API server ignores a resourceVersion when it
    # creates, and no existing object has this one. That is not documented, but widely relied on.
    version = {"resourceVersion": "1"}
    if actual:
        version = {field: actual["metadata"][field] for field in ("uid", "resourceVersion")}
    path = f"{client.path(manifest['kind'], key_of(manifest))}?fieldManager={OPERATOR}&{query}"
    try:
        return await client.send("PATCH", path, changed(manifest, "metadata", **version))
    except APIError as error:
        if error.reason == "UnsupportedMediaType" or "non-apply patch" in str(error):
            fix = "send the Content-Type from content_type(method, path) in connection.py"
            error.args = (f"this Connection cannot apply; {fix}: {error}",)
        raise


def our_tree(obj: Object) -> Object:
    """Return the tree of the fields that we have applied, which is empty if there are none."""
    for entry in obj["metadata"].get("managedFields", []):
        is_ours = entry.get("manager") == OPERATOR and entry["operation"] == "Apply"
        if is_ours and "subresource" not in entry:
            return dict(entry["fieldsV1"])
    return {}


def owned_fields(obj: Object) -> Object:
    """Return the object's kind and name, and the fields that we own."""
    tree: Object = our_tree(obj) | {"f:kind": {}, "f:apiVersion": {}}
    names: Object = {f"f:{f}": {} for f in ("namespace", "name") if f in obj["metadata"]}
    return dict(pick(obj, changed(tree, "f:metadata", **names)))


def pick(value: Any, tree: Object) -> Any:
    """Return the part of a value that a tree names."""
    if not tree or value is None:
        return value
    if isinstance(value, dict):  # the key "." stands for the value itself
        return {key[2:]: pick(value.get(key[2:]), tree[key]) for key in tree if key != "."}
    keys = [key for key in tree if key != "."]
    return [pick(item, tree[key]) for item in value for key in keys if has_key(item, key)]


def has_key(item: Any, key: str) -> bool:
    """Return whether a key names this item: `v:` in a set, or `k:` in a list of objects."""
    named = json.loads(key[2:])
    if key.startswith("v:"):
        return bool(named == item)
    return bool(named.items() <= ({"protocol": "TCP"} | item).items())  # a port's default


def fingerprint(value: Any) -> str:
    """Return a short hash, which changes whenever the value does."""
    return hashlib.sha256(json.dumps(value, sort_keys=True).encode()).hexdigest()[:10]
