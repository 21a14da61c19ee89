"""The state of a cluster before and after ``--apply``, which the checks for damage compare."""

import re
from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property

from kcm_lite.api.batch import CronJob, Job
from kcm_lite.api.core import Container, Pod
from kcm_lite.api.meta import Object, controller_of
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.services import Service
from kcm_lite.reconcile.servicepods import selects
from kcm_lite.sim.actions.helm import Operation, is_hook, runs_at
from kcm_lite.sim.actions.newpods import pod_template
from kcm_lite.sim.actions.release import UPGRADE, AppliedRelease
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.diagnosis.services import pod_from_template
from kcm_lite.sim.manifests.acceptances import Ref, ref_to
from kcm_lite.sim.manifests.files import HELM_HOOK
from kcm_lite.sim.manifests.reading import Inert
from kcm_lite.sim.manifests.references import Product, products_of
from kcm_lite.sim.manifests.workloadkinds import LONG_RUNNING
from kcm_lite.sim.report.history import noted
from kcm_lite.sim.scenario.run import Run
from kcm_lite.trace import ApiWrite, Note, Record
from kcm_lite.whatif.findings.finding import ref_of_key


class Version:
    """The objects of the cluster either before or after the upgrade.

    Attributes:
        untyped: The manifests of the kinds that have no class, even if their CRD is missing.
        jobs: A sample pod for each Job that runs when this version is applied, including hooks.
    """

    def __init__(
        self, objects: Mapping[Ref, Object], untyped: Sequence[Inert], applied: Iterable[object]
    ) -> None:
        self.objects, self.untyped = objects, untyped
        self.jobs = {
            ref_to(job): pod_from_template(job.spec.template, job.metadata.namespace)
            for job in applied
            if isinstance(job, Job)
        }

    @cached_property
    def products(self) -> dict[tuple[str, str], Product]:
        """The Secrets that operators create, by namespace and name."""
        return products_of(self.untyped)

    @cached_property
    def workloads(self) -> dict[Ref, Pod]:
        """A sample pod for each long-running workload and each CronJob, except for Helm hooks."""
        return {
            ref: pod_from_template(template, ref[1])
            for ref, obj in self.objects.items()
            if isinstance(obj, (*LONG_RUNNING, CronJob)) and controller_of(obj) is None
            if HELM_HOOK not in obj.metadata.annotations and (template := pod_template(obj))
        }

    def has(self, ref: Ref) -> bool:
        """Return whether an object is stored, or is a Secret that an operator creates."""
        return ref in self.objects or (ref[0] == "Secret" and ref[1:] in self.products)

    def selected_by(self, service: Service, *, jobs: bool = False) -> dict[Ref, Pod]:
        """Return the `workloads` whose pods a Service selects. With ``jobs``, include Jobs too."""
        if not service.spec.selector or service.spec.type == "ExternalName":
            return {}
        return {
            ref: pod
            for ref, pod in (self.workloads | self.jobs if jobs else self.workloads).items()
            if ref[1] == service.metadata.namespace and selects(service, pod)
            if value_at(self.objects.get(ref), "spec.replicas") != 0
        }

    def workload_of(self, pod: Pod) -> Ref:
        """Return the top-level workload that controls a pod, or the pod itself if it has none."""
        obj: Object = pod
        for _ in range(2):  # such as a ReplicaSet, and then its Deployment
            if owner := controller_of(obj):
                obj = self.objects.get((owner.kind, pod.metadata.namespace, owner.name), obj)
        return ref_to(obj)


class Upgrade:
    """Both versions of a run with ``--apply``.

    Attributes:
        deleted: The objects that Helm has deleted, except for Secrets that exist again.
        removed: The objects of the old version that the new one lacks, even if they still exist.
    """

    def __init__(self, run: Run) -> None:
        self.cluster = cluster = run.cluster
        release = next(s.args["release"] for s in run.scenario.actions if s.where == UPGRADE)
        hooks = release.helm.install_hooks if release.helm else ()
        old = [*run.scenario.objects, *(obj for obj, _ in hooks)]
        new = [
            obj
            for obj, d in release.items
            if not (release.helm and is_hook(d)) or runs_at(d, *release.helm.events)
        ]
        untyped = [obj for obj in old if isinstance(obj, Inert)]
        self.old = Version(objects_before_upgrade(cluster), untyped, old)
        self.new = Version(objects_after(cluster.trace.records), cluster.inert, new)
        pruned = [
            ref_of_key(key) for helm in noted(cluster.trace, Operation) for key in helm.deleted
        ]
        self.deleted = [ref for ref in pruned if ref[0] != "Secret" or not self.new.has(ref)]
        self.removed = {*map(ref_of_key, release.helm.removed if release.helm else release.omitted)}


def repository_of(container: Container) -> str:
    """Return a container's image without its registry, tag and digest."""
    return re.split("[:@]", container.image.rpartition("/")[2])[0]


def objects_before_upgrade(cluster: Cluster) -> dict[Ref, Object]:
    """Return the objects that existed when ``--apply`` began; none in a run without it."""
    for i, record in enumerate(cluster.trace.records):
        applied = record.data if isinstance(record, Note) else None
        if isinstance(applied, AppliedRelease) and applied.release.where == UPGRADE:
            return objects_after(cluster.trace.records[:i])
    return {}


def objects_after(records: Iterable[Record]) -> dict[Ref, Object]:
    """Return the objects of all kinds that exist after the given trace records."""
    objects: dict[Ref, Object] = {}
    for record in records:
        if isinstance(record, ApiWrite) and record.code < 300:
            if (new := record.new) is not None:
                objects[new.KIND, record.namespace, new.metadata.name] = new
            elif (old := record.old) is not None:
                objects.pop((old.KIND, record.namespace, old.metadata.name), None)
    return objects
