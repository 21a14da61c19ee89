"""Volumes, claims and storage.k8s.io. See: kubernetes ``pkg/apis/{core,storage}/validation``."""

from __future__ import annotations

from kcm_lite.api._codec.serial import convert, to_wire
from kcm_lite.api.core import PersistentVolumeClaimSpec
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.validation._values.rules import (
    ANY,
    DRIVER,
    LABEL,
    QUALIFIED,
    SUBDOMAIN,
    TOKEN_SECONDS,
    Errors,
    Raw,
    Rule,
    between,
    check,
    enum,
    must,
    needs,
    never,
    one_field,
    selector,
    text,
    unique,
    when,
)
from kcm_lite.api.validation.content import is_dns1123_subdomain, is_qualified_name
from kcm_lite.api.validation.field import Causes, forbidden, invalid, not_supported, required
from kcm_lite.api.validation.meta import (
    NEGATIVE,
    all_invalid,
    nonnegative,
    validate_annotations,
    validate_label_selector,
    validate_labels,
)
from kcm_lite.api.validation.paths import no_steps_back
from kcm_lite.api.validation.volumes import HOST_PATH_TYPES

ACCESS_MODES = ("ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce", "ReadWriteOncePod")
VOLUME_MODES = ("Block", "Filesystem")

_PARTITION: Rule = {"partition": between(0, 255, "must be between 1 and 255, inclusive")}
_ISCSI_NAME = must(
    lambda name: not name or name.startswith(("iqn", "eui", "naa")),
    "must be valid format starting with iqn, eui, or naa",
)
DISKS: dict[str, Rule] = {
    "awsElasticBlockStore": _PARTITION,
    "azureDisk": {
        "cachingMode": enum("None", "ReadOnly", "ReadWrite"),
        "kind": enum("Dedicated", "Managed", "Shared"),
    },
    "fc": (
        one_field(
            "targetWWNs", "wwids", detail="must specify either targetWWNs or wwids, but not both"
        ),
        when(lambda fc: fc.get("targetWWNs"), {"lun!": between(0, 255)}),
    ),
    "gcePersistentDisk": _PARTITION,
    "iscsi": (
        {"iqn": _ISCSI_NAME, "initiatorName": _ISCSI_NAME, "lun": between(0, 255)},
        when(
            lambda disk: disk.get("chapAuthDiscovery") or disk.get("chapAuthSession"),
            {"secretRef!": ANY},
        ),
    ),
}
"""The volume sources that pods and PersistentVolumes have in common."""


def _core_source(source: Raw, path: str) -> Errors:
    if not source.get("apiGroup") and (kind := source.get("kind", "")) != "PersistentVolumeClaim":
        yield invalid(
            path, kind, "must be 'PersistentVolumeClaim' when referencing the default apiGroup"
        )


def _same_source(spec: Raw, path: str) -> Errors:
    old, new = spec.get("dataSource"), spec.get("dataSourceRef")
    if (
        old is not None
        and new is not None
        and any((old.get(f) or "") != (new.get(f) or "") for f in ("apiGroup", "kind", "name"))
    ):
        yield invalid(path, {}, "must match dataSourceRef")


_DATA_SOURCE: Rule = ({"name!": ANY, "kind!": ANY, "apiGroup": SUBDOMAIN}, _core_source)
_DATA_SOURCES: Rule = ({"dataSource": _DATA_SOURCE, "dataSourceRef": _DATA_SOURCE}, _same_source)


