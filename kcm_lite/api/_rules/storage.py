"""StorageClasses and the kinds of CSI drivers. See: kubernetes ``pkg/apis/storage/validation``."""

from __future__ import annotations

from kcm_lite.api._rules.notation import (
    DRIVER,
    QUALIFIED,
    SUBDOMAIN,
    TOKEN_SECONDS,
    Checks,
    Raw,
    enum,
    must,
    one_field,
    selector,
    text,
    unchanged,
    unique,
)
from kcm_lite.api.meta import OpenObject
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.validation.content import is_qualified_name
from kcm_lite.api.validation.field import Causes, invalid
from kcm_lite.api.validation.meta import IMMUTABLE, NEGATIVE, all_invalid, nonnegative


def _provisioner(raw: Raw, path: str) -> Causes:
    """Check a StorageClass's provisioner, whose name can have capital letters."""
    name = raw.get("provisioner", "")
    return all_invalid("provisioner", name, is_qualified_name(name.lower()))


def _validate_storage_class_update(new: OpenObject, old: OpenObject) -> Causes:
    """Reject a change to how a StorageClass provisions, reclaims or binds volumes."""
    causes: Causes = []
    for field in ("parameters", "provisioner", "reclaimPolicy", "volumeBindingMode"):
        if (new.extra.get(field) or None) != (old.extra.get(field) or None):
            causes.append(invalid(field, new.extra.get(field), IMMUTABLE))
    return causes


_PARAMETERS = must(lambda parameters: "" not in parameters, "field can not be empty.")
_ONE_SOURCE = one_field(
    "inlineVolumeSpec",
    "persistentVolumeName",
    detail="must specify exactly one of inlineVolumeSpec and persistentVolumeName",
)

KINDS = {
    "CSIDriver": Checks(
        {
            "spec": {
                "fsGroupPolicy": enum("File", "None", "ReadWriteOnceWithFSType"),
                "tokenRequests": (unique("audience"), [{"expirationSeconds": TOKEN_SECONDS}]),
                "volumeLifecycleModes": [enum("Persistent", "Ephemeral")],
            }
        },
        unchanged("spec.attachRequired", "spec.volumeLifecycleModes"),
    ),
    "CSINode": Checks(
        {
            "spec": {
                "drivers": (
                    unique("name"),
                    [
                        {
                            "name": DRIVER,
                            "allocatable": {"count": nonnegative},
                            "topologyKeys": (unique(), [QUALIFIED]),
                        }
                    ],
                )
            }
        }
    ),
    "CSIStorageCapacity": Checks(
        {
            "capacity": must(lambda size: parse_quantity(size).nanos >= 0, NEGATIVE),
            "nodeTopology": selector,
            "storageClassName": SUBDOMAIN,
        },
        unchanged("nodeTopology", "storageClassName"),
    ),
    "StorageClass": Checks(
        (
            _provisioner,
            {
                "allowedTopologies": (
                    unique("matchLabelExpressions"),
                    [
                        {
                            "matchLabelExpressions": (
                                unique("key"),
                                [{"key": QUALIFIED, "values": unique()}],
                            )
                        }
                    ],
                ),
                "parameters": _PARAMETERS,
            },
        ),
        _validate_storage_class_update,
    ),
    "VolumeAttachment": Checks(
        {
            "spec": {
                "attacher": DRIVER,
                "nodeName": SUBDOMAIN,
                "source": (
                    _ONE_SOURCE,
                    {"persistentVolumeName": SUBDOMAIN},
                ),
            }
        },
        unchanged("spec"),
    ),
    "VolumeAttributesClass": Checks(
        {
            "driverName": text(lambda name: is_qualified_name(name.lower())),
            "parameters!": (must(bool, "must contain at least one key/value pair"), _PARAMETERS),
        },
        unchanged("driverName", "parameters"),
    ),
}
