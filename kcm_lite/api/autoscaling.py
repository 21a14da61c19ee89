"""HorizontalPodAutoscaler (HPA) types and the scale subresource.

See: k8s.io/api ``autoscaling/v1`` and ``v2``.
"""

from typing import ClassVar

from kcm_lite.api.meta import Condition, Int32, LabelSelector, Object, QuantityText, Struct, Time


class ScaleSpec(Struct, frozen=True, kw_only=True):
    """The desired number of replicas."""

    replicas: Int32 = 0


class ScaleStatus(Struct, frozen=True, kw_only=True):
    """The observed number of replicas, and the pod selector as a string."""

    KEPT: ClassVar[tuple[str, ...]] = ("replicas",)

    replicas: Int32 = 0
    selector: str = ""


class Scale(Object, frozen=True, kw_only=True):
    """A workload's replica count, in a format common to all scalable kinds."""

    API_VERSION: ClassVar[str] = "autoscaling/v1"
    KEPT: ClassVar[tuple[str, ...]] = ("spec",)

    spec: ScaleSpec = ScaleSpec()
    status: ScaleStatus = ScaleStatus()


# --- HorizontalPodAutoscaler --------------------------------------------------------------------


class CrossVersionObjectReference(Struct, frozen=True, kw_only=True):
    """A reference to an object in the HPA's namespace."""

    KEPT: ClassVar[tuple[str, ...]] = ("kind", "name")

    kind: str = ""
    name: str = ""
    api_version: str = ""


class MetricIdentifier(Struct, frozen=True, kw_only=True):
    """A metric name and an optional label selector."""

    KEPT: ClassVar[tuple[str, ...]] = ("name",)

    name: str = ""
    selector: LabelSelector | None = None


class MetricTarget(Struct, frozen=True, kw_only=True):
    """A metric's target: a total value, a per-pod average, or a percentage of requests."""

    KEPT: ClassVar[tuple[str, ...]] = ("type",)

    type: str = ""  # Utilization, Value or AverageValue
    value: QuantityText | None = None
    average_value: QuantityText | None = None
    average_utilization: Int32 | None = None


class MetricValueStatus(Struct, frozen=True, kw_only=True):
    """The current value of a metric."""

    value: QuantityText | None = None
    average_value: QuantityText | None = None
    average_utilization: Int32 | None = None


class ObjectMetricSource(Struct, frozen=True, kw_only=True):
    """A metric that describes a single object, such as the request rate of an Ingress."""

    KEPT: ClassVar[tuple[str, ...]] = ("described_object", "target", "metric")

    described_object: CrossVersionObjectReference = CrossVersionObjectReference()
    target: MetricTarget = MetricTarget()
    metric: MetricIdentifier = MetricIdentifier()


class PodsMetricSource(Struct, frozen=True, kw_only=True):
    """A per-pod metric, which is averaged across the pods."""

    KEPT: ClassVar[tuple[str, ...]] = ("metric", "target")

    metric: MetricIdentifier = MetricIdentifier()
    target: MetricTarget = MetricTarget()


class ResourceMetricSource(Struct, frozen=True, kw_only=True):
    """The CPU or memory that the pods use."""

    KEPT: ClassVar[tuple[str, ...]] = ("name", "target")

    name: str = ""
    target: MetricTarget = MetricTarget()


class ContainerResourceMetricSource(Struct, frozen=True, kw_only=True):
    """The CPU or memory that one container of each pod uses."""

    KEPT: ClassVar[tuple[str, ...]] = ("name", "target", "container")

    name: str = ""
    target: MetricTarget = MetricTarget()
    container: str = ""


class ExternalMetricSource(Struct, frozen=True, kw_only=True):
    """A metric from outside the cluster, such as the length of a queue."""

    KEPT: ClassVar[tuple[str, ...]] = ("metric", "target")

    metric: MetricIdentifier = MetricIdentifier()
    target: MetricTarget = MetricTarget()


