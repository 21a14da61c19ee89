"""Defaulting, validation, and create and update rules for the built-in kinds.

See: kubernetes ``pkg/registry`` and ``pkg/apis/*/validation``.
"""

from __future__ import annotations

from kcm_lite.api._kinds import defaults, strategy
from kcm_lite.api._kinds.defaults import default_autoscaler
from kcm_lite.api._kinds.strategy import (
    prepare_claim_for_create,
    prepare_daemon_set_for_create,
    prepare_daemon_set_for_update,
)
from kcm_lite.api.apps import ControllerRevision, DaemonSet, Deployment, ReplicaSet, StatefulSet
from kcm_lite.api.autoscaling import HorizontalPodAutoscaler
from kcm_lite.api.batch import CronJob, Job
from kcm_lite.api.coordination import Lease
from kcm_lite.api.core import (
    ConfigMap,
    Event,
    LimitRange,
    Namespace,
    Node,
    PersistentVolumeClaim,
    Pod,
    ReplicationController,
    ResourceQuota,
)
from kcm_lite.api.policy import PodDisruptionBudget
from kcm_lite.api.scheme import Rules
from kcm_lite.api.services import (
    Endpoints,
    EndpointSlice,
    Service,
    ServiceAccount,
    default_service,
    prepare_service_for_update,
    prepare_slice_for_update,
)
from kcm_lite.api.validation import (
    apps,
    autoscaler,
    coordination,
    core,
    cron_job,
    deployment,
    job,
    policy,
    service,
)
from kcm_lite.api.validation._endpoints import check_endpoints, validate_endpoints_update
from kcm_lite.api.validation.content import is_dns1123_label, is_path_segment
from kcm_lite.api.validation.core import check_claim, check_limit_range, validate_claim_update
from kcm_lite.api.validation.daemonset import (
    check_daemon_set,
    validate_daemon_set_status_update,
    validate_daemon_set_update,
)
from kcm_lite.api.validation.meta import new, updated, validate_meta_update
from kcm_lite.api.validation.pod import (
    validate_pod,
    validate_pod_status_update,
    validate_pod_update,
)
from kcm_lite.api.validation.statefulset import (
    validate_stateful_set,
    validate_stateful_set_status_update,
    validate_stateful_set_update,
)

