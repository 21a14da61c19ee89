"""The defaults that the API server applies to unset fields.

Each function returns the same instance if no defaults are needed.
See: kubernetes ``pkg/apis/*/v1/defaults.go`` and ``conversion.go``.
"""

import functools
import operator
import re
from base64 import b64encode
from collections.abc import Callable, Mapping
from typing import Any

import msgspec
from msgspec.structs import asdict

from kcm_lite.api.apps import (
    ROLLING_UPDATE,
    ClaimRetentionPolicy,
    DaemonSet,
    Deployment,
    DeploymentStrategy,
    ReplicaSet,
    RollingUpdateDaemonSet,
    RollingUpdateDeployment,
    RollingUpdateStatefulSet,
    StatefulSet,
    StatefulSetUpdateStrategy,
)
from kcm_lite.api.autoscaling import (
    HorizontalPodAutoscaler,
    HorizontalPodAutoscalerBehavior,
    HPAScalingPolicy,
    HPAScalingRules,
    MetricSpec,
    MetricTarget,
    ResourceMetricSource,
)
from kcm_lite.api.batch import ALLOW, NON_INDEXED, CronJob, Job, JobSpec, PodFailurePolicyRule
from kcm_lite.api.codec.fieldtable import fields_of, type_of
from kcm_lite.api.codec.scalars import decode_quantity
from kcm_lite.api.codec.serial import convert, to_wire
from kcm_lite.api.core import (
    Container,
    LimitRange,
    LimitRangeItem,
    Namespace,
    Node,
    PersistentVolumeClaim,
    PersistentVolumeClaimSpec,
    Pod,
    PodSpec,
    PodTemplateSpec,
    ReplicationController,
    ResourceQuota,
    VolumeClaimTemplate,
)
from kcm_lite.api.kinds.gates import is_enabled
from kcm_lite.api.meta import OpenObject, replace
from kcm_lite.api.objects.frozen import frozen
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.api.quantity import Quantity, parse_quantity
from kcm_lite.api.scheduling.priority import DEFAULT_POLICY
from kcm_lite.api.scheduling.resources import POD_LEVEL, aggregate
from kcm_lite.api.services import OUTSIDE, Endpoints, EndpointSlice, Service, ServiceSpec

POD_OWNERS = frozenset({"DaemonSet", "Job", "ReplicaSet", "ReplicationController", "StatefulSet"})
"""The built-in kinds that create pods from a template."""

NAMESPACE_NAME_LABEL = "kubernetes.io/metadata.name"
NO_CONTEXT = frozen(PodSpec(security_context={})).security_context  # shared by all pods

_REFERENCE = re.compile(
    r"(?:[A-Za-z0-9.-]+(?::[0-9]+)?/)?"  # registry
    r"[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*(?:/[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*)*"
    r"(?::(?P<tag>[\w][\w.-]{0,127}))?(?P<digest>@[A-Za-z0-9+._-]+:[0-9a-fA-F]{32,})?",
    re.ASCII,
)


def image_tag(image: str) -> str:
    """Return an image's tag, or ``latest`` if it has no tag or digest.

    Return an empty string if the reference is invalid.
    """
    match = _REFERENCE.fullmatch(image)
    if match is None:
        return ""
    return match["tag"] or ("" if match["digest"] else "latest")


def _pull_policy(image: str) -> str:
    return "Always" if image_tag(image) == "latest" else "IfNotPresent"


def _filled[S: msgspec.Struct](part: S, **values: Any) -> S:
    """Return the struct with these values set, or the same instance if nothing changes."""
    changes = {
        name: new
        for name, new in values.items()
        if (old := getattr(part, name)) is not new and old != new
    }
    return replace(part, **changes) if changes else part


def _each[S: msgspec.Struct](items: tuple[S, ...], fill: Callable[[S], S]) -> tuple[S, ...]:
    """Apply defaults to each item, returning the same tuple if nothing changes."""
    filled = tuple(map(fill, items))
    return items if all(map(operator.is_, items, filled)) else filled


def _defaulted[S: msgspec.Struct](part: S, **defaults: Any) -> S:
    """Return the struct with these values in the fields that are unset.

    A zero value counts as unset, unless the field is None by default, like a pointer in Go.
    """
    changes = {}
    for name, default in defaults.items():
        old = getattr(part, name)
        if not old and old != default and (old is None or name not in _pointers(type(part))):
            changes[name] = default
    return replace(part, **changes) if changes else part


