"""Pods and pod templates.

`validate_pod_spec` covers the fields that most pods have, and `validate_pod_values` the rest. The
latter is slower, so it skips a workload's pods, whose template has passed it.

See: kubernetes ``pkg/apis/core/validation``.
"""

import re
from collections.abc import Iterator, Mapping
from typing import Any

from kcm_lite.api.codec.fieldtable import normalize
from kcm_lite.api.codec.serial import convert, to_wire
from kcm_lite.api.core import Container, ContainerStatus, Pod, PodSpec, PodTemplateSpec
from kcm_lite.api.errors import Cause
from kcm_lite.api.golang import parse_int
from kcm_lite.api.kinds import defaults, strategy
from kcm_lite.api.kinds.defaults import POD_OWNERS, as_decoded
from kcm_lite.api.meta import Condition, OpenObject, replace
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.objects.semantic import POD_SPEC, changed_fields
from kcm_lite.api.scheme import Rules
from kcm_lite.api.selectors import Selector
from kcm_lite.api.validation.builtin.core.containers import (
    CONTAINER,
    validate_containers,
    validate_image_of_pod,
    validate_init_containers,
)
from kcm_lite.api.validation.builtin.core.placement import (
    LABEL_KEYS,
    POD_AFFINITY,
    REQUIRED,
    validate_affinity,
    validate_spread,
    validate_tolerations,
)
from kcm_lite.api.validation.builtin.core.podspecdiff import diff_pod_specs
from kcm_lite.api.validation.builtin.core.resources import overhead, pod_resources
from kcm_lite.api.validation.builtin.core.security import (
    POD_SECURITY,
    WINDOWS_OPTIONS,
    validate_profile_annotations,
)
from kcm_lite.api.validation.builtin.core.volumes import VOLUME, validate_volumes
from kcm_lite.api.validation.builtin.formats import (
    indexed,
    validate_address,
    validate_first_use,
    validate_format,
)
from kcm_lite.api.validation.builtin.immutability import with_changes
from kcm_lite.api.validation.builtin.notation import (
    ANY,
    LABEL,
    QUALIFIED,
    SUBDOMAIN,
    Check,
    Errors,
    Raw,
    Rule,
    between,
    check,
    default,
    must,
    never,
    set_fields,
    text,
    unique,
    when,
)
from kcm_lite.api.validation.content import is_dns1123_subdomain, is_qualified_name, range_message
from kcm_lite.api.validation.field import (
    Causes,
    each,
    forbidden,
    invalid,
    not_found,
    one_of,
    required,
)
from kcm_lite.api.validation.meta import (
    all_invalid,
    immutable,
    validate_annotations,
    validate_labels,
    validate_meta,
    validate_meta_update,
)

POD_RESTART_POLICIES = ("Always", "OnFailure", "Never")
DNS_POLICIES = ("ClusterFirstWithHostNet", "ClusterFirst", "Default", "None")
PREEMPTION_POLICIES = ("PreemptLowerPriority", "Never")

DELETION_COST = "controller.kubernetes.io/pod-deletion-cost"
MIRROR_POD = "kubernetes.io/config.mirror"
MAX_INT32 = 2**31 - 1