class MetricSpec(Struct, frozen=True, kw_only=True):
    """A metric and its target. Only the source that matches ``type`` is set."""

    KEPT: ClassVar[tuple[str, ...]] = ("type",)

    type: str = ""
    object: ObjectMetricSource | None = None
    pods: PodsMetricSource | None = None
    resource: ResourceMetricSource | None = None
    container_resource: ContainerResourceMetricSource | None = None
    external: ExternalMetricSource | None = None


class HPAScalingPolicy(Struct, frozen=True, kw_only=True):
    """The maximum number or percentage of pods to add or remove within a period."""

    KEPT: ClassVar[tuple[str, ...]] = ("type", "value", "period_seconds")

    type: str = ""  # Pods or Percent
    value: Int32 = 0
    period_seconds: Int32 = 0


class HPAScalingRules(Struct, frozen=True, kw_only=True):
    """The rate limits and stabilization window for one scaling direction."""

    stabilization_window_seconds: Int32 | None = None
    select_policy: str | None = None  # Max, Min or Disabled
    policies: tuple[HPAScalingPolicy, ...] | None = None
    tolerance: QuantityText | None = None


class HorizontalPodAutoscalerBehavior(Struct, frozen=True, kw_only=True):
    """The rules for scaling up and scaling down."""

    scale_up: HPAScalingRules | None = None
    scale_down: HPAScalingRules | None = None


class HorizontalPodAutoscalerSpec(Struct, frozen=True, kw_only=True):
    """An HPA's scale target, replica limits and metrics."""

    KEPT: ClassVar[tuple[str, ...]] = ("scale_target_ref", "max_replicas")

    scale_target_ref: CrossVersionObjectReference = CrossVersionObjectReference()
    min_replicas: Int32 | None = None
    max_replicas: Int32 = 0
    metrics: tuple[MetricSpec, ...] = ()
    behavior: HorizontalPodAutoscalerBehavior | None = None


class ObjectMetricStatus(Struct, frozen=True, kw_only=True):
    """The current value of an object metric."""

    KEPT: ClassVar[tuple[str, ...]] = ("metric", "current", "described_object")

    metric: MetricIdentifier = MetricIdentifier()
    current: MetricValueStatus = MetricValueStatus()
    described_object: CrossVersionObjectReference = CrossVersionObjectReference()


class NamedMetricStatus(Struct, frozen=True, kw_only=True):
    """The current value of a per-pod or external metric."""

    KEPT: ClassVar[tuple[str, ...]] = ("metric", "current")

    metric: MetricIdentifier = MetricIdentifier()
    current: MetricValueStatus = MetricValueStatus()


class ResourceMetricStatus(Struct, frozen=True, kw_only=True):
    """The current resource usage of the pods, or of one container in each pod."""

    KEPT: ClassVar[tuple[str, ...]] = ("name", "current")

    name: str = ""
    current: MetricValueStatus = MetricValueStatus()
    container: str = ""


class MetricStatus(Struct, frozen=True, kw_only=True):
    """The most recently observed value of a metric."""

    KEPT: ClassVar[tuple[str, ...]] = ("type",)

    type: str = ""
    object: ObjectMetricStatus | None = None
    pods: NamedMetricStatus | None = None
    resource: ResourceMetricStatus | None = None
    container_resource: ResourceMetricStatus | None = None
    external: NamedMetricStatus | None = None


class HorizontalPodAutoscalerStatus(Struct, frozen=True, kw_only=True):
    """An HPA's current metrics, current and desired replica counts, and conditions."""

    KEPT: ClassVar[tuple[str, ...]] = ("desired_replicas", "current_metrics")

    observed_generation: int | None = None
    last_scale_time: Time | None = None
    current_replicas: Int32 = 0
    desired_replicas: Int32 = 0
    current_metrics: tuple[MetricStatus, ...] = ()
    conditions: tuple[Condition, ...] = ()


class HorizontalPodAutoscaler(Object, frozen=True, kw_only=True):
    """An autoscaler that adjusts a workload's replica count based on metrics."""

    API_VERSION: ClassVar[str] = "autoscaling/v2"
    KEPT: ClassVar[tuple[str, ...]] = ("status",)

    spec: HorizontalPodAutoscalerSpec = HorizontalPodAutoscalerSpec()
    status: HorizontalPodAutoscalerStatus = HorizontalPodAutoscalerStatus()
