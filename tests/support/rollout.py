"""Deployments and ReplicaSets in the middle of a rollout."""

from datetime import UTC, datetime, timedelta
from typing import Any

from kcm_lite.api.apps import (
    Deployment,
    DeploymentSpec,
    DeploymentStrategy,
    ReplicaSet,
    ReplicaSetSpec,
    ReplicaSetStatus,
    RollingUpdateDeployment,
)
from kcm_lite.api.core import Container, PodSpec, PodTemplateSpec
from kcm_lite.api.intstr import IntOrString
from kcm_lite.api.meta import (
    LabelSelector,
    ObjectMeta,
)
from kcm_lite.sim.cluster import Cluster

START = datetime(2026, 1, 1, tzinfo=UTC)


QUARTER = "25%"


def template(image: str = "app:1", **labels: str) -> PodTemplateSpec:
    spec = PodSpec(containers=(Container(name="c", image=image),))
    return PodTemplateSpec(metadata=ObjectMeta(labels={"app": "web", **labels}), spec=spec)


def deployment(
    replicas: int = 10,
    surge: IntOrString | None = QUARTER,
    unavailable: IntOrString | None = QUARTER,
    kind: str = "RollingUpdate",
    **meta: Any,
) -> Deployment:
    rolling = RollingUpdateDeployment(max_surge=surge, max_unavailable=unavailable)
    strategy = DeploymentStrategy(type=kind, rolling_update=rolling if kind[:1] != "Re" else None)
    return Deployment(
        metadata=ObjectMeta(name="web", namespace="ns", uid="d", generation=1, **meta),
        spec=DeploymentSpec(
            replicas=replicas,
            strategy=strategy,
            selector=LabelSelector(match_labels={"app": "web"}),
            template=template(),
        ),
    )


def replica_set(
    replicas: int, available: int = 0, age: int = 0, name: str = "", **annotations: str
) -> ReplicaSet:
    """Return a ReplicaSet that was created ``age`` seconds before `START`."""
    named = {
        k if "/" in k else f"deployment.kubernetes.io/{k.replace('_', '-')}": v
        for k, v in annotations.items()
    }
    return ReplicaSet(
        metadata=ObjectMeta(
            name=name or f"web-{age}",
            uid=f"uid-{name or age}",
            creation_timestamp=START - timedelta(seconds=age),
            annotations=named,
        ),
        spec=ReplicaSetSpec(replicas=replicas, template=template()),
        status=ReplicaSetStatus(available_replicas=available),
    )


MANIFEST = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: %d
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: c, image: "app:1"}]}
"""


def set_image(cluster: Cluster, image: str, wait: float = 0.0) -> None:
    steps = [{"op": "replace", "path": "/spec/template/spec/containers/0/image", "value": image}]
    cluster.patch("deploy/web", steps, patch_type="json")
    cluster.run_for(wait)
