"""Decide whether a gap is the planned price of ``strategy: Recreate``."""

from __future__ import annotations

from kcm_lite.api._objects.paths import value_at
from kcm_lite.api.services import Service
from kcm_lite.sim._analysis.findings import Ref
from kcm_lite.sim._analysis.lostdata import mounted_claims
from kcm_lite.sim._analysis.versions import Version


def is_planned_gap(version: Version, ref: Ref) -> bool:
    """Return whether a Deployment is a recreated single writer, or a Service has only such."""
    obj = version.objects.get(ref)
    workloads = [*version.selected_by(obj)] if isinstance(obj, Service) else [ref]
    return bool(workloads) and all(_is_single_writer(version, own) for own in workloads)


def _is_single_writer(version: Version, ref: Ref) -> bool:
    """One pod that writes to a volume counts, as does a controller, which has no clients."""
    obj = version.objects.get(ref)
    spec = value_at(obj, "spec.strategy.type"), value_at(obj, "spec.replicas")
    if ref not in version.workloads or spec != ("Recreate", 1):
        return False
    on_host = any("hostPath" in volume for volume in version.workloads[ref].spec.volumes)
    services = (o for o in version.objects.values() if isinstance(o, Service) and _has_clients(o))
    serves = any(ref in version.selected_by(service) for service in services)
    return on_host or bool(mounted_claims(version, ref, writable=True)) or not serves


def _has_clients(service: Service) -> bool:
    """Many controllers have a Service only so that their metrics are scraped."""
    return not all("metrics" in port.name for port in service.spec.ports)