@functools.cache
def _pointers(cls: type[msgspec.Struct]) -> frozenset[str]:
    return frozenset(field.name for field in msgspec.structs.fields(cls) if field.default is None)


def _rounded(amounts: Mapping[str, Any]) -> dict[str, Any]:
    """Round quantities away from zero to a thousandth (``SetDefaults_ResourceList``)."""
    out = dict(amounts)
    for name, text in amounts.items():
        amount = parse_quantity(text)
        if missing := -abs(amount.nanos) % 10**6:
            out[name] = str(amount + Quantity(missing if amount.nanos > 0 else -missing))
    return out


def _with_rounded[S: msgspec.Struct](part: S, *fields: str) -> S:
    return _filled(part, **{name: _rounded(getattr(part, name)) for name in fields})


def _default_port(port: Any) -> Any:
    return _filled(port, protocol=port.protocol or "TCP")


def default_container(container: Container) -> Container:
    """Set defaults for the pull policy, termination message, port protocols, probes and env."""
    return _filled(
        container,
        image_pull_policy=container.image_pull_policy or _pull_policy(container.image),
        termination_message_path=container.termination_message_path or "/dev/termination-log",
        termination_message_policy=container.termination_message_policy or "File",
        ports=_each(container.ports, _default_port),
        extra=_default_raw(container.extra, "core.v1.Container"),
    )


@by_identity
def default_pod_spec(spec: PodSpec) -> PodSpec:
    """Set defaults in a pod or template spec (``SetDefaults_PodSpec`` and the conversions)."""
    account = spec.service_account_name or spec.service_account
    spec = _defaulted(
        spec,
        dns_policy="ClusterFirst",
        restart_policy="Always",
        security_context=NO_CONTEXT,
        termination_grace_period_seconds=30,
        scheduler_name="default-scheduler",
    )
    return _filled(
        spec,
        service_account_name=account,
        service_account=account,
        volumes=_each(spec.volumes, lambda volume: _default_raw(volume, "core.v1.Volume")),
        containers=_each(spec.containers, default_container),
        init_containers=_each(spec.init_containers, default_container),
    )


def default_pod_template(template: PodTemplateSpec) -> PodTemplateSpec:
    """Set defaults in a pod template's spec."""
    return _filled(template, spec=default_pod_spec(as_decoded(template.spec)))


@by_identity
def as_decoded(spec: PodSpec) -> PodSpec:
    """Remove the differences that Go's types cannot hold, such as ``readOnly: false`` and unset.

    Otherwise, a client that reads an object and writes it back would change its pod spec.
    """
    raw = to_wire(spec)
    trimmed = _without_zeros(raw, "core.v1.PodSpec")
    return spec if trimmed == raw else frozen(convert(trimmed, PodSpec))


@by_identity
def default_spec_of_pod(spec: PodSpec) -> PodSpec:
    """Set a pod spec's defaults, including those that templates lack (``SetDefaults_Pod``)."""
    spec = _defaulted(default_pod_spec(spec), enable_service_links=True)
    if (spec.termination_grace_period_seconds or 0) < 0:
        spec = replace(spec, termination_grace_period_seconds=1)
    if "resources" in spec.extra:
        spec = _with_pod_requests(spec)
    fill = functools.partial(_default_container_of_pod, host_network=spec.host_network)
    return _filled(
        spec,
        containers=_each(spec.containers, fill),
        init_containers=_each(spec.init_containers, fill),
    )


def _with_pod_requests(spec: PodSpec) -> PodSpec:
    """If a pod has its own limits, default its requests to its containers', or to the limits."""
    own = spec.extra["resources"] or {}
    if not own.get("limits"):
        return spec
    containers = _each(spec.containers, lambda one: _default_container_of_pod(one, False))
    totals = aggregate(replace(spec, containers=containers), "requests")
    found = {**own["limits"], **{name: str(total) for name, total in totals.items()}}
    supported = (name for name in found if name in POD_LEVEL or name.startswith("hugepages-"))
    requests = {name: found[name] for name in supported} | dict(own.get("requests") or {})
    return _filled(spec, extra={**spec.extra, "resources": {**own, "requests": requests}})


