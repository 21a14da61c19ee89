"""The controllers for PersistentVolumes. See: upstream ``pkg/controller/volume``."""

from __future__ import annotations

from kcm_lite.controllers.registry import register_controller
from kcm_lite.reconcile._ondemand import Trigger, on_demand

_VOLUMES = Trigger("v1", "PersistentVolume")


def register() -> None:
    """Register the controllers, without importing them."""
    register_controller(
        "persistentvolume-protection-controller",
        on_demand(f"{__name__}.protection:build", _VOLUMES),
        agent="pv-protection-controller",
        queue="pvprotection",
    )