@by_identity
def validate_pod_spec(spec: PodSpec, path: str, of_pod: bool) -> tuple[Cause, ...]:
    """Check the spec of a pod, or of a template when ``of_pod`` is false."""
    grace = spec.termination_grace_period_seconds
    causes = [required(f"{path}.terminationGracePeriodSeconds")] if grace is None else []
    volumes, errors = validate_volumes(spec.volumes, f"{path}.volumes")
    causes += errors
    causes += validate_containers(spec.containers, f"{path}.containers", volumes, grace)
    causes += validate_init_containers(spec, f"{path}.initContainers", volumes)
    if spec.host_network:
        causes += _validate_host_network(spec, path, of_pod)
    causes += one_of(spec.restart_policy, POD_RESTART_POLICIES, f"{path}.restartPolicy")
    causes += one_of(spec.dns_policy, DNS_POLICIES, f"{path}.dnsPolicy")
    causes += validate_labels(spec.node_selector, f"{path}.nodeSelector")
    if context := spec.security_context:
        causes += check(POD_SECURITY, context, f"{path}.securityContext")
    if spec.extra or spec.dns_policy == "None":
        causes += _validate_rare_fields(spec, path)
    if spec.affinity:
        causes += validate_affinity(spec.affinity, f"{path}.affinity")
    for gate, at in indexed(spec.readiness_gates, f"{path}.readinessGates"):
        causes += QUALIFIED(_text(gate, "conditionType"), f"{at}.conditionType")
    gates: set[str] = set()
    for gate, at in indexed(spec.scheduling_gates, f"{path}.schedulingGates"):
        name = _text(gate, "name")
        causes += QUALIFIED(name, at)
        causes += validate_first_use(name, gates, at)
    if spread := spec.extra.get("topologySpreadConstraints"):
        causes += validate_spread(spread, f"{path}.topologySpreadConstraints")
    causes += SUBDOMAIN(spec.service_account_name, f"{path}.serviceAccountName")
    causes += SUBDOMAIN(spec.node_name, f"{path}.nodeName")
    if (deadline := spec.active_deadline_seconds) is not None:
        causes += between(1, MAX_INT32)(deadline, f"{path}.activeDeadlineSeconds")
    causes += LABEL(spec.hostname, f"{path}.hostname")
    causes += LABEL(spec.subdomain, f"{path}.subdomain")
    causes += validate_tolerations(spec.tolerations, f"{path}.tolerations")
    if spec.preemption_policy is not None:
        causes += one_of(spec.preemption_policy, PREEMPTION_POLICIES, f"{path}.preemptionPolicy")
    if of_pod:
        causes += each(spec.containers, validate_image_of_pod, f"{path}.containers")
        causes += each(spec.init_containers, validate_image_of_pod, f"{path}.initContainers")
    return tuple(causes)


def _validate_rare_fields(spec: PodSpec, path: str) -> Errors:
    """Check the fields that `PodSpec` keeps as raw data, and that most pods omit."""
    raw = spec.extra
    yield from _validate_dns_config(raw.get("dnsConfig"), spec.dns_policy, f"{path}.dnsConfig")
    yield from check({"hostAliases": [_HOST_ALIAS]}, raw, path)
    if raw.get("shareProcessNamespace") and raw.get("hostPID"):
        detail = "ShareProcessNamespace and HostPID cannot both be enabled"
        yield invalid(f"{path}.securityContext.shareProcessNamespace", True, detail)
    yield from check({"priorityClassName": SUBDOMAIN, "runtimeClassName": SUBDOMAIN}, raw, path)
    if (system := raw.get("os")) is not None:
        name = _text(system, "name")
        yield from one_of(name, ("linux", "windows"), f"{path}.os" if name else f"{path}.os.name")


def _text(raw: Mapping[str, Any], key: str) -> str:
    value = raw.get(key)
    return value if isinstance(value, str) else ""


def _validate_host_network(spec: PodSpec, path: str, of_pod: bool) -> Errors:
    for container, where in indexed(spec.containers, f"{path}.containers"):
        for port, at in indexed(container.ports, f"{where}.ports"):
            if (of_pod or port.host_port != 0) and port.host_port != port.container_port:
                detail = "must match `containerPort` when `hostNetwork` is true"
                yield invalid(f"{at}.hostPort", port.host_port, detail)


def validate_pod_annotations(annotations: Mapping[str, str], spec: PodSpec, path: str) -> Causes:
    """Check the mirror pod and pod deletion cost annotations."""
    causes: Causes = []
    if MIRROR_POD in annotations and not spec.node_name:
        detail = "must set spec.nodeName if mirror pod annotation is set"
        causes.append(invalid(f"{path}[{MIRROR_POD}]", annotations[MIRROR_POD], detail))
    if DELETION_COST in annotations and not is_deletion_cost(annotations[DELETION_COST]):
        detail = "must be a 32bit integer"
        causes.append(invalid(f"{path}[{DELETION_COST}]", annotations[DELETION_COST], detail))
    return causes


def is_deletion_cost(text: str) -> bool:
    """Return whether a string is a 32-bit integer with no plus sign or leading zeros."""
    if not (text == "0" or text[:1] in tuple("-123456789")):
        return False
    try:
        parse_int(text, 32)
    except ValueError:
        return False
    return True


