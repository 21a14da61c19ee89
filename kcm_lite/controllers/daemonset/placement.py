# Generated from book/kubernetes/21_statefulset_daemonset.ipynb by tools/tangle.py; edit it there.

"""Decide whether a node should run a DaemonSet pod, using the same rules as the scheduler.

Resource requests are ignored, so the controller creates a pod even for a node that is full. That
pod stays Pending until there is room for it.

See: chapter *StatefulSet and DaemonSet*; upstream ``NodeShouldRunDaemonPod`` and
``pkg/controller/daemon/util``.
"""

from typing import Any, NamedTuple

from kcm_lite.api.apps import DaemonSet, template_generation
from kcm_lite.api.core import Node, Pod, PodSpec, PodTemplateSpec, Toleration
from kcm_lite.api.meta import replace
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.api.scheduling.nodeaffinity import NODE_NAME, matches_node, named_nodes
from kcm_lite.api.scheduling.taints import tolerated, untolerated
from kcm_lite.reconcile.revisions import REVISION_LABEL


# %% book/kubernetes/21_statefulset_daemonset.ipynb#sd-placement-imports
def _toleration(taint: str, effect: str) -> Toleration:
    return Toleration(key=f"node.kubernetes.io/{taint}", operator="Exists", effect=effect)


def _same_toleration(a: Toleration, b: Toleration) -> bool:
    """Whether two tolerations are equal apart from ``tolerationSeconds``."""
    return replace(a, toleration_seconds=None) == replace(b, toleration_seconds=None)


# %% book/kubernetes/21_statefulset_daemonset.ipynb#sd-tolerations
TOLERATIONS = (
    _toleration("not-ready", "NoExecute"),
    _toleration("unreachable", "NoExecute"),
    _toleration("disk-pressure", "NoSchedule"),
    _toleration("memory-pressure", "NoSchedule"),
    _toleration("pid-pressure", "NoSchedule"),
    _toleration("unschedulable", "NoSchedule"),
)
"""Tolerations of every DaemonSet pod. An unready node's ``NoSchedule`` taint still applies."""

ON_THE_HOST_NETWORK = _toleration("network-unavailable", "NoSchedule")


@by_identity
def with_tolerations(spec: PodSpec) -> PodSpec:
    """Return a spec with the default DaemonSet tolerations, replacing any that match."""
    tolerations = list(spec.tolerations)
    for default in (*TOLERATIONS, *([ON_THE_HOST_NETWORK] if spec.host_network else ())):
        tolerations = [default if _same_toleration(t, default) else t for t in tolerations]
        if default not in tolerations:
            tolerations.append(default)
    return replace(spec, tolerations=tuple(tolerations))


# %% book/kubernetes/21_statefulset_daemonset.ipynb#sd-verdict
class Verdict(NamedTuple):
    """The placement decision for a DaemonSet on one node.

    Attributes:
        run: Whether the node should run a pod.
        stay: Whether an existing pod may keep running.
        why: The reason that the node is not eligible.
    """

    run: bool
    stay: bool
    why: str = ""


FITS = Verdict(True, True)


# %% book/kubernetes/21_statefulset_daemonset.ipynb#sd-node-should-run
def node_should_run(node: Node, ds: DaemonSet) -> Verdict:
    """Decide whether a node should run a DaemonSet's pod."""
    spec, meta = ds.spec.template.spec, node.metadata
    if spec.node_name not in ("", meta.name):
        return Verdict(False, False, f"the pod template sets nodeName to {spec.node_name}")
    if not matches_node(spec, meta.name, meta.labels):
        return Verdict(False, False, "it does not match the node selector or node affinity")
    taints = node.spec.taints
    if not taints:
        return FITS
    tolerations = with_tolerations(spec).tolerations
    taint = untolerated(taints, tolerations)
    if taint is None:
        return FITS
    stay = not any(t.effect == "NoExecute" and not tolerated(t, tolerations) for t in taints)
    return Verdict(False, stay, f"taint {taint.key}:{taint.effect} is not tolerated")


# %% book/kubernetes/21_statefulset_daemonset.ipynb#sd-for-node
def for_node(template: PodTemplateSpec, name: str) -> PodTemplateSpec:
    """Return a template whose node affinity pins its pods to one node."""
    affinity: dict[str, Any] = dict(template.spec.affinity or {})
    requirement = {"key": NODE_NAME, "operator": "In", "values": [name]}
    # Terms are ORed, so the template's own must be replaced. `node_should_run` has checked them.
    affinity["nodeAffinity"] = {
        **(affinity.get("nodeAffinity") or {}),
        "requiredDuringSchedulingIgnoredDuringExecution": {
            "nodeSelectorTerms": [{"matchFields": [requirement]}]
        },
    }
    return replace(template, spec=replace(template.spec, affinity=affinity))


def target_node(pod: Pod) -> str:
    """Return the name of the node that a pod is bound to, or that its node affinity pins it to.

    Return an empty string if the pod is unbound and its affinity does not name exactly one node.
    """
    if pod.spec.node_name:
        return pod.spec.node_name
    names = named_nodes(pod.spec) or ()
    return names[0] if len(names) == 1 else ""


# %% book/kubernetes/21_statefulset_daemonset.ipynb#sd-pod-template
GENERATION_LABEL = "pod-template-generation"


def pod_template(ds: DaemonSet, digest: str) -> PodTemplateSpec:
    """Return the pod template with the default tolerations and revision labels added."""
    template, labels = ds.spec.template, dict(ds.spec.template.metadata.labels)
    if generation := template_generation(ds):
        labels[GENERATION_LABEL] = str(generation)
    labels[REVISION_LABEL] = digest
    meta = replace(template.metadata, labels=labels)
    return replace(template, metadata=meta, spec=with_tolerations(template.spec))


def is_updated(pod: Pod, ds: DaemonSet, digest: str) -> bool:
    """Whether a pod was created from the current template."""
    labels = pod.metadata.labels
    if labels.get(REVISION_LABEL) == digest != "":
        return True
    # Pods that predate ControllerRevisions have only the generation label.
    return labels.get(GENERATION_LABEL) == _generation_label(ds) != ""


@by_identity  # called once per node in every sync
def _generation_label(ds: DaemonSet) -> str:
    return str(template_generation(ds) or "")
