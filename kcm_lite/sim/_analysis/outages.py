"""Find the periods during which a Service has no ready endpoint."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from kcm_lite.api.apps import ReplicaSet, StatefulSet
from kcm_lite.api.core import Pod
from kcm_lite.api.services import EndpointSlice, Service
from kcm_lite.controllers.endpointslice.types import MANAGED_BY, MANAGER, SERVICE_NAME
from kcm_lite.reconcile.podutil import is_pod_active
from kcm_lite.reconcile.servicepods import pods_of
from kcm_lite.sim._analysis.services import index_pods, pod_from_template
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.input.durations import stamp
from kcm_lite.sim.report._common.history import accepted_writes

MAX_PERIODS = 3

ServiceKey = tuple[str, str]  # namespace, name


@dataclass(frozen=True)
class Outage:
    """The periods for which one Service had no ready endpoint.

    Attributes:
        label: The Service as the report names it.
        periods: The start and end of each period. The last end is None if it never recovered.
        seconds: The total length of the periods.
        served: Whether the Service ever had a ready endpoint.
    """

    namespace: str
    name: str
    label: str
    periods: list[tuple[float, float | None]]
    seconds: float
    served: bool

    def line(self) -> str:
        """Describe the outage."""
        if not self.served:
            return f"{self.label} never had a ready endpoint"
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
    """Return the outages of a run, as the EndpointSlices show them to kube-proxy.

    The wait for a Service's first ready endpoint is an outage only if it never ends.
    """
    serving: dict[ServiceKey, set[str]] = {}  # each existing Service's slices that can serve
    starting: dict[ServiceKey, float] = {}  # when each Service that never served was created
    reconciled: set[ServiceKey] = set()  # the Services that have had an EndpointSlice
    down: dict[ServiceKey, float] = {}
    periods: dict[ServiceKey, list[tuple[float, float | None]]] = {}
    namespaces: dict[str, set[str]] = {}

    def recover(key: ServiceKey, t: float) -> None:
        if (start := down.pop(key, t)) < t:
            periods.setdefault(key, []).append((start, t))

    for w, obj in accepted_writes(cluster.trace):
        if isinstance(obj, Service):
            key = w.namespace, obj.metadata.name
            namespaces.setdefault(key[1], set()).add(key[0])
            if w.new is None or obj.spec.type == "ExternalName":  # it needs no endpoints
                serving.pop(key, None)
                starting.pop(key, None)
                recover(key, w.t)
            elif key not in serving:
                serving[key], starting[key] = set(), w.t
        elif isinstance(obj, EndpointSlice):
            key = w.namespace, obj.metadata.labels.get(SERVICE_NAME, "")
            if (slices := serving.get(key)) is None:
                continue
            reconciled.add(key)
            if w.new is not None and _serves(obj, w.agent):
                slices.add(obj.metadata.uid)
                starting.pop(key, None)
                recover(key, w.t)
            elif obj.metadata.uid in slices:
                slices.remove(obj.metadata.uid)
                if not slices:
                    down[key] = w.t
    pods = index_pods(_expected_pods(cluster) if starting else ())
    never = {
        key: t
        for key, t in starting.items()
        if key in reconciled and pods_of(cluster.server.get(Service, *key), pods)
    }
    for key, start in (down | never).items():
        periods.setdefault(key, []).append((start, None))
    return [
        Outage(
            namespace,
            name,
            f"Service/{name}" + (f" in {namespace}" if len(namespaces[name]) > 1 else ""),
            spans,
            sum((cluster.now if stop is None else stop) - start for start, stop in spans),
            len(spans) > 1 or (namespace, name) not in never,
        )
        for (namespace, name), spans in sorted(periods.items())
    ]


def _serves(endpoints: EndpointSlice, agent: str) -> bool:
    # An exported slice lists the pods of another cluster, so losing them is not an outage.
    exported = agent == "user" and endpoints.metadata.labels.get(MANAGED_BY) == MANAGER
    return not exported and any(e.conditions.ready is not False for e in endpoints.endpoints)


def _expected_pods(cluster: Cluster) -> Iterator[Pod]:
    """Yield the active pods, and one for each workload, which may fail to create its own."""
    yield from filter(is_pod_active, cluster.objects(Pod, namespace=""))
    workloads: list[ReplicaSet | StatefulSet] = [
        *cluster.objects(ReplicaSet, namespace=""),
        *cluster.objects(StatefulSet, namespace=""),
    ]
    for workload in workloads:
        if workload.spec.replicas:
            yield pod_from_template(workload.spec.template, workload.metadata.namespace)