def validate_template_meta(template: PodTemplateSpec, path: str) -> Causes:
    """Check a template's labels and annotations."""
    annotations, at = template.metadata.annotations, f"{path}.annotations"
    causes = validate_labels(template.metadata.labels, f"{path}.labels")
    causes += validate_annotations(annotations, at)
    return causes + validate_pod_annotations(annotations, template.spec, at)


def validate_pod_template(template: PodTemplateSpec, path: str) -> Causes:
    """Check a template: labels, annotations and spec."""
    causes, annotations = validate_template_meta(template, path), template.metadata.annotations
    causes += validate_profile_annotations(annotations, template.spec, f"{path}.annotations")
    causes += validate_pod_spec(template.spec, f"{path}.spec", False)
    causes += validate_pod_values(template.spec, f"{path}.spec")
    if template.spec.extra.get("ephemeralContainers"):
        detail = "ephemeral containers not allowed in pod template"
        causes.append(forbidden(f"{path}.spec.ephemeralContainers", detail))
    return causes


def validate_selected(template: PodTemplateSpec, selector: Selector, path: str) -> Causes:
    """Check that a workload's selector matches the labels of its pod template."""
    if selector.matches(labels := template.metadata.labels):
        return []
    detail = "`selector` does not match template `labels`"
    return [invalid(f"{path}.metadata.labels", labels or None, detail)]


def validate_pod_content(pod: Pod) -> Causes:
    """Run the pod checks that apply to both creates and updates."""
    causes = validate_meta(pod.metadata)
    if annotations := pod.metadata.annotations:
        causes += validate_pod_annotations(annotations, pod.spec, "metadata.annotations")
    causes += validate_pod_spec(pod.spec, "spec", True)
    return causes


def validate_pod(pod: Pod) -> Causes:
    """Check a new pod."""
    causes = validate_pod_content(pod)
    owners = pod.metadata.owner_references
    if not owners or owners[0].kind not in POD_OWNERS:
        causes += validate_pod_values(pod.spec, "spec")
        causes += validate_profile_annotations(
            pod.metadata.annotations, pod.spec, "metadata.annotations"
        )
    if pod.spec.extra.get("ephemeralContainers"):
        causes.append(forbidden("spec.ephemeralContainers", "cannot be set on create"))
    if pod.spec.node_name and pod.spec.scheduling_gates:
        detail = "cannot be set until all schedulingGates have been cleared"
        causes.append(forbidden("spec.nodeName", detail))
    return causes


# --- DNS -----------------------------------------------------------------------------------------


def _validate_dns_config(config: Raw | None, policy: str, path: str) -> Causes:
    """Check a pod's ``dnsConfig``, which the DNS policy None makes mandatory."""
    when = "when `dnsPolicy` is None"
    if policy == "None" and config is None:
        return [required(path, f"must provide `dnsConfig` {when}")]
    if policy == "None" and not value_at(config, "nameservers"):
        return [required(f"{path}.nameservers", f"must provide at least one DNS nameserver {when}")]
    return check(_DNS_CONFIG, config, path)


def _validate_search(domain: str | None, path: str) -> Causes:
    """Check a search domain. An underscore can start a label or appear inside it."""
    if domain == ".":
        return []
    name = (domain or "").removesuffix(".")
    plain = re.sub(r"(^|\.)_", r"\1", name).replace("_", "-")
    return all_invalid(path, name, is_dns1123_subdomain(plain))


def _validate_option(option: Raw | None, path: str) -> Errors:
    if not value_at(option, "name"):
        yield required(path, "must not be empty")


def _at_most(limit: int, what: str) -> Check:
    return must(lambda items: len(items) <= limit, f"must not have more than {limit} {what}")


_DNS_CONFIG: Rule = {
    "nameservers": (_at_most(3, "nameservers"), [validate_address]),
    "searches": (_at_most(32, "search paths"), [_validate_search]),
    "options": [_validate_option],
}
_HOSTNAME = text(lambda name: is_dns1123_subdomain(name or ""), optional=False)
_HOST_ALIAS: Rule = {"ip": default("", validate_address), "hostnames": [_HOSTNAME]}


# --- less common fields --------------------------------------------------------------------------


