"""Validate a pod's volumes and its containers' volume mounts.

For volume sources, validation covers required fields, file modes and paths.

See: kubernetes ``pkg/apis/core/validation`` (``ValidateVolumes``, ``ValidateVolumeMounts``).
"""

from collections.abc import Iterable, Mapping
from typing import Any

from kcm_lite.api.codec.serial import convert
from kcm_lite.api.core import FieldRef, Parts, ResourceRef, VolumeMount
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.validation.builtin.core.env import (
    validate_divisor,
    validate_field_ref,
    validate_resource_ref,
)
from kcm_lite.api.validation.builtin.core.persistentvolumes import CLAIM_TEMPLATE, DISKS, HOST_PATH
from kcm_lite.api.validation.builtin.formats import (
    descending,
    indexed,
    no_steps_back,
    not_reserved,
    validate_enum,
    validate_required,
)
from kcm_lite.api.validation.builtin.notation import (
    ABSOLUTE_PATH,
    ANY,
    DRIVER,
    SUBDOMAIN,
    TOKEN_SECONDS,
    Errors,
    Raw,
    Rule,
    between,
    check,
    default,
    enum,
    never,
    when,
)
from kcm_lite.api.validation.content import is_dns1123_label
from kcm_lite.api.validation.field import Causes, duplicate, forbidden, invalid, not_found, required

type Volumes = Mapping[str, Mapping[str, Any]]
"""The valid volumes of a pod, by name."""

NO_VOLUMES: Volumes = {}

SOURCES = {
    "emptyDir": "",
    "hostPath": "path",
    "gitRepo": "repository",
    "gcePersistentDisk": "pdName",
    "awsElasticBlockStore": "volumeID",
    "secret": "secretName",
    "nfs": "server path",
    "iscsi": "targetPortal iqn",
    "glusterfs": "endpoints path",
    "flocker": "",
    "persistentVolumeClaim": "claimName",
    "rbd": "monitors image",
    "cinder": "volumeID",
    "cephfs": "monitors",
    "quobyte": "registry volume",
    "downwardAPI": "",
    "fc": "",
    "flexVolume": "driver",
    "configMap": "name",
    "azureFile": "secretName shareName",
    "vsphereVolume": "volumePath",
    "photonPersistentDisk": "pdID",
    "portworxVolume": "volumeID",
    "azureDisk": "diskName diskURI",
    "storageos": "",
    "projected": "",
    "scaleIO": "gateway system volumeName",
    "csi": "driver",
    "ephemeral": "volumeClaimTemplate",
    "image": "reference",
}
"""The volume source types in upstream's order, with the required fields of each."""
PROPAGATIONS = ("Bidirectional", "HostToContainer", "None")
RECURSIVE = ("Disabled", "Enabled", "IfPossible")
_MODE = between(0, 0o777, "must be a number between 0 and 0777 (octal), both inclusive")
_ITEMS: Rule = {"items": [{"key!": ANY, "path!": not_reserved, "mode": _MODE}]}
_PROJECTION: Rule = ({"name!": ANY}, _ITEMS)
_SOURCE_RULES: dict[str, Rule] = {
    "configMap": _ITEMS,
    "hostPath": when(lambda source: source.get("path"), HOST_PATH),
    "nfs": {"path": default("", ABSOLUTE_PATH)},
    "projected": {"sources": [{"secret": _PROJECTION, "configMap": _PROJECTION}]},
    "secret": _ITEMS,
}


def validate_volumes(volumes: Iterable[Mapping[str, Any]], path: str) -> tuple[Volumes, Causes]:
    """Check a pod's volumes. Return the valid volumes and the errors for the rest."""
    valid: dict[str, Mapping[str, Any]] = {}
    causes: Causes = []
    for volume, at in indexed(volumes, path):
        name, errors = volume.get("name") or "", list(_validate_source(volume, at))
        errors += validate_required(name, is_dns1123_label, f"{at}.name")
        if name in valid:
            errors.append(duplicate(f"{at}.name", name))
        if not errors:
            valid[name] = volume
        causes += errors
    return valid, causes


def _validate_source(volume: Raw, path: str) -> Errors:
    """Check a volume's source. One without a source defaults to ``emptyDir``."""
    found = [name for name in SOURCES if volume.get(name) is not None]
    if found:
        name = found[0]
        source, at = volume[name], f"{path}.{name}"
        yield from (required(f"{at}.{key}") for key in SOURCES[name].split() if not source.get(key))
        yield from check(({"defaultMode": _MODE}, _SOURCE_RULES.get(name, ANY)), source, at)
    for name in found[1:]:
        yield forbidden(f"{path}.{name}", "may not specify more than 1 volume type")


_FILE_FIELDS = tuple(
    f"metadata.{name}" for name in ("annotations", "labels", "name", "namespace", "uid")
)


def _downward_api(source: Raw, path: str) -> Errors:
    for file in source.get("items", ()):  # upstream's paths have no index
        yield from check({"path!": not_reserved, "mode": _MODE}, file, path)
        field, amount = file.get("fieldRef"), file.get("resourceFieldRef")
        if field is not None:
            at = f"{path}.fieldRef"
            yield from validate_field_ref(convert(field, FieldRef), at, _FILE_FIELDS)
            if amount is not None:
                detail = "fieldRef and resourceFieldRef can not be specified simultaneously"
                yield invalid(path, "resource", detail)
        elif amount is not None:
            at = f"{path}.resourceFieldRef"
            yield from check(({"containerName!": ANY}, validate_divisor), amount, at)
            yield from validate_resource_ref(convert(amount, ResourceRef), at)
        else:
            yield required(path, "one of fieldRef and resourceFieldRef is required")


