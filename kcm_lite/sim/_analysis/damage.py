"""Find the damage that an upgrade leaves behind although its rollouts finish."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from typing import Any

from kcm_lite.api._objects.paths import value_at
from kcm_lite.api.apps import DaemonSet, Deployment, StatefulSet
from kcm_lite.api.autoscaling import HorizontalPodAutoscaler
from kcm_lite.api.batch import CronJob
from kcm_lite.api.core import Pod, PodSpec
from kcm_lite.api.meta import Object
from kcm_lite.api.policy import PodDisruptionBudget
from kcm_lite.api.quantity import parse_quantity
from kcm_lite.apiserver.budgets import budgets_of
from kcm_lite.controllers.deployment.revisions import LAST_APPLIED
from kcm_lite.reconcile.podutil import is_pod_active
from kcm_lite.sim._analysis.changes import Ref, objects_before_upgrade, ref_of, upgrade_time
from kcm_lite.sim._analysis.services import Found, abandoned_pods, abandoned_ports, ingress_warnings
from kcm_lite.sim._analysis.workloads import WorkloadOutcome
from kcm_lite.sim._kubelet.config import references
from kcm_lite.sim._kubelet.startchecks import POD, defect_of
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.report._common.history import noted, owner_uid
from kcm_lite.sim.report._common.wording import counted, first_names
from kcm_lite.sim.report.verdicts import verdict_of
from kcm_lite.sim.scenario._actions.helm import Operation
from kcm_lite.sim.scenario._actions.newpods import pod_template
from kcm_lite.sim.scenario._actions.release import AppliedRelease, stored

MIN_MEMORY = 2**20
"""No container runtime can start a process with fewer bytes."""


def damage_of(cluster: Cluster, outcomes: Sequence[WorkloadOutcome]) -> Found:
    """Yield the findings of the check ``damage``, which examines the state after ``--apply``."""
    if upgrade_time(cluster) is None:
        return
    before = objects_before_upgrade(cluster)
    deleted = [key[1:] for helm in noted(cluster.trace, Operation) for key in helm.deleted]
    found = {
        "pods": _broken_templates(cluster, before, {*deleted}),
        "volumes": _deleted_claims(deleted),
        "budgets": _blocking_budgets(cluster),
        "replicas": _contested_replicas(cluster),
        "autoscalers": _broken_autoscalers(outcomes),
        "ingresses": ingress_warnings(cluster),
        "services": abandoned_pods(cluster, map(before.get, deleted)),
        "ports": abandoned_ports(cluster, before),
    }
    yield from (((rule, key), text) for rule in found for key, text in found[rule])


def _ref(obj: Object) -> Ref:
    return obj.KIND, obj.metadata.namespace, obj.metadata.name


def _deleted_claims(deleted: Sequence[Ref]) -> Found:
    for kind, namespace, name in deleted:
        if kind == "PersistentVolumeClaim":
            text = f"the upgrade deletes {kind}/{name}, and by default its data"
            yield (namespace, name), f"{text}; first annotate it with helm.sh/resource-policy: keep"


# ---- pods that are created later


def _broken_templates(cluster: Cluster, before: Mapping[Ref, Object], deleted: set[Ref]) -> Found:
    """Yield the workloads whose next pod cannot start, unless their rollout already shows it.

    A rollout shows nothing about a template while its pods wait for a node.
    """
    waiting = [p.metadata for p in cluster.objects(Pod, namespace="") if not p.spec.node_name]
    for kind in (Deployment, StatefulSet, DaemonSet, CronJob):
        for obj in cluster.objects(kind, namespace=""):
            template, old = pod_template(obj), pod_template(before.get(_ref(obj)))
            assert template is not None
            namespace, subject = obj.metadata.namespace, f"{obj.KIND}/{obj.metadata.name}"
            labels = template.metadata.labels.items()
            own = (p for p in waiting if p.namespace == namespace and labels <= p.labels.items())
            if verdict_of(obj) not in (None, "complete") and not any(own):
                continue
            if why := _start_problem(cluster, obj, template.spec, deleted):
                yield (_ref(obj), why), f"the next pod of {subject} cannot start: {why}"
            elif old and (why := _dangling_reference(cluster, namespace, old.spec, template.spec)):
                yield (_ref(obj), why), f"{subject} {why}"


def _start_problem(cluster: Cluster, owner: Object, spec: PodSpec, deleted: set[Ref]) -> str:
    """Return why a new pod would not start on any node, or an empty string."""
    namespace = owner.metadata.namespace
    if problem := cluster.kubelets.config.problem(namespace, references(spec)):
        return problem
    for (kind, *_), name in _dependencies(spec).items():
        if (kind, namespace, name) in deleted:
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
    for volume in spec.volumes:
        if claim := volume.get("persistentVolumeClaim"):
            found["PersistentVolumeClaim", volume["name"]] = claim.get("claimName", "")
    return found


def _dangling_reference(cluster: Cluster, namespace: str, old: PodSpec, new: PodSpec) -> str:
    """Describe a reference that has left an object of the manifests for one that they lack.

    Other missing objects are assumed to exist. This one is probably misspelled, because the object
    that it replaces is still there.
    """

    def exists(kind: str, name: str) -> bool:
        return stored(cluster, ("v1", kind, namespace, name)) is not None

    previous = _dependencies(old)
    for use, name in _dependencies(new).items():
        kind, former = use[0], previous.get(use, "default")
        if "default" in (name, former) or exists(kind, name) or not exists(kind, former):
            continue
        if not cluster.kubelets.config.problem(namespace, references(old)):
            return (
                f"now uses {kind}/{name}, which the manifests do not define, instead of {former}; "
                "correct the name, or add the object to the input"
            )
    return ""


# ---- disruption budgets


def _blocking_budgets(cluster: Cluster) -> Found:
    """Yield the budgets that would block every node drain, even with all pods healthy."""
    pods = filter(is_pod_active, cluster.objects(Pod, namespace=""))
    samples = {owner_uid(pod) or pod.metadata.uid: pod for pod in pods}
    groups = [tuple(map(_ref, budgets_of(cluster.server.registry, p))) for p in samples.values()]
    in_use = {ref for group in groups for ref in group}  # a finished pod can always be evicted
    for budget in cluster.objects(PodDisruptionBudget, namespace=""):
        count = budget.status.expected_pods
        if _ref(budget) in in_use and 0 < count <= budget.status.desired_healthy:
            yield (
                _ref(budget),
                f"PodDisruptionBudget/{budget.metadata.name} allows no eviction of its "
                f"{counted(count)}, so a node drain hangs; lower minAvailable, raise "
                "maxUnavailable or add replicas",
            )
    for group in dict.fromkeys(group for group in groups if len(group) > 1):
        yield (
            group,
            f"the PodDisruptionBudgets {first_names([ref[2] for ref in group])} select the same "
            "pods, which therefore cannot be evicted; keep only one of them",
        )


# ---- autoscalers


def _broken_autoscalers(outcomes: Sequence[WorkloadOutcome]) -> Found:
    """Yield the autoscalers that cannot scale a built-in workload, unless it is scaled to zero."""
    for outcome in outcomes:
        target = outcome.data.get("target", "")
        broken = outcome.state == "stuck" and not outcome.reason.startswith("ScalingDisabled")
        if broken and target.startswith(("Deployment/", "StatefulSet/")):
            yield (outcome.data["namespace"], target), outcome.line


def _contested_replicas(cluster: Cluster) -> Found:
    """Yield the autoscaled workloads whose replica count is reset when they are applied."""
    results = {ref_of(r): r for a in noted(cluster.trace, AppliedRelease) for r in a.results}
    for autoscaler in cluster.objects(HorizontalPodAutoscaler, namespace=""):
        spec, meta = autoscaler.spec, autoscaler.metadata
        kind, name = spec.scale_target_ref.kind, spec.scale_target_ref.name
        target = stored(cluster, ("apps/v1", kind, meta.namespace, name))
        if target is None:
            continue
        replicas, lost = _applied_replicas(target), ""
        result: Any = results.get(_ref(target))
        if result and result.before and result.after:
            old, new = result.before.spec.replicas, result.after.spec.replicas
            lost = f"deleted {old - new} of {counted(old)}" if new < old else ""
        subject = f"{kind}/{name}, which {autoscaler.KIND}/{meta.name} scales,"
        if replicas is not None and not replicas == spec.min_replicas == spec.max_replicas:
            effect = f"applying it {lost}" if lost else "every apply resets the count"
            text = f"{subject} has replicas: {replicas} in its manifest, so {effect}; remove it"
            yield _ref(target), text
        elif lost:
            text = f"removing replicas from {subject} reset the count to 1 and {lost}"
            yield _ref(target), f"{text}; this happens only once"


def _applied_replicas(workload: Object) -> object:
    """Return ``spec.replicas`` in the manifest that was last applied, or None."""
    try:
        return value_at(json.loads(workload.metadata.annotations[LAST_APPLIED]), "spec.replicas")
    except (KeyError, ValueError):  # an export can lack the annotation, or have an invalid one
        return None
