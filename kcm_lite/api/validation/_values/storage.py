"""Volumes, claims and storage.k8s.io. See: kubernetes ``pkg/apis/{core,storage}/validation``."""

from __future__ import annotations

from collections.abc import Iterable

from kcm_lite.api.core import PersistentVolumeClaimSpec
from kcm_lite.api.errors import Cause
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.serial import convert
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
from kcm_lite.api.validation.content import is_qualified_name
from kcm_lite.api.validation.field import invalid
from kcm_lite.api.validation.meta import (
    NEGATIVE,
    nonnegative,
    validate_annotations,
    validate_labels,
)
from kcm_lite.api.validation.paths import no_steps_back
from kcm_lite.api.validation.volumes import HOST_PATH_TYPES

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
DATA_SOURCES: Rule = ({"dataSource": _DATA_SOURCE, "dataSourceRef": _DATA_SOURCE}, _same_source)


def _claim_spec(template: Raw, path: str) -> Iterable[Cause]:
    from kcm_lite.api.validation.core import check_claim_spec  # which imports the pod rules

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
