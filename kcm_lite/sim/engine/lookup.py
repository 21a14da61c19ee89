"""Search the trace for objects that may be gone, and name objects and kinds in errors."""

from kcm_lite.api.batch import CronJob, Job, is_job_finished
from kcm_lite.api.errors import NotFound
from kcm_lite.api.kinds.catalog import BUILT_IN
from kcm_lite.api.scheme import Resource, resource_of
from kcm_lite.sim.engine.engine import Engine
from kcm_lite.sim.input.check import nearest
from kcm_lite.sim.kubectl import Target
from kcm_lite.sim.report.history import accepted_writes, owner_uid
from kcm_lite.sim.report.wording import first_names


def not_found(cluster: Engine, target: Target) -> NotFound:
    """Return the error for an object that has never existed, with the likely alternatives."""
    resource, namespace, name = target
    ref = _reference(cluster, resource, name)
    known: dict[str, dict[str, None]] = {}
    for write, obj in accepted_writes(cluster.trace):
        if resource.kind == obj.KIND or write.agent == "user":
            other = _reference(cluster, resource_of(obj), obj.metadata.name)
            known.setdefault(other, {})[write.namespace] = None
    if ref in known:
        choices = " or ".join(f'namespace="{other}"' for other in known[ref])
        return NotFound(f"{ref} was not found in namespace {namespace}; pass {choices}")
    for other in known:
        if other.startswith(f"{resource.kind.lower()}.") and other.endswith(f"/{name}"):
            return NotFound(
                f'{ref} was not found, because it means the built-in kind; use "{other}" '
                "for the custom kind"
            )
    others = f"; the cluster has {first_names([*known])}" if known else "; apply its manifest first"
    return NotFound(f"{ref} was not found{nearest(ref, known) or others}")


def _reference(cluster: Engine, resource: Resource, name: str) -> str:
    """Return ``kind/name``, with the API group if the kind alone would mean another one."""
    kind = resource.kind.lower()
    if is_custom(resource):
        preferred = cluster.server.kinds.named(kind)
        if preferred is not None and preferred.group != resource.group:
            kind += f".{resource.group}"
    return f"{kind}/{name}"


def is_custom(resource: Resource) -> bool:
    """Return whether a kind is defined by a CRD or by a class of the user's."""
    return (resource.api_version, resource.kind) not in BUILT_IN


def kind_with_article(resource: Resource) -> str:
    """Name a kind for an error, which must not confuse a custom CronJob with the built-in one."""
    if is_custom(resource):
        return f"the custom kind {resource.kind}.{resource.group}"
    return f"{'an' if resource.kind[0] in 'AEIO' else 'a'} {resource.kind}"


def last_job(cluster: Engine, cron_job: CronJob) -> Job | None:
    """Return the newest finished Job of a CronJob, whose history limit may have deleted it."""
    jobs = {
        job.metadata.uid: job
        for _, job in accepted_writes(cluster.trace, resource="jobs")
        if isinstance(job, Job) and owner_uid(job) == cron_job.metadata.uid
    }
    return next(filter(is_job_finished, reversed(jobs.values())), None)