def _default_container_of_pod(container: Container, host_network: bool) -> Container:
    resources, ports = container.resources, container.ports
    missing = {k: v for k, v in resources.limits.items() if k not in resources.requests}
    if missing:
        resources = replace(resources, requests={**resources.requests, **missing})
    if host_network:
        ports = _each(ports, lambda port: _defaulted(port, host_port=port.container_port))
    return _filled(container, resources=resources, ports=ports)


def default_pod(pod: Pod) -> Pod:
    """Set a pod's defaults."""
    spec, owners = pod.spec, pod.metadata.owner_references
    if not owners or owners[0].kind not in POD_OWNERS:  # a workload's template has had this done
        spec = as_decoded(spec)
    spec = default_spec_of_pod(spec)
    return pod if spec is pod.spec else replace(pod, spec=spec)


@by_identity
def qos_class(spec: PodSpec) -> str:
    """Return a pod's quality of service (QoS) class: Guaranteed, Burstable or BestEffort.

    See: kubernetes ``pkg/apis/core/helper/qos``. Pod-level resources take precedence.
    """
    requests: dict[str, int] = {}
    limits: dict[str, int] = {}
    complete = True
    own = spec.extra.get("resources")
    if own and (own.get("requests") or own.get("limits")):
        _add_compute(requests, own.get("requests") or {})
        complete = _add_compute(limits, own.get("limits") or {}) == 2
    else:
        for container in (*spec.containers, *spec.init_containers):
            _add_compute(requests, container.resources.requests)
            complete = _add_compute(limits, container.resources.limits) == 2 and complete
    if not requests and not limits:
        return "BestEffort"
    return "Guaranteed" if complete and requests == limits else "Burstable"


def _add_compute(total: dict[str, int], amounts: Mapping[str, str | int | float]) -> int:
    """Add CPU and memory to the totals, and return how many of the two are positive."""
    found = 0
    for name in ("cpu", "memory"):
        nanos = parse_quantity(amounts[name]).nanos if name in amounts else 0
        if nanos > 0:
            total[name] = total.get(name, 0) + nanos
            found += 1
    return found


def default_replica_set(rs: ReplicaSet) -> ReplicaSet:
    """Default ``replicas`` to 1 and set the pod template's defaults."""
    spec = _defaulted(rs.spec, replicas=1)
    return _filled(rs, spec=_filled(spec, template=default_pod_template(spec.template)))


def default_deployment(d: Deployment) -> Deployment:
    """Set defaults for replicas (1), template, strategy, history limit and progress deadline."""
    spec = _defaulted(d.spec, replicas=1, revision_history_limit=10, progress_deadline_seconds=600)
    template, strategy = default_pod_template(spec.template), default_strategy(spec.strategy)
    return _filled(d, spec=_filled(spec, template=template, strategy=strategy))


def default_strategy(strategy: DeploymentStrategy) -> DeploymentStrategy:
    """Default to RollingUpdate, with ``maxSurge`` and ``maxUnavailable`` both at 25%."""
    strategy = _defaulted(strategy, type=ROLLING_UPDATE)
    if strategy.type != ROLLING_UPDATE:
        return strategy
    rolling = strategy.rolling_update or RollingUpdateDeployment()
    rolling = _defaulted(rolling, max_unavailable="25%", max_surge="25%")
    return _filled(strategy, rolling_update=rolling)


def default_stateful_set(sts: StatefulSet) -> StatefulSet:
    """Default to 1 replica, OrderedReady pod management, rolling updates and retained PVCs."""
    spec = _defaulted(
        sts.spec, replicas=1, pod_management_policy="OrderedReady", revision_history_limit=10
    )
    policy = spec.persistent_volume_claim_retention_policy or ClaimRetentionPolicy()
    policy = _defaulted(policy, when_deleted="Retain", when_scaled="Retain")
    strategy = spec.update_strategy
    if not strategy.type:
        rolling = strategy.rolling_update or RollingUpdateStatefulSet()
        strategy = StatefulSetUpdateStrategy(type=ROLLING_UPDATE, rolling_update=rolling)
    if strategy.type == ROLLING_UPDATE and strategy.rolling_update is not None:
        unavailable = 1 if is_enabled("MaxUnavailableStatefulSet") else None
        rolling = _defaulted(strategy.rolling_update, partition=0, max_unavailable=unavailable)
        strategy = _filled(strategy, rolling_update=rolling)
    spec = _filled(
        spec,
        template=default_pod_template(spec.template),
        volume_claim_templates=_each(spec.volume_claim_templates, _default_claim_template),
        update_strategy=strategy,
        persistent_volume_claim_retention_policy=policy,
    )
    return _filled(sts, spec=spec)


