"""The controllers for the bootstrap tokens that ``kubeadm join`` uses. Both are off by default.

See: upstream ``pkg/controller/bootstrap``.
"""

from __future__ import annotations

from kcm_lite.controllers.registry import Controller, _register_opt_in
from kcm_lite.reconcile._ondemand import Trigger, on_demand

_CLUSTER_INFO = Trigger("v1", "ConfigMap", lambda found: found.metadata.name == "cluster-info")


def register() -> None:
    """Register the controllers, without importing them."""
    _register_opt_in(
        Controller(
            "bootstrap-signer-controller", "bootstrap-signer", queue="bootstrap_signer_queue"
        ),
        on_demand(f"{__name__}.signer:build", _CLUSTER_INFO),
    )
    _register_opt_in(
        Controller("token-cleaner-controller", "token-cleaner", queue="token_cleaner"),
        on_demand(f"{__name__}.cleaner:build", Trigger("v1", "Secret")),
    )
