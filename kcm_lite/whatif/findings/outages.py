"""Find the periods during which a Service has no ready endpoint."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from kcm_lite.api.apps import ReplicaSet, StatefulSet
from kcm_lite.api.core import Pod
from kcm_lite.api.services import EndpointSlice, Service
from kcm_lite.controllers.endpointslice.types import MANAGED_BY, MANAGER, SERVICE_NAME
from kcm_lite.reconcile.podutil import is_pod_active
from kcm_lite.reconcile.servicepods import pods_of
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.diagnosis.services import index_pods, pod_from_template
from kcm_lite.sim.input.durations import stamp
from kcm_lite.sim.report.history import accepted_writes

MAX_PERIODS = 3
WHOLE_SERVICE = 0, ""  # in place of a port

type ServiceKey = tuple[str, str]  # namespace, name
type Port = tuple[int, str]  # number, protocol


@dataclass(frozen=True)
class Outage:
    """The periods for which one Service had no ready endpoint.

    Attributes:
        label: The Service as the report names it.
        periods: The start and end of each period. The last end is None if it never recovered.
        seconds: The total length of the periods.
        served: Whether the Service ever had a ready endpoint.
        port: The port that had no endpoint, or 0 for the whole Service.
        protocol: The protocol of that port. DNS, for example, has one number for UDP and TCP.
    """

    namespace: str
    name: str
    label: str
    periods: list[tuple[float, float | None]]
    seconds: float
    served: bool
    port: int
    protocol: str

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
        port = self.port if self.protocol == "TCP" else f"{self.port}/{self.protocol}"
        subject = f"port {port} of {self.label}" if self.port else self.label
        if len(spans) == 1 and self.periods[0][1] is None:  # its length is only that of the run
            return f"{subject} had no ready endpoint {spans[0]}"
        return f"{subject} had no ready endpoint for {self.seconds:.1f} s, {', '.join(spans)}"

    def as_json(self) -> dict[str, Any]:
        """Return the outage as JSON-compatible data."""
        return {
            "subject": f"Service/{self.name}",
            "namespace": self.namespace,
            "seconds": round(self.seconds, 3),
            "periods": [[*period] for period in self.periods],
            "port": self.port or None,
        }


def service_outages(cluster: Cluster) -> list[Outage]:
    """Return the outages of a run, as the EndpointSlices show them to kube-proxy.

    The time before a Service's first ready endpoint counts only if the Service never gets one. A
    port is reported separately if its outages differ from those of the whole Service.
    """
    serving: dict[ServiceKey, dict[Port, set[str]]] = {}  # the slices that serve each port
    by_name: dict[ServiceKey, dict[str, Port]] = {}  # slices refer to a port by its name
    starting: dict[ServiceKey, float] = {}  # when each Service that never served was created
    reconciled: set[ServiceKey] = set()  # the Services that have had an EndpointSlice
    down: dict[tuple[ServiceKey, Port], float] = {}
    periods: dict[tuple[ServiceKey, Port], list[tuple[float, float | None]]] = {}
    namespaces: dict[str, set[str]] = {}

    def recover(key: ServiceKey, port: Port, t: float) -> None:
        if (start := down.pop((key, port), t)) < t:
            periods.setdefault((key, port), []).append((start, t))

    for w, obj in accepted_writes(cluster.trace):
        if isinstance(obj, Service):
            key = w.namespace, obj.metadata.name
            namespaces.setdefault(key[1], set()).add(key[0])
            own = {p.name: (p.port, p.protocol) for p in obj.spec.ports}
            by_name.setdefault(key, {}).update(own)
            previous = serving.pop(key, {})
            if w.new is None or obj.spec.type == "ExternalName":  # it needs no endpoints
                starting.pop(key, None)
            else:
                serving[key] = {p: previous.pop(p, set()) for p in (WHOLE_SERVICE, *own.values())}
                if not isinstance(w.old, Service) or w.old.spec.type == "ExternalName":
                    starting[key] = w.t
            for port in previous:
                recover(key, port, w.t)
        elif isinstance(obj, EndpointSlice):
            key = w.namespace, obj.metadata.labels.get(SERVICE_NAME, "")
            if key not in serving:
                continue
            reconciled.add(key)
            served: set[Port | None] = set()
            if w.new is not None and _serves(obj, w.agent):
                served = {WHOLE_SERVICE, *(by_name[key].get(p.name or "") for p in obj.ports or ())}
                starting.pop(key, None)
            for port, slices in serving[key].items():
                if port in served:
                    slices.add(obj.metadata.uid)
                    recover(key, port, w.t)
                elif obj.metadata.uid in slices:
                    slices.remove(obj.metadata.uid)
                    if not slices:
                        down[key, port] = w.t
    pods = index_pods(_expected_pods(cluster) if starting else ())
    never = {
        (key, WHOLE_SERVICE): t
        for key, t in starting.items()
        if key in reconciled and pods_of(cluster.server.get(Service, *key), pods)
    }
    for target, start in (down | never).items():
        periods.setdefault(target, []).append((start, None))
    return [
        Outage(
            namespace,
            name,
            f"Service/{name}" + (f" in {namespace}" if len(namespaces[name]) > 1 else ""),
            spans,
            sum((cluster.now if stop is None else stop) - start for start, stop in spans),
            len(spans) > 1 or ((namespace, name), port) not in never,
            *port,
        )
        for ((namespace, name), port), spans in sorted(periods.items())
        if port == WHOLE_SERVICE
        or {*spans} - {*periods.get(((namespace, name), WHOLE_SERVICE), ())}
    ]


def _serves(endpoints: EndpointSlice, agent: str) -> bool:
    # An exported slice lists the pods of another cluster, so losing them is not an outage.
    exported = agent == "user" and endpoints.metadata.labels.get(MANAGED_BY) == MANAGER
    return not exported and any(e.conditions.ready is not False for e in endpoints.endpoints)


def _expected_pods(cluster: Cluster) -> Iterator[Pod]:
    """Yield the active pods, and a pod from the template of each ReplicaSet and StatefulSet.

    The templates cover the workloads that should have pods but have failed to create any.
    """
    yield from filter(is_pod_active, cluster.objects(Pod, namespace=""))
    workloads: list[ReplicaSet | StatefulSet] = [
        *cluster.objects(ReplicaSet, namespace=""),
        *cluster.objects(StatefulSet, namespace=""),
    ]
    for workload in workloads:
        if workload.spec.replicas:
            yield pod_from_template(workload.spec.template, workload.metadata.namespace)
