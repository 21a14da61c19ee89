"""The less common parts of a pod spec. See: kubernetes ``pkg/apis/core/validation``."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress

from kcm_lite.api._codec.fieldtable import normalize
from kcm_lite.api._codec.serial import convert, to_wire
from kcm_lite.api._objects.memo import by_identity
from kcm_lite.api._objects.paths import value_at
from kcm_lite.api._scheduling.resources import aggregate
from kcm_lite.api.core import FieldRef, PodSpec, ResourceRef, ResourceRequirements
from kcm_lite.api.errors import Cause
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.api.validation._values.rules import (
    ANY,
    DRIVER,
    LABEL,
    QUALIFIED,
    SUBDOMAIN,
    TOKEN_SECONDS,
    Check,
    Errors,
    Raw,
    Rule,
    check,
    enum,
    must,
    needs,
    never,
    unique,
    when,
)
from kcm_lite.api.validation._values.storage import CLAIM_TEMPLATE, DISKS
from kcm_lite.api.validation.env import _validate_amount, validate_field_ref
from kcm_lite.api.validation.field import (
    forbidden,
    invalid,
    not_found,
    not_supported,
    one_of,
    required,
)
from kcm_lite.api.validation.paths import not_reserved
from kcm_lite.api.validation.placement import PREFERRED, REQUIRED
from kcm_lite.api.validation.resources import is_huge_page, validate_requirements
from kcm_lite.api.validation.volumes import _validate_mode

_FILE_FIELDS = tuple(
    f"metadata.{name}" for name in ("annotations", "labels", "name", "namespace", "uid")
)
_BYTE_UNITS = ("1", *(f"1{unit}" for unit in "kMGTPE"), *(f"1{unit}i" for unit in "KMGTPE"))


@by_identity
def validate_pod_values(spec: PodSpec, path: str) -> tuple[Cause, ...]:
    """Check the parts of a pod spec that `validate_pod_spec` leaves out."""
    raw = normalize(to_wire(spec), "core.v1.PodSpec")
    causes = list(check(_POD, raw, path))
    if raw.get("resources") is not None:
        causes += _pod_resources(spec, raw["resources"], f"{path}.resources")
    return tuple(causes)


# --- volumes and environment variables ----------------------------------------------------------


def _divisor(ref: Raw, path: str) -> Errors:
    divisor = str(parse_quantity(ref.get("divisor") or 0))
    name = ref.get("resource", "").partition(".")[2]
    allowed, shown = (
        (("1m", "1"), "1m and 1") if name == "cpu" else (_BYTE_UNITS, ", ".join(_BYTE_UNITS))
    )
    if name and divisor not in ("0", *allowed):
        detail = f"only divisor's values {shown} are supported with the {name} resource"
        yield invalid(f"{path}.divisor", ref["resource"], detail)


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
            yield from check(({"containerName!": ANY}, _divisor), amount, at)
            yield from _validate_amount(convert(amount, ResourceRef), at)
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


_VOLUME: Rule = (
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


# --- containers ---------------------------------------------------------------------------------


def _containers(spec: Raw, path: str) -> Iterator[tuple[Raw, str]]:
    for field in ("containers", "initContainers"):
        for i, container in enumerate(spec.get(field, ())):
            yield container, f"{path}.{field}[{i}]"


def _resize_policies(spec: Raw, path: str) -> Errors:
    for container, at in _containers(spec, path):
        policies, at = container.get("resizePolicy", ()), f"{at}.resizePolicy"
        yield from unique()([policy.get("resourceName", "") for policy in policies], at)
        for policy in policies:
            restart = policy.get("restartPolicy", "")
            yield from one_of(policy.get("resourceName", ""), ("cpu", "memory"), at)
            yield from one_of(restart, ("NotRequired", "RestartContainer"), at)
            if spec.get("restartPolicy") == "Never" and restart != "NotRequired":
                yield invalid(
                    at, restart, "must be 'NotRequired' when pod `restartPolicy` is 'Never'"
                )


def _references(spec: Raw, path: str) -> Errors:
    """Check that containers refer to the pod's own resource claims and volumes."""
    claims = {claim.get("name") for claim in spec.get("resourceClaims", ())}
    volumes = {volume.get("name"): volume for volume in spec.get("volumes", ())}
    for container, at in _containers(spec, path):
        for i, claim in enumerate(value_at(container, "resources.claims") or ()):
            if not (name := claim.get("name")) or name not in claims:
                where = f"{at}.resources.claims[{i}]"
                yield not_found(where, name) if name else required(where)
        for i, variable in enumerate(container.get("env", ())):
            if name := value_at(variable, "valueFrom.fileKeyRef.volumeName"):
                where = f"{at}.env[{i}].valueFrom.fileKeyRef.volumeName"
                if name not in volumes:
                    yield not_found(where, name)
                elif "emptyDir" not in volumes[name]:
                    yield invalid(where, name, "referenced volume must be of type emptyDir")


