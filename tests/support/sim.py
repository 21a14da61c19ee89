"""Manifests and scenarios for the tests of the simulator."""

from __future__ import annotations

import io
from typing import Any

from kcm_lite.api.yaml import Document
from kcm_lite.sim.scenario.parse import Scenario, parse_scenario
from kcm_lite.sim.scenario.run import Run, run_scenario


def replica_set(replicas: int = 3, name: str = "web", **spec: Any) -> dict[str, Any]:
    labels = {"app": name}
    template = {
        "metadata": {"labels": labels},
        "spec": {"containers": [{"name": "c", "image": "app:1"}]},
    }
    return {
        "apiVersion": "apps/v1",
        "kind": "ReplicaSet",
        "metadata": {"name": name},
        "spec": {
            "replicas": replicas,
            "selector": {"matchLabels": labels},
            "template": template,
            **spec,
        },
    }


def deployment(
    replicas: int = 3, name: str = "web", image: str = "app:1", **spec: Any
) -> dict[str, Any]:
    raw = replica_set(replicas, name, **spec)
    raw["kind"] = "Deployment"
    raw["spec"]["template"]["spec"]["containers"][0]["image"] = image
    return raw


def stateful_set(replicas: int = 3, name: str = "db", **spec: Any) -> dict[str, Any]:
    return replica_set(replicas, name, **spec) | {"kind": "StatefulSet"}


def daemon_set(name: str = "agent", **spec: Any) -> dict[str, Any]:
    raw = replica_set(0, name, **spec) | {"kind": "DaemonSet"}
    del raw["spec"]["replicas"]
    return raw


def job(name: str = "batch", *, restart: str = "Never", **spec: Any) -> dict[str, Any]:
    containers = [{"name": "c", "image": "app:1"}]
    return {
        "apiVersion": "batch/v1",
        "kind": "Job",
        "metadata": {"name": name},
        "spec": {
            "template": {"spec": {"restartPolicy": restart, "containers": containers}},
            **spec,
        },
    }


def cron_job(name: str = "nightly", **spec: Any) -> dict[str, Any]:
    template = {"spec": job()["spec"]}
    spec = {"schedule": "* * * * *", "jobTemplate": template} | spec
    return {"apiVersion": "batch/v1", "kind": "CronJob", "metadata": {"name": name}, "spec": spec}


def autoscaler(name: str = "web", **spec: Any) -> dict[str, Any]:
    target = {"type": "Utilization", "averageUtilization": 50}
    spec = {
        "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": name},
        "minReplicas": 1,
        "maxReplicas": 6,
        "metrics": [{"type": "Resource", "resource": {"name": "cpu", "target": target}}],
    } | spec
    return {
        "apiVersion": "autoscaling/v2",
        "kind": "HorizontalPodAutoscaler",
        "metadata": {"name": name},
        "spec": spec,
    }


def pod(name: str = "lone", **meta: Any) -> dict[str, Any]:
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": name, **meta},
        "spec": {"containers": [{"name": "c", "image": "app:1"}]},
    }


def service(name: str = "web", **spec: Any) -> dict[str, Any]:
    body = {"selector": {"app": "web"}, "ports": [{"port": 80}], **spec}
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": body}


def scenario(**raw: Any) -> Scenario:
    document = {"id": "test", "until": 20, **raw}
    return parse_scenario(Document("test.yaml", 1, 1, document))


def run(**raw: Any) -> Run:
    return run_scenario(scenario(**raw))


class Screen(io.StringIO):
    """A terminal, as far as a program can tell."""

    def __init__(self, encoding: str = "utf-8") -> None:
        super().__init__()
        self._encoding = encoding

    @property
    def encoding(self) -> str:  # type: ignore[override]
        return self._encoding

    def isatty(self) -> bool:
        return True
