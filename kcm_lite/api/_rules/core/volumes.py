"""Validate a pod's volumes and its containers' volume mounts.

For volume sources, validation covers required fields, file modes and paths.

See: kubernetes ``pkg/apis/core/validation`` (``ValidateVolumes``, ``ValidateVolumeMounts``).
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from kcm_lite.api._codec.serial import convert
from kcm_lite.api._objects.paths import value_at
from kcm_lite.api._rules.core.env import validate_divisor, validate_field_ref, validate_resource_ref
from kcm_lite.api._rules.core.persistentvolumes import CLAIM_TEMPLATE, DISKS, HOST_PATH_TYPES
from kcm_lite.api._rules.formats import (
    descending,
    no_steps_back,
    not_reserved,
    validate_enum,
    validate_required,
)
from kcm_lite.api._rules.notation import (
    ANY,
    DRIVER,
    SUBDOMAIN,
    TOKEN_SECONDS,
    Errors,
    Raw,
    Rule,
    check,
    enum,
    never,
    when,
)
from kcm_lite.api.core import FieldRef, Parts, ResourceRef, VolumeDevice, VolumeMount
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.validation.content import is_dns1123_label
from kcm_lite.api.validation.field import (
    Causes,
    duplicate,
    forbidden,
    invalid,
    not_found,
    not_supported,
    required,
)

Volumes = Mapping[str, Mapping[str, Any]]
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
_MODE = "must be a number between 0 and 0777 (octal), both inclusive"


def validate_volumes(volumes: Iterable[Mapping[str, Any]], path: str) -> tuple[Volumes, Causes]:
    """Check a pod's volumes. Return the valid volumes and the errors for the rest."""
    valid: dict[str, Mapping[str, Any]] = {}
    causes: Causes = []
    for i, volume in enumerate(volumes):
        at, name = f"{path}[{i}]", volume.get("name") or ""
        errors = _validate_source(volume, at)
        errors += validate_required(name, is_dns1123_label, f"{at}.name")
        if name in valid:
            errors.append(duplicate(f"{at}.name", name))
        if not errors:
            valid[name] = volume
        causes += errors
    return valid, causes


def _validate_source(volume: Mapping[str, Any], path: str) -> Causes:
    found = [name for name in SOURCES if volume.get(name) is not None]
    if not found:
        return []  # defaults to emptyDir
    first, *more = found
    causes = _validate_fields(first, volume[first], f"{path}.{first}")
    return causes + [
        forbidden(f"{path}.{name}", "may not specify more than 1 volume type") for name in more
    ]


def _validate_fields(name: str, source: Mapping[str, Any], path: str) -> Causes:
    causes: Causes = [
        required(f"{path}.{field}") for field in SOURCES[name].split() if not source.get(field)
    ]
    causes += _validate_mode(source, "defaultMode", path)
    if name in ("secret", "configMap"):
        causes += _validate_items(source, path)
    elif name == "projected":
        for i, projection in enumerate(source.get("sources") or ()):
            for part in ("secret", "configMap"):
                if (inner := projection.get(part)) is not None:
                    at = f"{path}.sources[{i}].{part}"
                    causes += [] if inner.get("name") else [required(f"{at}.name")]
                    causes += _validate_items(inner, at)
    elif name == "hostPath" and source.get("path"):
        causes += no_steps_back(source["path"], f"{path}.path")
        kind = source.get("type") or ""
        causes += validate_enum(kind, HOST_PATH_TYPES, f"{path}.type")
    elif name == "nfs" and not (source.get("path") or "").startswith("/"):
        where = source.get("path") or ""
        causes.append(invalid(f"{path}.path", where, "must be an absolute path"))
    return causes


def _validate_items(source: Mapping[str, Any], path: str) -> Causes:
    causes: Causes = []
    for i, item in enumerate(source.get("items") or ()):
        at = f"{path}.items[{i}]"
        causes += [required(f"{at}.{field}") for field in ("key", "path") if not item.get(field)]
        causes += not_reserved(item.get("path") or "", f"{at}.path")
        causes += _validate_mode(item, "mode", at)
    return causes


def _validate_mode(source: Mapping[str, Any], field: str, path: str) -> Causes:
    mode = source.get(field)
    if mode is None or 0 <= mode <= 0o777:
        return []
    return [invalid(f"{path}.{field}", mode, _MODE)]


_FILE_FIELDS = tuple(
    f"metadata.{name}" for name in ("annotations", "labels", "name", "namespace", "uid")
)


def _file_path(file: Raw, path: str) -> Errors:
    yield from check({"path!": not_reserved}, file, path)


def _downward_api(source: Raw, path: str) -> Errors:
    for file in source.get("items", ()):  # upstream's paths have no index
        yield from _file_path(file, path)
        yield from _validate_mode(file, "mode", path)
        field, amount = file.get("fieldRef"), file.get("resourceFieldRef")
        if field is not None:
            yield from validate_field_ref(
                convert(field, FieldRef), f"{path}.fieldRef", _FILE_FIELDS
            )
            if amount is not None:
                yield invalid(
                    path,
                    "resource",
                    "fieldRef and resourceFieldRef can not be specified simultaneously",
                )
        elif amount is not None:
            at = f"{path}.resourceFieldRef"
            yield from check(({"containerName!": ANY}, validate_divisor), amount, at)
            yield from validate_resource_ref(convert(amount, ResourceRef), at)
        else:
            yield required(path, "one of fieldRef and resourceFieldRef is required")


