"""The Website operator in kopf, with the official client, for benchmarks/operators.py.

It has the same three children, finalizer and status, and also repairs the Deployment.
"""

import hashlib
import json
from typing import Any

import kopf
from kubernetes import client, config

WEBSITES = "example.com", "v1", "websites"
NAMESPACE, LABEL = "my-operator", "example.com/website"

config.load_kube_config()
core, apps, custom = client.CoreV1Api(), client.AppsV1Api(), client.CustomObjectsApi()


@kopf.on.startup()
def configure(settings: kopf.OperatorSettings, **_: Any) -> None:
    settings.posting.enabled = False  # the book's operator records Events only for failures


def put(api: Any, resource: str, namespace: str, body: dict[str, Any]) -> None:
    """Create or replace an object, without spending time on decoding the response."""
    create, replace = (
        getattr(api, f"{verb}_namespaced_{resource}") for verb in ("create", "replace")
    )
    try:
        create(namespace, body, _preload_content=False).read()
    except client.ApiException as error:
        if error.status != 409:
            raise
        replace(body["metadata"]["name"], namespace, body, _preload_content=False).read()


def children(website: Any) -> list[dict[str, Any]]:
    name, pages = website["metadata"]["name"], dict(website["spec"]["pages"])
    labels = {LABEL: name}
    digest = hashlib.sha256(json.dumps(pages, sort_keys=True).encode()).hexdigest()[:10]
    mount = {"name": "pages", "mountPath": "/usr/share/nginx/html"}
    container = {"name": "server", "image": website["spec"]["image"], "volumeMounts": [mount]}
    pod = {"containers": [container], "volumes": [{"name": "pages", "configMap": {"name": name}}]}
    metadata = {"labels": labels, "annotations": {"example.com/pages": digest}}
    spec = {
        "replicas": website["spec"]["replicas"],
        "selector": {"matchLabels": labels},
        "template": {"metadata": metadata, "spec": pod},
    }
    both: list[dict[str, Any]] = [
        {"metadata": {"name": name, "labels": labels}, "data": pages},
        {"metadata": {"name": name, "labels": labels}, "spec": spec},
    ]
    kopf.append_owner_reference(both, owner=website)
    return both


def status(website: Any, ready: int) -> dict[str, Any]:
    return {
        "observedGeneration": website["metadata"]["generation"],
        "readyReplicas": ready,
        "conditions": [{"type": "Ready", "status": str(ready == website["spec"]["replicas"])}],
    }


@kopf.on.create(*WEBSITES)
@kopf.on.update(*WEBSITES)
def sync(body: Any, name: Any, namespace: Any, patch: Any, **_: Any) -> None:
    config_map, deployment = children(body)
    put(core, "config_map", namespace, config_map)
    put(apps, "deployment", namespace, deployment)
    record = {
        "metadata": {"name": f"{namespace}.{name}"},
        "data": {"website": f"{namespace}/{name}"},
    }
    put(core, "config_map", NAMESPACE, record)
    patch.status.update(status(body, 0))


@kopf.on.delete(*WEBSITES)
def delete_record(name: Any, namespace: Any, **_: Any) -> None:
    try:
        core.delete_namespaced_config_map(f"{namespace}.{name}", NAMESPACE)
    except client.ApiException as error:
        if error.status != 404:
            raise


@kopf.on.event("apps", "v1", "deployments", labels={LABEL: kopf.PRESENT})
def follow(event: Any, body: Any, name: Any, namespace: Any, **_: Any) -> None:
    if event["type"] not in ("MODIFIED", "DELETED"):
        return
    where = "example.com", "v1", namespace, "websites", name
    website: Any = custom.get_namespaced_custom_object(*where)
    if event["type"] == "DELETED" or body["spec"]["replicas"] != website["spec"]["replicas"]:
        put(apps, "deployment", namespace, children(website)[1])
    ready = body["status"].get("readyReplicas", 0)
    custom.patch_namespaced_custom_object_status(*where, {"status": status(website, ready)})