def _projected(volume: Raw, path: str) -> Errors:
    files: list[str] = []
    path += ".projected"
    for source, at in indexed(value_at(volume, "projected.sources"), f"{path}.sources"):
        yield from check({"downwardAPI": _downward_api}, source, at)
        if (token := source.get("serviceAccountToken")) is not None:
            where = f"{at}.serviceAccountToken"
            yield from check({"expirationSeconds": TOKEN_SECONDS}, token, where)
            yield from check({"path!": not_reserved}, token, path)
        if len(source) > 1:
            yield forbidden(at, "may not specify more than 1 volume type per source")
        for part in source.values():
            files += [file["path"] for file in part.get("items", ()) if file.get("path")]
    if len(set(files)) < len(files):
        yield invalid(path, volume.get("name", ""), "conflicting duplicate paths")


VOLUME: Rule = (
    _projected,
    {
        **DISKS,
        "csi": {"driver": DRIVER, "nodePublishSecretRef": {"name!": SUBDOMAIN}},
        "downwardAPI": _downward_api,
        "emptyDir": {
            "sizeLimit": when(
                lambda size: parse_quantity(size).nanos < 0,
                never("SizeLimit field must be a valid resource quantity"),
            )
        },
        "ephemeral": {"volumeClaimTemplate": CLAIM_TEMPLATE},
        "image": {"pullPolicy": when(bool, enum("Always", "IfNotPresent", "Never"))},
    },
)


# --- mounts and devices --------------------------------------------------------------------------


def validate_mounts(parts: Parts, volumes: Volumes, privileged: bool, path: str) -> Causes:
    """Check a container's ``volumeMounts`` and ``volumeDevices``."""
    mounts = _validate_mounts(parts, volumes, privileged, f"{path}.volumeMounts")
    return [*mounts, *_validate_devices(parts, volumes, f"{path}.volumeDevices")]


def _validate_mounts(parts: Parts, volumes: Volumes, privileged: bool, path: str) -> Errors:
    devices = {device.name: device.device_path for device in parts.volume_devices}
    taken: set[str] = set()
    for mount, at in indexed(parts.volume_mounts, path):
        name, target = mount.name, mount.mount_path
        if not name:
            yield required(f"{at}.name")
        if name not in volumes:
            yield not_found(f"{at}.name", name)
        if not target:
            yield required(f"{at}.mountPath")
        if target in taken:
            yield invalid(f"{at}.mountPath", target, "must be unique")
        taken.add(target)
        if name in devices:
            yield invalid(f"{at}.name", name, "must not already exist in volumeDevices")
        if target in devices.values():
            detail = "must not already exist as a path in volumeDevices"
            yield invalid(f"{at}.mountPath", target, detail)
        yield from descending(mount.sub_path, f"{path}.subPath")
        if mount.sub_path and mount.sub_path_expr:
            detail = "subPathExpr and subPath are mutually exclusive"
            yield invalid(f"{at}.subPathExpr", mount.sub_path_expr, detail)
        yield from descending(mount.sub_path_expr, f"{path}.subPathExpr")
        yield from _validate_propagation(mount, privileged, path)


def _validate_propagation(mount: VolumeMount, privileged: bool, path: str) -> Errors:
    mode, recursive = mount.mount_propagation, mount.recursive_read_only
    yield from validate_enum(mode, PROPAGATIONS, f"{path}.mountPropagation")
    if mode == "Bidirectional" and not privileged:
        detail = "Bidirectional mount propagation is available only to privileged containers"
        yield forbidden(f"{path}.mountPropagation", detail)
    path += ".recursiveReadOnly"
    yield from validate_enum(recursive, RECURSIVE, path)
    if recursive in ("Enabled", "IfPossible"):
        if not mount.read_only:
            yield forbidden(path, "may only be specified when readOnly is true")
        if mode not in (None, "None"):
            detail = "may only be specified when mountPropagation is None or not specified"
            yield forbidden(path, detail)


def _validate_devices(parts: Parts, volumes: Volumes, path: str) -> Errors:
    mounts = {mount.name: mount.mount_path for mount in parts.volume_mounts}
    names: set[str] = set()
    paths: set[str] = set()
    for device, at in indexed(parts.volume_devices, path):
        name, target = device.name, device.device_path
        if not name:
            yield required(f"{at}.name")
        if (volume := volumes.get(name)) is None:
            yield not_found(f"{at}.name", name)
        elif not (volume.get("persistentVolumeClaim") or volume.get("ephemeral")):
            detail = "can only use volume source type of PersistentVolumeClaim or Ephemeral"
            yield invalid(f"{at}.name", name, f"{detail} for block mode")
        if not target:
            yield required(f"{at}.devicePath")
        elif no_steps_back(target, at):
            yield invalid(f"{at}.devicePath", target, "can not contain backsteps ('..')")
        for field, value, used, others, where in (
            ("name", name, names, mounts.keys(), "in volumeMounts"),
            ("devicePath", target, paths, mounts.values(), "as a path in volumeMounts"),
        ):
            if value in used:
                yield invalid(f"{at}.{field}", value, "must be unique")
            if value in others:
                yield invalid(f"{at}.{field}", value, f"must not already exist {where}")
            used.add(value)
