"""Show a custom resource to the field manager in the API version of each of its owners.

See: k8s.io/apimachinery ``pkg/util/managedfields/internal/versionconverter.go``.
"""

from collections.abc import Mapping
from typing import Any

from kcm_lite.api.codec.serial import decode, encode
from kcm_lite.api.custom.tree import undeclared
from kcm_lite.api.custom.versions import marked, version_of
from kcm_lite.api.errors import StatusError
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import resource_of

JSON = Mapping[str, Any]

UNDECLARED = "field not declared in schema"


class ConversionError(StatusError):
    """An object cannot be converted to the version of one of its owners."""


def needs_conversion(request: Request, version: str) -> bool:
    """Whether an owner in another version than the request's can have other paths."""
    versions = resource_of(request.type)._versions
    return bool(versions) and (request._convert is not None or version not in versions)


def convert(request: Request, document: JSON, source: str, target: str) -> JSON:
    """Convert a document, whose ``apiVersion`` is that of the kind's class in every version.

    Raises:
        ConversionError: The CRD no longer has the version, or the webhook failed. Unlike in a read
            or a write, a field that the webhook should not have returned is an error too.
    """
    if source == target:
        return document
    if (resource := resource_of(request.type)._versions.get(target)) is None:
        raise ConversionError(f"request to convert CR to an invalid group/version: {target}")
    assert request._convert is not None
    try:
        (obj,) = request._convert([marked(decode(document, request.type), source)], target)
    except StatusError as error:
        raise ConversionError(error.message) from None
    converted = encode(marked(obj, obj.API_VERSION))
    if version_of(obj) == target and (unknown := sorted(undeclared(converted, resource.schema))):
        raise ConversionError(f".{unknown[0]}: {UNDECLARED}")
    return converted