def _default_claim_spec(spec: PersistentVolumeClaimSpec) -> PersistentVolumeClaimSpec:
    spec = _filled(spec, resources=_with_rounded(spec.resources, "requests", "limits"))
    return _defaulted(spec, volume_mode="Filesystem")


def _default_claim_template(claim: VolumeClaimTemplate) -> VolumeClaimTemplate:
    spec = _default_claim_spec(claim.spec)
    status = _defaulted(claim.status, phase="Pending")
    kind = {"api_version": PersistentVolumeClaim.API_VERSION, "kind": PersistentVolumeClaim.KIND}
    return _filled(claim, spec=spec, status=status, **kind)


_DATA_SOURCES = (("", "PersistentVolumeClaim"), ("snapshot.storage.k8s.io", "VolumeSnapshot"))


def default_claim(claim: PersistentVolumeClaim) -> PersistentVolumeClaim:
    """Default ``volumeMode`` to Filesystem and the phase to Pending, and pair the data sources."""
    spec = _default_claim_spec(claim.spec)
    source, ref = spec.data_source, spec.data_source_ref
    if source is not None and ref is None:
        # This older field ignores the kinds that it did not originally support.
        if (source.get("apiGroup") or "", source.get("kind")) not in _DATA_SOURCES:
            source = None
        spec = replace(spec, data_source=source, data_source_ref=source)
    elif source is None and ref is not None and not ref.get("namespace"):
        spec = replace(spec, data_source=ref)
    return _filled(claim, spec=spec, status=_defaulted(claim.status, phase="Pending"))


def default_daemon_set(ds: DaemonSet) -> DaemonSet:
    """Set defaults for the template, history limit and update strategy (one node at a time)."""
    spec = _defaulted(ds.spec, revision_history_limit=10)
    strategy = _defaulted(spec.update_strategy, type=ROLLING_UPDATE)
    if strategy.type == ROLLING_UPDATE:
        rolling = strategy.rolling_update or RollingUpdateDaemonSet()
        rolling = _defaulted(rolling, max_unavailable=1, max_surge=0)
        strategy = _filled(strategy, rolling_update=rolling)
    spec = _filled(spec, template=default_pod_template(spec.template), update_strategy=strategy)
    return _filled(ds, spec=spec)


def default_job(job: Job) -> Job:
    """Set the defaults for a Job's completions, parallelism, limits and labels.

    Completions and parallelism default to 1, and the labels default to those of the pod template.
    """
    spec = _defaulted(
        _default_job_template(job.spec),
        completions=1 if job.spec.parallelism is None else None,
        parallelism=1,
        backoff_limit=6 if job.spec.backoff_limit_per_index is None else 2**31 - 1,
        completion_mode=NON_INDEXED,
        suspend=False,
        pod_replacement_policy="Failed" if job.spec.pod_failure_policy else "TerminatingOrFailed",
        manual_selector=False,
    )
    meta = _defaulted(job.metadata, labels=spec.template.metadata.labels)
    return _filled(job, spec=spec, metadata=meta)


def _default_job_template(spec: JobSpec) -> JobSpec:
    """Set the defaults that also apply in a CronJob's template."""
    if policy := spec.pod_failure_policy:
        policy = _filled(policy, rules=_each(policy.rules, _default_rule))
    return _filled(spec, template=default_pod_template(spec.template), pod_failure_policy=policy)


def _default_rule(rule: PodFailurePolicyRule) -> PodFailurePolicyRule:
    """Default the status of each ``onPodConditions`` pattern to True."""
    patterns = _each(rule.on_pod_conditions, lambda p: _defaulted(p, status="True"))
    return _filled(rule, on_pod_conditions=patterns)


