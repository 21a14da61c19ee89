"""The environment variables that point a Kubernetes client to a cluster."""

from __future__ import annotations

import os

_VARIABLES = (
    "KUBECONFIG",
    "KUBERNETES_MASTER",
    "KUBERNETES_SERVICE_HOST",
    "KUBERNETES_SERVICE_PORT",
)


def cluster_variables() -> dict[str, str]:
    """Return the environment variables that select a cluster."""
    return {k: v for k, v in os.environ.items() if k in _VARIABLES or k.startswith("HELM_KUBE")}