@by_identity
def validate_pod_values(spec: PodSpec, path: str) -> tuple[Cause, ...]:
    """Check the parts of a pod spec that `validate_pod_spec` leaves out."""
    raw = normalize(to_wire(spec), "core.v1.PodSpec")
    causes = check(_POD_VALUES, raw, path)
    if raw.get("resources") is not None:
        causes += pod_resources(spec, raw["resources"], f"{path}.resources")
    return tuple(causes)


def _containers(spec: Raw, path: str) -> Iterator[tuple[Raw, str]]:
    for field in ("containers", "initContainers"):
        yield from indexed(spec.get(field), f"{path}.{field}")


def _resize_policies(spec: Raw, path: str) -> Errors:
    for container, at in _containers(spec, path):
        policies, at = container.get("resizePolicy", ()), f"{at}.resizePolicy"
        yield from unique()([policy.get("resourceName", "") for policy in policies], at)
        for policy in policies:
            restart = policy.get("restartPolicy", "")
            yield from one_of(policy.get("resourceName", ""), ("cpu", "memory"), at)
            yield from one_of(restart, ("NotRequired", "RestartContainer"), at)
            if spec.get("restartPolicy") == "Never" and restart != "NotRequired":
                detail = "must be 'NotRequired' when pod `restartPolicy` is 'Never'"
                yield invalid(at, restart, detail)


def _references(spec: Raw, path: str) -> Errors:
    """Check that containers refer to the pod's own resource claims and volumes."""
    claims = {claim.get("name") for claim in spec.get("resourceClaims", ())}
    volumes = {volume.get("name"): volume for volume in spec.get("volumes", ())}
    for container, at in _containers(spec, path):
        used = value_at(container, "resources.claims")
        for claim, where in indexed(used, f"{at}.resources.claims"):
            if not (name := claim.get("name")) or name not in claims:
                yield not_found(where, name) if name else required(where)
        for i, variable in enumerate(container.get("env", ())):
            if name := value_at(variable, "valueFrom.fileKeyRef.volumeName"):
                where = f"{at}.env[{i}].valueFrom.fileKeyRef.volumeName"
                if name not in volumes:
                    yield not_found(where, name)
                elif "emptyDir" not in volumes[name]:
                    yield invalid(where, name, "referenced volume must be of type emptyDir")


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
            detail = f"may not be specified when {field} is true"
            yield forbidden(f"{path}.hostnameOverride", detail)
    isolated, why = spec.get("hostUsers") is False, "when `hostUsers` is false"
    upstream_names = {"hostNetwork": "hostNetwork", "hostPID": "HostPID", "hostIPC": "HostIPC"}
    for field, shown in upstream_names.items():
        if isolated and spec.get(field):
            yield forbidden(f"{path}.{shown}", why)
    host_process = "securityContext.windowsOptions.hostProcess"
    for container, at in _containers(spec, path):
        if isolated and container.get("volumeDevices"):
            yield forbidden(f"{at}.volumeDevices", why)
        if not isolated and value_at(container, "securityContext.procMount") == "Unmasked":
            detail = "`hostUsers` must be false to use `Unmasked`"
            yield invalid(f"{at}.securityContext.procMount", "Unmasked", detail)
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


