"""PersistentVolumes and PersistentVolumeClaims (PVCs).

See: kubernetes ``pkg/apis/core/validation``.
"""

from __future__ import annotations

from typing import Any

from kcm_lite.api._codec.serial import convert, to_wire
from kcm_lite.api._kinds import defaults
from kcm_lite.api._kinds.strategy import prepare_claim_for_create
from kcm_lite.api._rules.core.placement import validate_node_selector
from kcm_lite.api._rules.formats import no_steps_back, validate_enum, validate_format
from kcm_lite.api._rules.notation import (
    ANY,
    DRIVER,
    LABEL,
    SUBDOMAIN,
    Checks,
    Errors,
    Raw,
    Rule,
    between,
    check,
    enum,
    in_spec,
    must,
    needs,
    never,
    one_field,
    when,
)
from kcm_lite.api.core import PersistentVolumeClaim, PersistentVolumeClaimSpec
from kcm_lite.api.meta import OpenObject, replace
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.scheme import Rules
from kcm_lite.api.validation.content import is_dns1123_subdomain
from kcm_lite.api.validation.field import Causes, forbidden, invalid, not_supported, required
from kcm_lite.api.validation.meta import (
    immutable,
    validate_annotations,
    validate_label_selector,
    validate_labels,
    validate_meta,
    validate_meta_update,
)

ACCESS_MODES = ("ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce", "ReadWriteOncePod")
VOLUME_MODES = ("Block", "Filesystem")

HOST_PATH_TYPES = (
    "",
    "BlockDevice",
    "CharDevice",
    "Directory",
    "DirectoryOrCreate",
    "File",
    "FileOrCreate",
    "Socket",
)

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


# --- PersistentVolumes ---------------------------------------------------------------------------


NO_SOURCE = (
    "accessModes",
    "capacity",
    "claimRef",
    "mountOptions",
    "nodeAffinity",
    "persistentVolumeReclaimPolicy",
    "storageClassName",
    "volumeAttributesClassName",
    "volumeMode",
)
"""The PersistentVolume spec fields that are not volume sources."""


def _validate_exclusive_mode(modes: set[str], path: str) -> Causes:
    detail = "may not use ReadWriteOncePod with other access modes"
    return [forbidden(f"{path}.accessModes", detail)] if modes > {"ReadWriteOncePod"} else []


def _sources(spec: Raw) -> dict[str, Any]:
    return {k: value for k, value in spec.items() if value is not None and k not in NO_SOURCE}


def _validate_volume_spec(spec: Raw, path: str) -> Causes:
    """Check the spec of a PersistentVolume."""
    causes: Causes = []
    modes, capacity = set(spec.get("accessModes") or ()), spec.get("capacity") or {}
    if not modes:
        causes.append(required(f"{path}.accessModes"))
    causes += _validate_exclusive_mode(modes, path)
    if not capacity:
        causes.append(required(f"{path}.capacity"))
    elif [*capacity] != ["storage"]:
        causes.append(not_supported(f"{path}.capacity", dict(capacity), ("storage",)))
    elif (size := parse_quantity(capacity["storage"] or 0)).nanos <= 0:
        causes.append(invalid(f"{path}.capacity[storage]", str(size), "must be greater than zero"))
    if (affinity := spec.get("nodeAffinity")) is not None:
        causes += _validate_affinity(affinity.get("required"), f"{path}.nodeAffinity.required")
    elif spec.get("local") is not None:
        causes.append(required(f"{path}.nodeAffinity", "Local volume requires node affinity"))
    if not (sources := [*_sources(spec)]):
        causes.append(required(path, "must specify a volume type"))
    detail = "may not specify more than 1 volume type"
    return causes + [forbidden(f"{path}.{source}", detail) for source in sources[1:]]


def _validate_affinity(selector: Raw | None, path: str) -> Causes:
    if selector is None:
        return [required(path, "must specify required node constraints")]
    return validate_node_selector(selector, path)