def default_cron_job(cron_job: CronJob) -> CronJob:
    """Set the defaults for a CronJob's concurrency policy and history limits.

    By default, the policy is Allow, and 3 successful Jobs and 1 failed Job are kept.

    Most Job fields stay unset in the template and are defaulted when each Job is created.
    """
    spec = _defaulted(
        cron_job.spec,
        concurrency_policy=ALLOW,
        suspend=False,
        successful_jobs_history_limit=3,
        failed_jobs_history_limit=1,
    )
    template = _filled(spec.job_template, spec=_default_job_template(spec.job_template.spec))
    return _filled(cron_job, spec=_filled(spec, job_template=template))


def default_replication_controller(rc: ReplicationController) -> ReplicationController:
    """Set defaults for replicas (1), the template, and the selector and labels.

    The selector and labels default to the template's labels.
    """
    spec = _defaulted(rc.spec, replicas=1)
    if spec.template is None:
        return _filled(rc, spec=spec)
    template, labels = default_pod_template(spec.template), spec.template.metadata.labels
    spec = _filled(spec, template=template, selector=spec.selector or labels)
    return _filled(rc, spec=spec, metadata=_defaulted(rc.metadata, labels=labels))


def default_namespace(namespace: Namespace) -> Namespace:
    """Default the phase to Active and set the ``kubernetes.io/metadata.name`` label."""
    meta = namespace.metadata
    if meta.name and meta.labels.get(NAMESPACE_NAME_LABEL) != meta.name:
        labels = {**meta.labels, NAMESPACE_NAME_LABEL: meta.name}
        namespace = replace(namespace, metadata=replace(meta, labels=labels))
    return _filled(namespace, status=_defaulted(namespace.status, phase="Active"))


def default_node(node: Node) -> Node:
    """Default a node's allocatable resources to its capacity."""
    return _filled(node, status=_defaulted(node.status, allocatable=node.status.capacity))


def default_resource_quota(quota: ResourceQuota) -> ResourceQuota:
    """Round a quota's limits."""
    return _filled(quota, spec=_with_rounded(quota.spec, "hard"))


def default_limit_range(found: LimitRange) -> LimitRange:
    """Derive unset default container requests and limits from the bounds."""
    limits = _each(found.spec.limits, _default_bounds)
    return _filled(found, spec=_filled(found.spec, limits=limits))


def _default_bounds(item: LimitRangeItem) -> LimitRangeItem:
    """Default the limit to the maximum, and the request to the limit or else the minimum."""
    item = _with_rounded(
        item, "max", "min", "default", "default_request", "max_limit_request_ratio"
    )
    if item.type != "Container":
        return item
    limits = {**item.max, **item.default}
    return _filled(
        item, default=limits, default_request={**item.min, **limits, **item.default_request}
    )


def is_exposed(spec: ServiceSpec) -> bool:
    """Return whether clients outside the cluster can reach a Service."""
    return spec.type in OUTSIDE or (
        spec.type == "ClusterIP" and bool(spec.extra.get("externalIPs"))
    )


def default_service(service: Service) -> Service:
    """Set defaults for a Service's type, protocols, target ports and traffic policies."""
    spec = _defaulted(service.spec, type="ClusterIP", session_affinity="None")
    extra = dict(spec.extra)
    if is_exposed(spec):
        extra["externalTrafficPolicy"] = extra.get("externalTrafficPolicy") or "Cluster"
    config = extra.pop("sessionAffinityConfig", None) or {}
    if spec.session_affinity == "ClientIP":
        timeout = {"timeoutSeconds": 10_800, **(config.get("clientIP") or {})}
        extra["sessionAffinityConfig"] = {"clientIP": timeout}
    if spec.type == "LoadBalancer":
        spec = _defaulted(spec, allocate_load_balancer_node_ports=True)
    internal = None if spec.type == "ExternalName" else spec.internal_traffic_policy or "Cluster"
    ports = tuple(
        replace(p, protocol=p.protocol or "TCP", target_port=p.target_port or p.port)
        for p in spec.ports
    )
    spec = _filled(spec, ports=ports, internal_traffic_policy=internal, extra=extra)
    return _filled(service, spec=spec)


def default_endpoints(endpoints: Endpoints) -> Endpoints:
    """Default the protocol of each port to TCP."""
    subsets = _each(endpoints.subsets, lambda s: _filled(s, ports=_each(s.ports, _default_port)))
    return _filled(endpoints, subsets=subsets)


