"""Find the data that an upgrade deletes, or leaves behind in a volume that nobody mounts."""

from kcm_lite.api.batch import CronJob
from kcm_lite.api.objects.paths import value_at
from kcm_lite.sim.actions.helm import CONTENTS
from kcm_lite.sim.manifests.acceptances import Ref
from kcm_lite.whatif.findings.finding import Finding, Found, subject_of
from kcm_lite.whatif.findings.versions import Upgrade, Version, repository_of

DATA_LOSS = "data-loss"
CLAIM = "PersistentVolumeClaim"


def lost_data(upgrade: Upgrade) -> Found:
    """Yield a finding for each deleted PVC, Namespace or CRD, and each PVC left unmounted."""
    for ref in upgrade.deleted:
        if ref[0] in CONTENTS:
            text = f"the upgrade deletes {subject_of(ref)}, and {CONTENTS[ref[0]]}"
            remedy = "first annotate it with helm.sh/resource-policy: keep"
            yield Finding(DATA_LOSS, ref, f"{text}; {remedy}")
    new = {
        ref: mounted_claims(upgrade.new, ref)
        for ref in upgrade.new.workloads
        if ref not in upgrade.removed
    }
    for workload in upgrade.old.workloads:
        claims = mounted_claims(upgrade.old, workload, writable=True)
        heirs = [workload] if workload in new else _successors(upgrade, workload)
        for claim, paths in claims.items() if heirs else ():
            if claim in upgrade.deleted or any(claim in new[heir] for heir in heirs):
                continue
            # A claim can move to another workload, but a backup job does not take it over.
            moved = any(claim in own for ref, own in new.items() if ref[0] != CronJob.KIND)
            shared = moved or (
                workload[0] == CronJob.KIND and any(claim in o for o in new.values())
            )
            others = [c[2] for c, own in new[heirs[0]].items() if own & paths]
            if shared and not others:
                continue
            who = subject_of(heirs[0])
            who += "" if heirs[0] == workload else f", which replaces {subject_of(workload)},"
            instead = f" but {others[0]}" if others else ""
            instead += "" if heirs[0][1] == workload[1] else f" in {heirs[0][1]}"
            text = f"{who} no longer mounts {subject_of(claim)}{instead}, so the data stays behind"
            yield Finding(DATA_LOSS, claim, f"{text}; keep the old names, or migrate the data")


def _successors(upgrade: Upgrade, old: Ref) -> list[Ref]:
    """Return the new workloads that run the image or have the labels of a removed one."""
    pod = upgrade.old.workloads[old]
    image, labels = repository_of(pod.spec.containers[0]), pod.metadata.labels
    return [
        ref
        for ref, other in upgrade.new.workloads.items()
        if ref not in upgrade.old.workloads and (ref[0] == CronJob.KIND) == (old[0] == CronJob.KIND)
        if repository_of(other.spec.containers[0]) == image or other.metadata.labels == labels != {}
    ]


def mounted_claims(
    version: Version, workload: Ref, *, writable: bool = False
) -> dict[Ref, set[str]]:
    """Return the paths at which a workload mounts each PVC.

    For a StatefulSet's claim templates, only the PVCs of its first pod are included.
    """
    obj, spec = version.objects[workload], version.workloads[workload].spec
    names = {
        volume["name"]: source.get("claimName", "")
        for volume in spec.volumes
        if (source := volume.get("persistentVolumeClaim"))
        if not (writable and source.get("readOnly"))
    }
    for template in value_at(obj, "spec.volumeClaimTemplates") or ():
        name, first = value_at(template, "metadata.name"), value_at(obj, "spec.ordinals.start") or 0
        names[name] = f"{name}-{workload[2]}-{first}"
    found: dict[Ref, set[str]] = {}
    for container in (*spec.init_containers, *spec.containers):
        for use in (
            u for f in ("volumeMounts", "volumeDevices") for u in container.extra.get(f) or ()
        ):
            if use["name"] in names and not (writable and use.get("readOnly")):
                path = use.get("mountPath") or use.get("devicePath")
                found.setdefault((CLAIM, workload[1], names[use["name"]]), set()).add(path)
    return found
