"""PersistentVolumes and PersistentVolumeClaims (PVCs).

See: kubernetes ``pkg/apis/core/validation``.
"""

from typing import Any

from kcm_lite.api.codec.serial import convert
from kcm_lite.api.core import PersistentVolumeClaim, PersistentVolumeClaimSpec
from kcm_lite.api.kinds import defaults
from kcm_lite.api.kinds.strategy import prepare_claim_for_create
from kcm_lite.api.meta import OpenObject, replace
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.objects.semantic import changed_fields
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.scheme import Rules
from kcm_lite.api.validation.builtin.core.placement import NODE_SELECTOR
from kcm_lite.api.validation.builtin.formats import no_steps_back, validate_enum
from kcm_lite.api.validation.builtin.immutability import with_changes
from kcm_lite.api.validation.builtin.notation import (
    ABSOLUTE_PATH,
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
    default,
    enum,
    in_spec,
    must,
    never,
    one_field,
    require,
    when,
)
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

HOST_PATH: Rule = {"path": no_steps_back, "type": enum(*HOST_PATH_TYPES)}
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


def _validate_volume_spec(spec: Raw, path: str) -> Errors:
    """Check the spec of a PersistentVolume."""
    if not (modes := set(spec.get("accessModes", ()))):
        yield required(f"{path}.accessModes")
    yield from _validate_exclusive_mode(modes, path)
    if not (capacity := spec.get("capacity")):
        yield required(f"{path}.capacity")
    elif [*capacity] != ["storage"]:
        yield not_supported(f"{path}.capacity", capacity, ("storage",))
    elif (size := parse_quantity(capacity["storage"] or 0)).nanos <= 0:
        yield invalid(f"{path}.capacity[storage]", str(size), "must be greater than zero")
    if "nodeAffinity" in spec:
        rule = {"required": require("must specify required node constraints", NODE_SELECTOR)}
        yield from check(rule, spec["nodeAffinity"], f"{path}.nodeAffinity")
    elif "local" in spec:
        yield required(f"{path}.nodeAffinity", "Local volume requires node affinity")
    if not (sources := [*_sources(spec)]):
        yield required(path, "must specify a volume type")
    for source in sources[1:]:
        yield forbidden(f"{path}.{source}", "may not specify more than 1 volume type")


def _validate_volume_update(new: OpenObject, old: OpenObject) -> Errors:
    """Reject a change to a PersistentVolume's source, volume mode or node affinity."""
    now, was = (volume.extra.get("spec") or {} for volume in (new, old))
    sources, secret = _sources(now), "controllerExpandSecretRef"
    if sources.get("csi") and not value_at(was, f"csi.{secret}"):  # it can be added later
        sources["csi"] = {key: value for key, value in sources["csi"].items() if key != secret}
    if changed := [*changed_fields(sources, _sources(was), "core.v1.PersistentVolumeSpec", "spec")]:
        path = "spec.persistentvolumesource"
        yield with_changes(forbidden(path, f"{path} is immutable after creation"), changed)
    yield from immutable(now.get("volumeMode"), was.get("volumeMode"), "volumeMode")
    if was.get("nodeAffinity") is not None:
        yield from immutable(now.get("nodeAffinity"), was["nodeAffinity"], "nodeAffinity")


_SECRETS = ("controllerExpand", "controllerPublish", "nodeExpand", "nodePublish")
_SECRET: Rule = {"name!": SUBDOMAIN, "namespace!": LABEL}
_VOLUME_SPEC: Rule = (
    {
        **DISKS,
        "csi": {"driver": DRIVER, **{f"{use}SecretRef": _SECRET for use in _SECRETS}},
        "hostPath": HOST_PATH,
        "local": {"path": no_steps_back},
        "nfs": {"path": ABSOLUTE_PATH},
        "storageClassName": SUBDOMAIN,
        "volumeAttributesClassName": SUBDOMAIN,
    },
    when(
        lambda spec: "volumeAttributesClassName" in spec,
        {"csi": require("has to be specified when using volumeAttributesClassName")},
    ),
)


_PERSISTENT_VOLUME = in_spec(_validate_volume_spec, _VOLUME_SPEC)
KINDS = {"PersistentVolume": Checks(_PERSISTENT_VOLUME, _validate_volume_update)}


# --- PersistentVolumeClaims ----------------------------------------------------------------------


def _core_source(source: Raw, path: str) -> Errors:
    if not source.get("apiGroup") and (kind := source.get("kind", "")) != "PersistentVolumeClaim":
        detail = "must be 'PersistentVolumeClaim' when referencing the default apiGroup"
        yield invalid(path, kind, detail)


def _same_source(spec: PersistentVolumeClaimSpec, path: str) -> Errors:
    if (old := spec.data_source) is None or (new := spec.data_source_ref) is None:
        return
    if any((old.get(f) or "") != (new.get(f) or "") for f in ("apiGroup", "kind", "name")):
        yield invalid(path, {}, "must match dataSourceRef")


_DATA_SOURCE: Rule = ({"name!": ANY, "kind!": ANY, "apiGroup": SUBDOMAIN}, _core_source)
_CLAIM_SPEC: Rule = {
    "storageClassName": SUBDOMAIN,
    "volumeAttributesClassName": SUBDOMAIN,
    "volumeMode": enum(*VOLUME_MODES),
    "dataSource": _DATA_SOURCE,
    "dataSourceRef": _DATA_SOURCE,
}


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
    return causes + check((_CLAIM_SPEC, _same_source), spec, path)


_NOT_IN_TEMPLATE = dict.fromkeys(
    ("name", "generateName", "namespace", "finalizers"), when(bool, never("cannot be set"))
)
CLAIM_TEMPLATE: Rule = {
    "metadata": {
        "labels": validate_labels,
        "annotations": validate_annotations,
        **_NOT_IN_TEMPLATE,
    },
    "spec": default(
        {}, lambda raw, path: check_claim_spec(convert(raw, PersistentVolumeClaimSpec), path)
    ),
}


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
    fixed = _without_changeable(new, old)
    if changed := [*changed_fields(fixed, was, "core.v1.PersistentVolumeClaimSpec", "spec")]:
        detail = (
            "spec is immutable after creation except resources.requests and"
            " volumeAttributesClassName for bound claims"
        )
        causes.append(with_changes(forbidden("spec", detail), changed))
    size, before = (parse_quantity(s.resources.requests.get("storage", 0)) for s in (now, was))
    if size < before and size <= parse_quantity(old.status.capacity.get("storage", 0)):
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