def default_slice(found: EndpointSlice) -> EndpointSlice:
    """Default the name and protocol of each port."""
    ports = _each(found.ports, lambda port: _filled(_default_port(port), name=port.name or ""))
    return _filled(found, ports=ports)


# --- raw JSON: untyped kinds, and parts of a pod such as probes and volumes ----------------------


_FILE_MODE = {"defaultMode": 0o644}

_CORE_FIELD_DEFAULTS: Mapping[str, Mapping[str, Any]] = {
    "AzureDiskVolumeSource": {
        "cachingMode": "ReadWrite",
        "fsType": "ext4",
        "readOnly": False,
        "kind": "Shared",
    },
    "ConfigMapVolumeSource": _FILE_MODE,
    "DownwardAPIVolumeSource": _FILE_MODE,
    "FileKeySelector": {"optional": False},
    "GRPCAction": {"service": ""},
    "HostPathVolumeSource": {"type": ""},
    "HTTPGetAction": {"path": "/", "scheme": "HTTP"},
    "ISCSIVolumeSource": {"iscsiInterface": "default"},
    "ObjectFieldSelector": {"apiVersion": "v1"},
    "PersistentVolumeClaimSpec": {"volumeMode": "Filesystem"},
    "Probe": {
        "timeoutSeconds": 1,
        "periodSeconds": 10,
        "successThreshold": 1,
        "failureThreshold": 3,
    },
    "ProjectedVolumeSource": _FILE_MODE,
    "RBDVolumeSource": {"pool": "rbd", "user": "admin", "keyring": "/etc/ceph/keyring"},
    "ScaleIOVolumeSource": {"storageMode": "ThinProvisioned", "fsType": "xfs"},
    "SecretVolumeSource": _FILE_MODE,
    "ServiceAccountTokenProjection": {"expirationSeconds": 3600},
}
_ADMISSION = "admissionregistration.v1"
_FIELD_DEFAULTS: Mapping[str, Mapping[str, Any]] = {
    **{f"core.v1.{name}": values for name, values in _CORE_FIELD_DEFAULTS.items()},
    f"{_ADMISSION}.MatchResources": {
        "matchPolicy": "Equivalent",
        "namespaceSelector": {},
        "objectSelector": {},
    },
    f"{_ADMISSION}.MutatingAdmissionPolicySpec": {"failurePolicy": "Fail"},
    f"{_ADMISSION}.NamedRuleWithOperations": {"scope": "*"},
    f"{_ADMISSION}.ValidatingAdmissionPolicySpec": {"failurePolicy": "Fail"},
    "apiregistration.v1.ServiceReference": {"port": 443},
    "flowcontrol.v1.FlowSchemaSpec": {"matchingPrecedence": 1000},
    "flowcontrol.v1.LimitedPriorityLevelConfiguration": {
        "nominalConcurrencyShares": 30,
        "lendablePercent": 0,
    },
    "flowcontrol.v1.QueuingConfiguration": {"queues": 64, "handSize": 8, "queueLengthLimit": 50},
    "networking.v1.IngressClassParametersReference": {"scope": "Cluster"},
    "resource.v1.DeviceToleration": {"operator": "Equal"},
}
"""The default field values for each type."""

_DEVICE_REQUESTS = ("resource.v1.ExactDeviceRequest", "resource.v1.DeviceSubRequest")


def _default_raw(value: Any, kind: str) -> Any:
    """Return a value with defaults applied, or the same instance if none are needed.

    Args:
        value: The value in wire format. It is not modified.
        kind: The type's name in the field table.
    """
    if "." not in kind or value is None:
        return value
    if kind[:2] == "[]":
        items = [_default_raw(item, kind[2:]) for item in value]
        return value if all(map(operator.is_, items, value)) else items
    if not isinstance(value, Mapping) or kind[:2] == "{}":
        return value
    fields, changes = fields_of(kind), dict[str, Any]()
    for name, old in value.items():
        if name in fields and (new := _default_raw(old, fields[name].kind)) is not old:
            changes[name] = new
    for name, default in _FIELD_DEFAULTS.get(kind, {}).items():
        old = value.get(name)
        if old is None or (not old and not fields[name].pointer):
            changes[name] = default
    if kind == "core.v1.Volume" and value.keys() == {"name"}:
        changes["emptyDir"] = {}
    elif kind == "core.v1.ImageVolumeSource" and not value.get("pullPolicy"):
        changes["pullPolicy"] = _pull_policy(value.get("reference") or "")
    elif kind in _DEVICE_REQUESTS and value.get("allocationMode") in (None, "", "ExactCount"):
        changes |= {"allocationMode": "ExactCount", "count": value.get("count") or 1}
    return {**value, **changes} if changes else value


