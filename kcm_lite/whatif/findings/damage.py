"""Find the damage that an upgrade leaves behind although its rollouts finish."""

import json
from collections.abc import Sequence
from typing import Any

from kcm_lite.api.autoscaling import HorizontalPodAutoscaler
from kcm_lite.api.batch import CronJob
from kcm_lite.api.core import Pod, PodSpec
from kcm_lite.api.meta import Object
from kcm_lite.api.objects.budgets import desired_healthy
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.policy import SYNC_FAILED, PodDisruptionBudget, disruption_condition
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.apiserver.budgets import budgets_of
from kcm_lite.controllers.deployment.revisions import LAST_APPLIED
from kcm_lite.reconcile.podutil import is_pod_active
from kcm_lite.sim.actions.release import AppliedRelease, stored
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.diagnosis.assumptions import CLUSTER_SCOPED
from kcm_lite.sim.diagnosis.workloads import WorkloadOutcome
from kcm_lite.sim.kubelet.config import references
from kcm_lite.sim.kubelet.startchecks import POD, defect_of
from kcm_lite.sim.manifests.acceptances import Ref, ref_to
from kcm_lite.sim.report.history import noted, owner_uid
from kcm_lite.sim.report.verdicts import verdict_of
from kcm_lite.sim.report.wording import counted, first_names
from kcm_lite.whatif.findings.changes import ref_of
from kcm_lite.whatif.findings.finding import Finding, Found, subject_of
from kcm_lite.whatif.findings.lostdata import lost_data
from kcm_lite.whatif.findings.references import REFERENCE, broken_references
from kcm_lite.whatif.findings.versions import Upgrade

NEXT_POD = "next-pod"

MIN_MEMORY = 2**20
"""No container runtime can start a process with fewer bytes."""


def damage_of(upgrade: Upgrade, outcomes: Sequence[WorkloadOutcome]) -> Found:
    """Yield the findings of the check ``damage``, which examines the state after ``--apply``."""
    yield from _broken_templates(upgrade)
    yield from lost_data(upgrade)
    yield from _blocking_budgets(upgrade)
    yield from _contested_replicas(upgrade.cluster)
    yield from _broken_autoscalers(outcomes)
    yield from broken_references(upgrade)


# ---- pods that are created later


def _broken_templates(upgrade: Upgrade) -> Found:
    """Yield a finding for each workload whose next pod cannot start.

    A workload with an unfinished rollout is skipped, because the rollout already shows the problem.
    It is not skipped if a pod is still waiting for a node, because that pod has not tried to start.
    """
    cluster = upgrade.cluster
    waiting = [p.metadata for p in cluster.objects(Pod, namespace="") if not p.spec.node_name]
    for ref, pod in upgrade.new.workloads.items():
        obj, labels = upgrade.new.objects[ref], pod.metadata.labels.items()
        own = (p for p in waiting if p.namespace == ref[1] and labels <= p.labels.items())
        if verdict_of(obj) not in (None, "complete") and not any(own):
            continue
        if why := _start_problem(upgrade, obj, pod.spec):
            text = f"the next pod of {subject_of(ref)} cannot start: {why}"
            yield Finding(NEXT_POD, ref, text, ((ref, why),))
        elif (old := upgrade.old.workloads.get(ref)) and (
            why := _dangling_reference(upgrade, ref[1], old.spec, pod.spec)
        ):
            yield Finding(REFERENCE, ref, f"{subject_of(ref)} {why}")


def _start_problem(upgrade: Upgrade, owner: Object, spec: PodSpec) -> str:
    """Return why a new pod would not start on any node, or an empty string."""
    namespace = owner.metadata.namespace
    if problem := upgrade.cluster.kubelets.config.problem(namespace, references(spec)):
        return problem
    for (kind, *_), name in _dependencies(spec).items():
        if (kind, "" if kind in CLUSTER_SCOPED else namespace, name) in upgrade.deleted:
            return f"the upgrade deletes {kind}/{name}"
    for container in (*spec.init_containers, *spec.containers):
        if (defect := defect_of(container, spec)) and not defect.cause:  # not a probe or a hook
            return defect.message.replace(POD, "<pod>")
        if defect and defect.kind in ("startup", "readiness") and not isinstance(owner, CronJob):
            return defect.cause
        limit = container.resources.limits.get("memory", 0)
        if 0 < parse_quantity(limit).milli_value() < 1000 * MIN_MEMORY:  # such as 512m for 512Mi
            return f"container {container.name} has a memory limit of {limit}, less than 1Mi"
    return ""