NAMESPACE = Rules[Namespace](
    default=defaults.default_namespace,
    prepare_for_create=strategy.prepare_namespace_for_create,
    prepare_for_update=strategy.prepare_namespace_for_update,
    validate=core.validate_namespace,
    validate_update=lambda new, old: (
        core.validate_namespace(new) + validate_meta_update(new.metadata, old.metadata)
    ),
    validate_status_update=core.validate_namespace_status_update,
)
NODE = Rules[Node](
    default=defaults.default_node,
    prepare_for_create=lambda node: node,  # a kubelet registers its node with the status filled in
    check=core.check_node,
    validate_update=core.validate_node_update,
)
POD = Rules[Pod](
    default=defaults.default_pod,
    prepare_for_create=strategy.prepare_pod_for_create,
    prepare_for_status_update=strategy.prepare_pod_for_status_update,
    validate=validate_pod,
    validate_update=validate_pod_update,
    validate_status_update=validate_pod_status_update,
    grace_period=strategy.pod_grace_period,
)
REPLICATION_CONTROLLER = Rules[ReplicationController](
    default=defaults.default_replication_controller,
    check=core.check_replication_controller,
    validate=new(core.check_replication_controller, rule=core.is_long_name),
    validate_status_update=updated(apps.check_replica_counts),
    orphan_dependents=True,
)
RESOURCE_QUOTA = Rules[ResourceQuota](
    check=core.check_resource_quota,
    validate_update=updated(core.check_quota_spec, core.same_scopes),
    validate_status_update=updated(core.check_quota_status),
)
LIMIT_RANGE = Rules[LimitRange](default=defaults.default_limit_range, check=check_limit_range)
CONFIG_MAP = Rules[ConfigMap](
    validate=core.validate_config_map,
    validate_update=core.validate_config_map_update,
)
PERSISTENT_VOLUME_CLAIM = Rules[PersistentVolumeClaim](
    default=defaults.default_claim,
    prepare_for_create=prepare_claim_for_create,
    check=check_claim,
    validate_update=validate_claim_update,
)
EVENT = Rules[Event](
    validate=core.validate_new_event,
    validate_update=lambda new, old: core.check_event(new),
    orphan_dependents=None,
    create_on_update=True,
)
DEPLOYMENT = Rules[Deployment](
    default=defaults.default_deployment,
    prepare_for_update=strategy.prepare_deployment_for_update,
    prepare_for_status_update=strategy.prepare_deployment_for_status_update,
    check=deployment.check_deployment,
    validate_update=updated(deployment.check_deployment, apps.same_selector),
    validate_status_update=deployment.validate_deployment_status_update,
)
REPLICA_SET = Rules[ReplicaSet](
    default=defaults.default_replica_set,
    check=apps.check_replica_set,
    validate_update=updated(apps.check_replica_set, apps.same_selector),
    validate_status_update=updated(apps.check_replica_counts),
)
STATEFUL_SET = Rules[StatefulSet](
    default=defaults.default_stateful_set,
    validate=validate_stateful_set,
    validate_update=validate_stateful_set_update,
    validate_status_update=validate_stateful_set_status_update,
)
DAEMON_SET = Rules[DaemonSet](
    default=defaults.default_daemon_set,
    prepare_for_create=prepare_daemon_set_for_create,
    prepare_for_update=prepare_daemon_set_for_update,
    check=check_daemon_set,
    validate_update=validate_daemon_set_update,
    validate_status_update=validate_daemon_set_status_update,
)
JOB = Rules[Job](
    default=defaults.default_job,
    prepare_for_create=strategy.prepare_job_for_create,
    validate=job.validate_job,
    validate_update=job.validate_job_update,
    validate_status_update=job.validate_job_status_update,
    orphan_dependents=True,
)
HORIZONTAL_POD_AUTOSCALER = Rules[HorizontalPodAutoscaler](
    default=default_autoscaler,
    validate=autoscaler.validate_autoscaler,
    validate_update=autoscaler.validate_autoscaler_update,
    validate_status_update=autoscaler.validate_autoscaler_status_update,
)
CRON_JOB = Rules[CronJob](
    default=defaults.default_cron_job,
    validate=cron_job.validate_cron_job,
    validate_update=cron_job.validate_cron_job_update,
    validate_status_update=lambda new, old: [],
)
LEASE = Rules[Lease](
    check=coordination.check_lease,
    unconditional_update=False,
    create_on_update=True,
)
CONTROLLER_REVISION = Rules[ControllerRevision](
    validate=apps.validate_controller_revision,
    validate_update=apps.validate_controller_revision_update,
)
POD_DISRUPTION_BUDGET = Rules[PodDisruptionBudget](
    validate=new(policy.check_budget, rule=is_path_segment),
    validate_update=updated(policy.check_budget),
    validate_status_update=updated(policy.check_budget_status),
)
SERVICE = Rules[Service](
    default=default_service,
    prepare_for_update=prepare_service_for_update,
    validate=new(service.check_service, rule=is_dns1123_label),
    validate_update=updated(
        service.check_service, service._same_balancer_class, service._same_health_check
    ),
)
ENDPOINTS = Rules[Endpoints](
    default=defaults._default_endpoints,
    check=check_endpoints,
    validate_update=validate_endpoints_update,
)
ENDPOINT_SLICE = Rules[EndpointSlice](
    default=defaults._default_slice,
    prepare_for_update=prepare_slice_for_update,
    check=service.check_slice,
    validate_update=service._validate_slice_update,
)
SERVICE_ACCOUNT = Rules[ServiceAccount]()
