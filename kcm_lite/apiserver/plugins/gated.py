"""Drop the fields that a release does not have, or whose feature gate it disables.

A real API server does this silently. Here, the client gets a warning.

See: kubernetes ``pkg/registry/batch/job`` (``PrepareForCreate``) and ``pkg/api/pod``
(``dropDisabledFields``).
"""

import operator
from collections.abc import Callable, Mapping
from functools import cache
from typing import Any, NamedTuple

import msgspec

from kcm_lite.api.batch import JobSpec
from kcm_lite.api.codec.fieldcheck import availability
from kcm_lite.api.codec.fieldtable import (
    CRD_SCHEMA,
    ReleaseRange,
    has_kind,
    manifest_fields,
    type_of,
)
from kcm_lite.api.codec.serial import encode
from kcm_lite.api.core import Pod, PodSpec
from kcm_lite.api.kinds.catalog import CURRENT_RELEASE, Release
from kcm_lite.api.kinds.notices import warn_dropped
from kcm_lite.api.kinds.releases import SERVED_RELEASE
from kcm_lite.api.meta import Object, replace
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.api.request import Request
from kcm_lite.apiserver.plugins.chain import WRITE
from kcm_lite.apiserver.registry import Plugin, Registry

# A row has a feature gate and its fields. If v1.36 no longer has the gate, the row starts with the
# release that enabled it by default.
_TABLE = """
1.26 JobSpec.podFailurePolicy
1.27 PodDisruptionBudgetSpec.unhealthyPodEvictionPolicy StatefulSetSpec.ordinals
1.27 StatefulSetSpec.persistentVolumeClaimRetentionPolicy
1.31 ServiceSpec.trafficDistribution
AtomicWriteVolumeUserFields ClusterTrustBundleProjection.user ConfigMapVolumeSource.defaultUser
AtomicWriteVolumeUserFields DownwardAPIVolumeFile.user DownwardAPIVolumeSource.defaultUser
AtomicWriteVolumeUserFields KeyToPath.user PodCertificateProjection.user
AtomicWriteVolumeUserFields ProjectedVolumeSource.defaultUser SecretVolumeSource.defaultUser
AtomicWriteVolumeUserFields ServiceAccountTokenProjection.user
ClusterTrustBundleProjection VolumeProjection.clusterTrustBundle
ContainerRestartRules Container.restartPolicyRules
ContainerStopSignals Lifecycle.stopSignal
DynamicResourceAllocation PodSpec.resourceClaims ResourceRequirements.claims
EmptyDirVolumeMode EmptyDirVolumeSource.mode
EvictionRequestAPI PodSpec.evictionResponders
GRPCContainerProbeTLS GRPCAction.mode
GenericWorkload PodSpec.schedulingGroup PodSpec.workloadRef
H2CContainerProbe HTTPGetAction.protocol
HPAConfigurableTolerance HPAScalingRules.tolerance
HostnameOverride PodSpec.hostnameOverride
InPlacePodVerticalScaling Container.resizePolicy
InPlacePodVerticalScalingSchedulerPreemption NodeSpec.podPreemptionPolicy
JobBackoffLimitPerIndex JobSpec.backoffLimitPerIndex JobSpec.maxFailedIndexes
JobManagedBy JobSpec.managedBy
JobPodReplacementPolicy JobSpec.podReplacementPolicy
JobSuccessPolicy JobSpec.successPolicy
MatchLabelKeysInPodAffinity PodAffinityTerm.matchLabelKeys PodAffinityTerm.mismatchLabelKeys
MatchLabelKeysInPodTopologySpread TopologySpreadConstraint.matchLabelKeys
MaxUnavailableStatefulSet RollingUpdateStatefulSetStrategy.maxUnavailable
NodeInclusionPolicyInPodTopologySpread TopologySpreadConstraint.nodeAffinityPolicy
NodeInclusionPolicyInPodTopologySpread TopologySpreadConstraint.nodeTaintsPolicy
PodCertificateRequest VolumeProjection.podCertificate
PodLevelResources PodSpec.resources
PodSchedulingReadiness PodSpec.schedulingGates
RecursiveReadOnlyMounts VolumeMount.recursiveReadOnly
SELinuxChangePolicy PodSecurityContext.seLinuxChangePolicy
SidecarContainers Container.restartPolicy
SupplementalGroupsPolicy PodSecurityContext.supplementalGroupsPolicy
UserNamespacesSupport PodSpec.hostUsers
VolumeAttributesClass PersistentVolumeClaimSpec.volumeAttributesClassName
VolumeAttributesClass PersistentVolumeSpec.volumeAttributesClassName
VolumeBindMountOptions VolumeMount.bindMountOptions
VolumeLimitScaling CSIDriverSpec.preventPodSchedulingIfMissing
WorkloadWithJob JobSpec.scheduling
"""

FIELD_GATES: Mapping[str, str] = {
    field: gate for gate, *fields in map(str.split, _TABLE.strip().splitlines()) for field in fields
}
"""The feature gate or release of each field, such as ``JobSpec.managedBy``."""

NO_EFFECT = (("maxUnavailable", 1), ("hostUsers", True), ("preventPodSchedulingIfMissing", False))
"""Values that mean the same as an unset field. Dropping them needs no warning."""

DEFAULT_BACKOFF_LIMIT, NO_LIMIT = 6, 2**31 - 1


class Drop(NamedTuple):
    """A field to drop: its disabled feature gate, if that is the reason, and its releases."""

    gate: str
    releases: ReleaseRange


type Plan = Mapping[str, "Drop | Plan"]
"""The fields of a type that are dropped, and those that contain dropped fields."""