def _without_zeros(value: Any, kind: str) -> Any:
    """Return a copy without the zero values that mean unset, and with canonical quantities."""
    if kind[:2] == "[]":
        return [_without_zeros(item, kind[2:]) for item in value]
    if kind[:2] == "{}":
        return {key: _without_zeros(item, kind[2:]) for key, item in value.items()}
    if kind == "quantity":
        return decode_quantity(value)
    if "." not in kind or not isinstance(value, Mapping):
        return value
    fields, out = fields_of(kind), dict(value)
    for name in value.keys() & fields.keys():
        field = fields[name]
        item = out[name] = None if value[name] is None else _without_zeros(value[name], field.kind)
        is_zero = item == "0" if field.kind == "quantity" else not item
        if item is None or (is_zero and not field.pointer):
            del out[name]
        elif field.kind == "{}quantity" and kind.startswith("core."):
            out[name] = _rounded(item)
    return out


# --- HorizontalPodAutoscalers --------------------------------------------------------------------


CPU_UTILIZATION = 80
"""The default target CPU utilization, as a percentage of the pods' CPU requests."""

SCALE_UP = HPAScalingRules(
    stabilization_window_seconds=0,
    select_policy="Max",
    policies=(
        HPAScalingPolicy(type="Pods", value=4, period_seconds=15),
        HPAScalingPolicy(type="Percent", value=100, period_seconds=15),
    ),
)
SCALE_DOWN = HPAScalingRules(  # the default stabilization window comes from a controller flag
    select_policy="Max",
    policies=(HPAScalingPolicy(type="Percent", value=100, period_seconds=15),),
)


def default_autoscaler(hpa: HorizontalPodAutoscaler) -> HorizontalPodAutoscaler:
    """Default ``minReplicas`` to 1 and the metric to CPU, and complete a partial ``behavior``."""
    target = MetricTarget(type="Utilization", average_utilization=CPU_UTILIZATION)
    cpu = MetricSpec(type="Resource", resource=ResourceMetricSource(name="cpu", target=target))
    spec = _defaulted(hpa.spec, min_replicas=1, metrics=(cpu,))
    if spec.behavior is not None:
        behavior = HorizontalPodAutoscalerBehavior(
            scale_up=_defaulted(spec.behavior.scale_up or SCALE_UP, **asdict(SCALE_UP)),
            scale_down=_defaulted(spec.behavior.scale_down or SCALE_DOWN, **asdict(SCALE_DOWN)),
        )
        spec = _filled(spec, behavior=behavior)
    return _filled(hpa, spec=spec)


# --- built-in kinds without a class --------------------------------------------------------------


JSON = dict[str, Any]
type Fill = Callable[[JSON], None]
"""A function that sets defaults in place, in fields other than metadata and status."""

RBAC = "rbac.authorization.k8s.io"


def defaulting(fill: Fill) -> Callable[[OpenObject], OpenObject]:
    """Wrap an in-place defaulting function so that it works on immutable objects."""

    def default(obj: OpenObject) -> OpenObject:
        extra = _mutable_copy(obj.extra)
        fill(extra)
        return obj if extra == obj.extra else replace(obj, extra=extra)

    return default


def default_untyped(obj: OpenObject) -> OpenObject:
    """Set the defaults of an untyped built-in kind: those of its types, then its own."""
    kind = type_of(obj.API_VERSION, obj.KIND)
    extra = _default_raw(obj.extra, kind)
    if obj.KIND in ("PersistentVolume", "ResourceClaim", "ResourceClaimTemplate"):
        extra = _without_zeros(extra, kind)  # their immutable fields are compared
    obj = _filled(obj, extra=extra)
    return defaulting(DEFAULTS[obj.KIND])(obj) if obj.KIND in DEFAULTS else obj


