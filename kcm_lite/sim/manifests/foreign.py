"""Recognize YAML files that are not manifests, and suggest how to render or convert them."""

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

KUSTOMIZATIONS = ("kustomization.yaml", "kustomization.yml", "Kustomization")
CHART = "Chart.yaml"

SIMULATE = "kcm-lite simulate -"

CONFIGURES = {
    "kind.x-k8s.io": "kind",
    "k3d.io": "k3d",
    "eksctl.io": "eksctl",
    "skaffold": "Skaffold (skaffold render prints the manifests)",
    "kubeadm.k8s.io": "kubeadm",
    "kubelet.config.k8s.io": "the kubelet",
    "kubeproxy.config.k8s.io": "kube-proxy",
    "kubescheduler.config.k8s.io": "the scheduler",
    "apiserver.config.k8s.io": "the API server",
    "audit.k8s.io": "the API server",
    "client.authentication.k8s.io": "kubectl",
}
"""API groups that are used only in configuration files, mapped to the tool that reads them."""


def folder_to_render(folder: Path) -> str:
    """Return rendering instructions for a Helm chart or kustomization, or an empty string."""
    # In an unreadable folder, Path.is_file raises an error that names a file which may not exist.
    if any(os.path.isfile(folder / name) for name in KUSTOMIZATIONS):
        return f"a kustomization; render it: kubectl kustomize {folder} | {SIMULATE}"
    if os.path.isfile(folder / CHART):
        return f"a Helm chart; render it: helm template {folder} | {SIMULATE}"
    return ""


def foreign(raw: Mapping[str, Any], source: str) -> str:
    """Identify a document that is not a Kubernetes object, and suggest how to use it.

    Args:
        raw: The document.
        source: The file's name.

    Returns:
        The message, or an empty string if the document could be an object, even an invalid one.
    """
    file, version, kind = Path(source), raw.get("apiVersion"), raw.get("kind")
    group = version.rpartition("/")[0] if isinstance(version, str) else ""
    if file.name in KUSTOMIZATIONS or group == "kustomize.config.k8s.io":
        return f"a kustomization; render it: kubectl kustomize {file.parent} | {SIMULATE}"
    if group in CONFIGURES:
        return f"a configuration file for {CONFIGURES[group]}, not an API object"
    if kind == "Config" and {"clusters", "contexts"} & raw.keys():
        return "a kubeconfig, not an API object"
    if kind is not None:
        return ""
    if file.name == CHART or (version is not None and {"name", "version"} <= raw.keys()):
        return f"Helm chart metadata; render it: helm template {file.parent} | {SIMULATE}"
    if version is not None:
        return ""
    if file.name.startswith("values"):
        render = f"helm template CHART --values {file} | {SIMULATE}"
        return f"values for a Helm chart; render them: {render}"
    if isinstance(raw.get("services"), Mapping):
        render = f"kompose convert --stdout --file {file} | {SIMULATE}"
        return f"a Docker Compose file; convert it: {render}"
    if "jobs" in raw and {"on", "true"} & raw.keys():
        return "a GitHub Actions workflow, not a Kubernetes object"
    if "metadata" in raw or "spec" in raw:
        return ""
    return "not a Kubernetes object: it has neither apiVersion nor kind"
