"""Released lookup tables, computed on each access from the registries that replaced them."""

from __future__ import annotations

from kcm_lite.api.scheme import RESOURCES
from kcm_lite.controllers.registry import REGISTERED
from kcm_lite.sim.scenario.filters import agents, controller_agents


def __getattr__(name: str) -> object:
    match name:
        case "AGENTS":
            return agents()
        case "CONTROLLER":
            return {c.kind.KIND: c.name for c in reversed(REGISTERED.values()) if c.kind}
        case "CONTROLLER_AGENTS":
            return controller_agents()
        case "SHORT":
            return {short: r.plural for r in RESOURCES for short in r.short_names}
        case "WORKERS":
            by_kind = {
                r.kind: [c for c in REGISTERED.values() if c.kind is r.type] for r in RESOURCES
            }
            return {
                kind: (next((c.queue for c in found if c.queue), ""), tuple(c.agent for c in found))
                for kind, found in by_kind.items()
                if found
            }
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}", name=name)
