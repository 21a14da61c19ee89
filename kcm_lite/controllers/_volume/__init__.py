"""The controllers for PersistentVolumes. See: upstream ``pkg/controller/volume``."""

from __future__ import annotations

from kcm_lite.api._objects.storage import has_ephemeral_volume
from kcm_lite.api.core import PersistentVolumeClaim
from kcm_lite.controllers._volume import names
from kcm_lite.controllers.registry import register_controller
from kcm_lite.reconcile._ondemand import Trigger, on_demand

_VOLUMES = Trigger("v1", "PersistentVolume")
# Claims are not a trigger: without volumes or classes, a simulation assumes that they are bound.
_CLASSES = Trigger("storage.k8s.io/v1", "StorageClass")


def register() -> None:
    """Register the controllers, without importing them."""
    register_controller(
        "ephemeral-volume-controller",
        on_demand(f"{__name__}.ephemeral:build", Trigger("v1", "Pod", has_ephemeral_volume)),
        queue="ephemeral_volume",
        flags=(names.EPHEMERAL_WORKERS,),
    )
    register_controller(
        "persistentvolume-attach-detach-controller",
        on_demand(f"{__name__}.attachdetach.handlers:build", _VOLUMES),
        agent=names.ATTACH_DETACH,
        queue="attachdetach",
        flags=(names.DISABLE_FORCE_DETACH, names.DISABLE_RECONCILE_SYNC),
    )
    register_controller(
        "persistentvolume-binder-controller",
        on_demand(f"{__name__}.binder.handlers:build", _VOLUMES, _CLASSES),
        agent=names.BINDER,
        kind=PersistentVolumeClaim,
        queue="claims",
        flags=(names.SYNC_PERIOD, names.DYNAMIC_PROVISIONING),
    )
    register_controller(
        "persistentvolume-expander-controller",
        on_demand(f"{__name__}.expander:build", _VOLUMES),
        agent=names.EXPANDER,
        queue="volume_expand",
    )
    register_controller(
        "persistentvolume-protection-controller",
        on_demand(f"{__name__}.protection:build", _VOLUMES),
        agent=names.PROTECTION,
        queue="pvprotection",
    )
