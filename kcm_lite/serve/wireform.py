"""Serialize objects like a real API server, including the empty fields that Go does not omit."""

from __future__ import annotations

from typing import Any

from kcm_lite.api._fields import canonical, type_of
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import Object
from kcm_lite.api.serial import encode


def wire_form(obj: Object) -> dict[str, Any]:
    """Return an object in wire format."""
    found, name = encode(obj), type_of(obj.API_VERSION, obj.KIND)
    if not name:
        return found
    if isinstance(obj, Pod) and (address := obj.status.pod_ip):  # also reported in podIPs
        found["status"].setdefault("podIPs", [{"ip": address}])
    return {"kind": obj.KIND, "apiVersion": obj.API_VERSION, **canonical(found, name)}
