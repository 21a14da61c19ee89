"""Builders for small, valid manifests."""

from typing import Any

CONTAINER = {"name": "app", "image": "app:1"}


def manifest(api_version, kind, name="a", **fields):
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, **fields}


def config_map(name="a", **data):
    return manifest("v1", "ConfigMap", name, data=data)


def secret(name="a", **string_data):
    return manifest("v1", "Secret", name, stringData=string_data)


def bound_pod(**spec):
    """A pod on a node that does not exist, so that no scheduler or kubelet changes it."""
    return manifest("v1", "Pod", spec={"nodeName": "absent", "containers": [CONTAINER], **spec})


def workload(kind, **spec):
    labels = {"app": kind.lower()}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [CONTAINER]}}
    spec = {"selector": {"matchLabels": labels}, "template": template, **spec}
    return manifest("apps/v1", kind, spec=spec)


def crd(prefix, schema, **version):
    """Define the kind Widget in the group ``<prefix>.example.com``."""
    schema = {"openAPIV3Schema": {"type": "object", **schema}}
    spec = {
        "group": f"{prefix}.example.com",
        "scope": "Namespaced",
        "names": {"kind": "Widget", "plural": "widgets"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema, **version}],
    }
    name = f"widgets.{spec['group']}"
    return manifest("apiextensions.k8s.io/v1", "CustomResourceDefinition", name, spec=spec)


def widget(prefix, name="a", **fields):
    return manifest(f"{prefix}.example.com/v1", "Widget", name, **fields)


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


def pod_with(container=None, **spec):
    """Return the pod ``p`` with more fields in its container and its spec."""
    containers = [{"name": "c", "image": "app:1", **(container or {})}]
    return manifest("v1", "Pod", "p", spec={"containers": containers, **spec})


def annotated(raw: dict[str, Any], annotations: dict[str, str]) -> dict[str, Any]:
    meta = raw["metadata"]
    return raw | {"metadata": meta | {"annotations": meta.get("annotations", {}) | annotations}}


def helm_hook(raw: dict[str, Any], events: str, policy: str = "", weight: str = "") -> dict:
    values = {"hook": events, "hook-delete-policy": policy, "hook-weight": weight}
    return annotated(raw, {f"helm.sh/{key}": value for key, value in values.items() if value})