def _whole_pages(amounts: Raw, path: str) -> Errors:
    for name, amount in amounts.items():
        with suppress(ValueError):  # the name does not end with a page size
            size = (
                parse_quantity(name.removeprefix("hugepages-")).nanos if is_huge_page(name) else 0
            )
            if size and parse_quantity(amount).nanos % size:
                yield invalid(
                    f"{path}[{name}]",
                    amount,
                    f"{amount} is not positive integer multiple of {name}",
                )


_WINDOWS_OPTIONS: Rule = {
    "windowsOptions": {
        "gmsaCredentialSpecName": SUBDOMAIN,
        "runAsUserName": must(bool, "runAsUserName cannot be an empty string"),
    }
}
_CONTAINER: Rule = (
    when(
        lambda container: container.get("restartPolicyRules"),
        needs("restartPolicy", "must specify restartPolicy when restart rules are used"),
    ),
    {
        "env": [{"valueFrom": {"resourceFieldRef": _divisor}}],
        "resources": {
            "claims": (unique(), [{"request": LABEL}]),
            "limits": _whole_pages,
            "requests": _whole_pages,
        },
        "restartPolicyRules": [
            {
                "action!": enum("Restart", "RestartAllContainers"),
                "exitCodes!": {"operator!": enum("In", "NotIn")},
            }
        ],
        "securityContext": _WINDOWS_OPTIONS,
    },
)


def _pod_resources(spec: PodSpec, raw: Raw, path: str) -> Errors:
    """Check the requests and limits of a whole pod, which must cover those of its containers."""
    own = convert(raw, ResourceRequirements)
    yield from check(
        {"claims": never("claims may not be set for Resources at pod-level")}, raw, path
    )
    yield from validate_requirements(own, path)
    for field in ("limits", "requests"):
        for name in raw.get(field, ()):
            if name not in ("cpu", "memory") and not is_huge_page(name):
                yield not_supported(
                    f"{path}.{field}[{name}]", name, ("cpu", "hugepages-", "memory")
                )
    for name, total in aggregate(spec, "requests").items():
        if (amount := own.requests.get(name)) and total > parse_quantity(amount):
            detail = f"must be greater than or equal to aggregate container requests of {total}"
            yield invalid(f"{path}.requests[{name}]", amount, detail)
    for i, container in enumerate(spec.containers):
        for name, limit in container.resources.limits.items():
            if name in own.limits and parse_quantity(limit) > parse_quantity(own.limits[name]):
                detail = f"must be less than or equal to pod limits of {own.limits[name]}"
                yield invalid(f"{path}.containers[{i}][{name}].limits", limit, detail)


# --- namespaces and operating systems -----------------------------------------------------------

_SHARED_SYSCTLS = {
    "hostNetwork": ("net.",),
    "hostIPC": ("kernel.sem", "kernel.shm", "kernel.msg", "fs.mqueue."),
}


