"""The feature gates of the controllers that no chapter generates, with their values in v1.22."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class DaemonSetGates:
    """The DaemonSet controller's feature gates. The defaults match v1.36.

    Attributes:
        stale_controller_consistency: A sync waits until the caches reflect the previous sync's
            writes (StaleControllerConsistencyDaemonSet).
        omit_creation_timestamp: A new revision's template has no ``creationTimestamp: null``,
            since v1.34.
    """

    stale_controller_consistency: bool = True
    omit_creation_timestamp: bool = True


DAEMON_SET = DaemonSetGates()
DAEMON_SET_1_22 = DaemonSetGates(stale_controller_consistency=False, omit_creation_timestamp=False)


@dataclass(frozen=True, slots=True)
class AutoscalerGates:
    """The HPA controller's feature gates. The defaults match v1.36.

    Attributes:
        configurable_tolerance: An HPA can set its own scale-up and scale-down tolerances
            (HPAConfigurableTolerance).
        scale_to_zero: An HPA scales up a workload that it has scaled to zero (HPAScaleToZero).
        sync_new_immediately: A new HPA does not wait for the sync period, since v1.37.
        generation: Neither does a changed spec, and the status has ``observedGeneration``
            (HPAGeneration).
        stale_controller_consistency: A sync is skipped until the cache has the last status update
            (StaleControllerConsistencyHPA).
        fixed_object_error: The error about an object metric has its parts in order, since v1.37.
    """

    configurable_tolerance: bool = True
    scale_to_zero: bool = False
    sync_new_immediately: bool = False
    generation: bool = False
    stale_controller_consistency: bool = False
    fixed_object_error: bool = False


AUTOSCALER = AutoscalerGates()
AUTOSCALER_1_22 = AutoscalerGates(configurable_tolerance=False)


@dataclass(frozen=True, slots=True)
class NamespaceGates:
    """The namespace controller's feature gates. The defaults match v1.36.

    Attributes:
        ordered_deletion: Delete all pods before any other objects (`OrderedNamespaceDeletion`).
    """

    ordered_deletion: bool = True


NAMESPACE = NamespaceGates()
NAMESPACE_1_22 = NamespaceGates(ordered_deletion=False)


@dataclass(frozen=True, slots=True)
class StatefulSetGates:
    """The StatefulSet controller's feature gates. The defaults match v1.36.

    Attributes:
        max_unavailable: A rolling update can replace several pods at a time
            (MaxUnavailableStatefulSet).
        stale_controller_consistency: A sync waits until the caches reflect the previous sync's
            writes (StaleControllerConsistencyStatefulSet).
        semantic_revisions: A revision that only lacks newer defaults still matches the template
            (StatefulSetSemanticRevisionComparison).
        unavailable_first: With ``max_unavailable`` and the Parallel policy, outdated pods that
            are already unavailable are replaced first and without limit, since v1.37.
        any_strategy_completes: The update revision becomes current under any update strategy, not
            only RollingUpdate, since v1.37.
        keep_conditions: A status update keeps the existing conditions, since v1.37.
        recreate: Support the Recreate update strategy (StatefulSetRecreateStrategy).
        omit_creation_timestamp: A new revision's template has no ``creationTimestamp: null``,
            since v1.34.
    """

    max_unavailable: bool = False
    stale_controller_consistency: bool = True
    semantic_revisions: bool = True
    unavailable_first: bool = False
    any_strategy_completes: bool = False
    keep_conditions: bool = False
    recreate: bool = False
    omit_creation_timestamp: bool = True


STATEFUL_SET = StatefulSetGates()
STATEFUL_SET_1_22 = StatefulSetGates(
    stale_controller_consistency=False, omit_creation_timestamp=False
)


@dataclass(frozen=True, slots=True)
class EndpointsGates:
    """Version differences in the Endpoints controller. The defaults match v1.36.

    Attributes:
        any_port_order: Before v1.35, upstream rewrites Endpoints whose ports are not in the order
            of their MD5 hashes.
    """

    any_port_order: bool = True


ENDPOINTS = EndpointsGates()
ENDPOINTS_1_22 = EndpointsGates(any_port_order=False)


@dataclass(frozen=True, slots=True)
class NodeLifecycleGates:
    """The node lifecycle controller's feature gates. The defaults match v1.36.

    Attributes:
        live_lease_check: Read an expired Lease from the API server before marking its node as
            unhealthy (NodeControllerLeaseCircuitBreaker).
        monitor_grace_period: The default of ``--node-monitor-grace-period``, in seconds.
    """

    live_lease_check: bool = False
    monitor_grace_period: float = 50.0


NODE_LIFECYCLE = NodeLifecycleGates()
NODE_LIFECYCLE_1_22 = NodeLifecycleGates(monitor_grace_period=40.0)


@dataclass(frozen=True, slots=True)
class ClaimProtectionGates:
    """The PVC protection controller's feature gates. The defaults match v1.36.

    Attributes:
        unused_condition: Maintain the Unused condition (PersistentVolumeClaimUnusedSinceTime).
    """

    unused_condition: bool = False


CLAIM_PROTECTION = ClaimProtectionGates()


@dataclass(frozen=True, slots=True)
class CronJobGates:
    """The CronJob controller's version-dependent behavior. The defaults match v1.36.

    Attributes:
        jobs_by_uid: Find a CronJob's Jobs by their owner's UID instead of its name, since v1.37.
    """

    jobs_by_uid: bool = False


CRON_JOB = CronJobGates()