def _validate_volume_update(new: OpenObject, old: OpenObject) -> Causes:
    """Reject a change to a PersistentVolume's source, volume mode or node affinity."""
    now, was = (volume.extra.get("spec") or {} for volume in (new, old))
    causes: Causes = []
    sources, secret = _sources(now), "controllerExpandSecretRef"
    if sources.get("csi") and not (was.get("csi") or {}).get(secret):  # it can be added later
        sources["csi"] = {key: value for key, value in sources["csi"].items() if key != secret}
    if sources != _sources(was):
        detail = "spec.persistentvolumesource is immutable after creation"
        causes.append(forbidden("spec.persistentvolumesource", detail))
    causes += immutable(now.get("volumeMode"), was.get("volumeMode"), "volumeMode")
    if was.get("nodeAffinity") is not None:
        causes += immutable(now.get("nodeAffinity"), was["nodeAffinity"], "nodeAffinity")
    return causes


_SECRETS = ("controllerExpand", "controllerPublish", "nodeExpand", "nodePublish")
_SECRET: Rule = {"name!": SUBDOMAIN, "namespace!": LABEL}
_VOLUME_SPEC: Rule = (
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


_PERSISTENT_VOLUME: Rule = (in_spec(_validate_volume_spec), {"spec": _VOLUME_SPEC})
KINDS = {"PersistentVolume": Checks(_PERSISTENT_VOLUME, _validate_volume_update)}


# --- PersistentVolumeClaims ----------------------------------------------------------------------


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
    for mode in spec.access_modes:
        causes += validate_enum(mode, ACCESS_MODES, f"{path}.accessModes")
    causes += _validate_exclusive_mode({*spec.access_modes} & {*ACCESS_MODES}, path)
    requested = spec.resources.requests.get("storage")
    if requested is None:
        causes.append(required(f"{path}.resources[storage]"))
    elif parse_quantity(requested).nanos <= 0:
        causes.append(invalid(f"{path}.resources[storage]", requested, "must be greater than zero"))
    for name, field in (
        (spec.storage_class_name, "storageClassName"),
        (spec.volume_attributes_class_name, "volumeAttributesClassName"),
    ):
        if name:
            causes += validate_format(name, is_dns1123_subdomain, f"{path}.{field}")
    causes += validate_enum(spec.volume_mode, VOLUME_MODES, f"{path}.volumeMode")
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


BOUND = "Bound"


def check_claim(claim: PersistentVolumeClaim) -> Causes:
    """Check a PVC's spec."""
    return check_claim_spec(claim.spec, "spec")


def validate_claim_update(new: PersistentVolumeClaim, old: PersistentVolumeClaim) -> Causes:
    """Check a PVC update.

    The spec is mostly immutable, but a PVC can be bound to a volume, and a bound PVC can request
    more storage.
    """
    causes = validate_meta_update(new.metadata, old.metadata)
    causes += validate_meta(new.metadata) + check_claim(new)
    now, was = new.spec, old.spec
    if _without_changeable(new, old) != was:
        detail = (
            "spec is immutable after creation except resources.requests and"
            " volumeAttributesClassName for bound claims"
        )
        causes.append(forbidden("spec", detail))
    requested, before = (s.resources.requests.get("storage", 0) for s in (now, was))
    size = parse_quantity(requested)
    if size < parse_quantity(before) and not (
        parse_quantity(old.status.capacity.get("storage", 0)) < size
    ):
        detail = "field can not be less than status.capacity"
        causes.append(forbidden("spec.resources.requests.storage", detail))
    return causes + immutable(now.volume_mode, was.volume_mode, "volumeMode")


def _without_changeable(
    new: PersistentVolumeClaim, old: PersistentVolumeClaim
) -> PersistentVolumeClaimSpec:
    """Return the new spec with its mutable fields reset to their old values."""
    spec, was = new.spec, old.spec
    if not was.volume_name:
        spec = replace(spec, volume_name="")
    if was.storage_class_name is None:
        spec = replace(spec, storage_class_name=None)
    if new.status.phase == BOUND:
        requests = {**spec.resources.requests}
        if "storage" in was.resources.requests:
            requests["storage"] = was.resources.requests["storage"]
        spec = replace(
            spec,
            resources=replace(spec.resources, requests=requests),
            volume_attributes_class_name=was.volume_attributes_class_name,
        )
    return spec


PERSISTENT_VOLUME_CLAIM = Rules[PersistentVolumeClaim](
    default=defaults.default_claim,
    prepare_for_create=prepare_claim_for_create,
    check=check_claim,
    validate_update=validate_claim_update,
)
