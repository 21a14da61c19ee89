"""Decide whether a gap in availability is the intended effect of ``strategy: Recreate``."""

from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.services import Service
from kcm_lite.sim.manifests.acceptances import Ref
from kcm_lite.whatif.findings.lostdata import mounted_claims
from kcm_lite.whatif.findings.versions import Version


def is_planned_gap(version: Version, ref: Ref) -> bool:
    """Return whether an outage of a workload or a Service is intended.

    It is if the workload is a single writer, or if the Service selects only single writers.
    """
    obj = version.objects.get(ref)
    workloads = [*version.selected_by(obj)] if isinstance(obj, Service) else [ref]
    return bool(workloads) and all(_is_single_writer(version, own) for own in workloads)


def _is_single_writer(version: Version, ref: Ref) -> bool:
    """Return whether a workload is a Deployment that must not run two pods concurrently.

    It must have one replica and the ``Recreate`` strategy. Its pod must also have a hostPath volume
    or a writable PVC, or else have no clients, as is typical of a controller.
    """
    obj = version.objects.get(ref)
    spec = value_at(obj, "spec.strategy.type"), value_at(obj, "spec.replicas")
    if ref not in version.workloads or spec != ("Recreate", 1):
        return False
    on_host = any("hostPath" in volume for volume in version.workloads[ref].spec.volumes)
    services = (o for o in version.objects.values() if isinstance(o, Service) and _has_clients(o))
    serves = any(ref in version.selected_by(service) for service in services)
    return on_host or bool(mounted_claims(version, ref, writable=True)) or not serves


def _has_clients(service: Service) -> bool:
    """Return whether a Service has a port that is not for metrics.

    Many controllers have a Service only so that their metrics can be scraped.
    """
    return not all("metrics" in port.name for port in service.spec.ports)
