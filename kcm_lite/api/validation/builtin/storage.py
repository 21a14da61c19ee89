"""StorageClasses and the kinds of CSI drivers. See: kubernetes ``pkg/apis/storage/validation``."""

from kcm_lite.api.meta import OpenObject
from kcm_lite.api.validation.builtin.notation import (
    DRIVER,
    NONNEGATIVE_AMOUNT,
    QUALIFIED,
    SUBDOMAIN,
    TOKEN_SECONDS,
    Checks,
    Errors,
    Rule,
    default,
    enum,
    in_spec,
    must,
    one_field,
    selector,
    text,
    unchanged,
    unique,
    when,
)
from kcm_lite.api.validation.content import is_qualified_name
from kcm_lite.api.validation.field import invalid
from kcm_lite.api.validation.meta import IMMUTABLE, nonnegative


def _validate_storage_class_update(new: OpenObject, old: OpenObject) -> Errors:
    """Reject a change to how a StorageClass provisions, reclaims or binds volumes."""
    for field in ("parameters", "provisioner", "reclaimPolicy", "volumeBindingMode"):
        if (new.extra.get(field) or None) != (old.extra.get(field) or None):
            yield invalid(field, new.extra.get(field), IMMUTABLE)


_PARAMETERS = must(lambda parameters: "" not in parameters, "field can not be empty.")
_ONE_SOURCE = one_field(
    "inlineVolumeSpec",
    "persistentVolumeName",
    detail="must specify exactly one of inlineVolumeSpec and persistentVolumeName",
)

# A provisioner's name can have capital letters.
_PROVISIONER = text(lambda name: is_qualified_name(name.lower()), optional=False)
_TOPOLOGY_TERM: Rule = {
    "matchLabelExpressions": (unique("key"), [{"key": QUALIFIED, "values": unique()}])
}
_STORAGE_CLASS: Rule = {
    "provisioner": default("", _PROVISIONER),
    "allowedTopologies": (unique("matchLabelExpressions"), [_TOPOLOGY_TERM]),
    "parameters": _PARAMETERS,
}
_CSI_DRIVER: Rule = {
    "fsGroupPolicy": enum("File", "None", "ReadWriteOnceWithFSType"),
    "tokenRequests": (unique("audience"), [{"expirationSeconds": TOKEN_SECONDS}]),
    "volumeLifecycleModes": [enum("Persistent", "Ephemeral")],
}
_NODE_DRIVER: Rule = {
    "name": DRIVER,
    "allocatable": {"count": nonnegative},
    "topologyKeys": (unique(), [QUALIFIED]),
}
_ATTACHMENT: Rule = {
    "attacher": DRIVER,
    "nodeName": SUBDOMAIN,
    "source": (_ONE_SOURCE, {"persistentVolumeName": SUBDOMAIN}),
}

KINDS = {
    "CSIDriver": Checks(
        in_spec(_CSI_DRIVER), unchanged("spec.attachRequired", "spec.volumeLifecycleModes")
    ),
    "CSINode": Checks(in_spec({"drivers": (unique("name"), [_NODE_DRIVER])})),
    "CSIStorageCapacity": Checks(
        {"capacity": NONNEGATIVE_AMOUNT, "nodeTopology": selector, "storageClassName": SUBDOMAIN},
        unchanged("nodeTopology", "storageClassName"),
    ),
    "StorageClass": Checks(_STORAGE_CLASS, _validate_storage_class_update),
    "VolumeAttachment": Checks(in_spec(_ATTACHMENT), unchanged("spec")),
    "VolumeAttributesClass": Checks(
        {
            "driverName": when(bool, _PROVISIONER),
            "parameters!": (must(bool, "must contain at least one key/value pair"), _PARAMETERS),
        },
        unchanged("driverName", "parameters"),
    ),
}