def _dependencies(spec: PodSpec) -> dict[tuple[str, ...], str]:
    """Return the names of the objects that a pod needs, by their kind and their use in the pod."""
    found = {(r.kind, r.volume, *r.keys): r.name for r in references(spec) if r.required}
    found["ServiceAccount", ""] = spec.service_account_name or "default"
    found["PriorityClass", ""] = spec.extra.get("priorityClassName", "")
    for volume in spec.volumes:
        if claim := volume.get("persistentVolumeClaim"):
            found["PersistentVolumeClaim", volume["name"]] = claim.get("claimName", "")
    return found


def _dangling_reference(upgrade: Upgrade, namespace: str, old: PodSpec, new: PodSpec) -> str:
    """Describe a reference that has changed from a defined object to an undefined one.

    An object that the manifests lack is normally assumed to exist. Here, the new name is probably
    misspelled, because the manifests still define the object that the pod used before.
    """

    def exists(kind: str, name: str) -> bool:
        return upgrade.new.has((kind, namespace, name))

    previous = _dependencies(old)
    for use, name in _dependencies(new).items():
        kind, former = use[0], previous.get(use, "default")
        if "default" in (name, former) or exists(kind, name) or not exists(kind, former):
            continue
        if not upgrade.cluster.kubelets.config.problem(namespace, references(old)):
            return (
                f"now uses {kind}/{name}, which the manifests do not define, instead of {former}; "
                "correct the name, or add the object to the input"
            )
    return ""


# ---- disruption budgets


def _blocking_budgets(upgrade: Upgrade) -> Found:
    """Yield the budgets that would block every node drain, even with all pods healthy."""
    cluster = upgrade.cluster
    pods = filter(is_pod_active, cluster.objects(Pod, namespace=""))  # others can be evicted
    guarded: dict[tuple[Ref, ...], list[Ref]] = {}  # the workloads under each group of budgets
    for pod in {owner_uid(pod) or pod.metadata.uid: pod for pod in pods}.values():
        group = tuple(map(ref_to, budgets_of(cluster.server.registry, pod)))
        guarded.setdefault(group, []).append(upgrade.new.workload_of(pod))

    def finding(ref: Ref, text: str, workloads: list[Ref], *, now: bool = True) -> Finding:
        # What counts is whether the workloads were evictable. New ones leave only the budget.
        keys = tuple(own for own in workloads if own in upgrade.old.objects)
        # A budget that blocked only at an autoscaler's minimum does not excuse one that blocks now.
        at_minimum = tuple((key, "minimum") for key in keys)
        covered = at_minimum + keys if now else at_minimum
        return Finding("eviction", ref, text, covered or (ref,))

    for budget in cluster.objects(PodDisruptionBudget, namespace=""):
        ref = ref_to(budget)
        workloads = [own for group, found in guarded.items() if ref in group for own in found]
        if workloads and (why := _why_no_eviction(budget)):
            yield finding(ref, f"{subject_of(ref)} allows no eviction of its {why}", workloads)
        elif why := _why_none_at_minimum(upgrade, budget, workloads):
            yield finding(ref, f"{subject_of(ref)} allows no eviction {why}", workloads, now=False)
    for group in (group for group in guarded if len(group) > 1):
        text = f"the PodDisruptionBudgets {first_names([ref[2] for ref in group])} select the same"
        text += " pods, which therefore cannot be evicted; keep only one of them"
        yield finding(group[-1], text, guarded[group])


def _why_no_eviction(budget: PodDisruptionBudget) -> str:
    """Describe the problem and its remedy if a budget can spare no pod, or cannot count them."""
    status, condition = budget.status, disruption_condition(budget.status)
    hangs = "so a node drain hangs"
    if condition and condition.reason == SYNC_FAILED:
        return f"pods, {hangs}: {condition.message}; narrow its selector"
    if status.expected_pods > status.desired_healthy:
        return ""
    if status.expected_pods:
        remedy = "lower minAvailable, raise maxUnavailable or add replicas"
        return f"{counted(status.expected_pods)}, {hangs}; {remedy}"
    return f"pods, {hangs}; set maxUnavailable, or a number as minAvailable"


