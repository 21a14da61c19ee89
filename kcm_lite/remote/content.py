"""Choose the content type of a response, and decode its objects."""

from typing import Any

from kcm_lite.api.codec.serial import decode
from kcm_lite.api.errors import InternalError
from kcm_lite.api.kinds.lookup import PartialObject
from kcm_lite.api.meta import Object
from kcm_lite.api.request import INITIAL_EVENTS_END

JSON = "application/json"


def accept_header(kind: type[Object], *, many: bool = False) -> str:
    """Return the Accept header for reading one object of a kind, or a list of them."""
    if not issubclass(kind, PartialObject):
        return JSON
    return f"{JSON};as=PartialObjectMetadata{'List' if many else ''};g=meta.k8s.io;v=v1,{JSON}"


def decode_object(raw: dict[str, Any], kind: type[Object]) -> Object:
    """Decode an object from the server, keeping any fields that its class does not define."""
    if not issubclass(kind, PartialObject):
        return decode(raw, kind, keep=True)
    # Annotations can hold a copy of the whole object, including the data of a Secret.
    meta = dict(raw.get("metadata") or {})
    for bulky in ("managedFields", "labels"):
        meta.pop(bulky, None)
    if INITIAL_EVENTS_END not in (meta.get("annotations") or ()):
        meta.pop("annotations", None)
    return decode({"metadata": meta}, kind)


def unexpected_response(body: bytes) -> InternalError:
    """Return the error for a successful response that did not come from an API server."""
    start = body[:80].decode(errors="replace").strip()
    remedy = "check the server address and any proxy or login page in front of it"
    return InternalError(f"the response is not a Kubernetes API object: {start!r}; {remedy}")