_CLAIM_SOURCES = {"resourceClaimName": SUBDOMAIN, "resourceClaimTemplateName": SUBDOMAIN}
_RESOURCE_CLAIM: Rule = (
    {"name!": LABEL, **_CLAIM_SOURCES},
    must(
        lambda claim: len(set_fields(claim, _CLAIM_SOURCES)) == 1,
        "must specify one of: `resourceClaimName`, `resourceClaimTemplateName`",
    ),
)
_POD_VALUES: Rule = (
    {
        "affinity": {"podAffinity": POD_AFFINITY, "podAntiAffinity": POD_AFFINITY},
        "containers": [CONTAINER],
        "hostnameOverride": SUBDOMAIN,
        "initContainers": [CONTAINER],
        "overhead": overhead,
        "resourceClaims": (unique("name"), [_RESOURCE_CLAIM]),
        "securityContext": WINDOWS_OPTIONS,
        "topologySpreadConstraints": [LABEL_KEYS],
        "volumes": [VOLUME],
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


# --- updates -------------------------------------------------------------------------------------


_UPDATABLE = (
    "`spec.containers[*].image`,`spec.initContainers[*].image`,`spec.activeDeadlineSeconds`,"
    "`spec.tolerations` (only additions to existing tolerations),"
    "`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)"
)


def validate_pod_update(new: Pod, old: Pod) -> Causes:
    """Check a pod update. Most of the spec is immutable after creation."""
    if new.spec is old.spec and new.metadata is old.metadata:
        return []
    causes = validate_meta_update(new.metadata, old.metadata)
    causes += validate_pod_content(new)
    causes += _validate_annotation_updates(new, old)
    if new.spec == old.spec:
        return causes
    return [*causes, *_validate_spec_update(new.spec, old.spec)]


def _validate_spec_update(new: PodSpec, old: PodSpec) -> Errors:
    """Allow only new images, a shorter deadline, more tolerations and fewer scheduling gates.

    As upstream does, stop at a changed number of containers or an unacceptable new deadline.
    """
    for field in ("containers", "initContainers"):
        if len(containers := value_at(new, field)) != len(value_at(old, field)):
            yield forbidden(f"spec.{field}", "pod updates may not add or remove containers")
            return
        yield from check([({"image!": ANY}, validate_image_of_pod)], containers, f"spec.{field}")
    path = "spec.activeDeadlineSeconds"
    now, was = new.active_deadline_seconds, old.active_deadline_seconds
    if now is None:
        if was is not None:
            yield invalid(path, None, "must not update from a positive integer to nil value")
    elif not 0 <= now <= MAX_INT32:
        yield invalid(path, now, range_message(0, MAX_INT32))
        return
    elif was is not None and was < now:
        yield invalid(path, now, "must be less than or equal to previous value")
        return
    kept = {replace(one, toleration_seconds=None) for one in new.tolerations}
    if all(replace(one, toleration_seconds=None) in kept for one in old.tolerations):
        yield from validate_tolerations(new.tolerations, "spec.tolerations")
    else:
        detail = "existing toleration can not be modified except its tolerationSeconds"
        yield forbidden("spec.tolerations", detail)
    gates = {gate.get("name") for gate in old.scheduling_gates}
    for gate, at in indexed(new.scheduling_gates, "spec.schedulingGates"):
        if (name := gate.get("name")) not in gates:
            detail = f"only deletion is allowed, but found new scheduling gate '{name}'"
            yield forbidden(f"{at}.name", detail)
    munged = _munge(new, old)
    if munged != old and (
        changed := [*changed_fields(as_decoded(munged), as_decoded(old), POD_SPEC, "spec")]
    ):
        detail = f"pod updates may not change fields other than {_UPDATABLE}"
        yield with_changes(forbidden("spec", f"{detail}\n{diff_pod_specs(old, munged)}"), changed)


def _munge(new: PodSpec, old: PodSpec) -> PodSpec:
    """Return the new spec with its mutable fields reset to their old values."""
    grace = new.termination_grace_period_seconds
    if grace == 1 and (old.termination_grace_period_seconds or 0) < 0:
        grace = old.termination_grace_period_seconds
    selector = new.node_selector
    if old.scheduling_gates and old.node_selector.items() <= selector.items():
        selector = old.node_selector  # a gated pod may be narrowed to fewer nodes
    affinity = new.affinity
    if old.scheduling_gates and _narrows(affinity or {}, old.affinity or {}):
        affinity = old.affinity
    return replace(
        new,
        affinity=affinity,
        containers=_with_images_of(new.containers, old.containers),
        init_containers=_with_images_of(new.init_containers, old.init_containers),
        active_deadline_seconds=old.active_deadline_seconds,
        scheduling_gates=old.scheduling_gates,
        tolerations=old.tolerations,
        termination_grace_period_seconds=grace,
        node_selector=selector,
    )


def _narrows(new: Mapping[str, Any], old: Mapping[str, Any]) -> bool:
    """Whether only the node affinity changes, and its required terms only gain requirements."""
    if any(new.get(kind) != old.get(kind) for kind in ("podAffinity", "podAntiAffinity")):
        return False
    now, was = (
        value_at(one, f"nodeAffinity.{REQUIRED}.nodeSelectorTerms") or () for one in (new, old)
    )
    return not was or (
        len(now) == len(was)
        and all(
            list(after.get(field) or ())[: len(kept)] == list(kept)
            for after, before in zip(now, was, strict=True)
            for field, kept in before.items()
        )
    )


def _with_images_of(
    new: tuple[Container, ...], old: tuple[Container, ...]
) -> tuple[Container, ...]:
    return tuple(replace(a, image=b.image) for a, b in zip(new, old, strict=True))


def _validate_annotation_updates(new: Pod, old: Pod) -> Errors:
    now, was = new.metadata.annotations, old.metadata.annotations
    if now.get(MIRROR_POD) != was.get(MIRROR_POD):
        change = "remove or update" if MIRROR_POD in was else "add"
        path = f"metadata.annotations[{MIRROR_POD}]"
        yield forbidden(path, f"may not {change} mirror pod annotation")
    yield from validate_pod_annotations(now, new.spec, "metadata.annotations")


_SYSTEM_CONDITIONS = ("PodScheduled", "Ready", "Initialized")


def validate_pod_status_update(new: Pod, old: Pod) -> Causes:
    """Check a pod status update from a kubelet or controller."""
    causes: Causes = []
    if new.metadata is not old.metadata:
        causes += validate_meta_update(new.metadata, old.metadata)
        causes += _validate_annotation_updates(new, old)
    now, was = new.status, old.status
    causes += _validate_conditions(now.conditions)
    nominated = now.nominated_node_name
    if nominated and nominated != was.nominated_node_name:
        path = "status.nominatedNodeName"
        causes += validate_format(nominated, is_dns1123_subdomain, path)
        if old.spec.node_name:
            detail = "may not be set on pods that are already bound to a node"
            causes.append(forbidden(path, detail))
    if now.observed_generation < 0:
        detail = "must be a non-negative integer"
        causes.append(invalid("status.observedGeneration", now.observed_generation, detail))
    causes += immutable(now.qos_class, was.qos_class, "status.qosClass")
    spec = old.spec
    if before := was.container_statuses:
        path, after = "status.containerStatuses", now.container_statuses
        causes += _validate_transition(after, before, spec.containers, spec, path)
    if before := was.init_container_statuses:
        path, after = "status.initContainerStatuses", now.init_container_statuses
        causes += _validate_transition(after, before, spec.init_containers, spec, path)
    if now.host_ips and now.host_ips[0].ip != now.host_ip:
        detail = "must be equal to `hostIP`"
        causes.append(invalid("status.hostIPs[0].ip", now.host_ips[0].ip, detail))
    return causes


@by_identity  # pods that start in the same second share their conditions
def _validate_conditions(conditions: tuple[Condition, ...]) -> Causes:
    causes: Causes = []
    for i, condition in enumerate(conditions):
        if (condition.observed_generation or 0) < 0:
            path = f"status.conditions[{i}].observedGeneration"
            detail = "must be a non-negative integer"
            causes.append(invalid(path, condition.observed_generation, detail))
        if condition.type in _SYSTEM_CONDITIONS:
            continue
        if messages := is_qualified_name(condition.type):
            causes += all_invalid(f"status.conditions[{i}].Type", condition.type, messages)
    return causes


def _validate_transition(
    now: tuple[ContainerStatus, ...],
    was: tuple[ContainerStatus, ...],
    containers: tuple[Container, ...],
    spec: PodSpec,
    path: str,
) -> Errors:
    """Check that a terminated container restarts only if its restart policy allows it."""
    for i, before in enumerate(was):
        if (ended := before.state.terminated) is None:
            continue
        after = next((s for s in now if s.name == before.name), None)
        if after is None or after.state.terminated is not None:
            continue
        container = next((c for c in containers if c.name == before.name), None)
        policy = container and (container.restart_policy or spec.restart_policy)
        if not (policy == "Always" or (policy == "OnFailure" and ended.exit_code != 0)):
            yield forbidden(f"{path}[{i}].state", "may not be transitioned to non-terminated state")


POD = Rules[Pod](
    default=defaults.default_pod,
    prepare_for_create=strategy.prepare_pod_for_create,
    prepare_for_status_update=strategy.prepare_pod_for_status_update,
    validate=validate_pod,
    validate_update=validate_pod_update,
    validate_status_update=validate_pod_status_update,
    grace_period=strategy.pod_grace_period,
)


POD_TEMPLATE = Rules[OpenObject](
    default=defaults.default_untyped,
    check=lambda obj: validate_pod_template(
        convert(obj.extra.get("template"), PodTemplateSpec), "template"
    ),
)
