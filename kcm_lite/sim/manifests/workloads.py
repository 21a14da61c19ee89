"""Short manifests for experiments."""

from typing import Any

from kcm_lite.util.values import plain


def workload(
    kind: str, name: str, *, image: str = "app:1", command: str = "", **spec: Any
) -> dict[str, Any]:
    """Return a ReplicaSet, Deployment or Job manifest whose pods have the label ``app=name``.

    Args:
        kind: The kind of workload.
        name: The workload's name.
        image: The image of its only container, which is named ``app``.
        command: A shell script for the container, such as ``sleep 5; exit 1``.
        spec: Other fields of the spec, such as ``replicas``.
    """
    container: dict[str, Any] = {"name": "app", "image": image}
    if command:
        container["command"] = ["sh", "-c", command]
    pod: dict[str, Any] = {"containers": [container]}
    defaults: dict[str, Any] = {"template": {"metadata": {"labels": {"app": name}}, "spec": pod}}
    if kind == "Job":
        pod["restartPolicy"] = "Never"
    else:
        defaults["selector"] = {"matchLabels": {"app": name}}
    manifest: dict[str, Any] = {
        "apiVersion": "batch/v1" if kind == "Job" else "apps/v1",
        "kind": kind,
        "metadata": {"name": name},
        "spec": defaults | spec,
    }
    return plain(manifest)