def _why_none_at_minimum(
    upgrade: Upgrade, budget: PodDisruptionBudget, workloads: list[Ref]
) -> str:
    """Describe the problem if a budget allows no eviction once HPAs scale to their minimum."""
    spare, names = {}, []
    for hpa in upgrade.cluster.objects(
        HorizontalPodAutoscaler, namespace=budget.metadata.namespace
    ):
        target, least = hpa.spec.scale_target_ref, hpa.spec.min_replicas or 1
        if (ref := (target.kind, hpa.metadata.namespace, target.name)) in workloads:
            spare[ref] = (value_at(upgrade.new.objects[ref], "spec.replicas") or least) - least
            names.append(subject_of(ref_to(hpa)))
    pods = budget.status.expected_pods - sum(spare.values())
    if not names or pods < 1 or pods > desired_healthy(budget, pods):
        return ""
    return (
        f"of the {counted(pods)} left at the minReplicas of {first_names(names)}, so a node drain "
        "hangs under low load; raise minReplicas or lower minAvailable"
    )


# ---- autoscalers


def _broken_autoscalers(outcomes: Sequence[WorkloadOutcome]) -> Found:
    """Yield a finding for each HPA that cannot scale its Deployment or StatefulSet.

    A workload with zero replicas is skipped, because that disables autoscaling on purpose.
    """
    for outcome in outcomes:
        target, namespace = outcome.data.get("target", ""), outcome.data["namespace"]
        broken = outcome.state == "stuck" and not outcome.reason.startswith("ScalingDisabled")
        if broken and target.startswith(("Deployment/", "StatefulSet/")):
            yield Finding("autoscaler", outcome.ref, outcome.line, ((namespace, target),))


def _contested_replicas(cluster: Cluster) -> Found:
    """Yield the autoscaled workloads whose replica count is reset when they are applied."""
    applied = noted(cluster.trace, AppliedRelease)
    results = {ref_of(r): r for a in applied for r in a.results}
    plans = (a.release.helm for a in applied if a.release.helm)
    manifests = {key[1:]: d.raw for plan in plans for key, d in plan.previous.items()}
    manifests |= {ref: result.document.raw for ref, result in results.items()}
    for autoscaler in cluster.objects(HorizontalPodAutoscaler, namespace=""):
        spec, meta = autoscaler.spec, autoscaler.metadata
        kind, name = spec.scale_target_ref.kind, spec.scale_target_ref.name
        target: Any = stored(cluster, ("apps/v1", kind, meta.namespace, name))
        if target is None:
            continue
        ref = ref_to(target)
        replicas = value_at(manifests.get(ref) or _last_applied(target), "spec.replicas")
        result: Any = results.get(ref)
        if result and result.before and result.after:
            old, new = result.before.spec.replicas, result.after.spec.replicas
        else:  # what applying it would do
            old = target.spec.replicas
            new = old if replicas is None else replicas
        lost = f"deleted {old - new} of {counted(old)}" if new < old else ""
        # The old version has the same problem only if it deletes each of these pods too.
        keys = (ref, *((ref, number) for number in range(new, old)))
        subject = f"{kind}/{name}, which {autoscaler.KIND}/{meta.name} scales,"
        if replicas is not None and not replicas == spec.min_replicas == spec.max_replicas:
            effect = f"applying it {lost}" if lost and result else "every apply resets the count"
            text = f"{subject} has replicas: {replicas} in its manifest, so {effect}; remove it"
            text += ", but note that doing so can reset the count to 1 once"
            yield Finding("replicas", ref, text, keys)
        elif lost:
            text = f"removing replicas from {subject} reset the count to {new} and {lost}"
            text += "; this happens only once, so accept it if the pods can be spared"
            yield Finding("replicas", ref, text, keys)


def _last_applied(workload: Object) -> object:
    """Return the manifest that kubectl last applied, or None."""
    try:
        return json.loads(workload.metadata.annotations[LAST_APPLIED])
    except KeyError, ValueError:  # an export can lack the annotation, or have an invalid one
        return None