def _mutable_copy(value: Any) -> Any:
    """Return a mutable deep copy."""
    if isinstance(value, Mapping):
        return {key: _mutable_copy(one) for key, one in value.items()}
    return [_mutable_copy(one) for one in value] if isinstance(value, list | tuple) else value


def _set_defaults(part: JSON, **values: Any) -> None:
    for key, value in values.items():
        if part.get(key) is None:
            part[key] = value


def _default_secret(secret: JSON) -> None:
    """Base64-encode ``stringData`` into ``data``, and default the type to Opaque."""
    if isinstance(given := secret.pop("stringData", None), dict):
        texts = {key: b64encode(str(text).encode()).decode() for key, text in given.items()}
        secret["data"] = {**(secret.get("data") or {}), **texts}
    secret["type"] = secret.get("type") or "Opaque"


def _default_persistent_volume(volume: JSON) -> None:
    spec = volume.setdefault("spec", {})
    _set_defaults(spec, persistentVolumeReclaimPolicy="Retain", volumeMode="Filesystem")


def with_pending_phase(volume: OpenObject) -> OpenObject:
    """Reset the status of a new PersistentVolume."""
    created = f"{volume.metadata.creation_timestamp:%Y-%m-%dT%H:%M:%SZ}"
    return replace(volume, status={"phase": "Pending", "lastPhaseTransitionTime": created})


def _default_pod_template(raw: JSON) -> None:
    raw["template"] = to_wire(default_pod_template(convert(raw.get("template"), PodTemplateSpec)))


def _default_csi_driver(driver: JSON) -> None:
    spec = driver.setdefault("spec", {})
    _set_defaults(spec, attachRequired=True, podInfoOnMount=False, storageCapacity=False)
    _set_defaults(spec, requiresRepublish=False, seLinuxMount=False)
    _set_defaults(spec, fsGroupPolicy="ReadWriteOnceWithFSType")
    spec["volumeLifecycleModes"] = spec.get("volumeLifecycleModes") or ["Persistent"]


def _default_role_binding(binding: JSON) -> None:
    subjects = binding.get("subjects") or ()
    users_and_groups = [s for s in subjects if s.get("kind") in ("User", "Group")]
    for reference in (binding.get("roleRef") or {}, *users_and_groups):
        reference["apiGroup"] = reference.get("apiGroup") or RBAC


def _default_network_policy(policy: JSON) -> None:
    spec = policy.setdefault("spec", {})
    for rule in (*(spec.get("ingress") or ()), *(spec.get("egress") or ())):
        for port in rule.get("ports") or ():
            _set_defaults(port, protocol="TCP")
    if not spec.get("policyTypes"):
        spec["policyTypes"] = ["Ingress", *(["Egress"] if spec.get("egress") else [])]


def _default_webhooks(config: JSON) -> None:
    for hook in config.get("webhooks") or ():
        _set_defaults(hook, failurePolicy="Fail", matchPolicy="Equivalent", timeoutSeconds=10)
        _set_defaults(hook, namespaceSelector={}, objectSelector={})
        for rule in hook.get("rules") or ():
            _set_defaults(rule, scope="*")
        if service := (hook.get("clientConfig") or {}).get("service"):
            _set_defaults(service, port=443)


def _default_mutating_webhooks(config: JSON) -> None:
    _default_webhooks(config)
    for hook in config.get("webhooks") or ():
        _set_defaults(hook, reinvocationPolicy="Never")


DEFAULTS: Mapping[str, Fill] = {
    "CSIDriver": _default_csi_driver,
    "ClusterRoleBinding": _default_role_binding,
    "MutatingWebhookConfiguration": _default_mutating_webhooks,
    "NetworkPolicy": _default_network_policy,
    "PersistentVolume": _default_persistent_volume,
    "PodTemplate": _default_pod_template,
    "PriorityClass": lambda obj: _set_defaults(obj, preemptionPolicy=DEFAULT_POLICY),
    "RoleBinding": _default_role_binding,
    "Secret": _default_secret,
    "StorageClass": lambda obj: _set_defaults(
        obj, reclaimPolicy="Delete", volumeBindingMode="Immediate"
    ),
    "ValidatingWebhookConfiguration": _default_webhooks,
}
"""Defaulting functions by kind."""
