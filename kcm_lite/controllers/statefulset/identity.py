# Generated from book/kubernetes/21_statefulset_daemonset.ipynb by tools/tangle.py; edit it there.

"""Derive a StatefulSet pod's name, labels, hostname and volumes from its ordinal.

See: chapter *StatefulSet and DaemonSet*; upstream ``stateful_set_utils.go``.
"""

import re
from functools import lru_cache

from kcm_lite.api.apps import StatefulSet
from kcm_lite.api.core import Pod
from kcm_lite.api.meta import replace
from kcm_lite.api.objects.memo import MOST_KNOWN
from kcm_lite.controllers.statefulset.types import SyncState
from kcm_lite.reconcile.podcontrol import get_pod_from_template, new_controller_ref
from kcm_lite.reconcile.revisions import REVISION_LABEL, template_of

# %% book/kubernetes/21_statefulset_daemonset.ipynb#sd-parse-name
_POD_NAME = re.compile(r"(.*)-([0-9]+)", re.ASCII)


def parent_and_ordinal(pod: Pod) -> tuple[str, int]:
    """Parse a pod's name into its StatefulSet name and ordinal, or return ``("", -1)``."""
    return _parse_pod_name(pod.metadata.name)


@lru_cache(maxsize=MOST_KNOWN)  # called several times per pod in every sync
def _parse_pod_name(name: str) -> tuple[str, int]:
    match = _POD_NAME.fullmatch(name)
    if match is None:
        return "", -1
    # Ordinals are int32, so a larger suffix is not an ordinal.
    number = int(match[2]) if len(match[2]) < 20 else 2**31
    return match[1], number if number < 2**31 else -1


# %% book/kubernetes/21_statefulset_daemonset.ipynb#sd-ordinals
def ordinal(pod: Pod) -> int:
    """Return a pod's ordinal, or -1 if it has none."""
    return _parse_pod_name(pod.metadata.name)[1]


def first_ordinal(sts: StatefulSet) -> int:
    """Return the ordinal of the first pod."""
    return 0 if sts.spec.ordinals is None else sts.spec.ordinals.start


def ordinals(sts: StatefulSet) -> range:
    """Return the desired range of pod ordinals."""
    start = first_ordinal(sts)
    return range(start, start + (sts.spec.replicas or 0))


# %% book/kubernetes/21_statefulset_daemonset.ipynb#sd-new-pod
def new_pod(view: SyncState, number: int) -> Pod:
    """Build the pod for an ordinal.

    The pod uses the old template if the rolling update has not reached that ordinal.
    """
    sts, rolling = view.sts, view.sts.spec.update_strategy.rolling_update
    first_updated = first_ordinal(sts)
    if rolling is not None:
        first_updated += rolling.partition or 0
    elif sts.spec.update_strategy.type == "RollingUpdate":
        # Without a partition, the status tells how many pods the update has not reached.
        first_updated += sts.status.current_replicas
    revision = view.current if number < first_updated else view.update
    template = sts.spec.template if revision is view.update else template_of(revision.data)
    pod = get_pod_from_template(sts.metadata.namespace, template, sts, new_controller_ref(sts))
    name = f"{sts.metadata.name}-{number}"
    labels = {**pod.metadata.labels, REVISION_LABEL: revision.metadata.name}
    pod = replace(pod, metadata=replace(pod.metadata, name=name, labels=labels))
    spec = replace(pod.spec, hostname=name, subdomain=sts.spec.service_name)
    return with_storage(sts, with_identity(replace(pod, spec=spec)))


# %% book/kubernetes/21_statefulset_daemonset.ipynb#sd-labels
POD_NAME_LABEL = "statefulset.kubernetes.io/pod-name"
POD_INDEX_LABEL = "apps.kubernetes.io/pod-index"


def with_identity(pod: Pod) -> Pod:
    """Return a copy of a pod with its pod-name and pod-index labels set."""
    meta = pod.metadata
    identity = {POD_NAME_LABEL: meta.name, POD_INDEX_LABEL: str(ordinal(pod))}
    return replace(pod, metadata=replace(meta, labels={**meta.labels, **identity}))


def identity_matches(sts: StatefulSet, pod: Pod) -> bool:
    """Whether a pod's name and pod-name label match its StatefulSet identity."""
    meta = pod.metadata
    return (
        parent_and_ordinal(pod)[0] == sts.metadata.name
        and meta.labels.get(POD_NAME_LABEL) == meta.name
    )


def revision_of(pod: Pod) -> str:
    """Return the name of the revision that a pod was made from."""
    return pod.metadata.labels.get(REVISION_LABEL, "")


# %% book/kubernetes/21_statefulset_daemonset.ipynb#sd-storage
def claim_name(sts: StatefulSet, template: str, number: int) -> str:
    """Return the name of a pod's PVC."""
    return f"{template}-{sts.metadata.name}-{number}"


def with_storage(sts: StatefulSet, pod: Pod) -> Pod:
    """Return a pod with volumes for its PVCs, replacing any volumes with the same names."""
    names = [template.metadata.name for template in sts.spec.volume_claim_templates]
    if not names:
        return pod
    number = ordinal(pod)
    claim_volumes = tuple(
        {"name": name, "persistentVolumeClaim": {"claimName": claim_name(sts, name, number)}}
        for name in names
    )
    other_volumes = tuple(volume for volume in pod.spec.volumes if volume.get("name") not in names)
    return replace(pod, spec=replace(pod.spec, volumes=claim_volumes + other_volumes))


# %% book/kubernetes/21_statefulset_daemonset.ipynb#sd-storage-matches
def storage_matches(sts: StatefulSet, pod: Pod) -> bool:
    """Whether a pod's volumes reference its own PVCs."""
    volumes = {volume.get("name"): volume for volume in pod.spec.volumes}
    for template in sts.spec.volume_claim_templates:
        name = template.metadata.name
        claim = volumes.get(name, {}).get("persistentVolumeClaim") or {}
        if claim.get("claimName") != claim_name(sts, name, ordinal(pod)):
            return False
    return True
