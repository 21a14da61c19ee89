"""Find the periods during which a Service that had a ready endpoint has none."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from kcm_lite.api.services import EndpointSlice, Service
from kcm_lite.controllers.endpointslice.types import MANAGED_BY, MANAGER, SERVICE_NAME
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.input.durations import stamp
from kcm_lite.trace import ApiWrite

MAX_PERIODS = 3

ServiceKey = tuple[str, str]  # namespace, name


@dataclass(frozen=True)
class Outage:
    """The periods for which one Service had no ready endpoint.

    Attributes:
        label: The Service as the report names it.
        periods: The start and end of each period. The last end is None if it never recovered.
        seconds: The total length of the periods.
    """

    namespace: str
    name: str
    label: str
    periods: list[tuple[float, float | None]]
    seconds: float

    def line(self) -> str:
        """Describe the outage."""
        spans = [
            f"from {stamp(start)} to {'the end' if stop is None else stamp(stop)}"
            for start, stop in self.periods[:MAX_PERIODS]
        ]
        if more := len(self.periods) - len(spans):
            spans.append(f"and {more} more")
        return f"{self.label} had no ready endpoint for {self.seconds:.1f} s, {', '.join(spans)}"

    def as_json(self) -> dict[str, Any]:
        """Return the outage as JSON-compatible data."""
        return {
            "subject": f"Service/{self.name}",
            "namespace": self.namespace,
            "seconds": round(self.seconds, 3),
            "periods": [[*period] for period in self.periods],
        }


def service_outages(cluster: Cluster) -> list[Outage]:
    """Return the outages of a run, as the EndpointSlices show them to kube-proxy."""
    serving: dict[
        ServiceKey, set[str]
    ] = {}  # the slices with a ready endpoint, by existing Service
    down: dict[ServiceKey, float] = {}
    periods: dict[ServiceKey, list[tuple[float, float | None]]] = {}
    homes: dict[str, set[str]] = {}

    def recover(key: ServiceKey, t: float) -> None:
        if (start := down.pop(key, t)) < t:
            periods.setdefault(key, []).append((start, t))

    for w in cluster.trace.of(ApiWrite):
        obj = w.new if w.new is not None else w.old
        if w.code >= 300:
            continue
        if isinstance(obj, Service):
            key = w.namespace, obj.metadata.name
            homes.setdefault(key[1], set()).add(key[0])
            if w.new is None or obj.spec.type == "ExternalName":  # it needs no endpoints
                serving.pop(key, None)
                recover(key, w.t)
            else:
                serving.setdefault(key, set())
        elif isinstance(obj, EndpointSlice):
            key = w.namespace, obj.metadata.labels.get(SERVICE_NAME, "")
            if (slices := serving.get(key)) is None:
                continue
            if w.new is not None and _serves(obj, w.agent):
                slices.add(obj.metadata.uid)
                recover(key, w.t)
            elif obj.metadata.uid in slices:
                slices.remove(obj.metadata.uid)
                if not slices:
                    down[key] = w.t
    for key, start in down.items():
        periods.setdefault(key, []).append((start, None))
    return [
        Outage(
            namespace,
            name,
            f"Service/{name}" + (f" in {namespace}" if len(homes[name]) > 1 else ""),
            spans,
            sum((cluster.now if stop is None else stop) - start for start, stop in spans),
        )
        for (namespace, name), spans in sorted(periods.items())
    ]


def _serves(endpoints: EndpointSlice, agent: str) -> bool:
    # An exported slice lists the pods of another cluster, so losing them is not an outage.
    exported = agent == "user" and endpoints.metadata.labels.get(MANAGED_BY) == MANAGER
    return not exported and any(e.conditions.ready is not False for e in endpoints.endpoints)