def disabled_fields(
    is_on: Callable[[str], bool],
    release: Release = CURRENT_RELEASE,
    explain: Callable[[str], str] = "the feature gate {} is disabled".format,
) -> Plugin:
    """Return an admission plugin that drops unknown and disabled fields.

    Args:
        is_on: Takes a feature gate or release, and returns whether its features are enabled.
        release: The release whose fields exist.
        explain: Takes a feature gate or release, and returns why its fields are dropped.
    """
    disabled = frozenset(field for field, gate in FIELD_GATES.items() if not is_on(gate))

    def admit(reg: Registry, request: Request, new: Object, old: Object | None) -> Object:
        if not has_kind(new.API_VERSION, new.KIND, release):
            return new  # the caches below would keep a custom kind alive after its CRD is deleted
        if isinstance(new, Pod) and _is_unaffected(new.spec, release, disabled):
            return new
        dropped: list[tuple[str, Drop]] = []
        plan = _plan_for_kind(new.API_VERSION, new.KIND, release, disabled)
        kept: Object = _without(new, plan, "", dropped)
        subject = f"{new.KIND}/{new.metadata.name or new.metadata.generate_name}"
        for path, drop in dropped:
            sent = encode(request.body) if isinstance(request.body, Object) else request.body
            if path.rpartition(".")[2] not in str(sent):
                continue  # only defaulting has set the field
            if drop.gate:
                warn_dropped(f"{subject}: {path[1:]} is ignored, because {explain(drop.gate)}")
            elif SERVED_RELEASE.get() is None:  # field validation reports it to an HTTP client
                why = availability(drop.releases, release)
                warn_dropped(f"{subject}: {path[1:]} is ignored, because it is unknown {why}")
        return kept

    return Plugin("DisabledFields", WRITE, admit=admit)


@by_identity  # the pods of a template share their spec
def _is_unaffected(spec: PodSpec, release: Release, disabled: frozenset[str]) -> bool:
    return _without(spec, _plan("core.v1.PodSpec", release, disabled), "", []) is spec


@cache
def _plan_for_kind(api_version: str, kind: str, release: Release, disabled: frozenset[str]) -> Plan:
    plan = _plan(type_of(api_version, kind), release, disabled)
    return {name: step for name, step in plan.items() if name != "status"}


@cache
def _plan(type_name: str, release: Release, disabled: frozenset[str]) -> Plan:
    fields = manifest_fields(type_name)
    plan: dict[str, Drop | Plan] = {f.name: Drop("", f.releases) for f in fields}
    for field in (f for f in fields if f.releases.has(release)):
        key, inner = f"{type_name.rpartition('.')[2]}.{field.name}", field.kind.removeprefix("[]")
        if key in disabled:
            plan[field.name] = Drop(FIELD_GATES[key], field.releases)
        elif inner != CRD_SCHEMA and (nested := _plan(inner, release, disabled)):  # it is recursive
            plan[field.name] = nested
        else:
            del plan[field.name]
    return plan


@cache
def _attributes(struct: type[msgspec.Struct]) -> Mapping[str, tuple[str, Any]]:
    """Return the attribute and the default of each field, by the field's name in JSON."""
    blank, fields = struct(), msgspec.structs.fields(struct)
    return {field.encode_name: (field.name, getattr(blank, field.name)) for field in fields}


def _without(value: Any, plan: Plan, path: str, dropped: list[tuple[str, Drop]]) -> Any:
    """Return a value without the planned fields, or the same instance if none of them are set."""
    if isinstance(value, list | tuple):
        items = [_without(item, plan, f"{path}[{i}]", dropped) for i, item in enumerate(value)]
        if all(map(operator.is_, items, value)):
            return value
        return tuple(items) if isinstance(value, tuple) else items
    typed = _attributes(type(value)) if isinstance(value, msgspec.Struct) else {}
    raw = getattr(value, "extra", {}) if typed else value
    if not isinstance(raw, Mapping):
        return value  # validation reports the wrong type
    changes: dict[str, Any] = {}
    rest = raw
    for field, step in plan.items():
        name, blank = typed.get(field, ("", None))
        inner = getattr(value, name) if name else raw.get(field)
        if inner is blank or inner == blank:
            continue
        if isinstance(step, Drop):
            if (field, inner) not in NO_EFFECT:
                dropped.append((f"{path}.{field}", step))
            kept = blank
        elif (kept := _without(inner, step, f"{path}.{field}", dropped)) is inner:
            continue
        if name:
            changes[name] = kept
        else:
            rest = {k: v for k, v in {**rest, field: kept}.items() if k != field or v is not None}
    if not typed:
        return rest
    if rest is not raw:
        changes["extra"] = rest
    if isinstance(value, JobSpec) and "backoffLimitPerIndex" in plan:
        changes |= _without_indexes(value, changes)
    return replace(value, **changes) if changes else value


def _without_indexes(spec: JobSpec, changes: Mapping[str, Any]) -> dict[str, Any]:
    """Return the other Job spec changes required when ``backoffLimitPerIndex`` is disabled."""
    out: dict[str, Any] = {}
    if "backoff_limit_per_index" in changes and spec.backoff_limit == NO_LIMIT:
        out["backoff_limit"] = DEFAULT_BACKOFF_LIMIT  # undo the default for per-index limits
    policy = changes.get("pod_failure_policy", spec.pod_failure_policy)
    if policy is not None:
        rules = tuple(rule for rule in policy.rules if rule.action != "FailIndex")
        if len(rules) < len(policy.rules):
            out["pod_failure_policy"] = replace(policy, rules=rules)
    return out
