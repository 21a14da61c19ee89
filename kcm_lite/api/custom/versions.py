"""Serve a custom resource in several API versions, each with its own schema.

Without a webhook, conversion changes only ``apiVersion``, and drops the fields that the target
version lacks.
See: k8s.io/apiextensions-apiserver ``pkg/apiserver/customresource_handler.go``.
"""

import re
from collections.abc import Mapping
from typing import Any, cast

from kcm_lite.api.custom.schemas import defaulted, pruned
from kcm_lite.api.errors import Cause
from kcm_lite.api.meta import Object, OpenObject, replace
from kcm_lite.api.scheme import Resource


def content(obj: OpenObject) -> dict[str, Any]:
    """Return the fields of a custom resource, without its type and metadata."""
    return {**obj.extra, **({} if obj.status is None else {"status": obj.status})}


def with_content(obj: OpenObject, fields: Mapping[str, Any]) -> OpenObject:
    """Replace the `content` of a custom resource. Return the same object if nothing changes."""
    extra = {key: value for key, value in fields.items() if key != "status"}
    # Unlike ==, the text tells 1 from 1.0.
    same = repr(dict(fields)) == repr(content(obj))
    return obj if same else replace(obj, extra=extra, status=fields.get("status"))


def in_version(resource: Resource, api_version: str) -> Resource:
    """Return a custom resource with the schema and rules of a version. Other kinds have one set."""
    return resource._versions.get(api_version, resource)


def as_stored[O: Object](resource: Resource, obj: O) -> O:
    """Prune and default a custom resource with the schema of its storage version."""
    if not resource._versions or not isinstance(obj, OpenObject):
        return obj
    if resource._conversion_webhook:  # it would move the fields, so dropping them loses data
        fields = defaulted(content(obj), in_version(resource, version_of(obj)).schema)
    else:
        fields = pruned(content(marked(obj, obj.API_VERSION)), resource.schema)
        fields = defaulted(fields, resource.schema)
    return cast(O, with_content(obj, fields))


def version_of(obj: Object) -> str:
    """Return the API version that a stored custom resource is in. See `marked`."""
    assert isinstance(obj, OpenObject)
    return str(obj.extra.get("apiVersion", obj.API_VERSION))


def marked[O: Object](obj: O, api_version: str) -> O:
    """Record the API version that a custom resource is in, unless it is that of its class."""
    assert isinstance(obj, OpenObject)
    extra = {key: value for key, value in obj.extra.items() if key != "apiVersion"}
    if api_version != obj.API_VERSION:
        extra["apiVersion"] = api_version
    return obj if version_of(obj) == api_version else cast(O, replace(obj, extra=extra))


def null_errors(resource: Resource, obj: Object) -> list[Cause]:
    """Return an error for each null that defaulting would drop. Server-side apply keeps them."""
    if not resource.schema or not isinstance(obj, OpenObject):
        return []
    from kcm_lite.api.custom.values import validate_nulls  # most clusters have no custom resources

    return list(validate_nulls(content(obj), resource.schema))


def version_priority(name: str) -> tuple[int, int, int, str]:
    """Return a sort key that puts stable versions first, and then newer ones."""
    found = re.fullmatch(r"v([0-9]+)(?:(alpha|beta)([0-9]+))?", name)
    if found is None:
        return 3, 0, 0, name
    return (None, "beta", "alpha").index(found[2]), -int(found[1]), -int(found[3] or 0), name


def deprecation_warning(resource: Resource, api_version: str) -> str:
    """Return the warning for a request to a deprecated version, or an empty string."""
    versions = {entry.api_version: entry.crd_version or {} for entry in resource._served or ()}
    used = versions.get(api_version, {})
    if not used.get("deprecated"):
        return ""
    current = [version["name"] for version in versions.values() if not version.get("deprecated")]
    best = min([used["name"], *current], key=version_priority)
    advice = "" if best == used["name"] else f"; use {resource.group}/{best} {resource.kind}"
    return used.get("deprecationWarning") or f"{api_version} {resource.kind} is deprecated{advice}"
