"""Register the HorizontalPodAutoscaler controller."""

from __future__ import annotations

from functools import partial

from kcm_lite.api.autoscaling import HorizontalPodAutoscaler
from kcm_lite.controllers.horizontalpodautoscaler import sync
from kcm_lite.controllers.horizontalpodautoscaler.calculator import StartUp
from kcm_lite.controllers.horizontalpodautoscaler.types import (
    AGENT,
    DEFAULT,
    START_UP,
    AutoscalerGates,
    Settings,
)
from kcm_lite.controllers.registry import (
    ControllerContext,
    Run,
    new_client,
    register_controller,
    told,
)

PREFIX = "horizontal-pod-autoscaler"


def build(context: ControllerContext) -> Run:
    """Build the HorizontalPodAutoscaler controller."""

    def setting(name: str, default: float) -> float:
        return context.setting(f"{PREFIX}-{name}", default)

    settings = Settings(
        sync_period=setting("sync-period", DEFAULT.sync_period),
        downscale_stabilization=setting("downscale-stabilization", DEFAULT.downscale_stabilization),
        tolerance=setting("tolerance", DEFAULT.tolerance),
        start_up=StartUp(
            setting("cpu-initialization-period", START_UP.cpu_initialization),
            setting("initial-readiness-delay", START_UP.initial_readiness),
        ),
    )
    controller = sync.new_horizontal_controller(
        new_client(context, AGENT),
        context.informers,
        context.clock,
        resource_metrics=context.resource_metrics,
        settings=settings,
        gates=context.gates.of(AutoscalerGates),
        kinds=context.kinds,
        **told(context),
    )
    return partial(sync.run, controller, context.setting(f"concurrent-{PREFIX}-syncs", 5))


register_controller(
    f"{PREFIX}-controller",
    build,
    agent=AGENT,
    kind=HorizontalPodAutoscaler,
    queue="horizontalpodautoscaler",
    flags=[
        f"{PREFIX}-{name}"
        for name in (
            "sync-period",
            "downscale-stabilization",
            "tolerance",
            "cpu-initialization-period",
            "initial-readiness-delay",
        )
    ],
)