def _projected(volume: Raw, path: str) -> Errors:
    files: list[str] = []
    path += ".projected"
    for i, source in enumerate(value_at(volume, "projected.sources") or ()):
        at = f"{path}.sources[{i}]"
        rule: Rule = {
            "downwardAPI": _downward_api,
            "serviceAccountToken": {"expirationSeconds": TOKEN_SECONDS},
        }
        yield from check(rule, source, at)
        if "serviceAccountToken" in source:
            yield from _file_path(source["serviceAccountToken"], path)
        if len(source) > 1:
            yield forbidden(at, "may not specify more than 1 volume type per source")
        files += [
            f["path"] for part in source.values() for f in part.get("items", ()) if f.get("path")
        ]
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
    causes: Causes = []
    devices = {device.name: device.device_path for device in parts.volume_devices}
    taken: set[str] = set()
    for i, mount in enumerate(parts.volume_mounts):
        at, where = f"{path}.volumeMounts[{i}]", mount.mount_path
        if not mount.name:
            causes.append(required(f"{at}.name"))
        if mount.name not in volumes:
            causes.append(not_found(f"{at}.name", mount.name))
        if not where:
            causes.append(required(f"{at}.mountPath"))
        if where in taken:
            causes.append(invalid(f"{at}.mountPath", where, "must be unique"))
        taken.add(where)
        if mount.name in devices:
            detail = "must not already exist in volumeDevices"
            causes.append(invalid(f"{at}.name", mount.name, detail))
        if where in devices.values():
            detail = "must not already exist as a path in volumeDevices"
            causes.append(invalid(f"{at}.mountPath", where, detail))
        causes += _validate_sub_path(mount, f"{path}.volumeMounts", at)
        causes += _validate_propagation(mount, privileged, f"{path}.volumeMounts")
    return causes + _validate_devices(parts, volumes, f"{path}.volumeDevices")


def _validate_sub_path(mount: VolumeMount, path: str, at: str) -> Causes:
    causes = descending(mount.sub_path, f"{path}.subPath")
    if mount.sub_path_expr:
        if mount.sub_path:
            detail = "subPathExpr and subPath are mutually exclusive"
            causes.append(invalid(f"{at}.subPathExpr", mount.sub_path_expr, detail))
        causes += descending(mount.sub_path_expr, f"{path}.subPathExpr")
    return causes


def _validate_propagation(mount: VolumeMount, privileged: bool, path: str) -> Causes:
    causes: Causes = []
    mode, recursive = mount.mount_propagation, mount.recursive_read_only
    causes += validate_enum(mode, PROPAGATIONS, f"{path}.mountPropagation")
    if mode == "Bidirectional" and not privileged:
        detail = "Bidirectional mount propagation is available only to privileged containers"
        causes.append(forbidden(f"{path}.mountPropagation", detail))
    if recursive is None or recursive == "Disabled":
        return causes
    where = f"{path}.recursiveReadOnly"
    if recursive not in RECURSIVE:
        return [*causes, not_supported(where, recursive, RECURSIVE)]
    if not mount.read_only:
        causes.append(forbidden(where, "may only be specified when readOnly is true"))
    if mode not in (None, "None"):
        detail = "may only be specified when mountPropagation is None or not specified"
        causes.append(forbidden(where, detail))
    return causes


def _validate_devices(parts: Parts, volumes: Volumes, path: str) -> Causes:
    causes: Causes = []
    mounts = {mount.name: mount.mount_path for mount in parts.volume_mounts}
    names: set[str] = set()
    paths: set[str] = set()
    for i, device in enumerate(parts.volume_devices):
        at = f"{path}[{i}]"
        causes += _validate_device(device, volumes, at)
        for value, used, others, field in (
            (device.name, names, mounts.keys(), "name"),
            (device.device_path, paths, mounts.values(), "devicePath"),
        ):
            if value in used:
                causes.append(invalid(f"{at}.{field}", value, "must be unique"))
            if value in others:
                kind = "in volumeMounts" if field == "name" else "as a path in volumeMounts"
                causes.append(invalid(f"{at}.{field}", value, f"must not already exist {kind}"))
            used.add(value)
    return causes


def _validate_device(device: VolumeDevice, volumes: Volumes, at: str) -> Causes:
    causes: Causes = []
    volume = volumes.get(device.name)
    if not device.name:
        causes.append(required(f"{at}.name"))
    if volume is None:
        causes.append(not_found(f"{at}.name", device.name))
    elif not (volume.get("persistentVolumeClaim") or volume.get("ephemeral")):
        detail = (
            "can only use volume source type of PersistentVolumeClaim or Ephemeral for block mode"
        )
        causes.append(invalid(f"{at}.name", device.name, detail))
    if not device.device_path:
        causes.append(required(f"{at}.devicePath"))
    elif no_steps_back(device.device_path, at):
        detail = "can not contain backsteps ('..')"
        causes.append(invalid(f"{at}.devicePath", device.device_path, detail))
    return causes