def check_claim_spec(spec: PersistentVolumeClaimSpec, path: str) -> Causes:
    """Check the spec of a PVC or of a StatefulSet's volume claim template."""
    causes: Causes = []
    if not spec.access_modes:
        causes.append(required(f"{path}.accessModes", "at least 1 access mode is required"))
    causes += validate_label_selector(spec.selector, f"{path}.selector")
    causes += [
        not_supported(f"{path}.accessModes", mode, ACCESS_MODES)
        for mode in spec.access_modes
        if mode not in ACCESS_MODES
    ]
    known = {mode for mode in spec.access_modes if mode in ACCESS_MODES}
    if "ReadWriteOncePod" in known and len(known) > 1:
        detail = "may not use ReadWriteOncePod with other access modes"
        causes.append(forbidden(f"{path}.accessModes", detail))
    asked = spec.resources.requests.get("storage")
    if asked is None:
        causes.append(required(f"{path}.resources[storage]"))
    elif parse_quantity(asked).nanos <= 0:
        causes.append(invalid(f"{path}.resources[storage]", asked, "must be greater than zero"))
    for name, field in (
        (spec.storage_class_name, "storageClassName"),
        (spec.volume_attributes_class_name, "volumeAttributesClassName"),
    ):
        if name:
            causes += all_invalid(f"{path}.{field}", name, is_dns1123_subdomain(name))
    if spec.volume_mode is not None and spec.volume_mode not in VOLUME_MODES:
        causes.append(not_supported(f"{path}.volumeMode", spec.volume_mode, VOLUME_MODES))
    if spec.data_source is not None or spec.data_source_ref is not None:
        causes += check(_DATA_SOURCES, to_wire(spec), path)
    return causes


def _claim_spec(template: Raw, path: str) -> Causes:
    return check_claim_spec(
        convert(template.get("spec"), PersistentVolumeClaimSpec), f"{path}.spec"
    )


_NOT_IN_TEMPLATE = dict.fromkeys(
    ("name", "generateName", "namespace", "finalizers"), when(bool, never("cannot be set"))
)
CLAIM_TEMPLATE: Rule = (
    {
        "metadata": {
            "labels": validate_labels,
            "annotations": validate_annotations,
            **_NOT_IN_TEMPLATE,
        }
    },
    _claim_spec,
)

_SECRETS = ("controllerExpand", "controllerPublish", "nodeExpand", "nodePublish")
_SECRET: Rule = {"name!": SUBDOMAIN, "namespace!": LABEL}
_VOLUME: Rule = (
    {
        **DISKS,
        "csi": {"driver": DRIVER, **{f"{use}SecretRef": _SECRET for use in _SECRETS}},
        "hostPath": {"path": no_steps_back, "type": enum(*HOST_PATH_TYPES)},
        "local": {"path": no_steps_back},
        "nfs": {"path": must(lambda path: path.startswith("/"), "must be an absolute path")},
        "storageClassName": SUBDOMAIN,
        "volumeAttributesClassName": SUBDOMAIN,
    },
    when(
        lambda spec: "volumeAttributesClassName" in spec,
        needs("csi", "has to be specified when using volumeAttributesClassName"),
    ),
)
_PARAMETERS = must(lambda parameters: "" not in parameters, "field can not be empty.")

KINDS: dict[str, Rule] = {
    "CSIDriver": {
        "spec": {
            "fsGroupPolicy": enum("File", "None", "ReadWriteOnceWithFSType"),
            "tokenRequests": (unique("audience"), [{"expirationSeconds": TOKEN_SECONDS}]),
            "volumeLifecycleModes": [enum("Persistent", "Ephemeral")],
        }
    },
    "CSINode": {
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
    },
    "CSIStorageCapacity": {
        "capacity": must(lambda size: parse_quantity(size).nanos >= 0, NEGATIVE),
        "nodeTopology": selector,
        "storageClassName": SUBDOMAIN,
    },
    "PersistentVolume": {"spec": _VOLUME},
    "StorageClass": {
        "allowedTopologies": (
            unique("matchLabelExpressions"),
            [{"matchLabelExpressions": (unique("key"), [{"key": QUALIFIED, "values": unique()}])}],
        ),
        "parameters": _PARAMETERS,
    },
    "VolumeAttachment": {
        "spec": {
            "attacher": DRIVER,
            "nodeName": SUBDOMAIN,
            "source": (
                one_field(
                    "inlineVolumeSpec",
                    "persistentVolumeName",
                    detail="must specify exactly one of inlineVolumeSpec and persistentVolumeName",
                ),
                {"persistentVolumeName": SUBDOMAIN},
            ),
        }
    },
    "VolumeAttributesClass": {
        "driverName": text(lambda name: is_qualified_name(name.lower())),
        "parameters!": (must(bool, "must contain at least one key/value pair"), _PARAMETERS),
    },
}