def _host_namespaces(spec: Raw, path: str) -> Errors:
    """Check the settings that depend on which namespaces the pod shares with its node."""
    for i, sysctl in enumerate(value_at(spec, "securityContext.sysctls") or ()):
        name = sysctl.get("name", "")
        for field, prefixes in _SHARED_SYSCTLS.items():
            if spec.get(field) and name.replace("/", ".").startswith(prefixes):
                detail = f"may not be specified when '{field}' is true"
                yield invalid(f"{path}.securityContext.sysctls[{i}].name", name, detail)
    for field in ("hostNetwork", "setHostnameAsFQDN"):
        if spec.get(field) and "hostnameOverride" in spec:
            yield forbidden(
                f"{path}.hostnameOverride", f"may not be specified when {field} is true"
            )
    isolated, why = spec.get("hostUsers") is False, "when `hostUsers` is false"
    for field, shown in (
        ("hostNetwork", "hostNetwork"),
        ("hostPID", "HostPID"),
        ("hostIPC", "HostIPC"),
    ):
        if isolated and spec.get(field):
            yield forbidden(f"{path}.{shown}", why)
    host_process = "securityContext.windowsOptions.hostProcess"
    for container, at in _containers(spec, path):
        if isolated and container.get("volumeDevices"):
            yield forbidden(f"{at}.volumeDevices", why)
        if not isolated and value_at(container, "securityContext.procMount") == "Unmasked":
            yield invalid(
                f"{at}.securityContext.procMount",
                "Unmasked",
                "`hostUsers` must be false to use `Unmasked`",
            )
        if not spec.get("hostNetwork") and (
            value_at(container, host_process) or value_at(spec, host_process)
        ):
            detail = "hostNetwork must be true if pod contains any hostProcess containers"
            yield invalid(f"{path}.hostNetwork", False, detail)


def _for_system(name: str, fields: str, context: str, detail: str) -> Check:
    """Reject the fields of a pod and of all security contexts that an operating system lacks."""
    unset = {"securityContext": dict.fromkeys(context.split(), never(detail))}
    rule = (
        dict.fromkeys(fields.split(), never(detail)),
        unset,
        {"containers": [unset], "initContainers": [unset]},
    )
    return when(lambda spec: value_at(spec, "os.name") == name, rule)


# --- scheduling ---------------------------------------------------------------------------------

_NO_SELECTOR = never("must not be specified when labelSelector is not set")
_LABEL_KEYS = when(
    lambda term: "labelSelector" not in term,
    {"matchLabelKeys": _NO_SELECTOR, "mismatchLabelKeys": _NO_SELECTOR},
)
_POD_TERM: Rule = (_LABEL_KEYS, {"matchLabelKeys": [QUALIFIED], "mismatchLabelKeys": [QUALIFIED]})
_POD_AFFINITY: Rule = {REQUIRED: [_POD_TERM], PREFERRED: [{"podAffinityTerm": _POD_TERM}]}


def overhead(amounts: Raw, path: str) -> Sequence[Cause]:
    """Check the overhead of a pod or a RuntimeClass."""
    return validate_requirements(ResourceRequirements(limits=amounts), path)


_POD: Rule = (
    {
        "affinity": {"podAffinity": _POD_AFFINITY, "podAntiAffinity": _POD_AFFINITY},
        "containers": [_CONTAINER],
        "hostnameOverride": SUBDOMAIN,
        "initContainers": [_CONTAINER],
        "overhead": overhead,
        "resourceClaims": (
            unique("name"),
            [
                (
                    {
                        "name!": LABEL,
                        "resourceClaimName": SUBDOMAIN,
                        "resourceClaimTemplateName": SUBDOMAIN,
                    },
                    must(
                        lambda claim: (
                            len({"resourceClaimName", "resourceClaimTemplateName"} & {*claim}) == 1
                        ),
                        "must specify one of: `resourceClaimName`, `resourceClaimTemplateName`",
                    ),
                )
            ],
        ),
        "securityContext": _WINDOWS_OPTIONS,
        "topologySpreadConstraints": [_LABEL_KEYS],
        "volumes": [_VOLUME],
    },
    _resize_policies,
    _references,
    _host_namespaces,
    _for_system("linux", "", "windowsOptions", "windows options cannot be set for a linux pod"),
    _for_system(
        "windows",
        "hostIPC hostPID hostUsers resources shareProcessNamespace",
        "allowPrivilegeEscalation appArmorProfile capabilities fsGroup fsGroupChangePolicy"
        " privileged procMount readOnlyRootFilesystem runAsGroup runAsUser seLinuxChangePolicy"
        " seLinuxOptions seccompProfile supplementalGroups supplementalGroupsPolicy sysctls",
        "cannot be set for a windows pod",
    ),
)
