"""Derive a StatefulSet pod's name, labels, hostname and volumes from its ordinal.

See: upstream ``stateful_set_utils.go``.
"""

from __future__ import annotations

import re
from functools import lru_cache

from kcm_lite.api.apps import StatefulSet
from kcm_lite.api.core import Pod
from kcm_lite.api.memo import MOST_KNOWN
from kcm_lite.api.meta import replace
from kcm_lite.controllers.statefulset.types import View
from kcm_lite.reconcile.podcontrol import get_pod_from_template, new_controller_ref
from kcm_lite.reconcile.revisions import REVISION_LABEL, template_of

POD_NAME_LABEL = "statefulset.kubernetes.io/pod-name"
POD_INDEX_LABEL = "apps.kubernetes.io/pod-index"

_NAME = re.compile(r"(.*)-([0-9]+)", re.ASCII)


def parent_and_ordinal(pod: Pod) -> tuple[str, int]:
    """Parse a pod's name into its StatefulSet name and ordinal, or return ``("", -1)``."""
    return _split(pod.metadata.name)


@lru_cache(maxsize=MOST_KNOWN)  # called several times per pod in every sync
def _split(name: str) -> tuple[str, int]:
    found = _NAME.fullmatch(name)
    if found is None:
        return "", -1
    number = int(found[2]) if len(found[2]) < 20 else 2**31
    return found[1], number if number < 2**31 else -1


def ordinal(pod: Pod) -> int:
    """Return a pod's ordinal, or -1 if it has none."""
    return _split(pod.metadata.name)[1]


def first_ordinal(sts: StatefulSet) -> int:
    """Return the ordinal of the first pod."""
    return 0 if sts.spec.ordinals is None else sts.spec.ordinals.start


def ordinals(sts: StatefulSet) -> range:
    """Return the desired range of pod ordinals."""
    start = first_ordinal(sts)
    return range(start, start + (sts.spec.replicas or 0))


def claim_name(sts: StatefulSet, template: str, number: int) -> str:
    """Return the name of a pod's PVC."""
    return f"{template}-{sts.metadata.name}-{number}"


def revision_of(pod: Pod) -> str:
    """Return the name of the revision that a pod was made from."""
    return pod.metadata.labels.get(REVISION_LABEL, "")


def new_pod(view: View, number: int) -> Pod:
    """Build the pod for an ordinal.

    The pod uses the old template if the rolling update has not reached that ordinal.
    """
    sts, rolling = view.sts, view.sts.spec.update_strategy.rolling_update
    old = first_ordinal(sts)
    if rolling is not None:
        old += rolling.partition or 0
    elif sts.spec.update_strategy.type == "RollingUpdate":
        old += sts.status.current_replicas
    revision = view.current if number < old else view.update
    template = sts.spec.template if revision is view.update else template_of(revision.data)
    pod = get_pod_from_template(sts.metadata.namespace, template, sts, new_controller_ref(sts))
    name = f"{sts.metadata.name}-{number}"
    labels = {**pod.metadata.labels, REVISION_LABEL: revision.metadata.name}
    pod = replace(pod, metadata=replace(pod.metadata, name=name, labels=labels))
    spec = replace(pod.spec, hostname=name, subdomain=sts.spec.service_name)
    return with_storage(sts, with_identity(replace(pod, spec=spec)))


def identity_matches(sts: StatefulSet, pod: Pod) -> bool:
    """Whether a pod's name and pod-name label match its StatefulSet identity."""
    meta = pod.metadata
    return (
        parent_and_ordinal(pod)[0] == sts.metadata.name
        and meta.labels.get(POD_NAME_LABEL) == meta.name
    )


def with_identity(pod: Pod) -> Pod:
    """Return a copy of a pod with its pod-name and pod-index labels set."""
    meta = pod.metadata
    who = {POD_NAME_LABEL: meta.name, POD_INDEX_LABEL: str(ordinal(pod))}
    return replace(pod, metadata=replace(meta, labels={**meta.labels, **who}))


def storage_matches(sts: StatefulSet, pod: Pod) -> bool:
    """Whether a pod's volumes reference its own PVCs."""
    volumes = {volume.get("name"): volume for volume in pod.spec.volumes}
    for template in sts.spec.volume_claim_templates:
        name = template.metadata.name
        claim = volumes.get(name, {}).get("persistentVolumeClaim") or {}
        if claim.get("claimName") != claim_name(sts, name, ordinal(pod)):
            return False
    return True


def with_storage(sts: StatefulSet, pod: Pod) -> Pod:
    """Return a pod with volumes for its PVCs, replacing any volumes with the same names."""
    names = [template.metadata.name for template in sts.spec.volume_claim_templates]
    if not names:
        return pod
    number = ordinal(pod)
    mine = tuple(
        {"name": name, "persistentVolumeClaim": {"claimName": claim_name(sts, name, number)}}
        for name in names
    )
    others = tuple(volume for volume in pod.spec.volumes if volume.get("name") not in names)
    return replace(pod, spec=replace(pod.spec, volumes=mine + others))
