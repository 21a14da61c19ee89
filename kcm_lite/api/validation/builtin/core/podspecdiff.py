"""Format the difference between two pod specs as it appears in API server errors.

Upstream prints its internal type as JSON, so every field appears in declaration order under its Go
name, with null for unset values.

See: k8s.io/apimachinery ``pkg/util/diff``, kubernetes ``pkg/apis/core``.
"""

import difflib
import json
import re
from collections.abc import Mapping
from typing import Any

import msgspec

from kcm_lite.api.codec.serial import to_wire
from kcm_lite.api.core import PodSpec, PodTemplateSpec
from kcm_lite.api.golang import to_json
from kcm_lite.api.validation.field import Shown

# An unset field prints as null unless "=" gives its zero value. ":" gives the type of the value or
# of its list items, and "!" marks a struct that is always printed.
_TYPES = {
    "PodSpec": (
        'Volumes InitContainers:Container Containers:Container EphemeralContainers RestartPolicy=""'
        ' TerminationGracePeriodSeconds ActiveDeadlineSeconds DNSPolicy="" NodeSelector:map'
        ' ServiceAccountName="" AutomountServiceAccountToken NodeName=""'
        ' SecurityContext:PodSecurityContext ImagePullSecrets Hostname="" Subdomain=""'
        ' SetHostnameAsFQDN Affinity SchedulerName="" Tolerations:Toleration HostAliases'
        ' PriorityClassName="" Priority PreemptionPolicy DNSConfig ReadinessGates RuntimeClassName'
        " Overhead:map EnableServiceLinks TopologySpreadConstraints OS SchedulingGates"
        " ResourceClaims Resources HostnameOverride SchedulingGroup"
    ),
    "PodSecurityContext": (
        "HostNetwork=false HostPID=false HostIPC=false ShareProcessNamespace HostUsers"
        " SELinuxOptions WindowsOptions RunAsUser RunAsGroup RunAsNonRoot SupplementalGroups"
        " SupplementalGroupsPolicy FSGroup FSGroupChangePolicy Sysctls SeccompProfile"
        " AppArmorProfile SELinuxChangePolicy"
    ),
    "Container": (
        'Name="" Image="" Command Args WorkingDir="" Ports:ContainerPort EnvFrom Env:EnvVar'
        " Resources!ResourceRequirements ResizePolicy RestartPolicy RestartPolicyRules VolumeMounts"
        " VolumeDevices LivenessProbe ReadinessProbe StartupProbe Lifecycle"
        ' TerminationMessagePath="" TerminationMessagePolicy="" ImagePullPolicy="" SecurityContext'
        " Stdin=false StdinOnce=false TTY=false"
    ),
    "ContainerPort": 'Name="" HostPort=0 ContainerPort=0 Protocol="" HostIP=""',
    "EnvVar": 'Name="" Value="" ValueFrom',
    "ResourceRequirements": "Limits:map Requests:map Claims",
    "Toleration": 'Key="" Operator="" Value="" Effect="" TolerationSeconds',
    "PodFailurePolicy": "Rules:PodFailurePolicyRule",
    "PodFailurePolicyRule": 'Action="" OnExitCodes:OnExitCodes OnPodConditions:OnPodCondition',
    "OnExitCodes": 'ContainerName Operator="" Values',
    "OnPodCondition": 'Type="" Status=""',
    "SuccessPolicy": "Rules:SuccessPolicyRule",
    "SuccessPolicyRule": "SucceededIndexes SucceededCount",
    "DeploymentStrategy": 'Type="" RollingUpdate:RollingUpdateDeployment',
    "RollingUpdateDeployment": "MaxUnavailable=0 MaxSurge=0",
    "StatefulSetUpdateStrategy": 'Type="" RollingUpdate:RollingUpdateStatefulSetStrategy',
    "RollingUpdateStatefulSetStrategy": "Partition=0 MaxUnavailable",
    "DaemonSetUpdateStrategy": 'Type="" RollingUpdate:RollingUpdateDaemonSet',
    "RollingUpdateDaemonSet": "MaxUnavailable=0 MaxSurge=0",
    "Taint": 'Key="" Value="" Effect="" TimeAdded',
    "map": "",
}
_IN_SECURITY_CONTEXT = ("hostNetwork", "hostPID", "hostIPC", "shareProcessNamespace", "hostUsers")
_FIELD = re.compile(r"(\w+)(?:=(\S+)|([:!])(\w+))?")


def diff_pod_specs(old: PodSpec, new: PodSpec) -> str:
    """Return a unified diff of the two specs, without file names."""
    before, after = (to_json(_internal(s, "PodSpec"), indent=1).splitlines() for s in (old, new))
    lines = list(difflib.unified_diff(before, after, lineterm=""))[2:]
    return "".join(f"{line}\n" for line in lines)


def show_template(template: PodTemplateSpec) -> Shown:
    """Format a template for an error message: metadata with JSON field names, then the spec."""
    spec = _internal(template.spec, "PodSpec")
    return Shown(to_json(to_wire(template.metadata) | {"Spec": spec}))


def show_internal(value: msgspec.Struct, kind: str) -> Shown:
    """Format a struct for an error message, as upstream's internal type ``kind``."""
    return Shown(to_json(_internal(value, kind)))


def _internal(value: msgspec.Struct, kind: str) -> Any:
    raw = to_wire(value)
    if kind == "PodSpec" and (host := {k: raw[k] for k in _IN_SECURITY_CONTEXT if k in raw}):
        raw = {**raw, "securityContext": {**raw.get("securityContext", {}), **host}}
    return _rename(raw, kind)


def _rename(raw: Any, kind: str) -> Any:
    """Rename a value's fields to their Go names and put them in declaration order."""
    if isinstance(raw, list):
        return [_rename(item, kind) for item in raw]
    if not isinstance(raw, Mapping) or kind == "map":
        return raw
    if not kind:  # an unmodelled type: print only the fields that are present
        return {key[:1].upper() + key[1:]: _rename(item, "") for key, item in raw.items()}
    out: dict[str, Any] = {}
    for name, zero, mark, inner in _FIELD.findall(_TYPES[kind]):
        value = raw.get(_wire_name(name))
        if value is None and mark == "!":
            value = {}
        if value is None:
            out[name] = json.loads(zero) if zero else None
        else:
            out[name] = _rename(value, inner)
    return out


def _wire_name(name: str) -> str:
    """Convert a Go field name to JSON by lowercasing its leading capitals (``dnsPolicy``)."""
    head = re.match("[A-Z]+(?![a-z])|[A-Z]", name)
    assert head is not None
    return head[0].lower() + name[head.end() :]
