"""Defaults for the parts of a pod that are kept as raw data, such as probes and volumes.

See: kubernetes ``pkg/apis/core/v1/defaults.go`` and ``zz_generated.defaults.go``.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from kcm_lite.api._fields import fields_of

MODE = {"defaultMode": 0o644}

_BY_NAME: Mapping[str, Mapping[str, Any]] = {
    "AzureDiskVolumeSource": {
        "cachingMode": "ReadWrite",
        "fsType": "ext4",
        "readOnly": False,
        "kind": "Shared",
    },
    "ConfigMapVolumeSource": MODE,
    "DownwardAPIVolumeSource": MODE,
    "FileKeySelector": {"optional": False},
    "GRPCAction": {"service": ""},
    "HostPathVolumeSource": {"type": ""},
    "HTTPGetAction": {"path": "/", "scheme": "HTTP"},
    "ISCSIVolumeSource": {"iscsiInterface": "default"},
    "ObjectFieldSelector": {"apiVersion": "v1"},
    "PersistentVolumeClaimSpec": {"volumeMode": "Filesystem"},
    "Probe": {
        "timeoutSeconds": 1,
        "periodSeconds": 10,
        "successThreshold": 1,
        "failureThreshold": 3,
    },
    "ProjectedVolumeSource": MODE,
    "RBDVolumeSource": {"pool": "rbd", "user": "admin", "keyring": "/etc/ceph/keyring"},
    "ScaleIOVolumeSource": {"storageMode": "ThinProvisioned", "fsType": "xfs"},
    "SecretVolumeSource": MODE,
    "ServiceAccountTokenProjection": {"expirationSeconds": 3600},
}
DEFAULTS = {f"core.v1.{name}": values for name, values in _BY_NAME.items()}
"""The default field values for each type."""


def filled(value: Any, kind: str) -> Any:
    """Return a value with defaults applied, or the same instance if none are needed.

    Args:
        value: The value in wire format. It is not modified.
        kind: The type's name in the table of `kcm_lite.api.structs`.
    """
    if "." not in kind or value is None:
        return value
    if kind[:2] == "[]":
        items = [filled(item, kind[2:]) for item in value]
        return value if all(map(_is, items, value)) else items
    if not isinstance(value, Mapping) or kind[:2] == "{}":
        return value
    fields, changes = fields_of(kind), dict[str, Any]()
    for name, old in value.items():
        if name in fields and (new := filled(old, fields[name].kind)) is not old:
            changes[name] = new
    for name, default in DEFAULTS.get(kind, {}).items():
        old = value.get(name)
        if old is None or (not old and not fields[name].pointer):
            changes[name] = default
    if kind == "core.v1.Volume" and value.keys() == {"name"}:
        changes["emptyDir"] = {}
    return {**value, **changes} if changes else value


def _is(one: Any, other: Any) -> bool:
    return one is other
