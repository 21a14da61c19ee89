# Generated from book/kubernetes/14_deployment_status.ipynb by tools/tangle.py; edit it there.

"""Find the ReplicaSet for a pod template, or build one that is named after the template's hash.

See: chapter *Deployment status and the progress deadline*; upstream ``EqualIgnoreHash``,
``ComputeHash``, ``FindNewReplicaSet``.
"""

import hashlib
import json
from collections.abc import Sequence
from typing import Any

from kcm_lite.api.apps import Deployment, ReplicaSet
from kcm_lite.api.codec.serial import to_wire
from kcm_lite.api.core import PodTemplateSpec
from kcm_lite.api.meta import LabelSelector, ObjectMeta, replace
from kcm_lite.api.names import safe_encode_string
from kcm_lite.api.objects.memo import by_identity
from kcm_lite.api.objects.semantic import POD_TEMPLATE, semantic_equal
from kcm_lite.controllers.deployment.limits import new_rs_new_replicas
from kcm_lite.reconcile.podcontrol import new_controller_ref

# %% book/kubernetes/14_deployment_status.ipynb#564dab3a
HASH_LABEL = "pod-template-hash"


@by_identity
def comparable(template: PodTemplateSpec) -> Any:
    """Normalize a template for comparison by removing the hash label and any empty lists."""
    meta = template.metadata
    labels = {k: v for k, v in meta.labels.items() if k != HASH_LABEL}
    return _pruned(to_wire(replace(template, metadata=replace(meta, labels=labels))))


def _pruned(value: Any) -> Any:
    if isinstance(value, dict):
        return {k: _pruned(v) for k, v in value.items() if v != []}
    return [_pruned(item) for item in value] if isinstance(value, list) else value


def equal_ignore_hash(a: PodTemplateSpec, b: PodTemplateSpec) -> bool:
    """Return whether two templates are equal apart from the hash label and quantities' units."""
    return a is b or semantic_equal(comparable(a), comparable(b), POD_TEMPLATE)


def compute_hash(template: PodTemplateSpec, collision_count: int | None) -> str:
    """Return a short hash of the template and the collision count."""
    text = json.dumps([comparable(template), collision_count], sort_keys=True)
    number = int.from_bytes(hashlib.blake2b(text.encode(), digest_size=4).digest(), "big")
    return safe_encode_string(str(number))


# %% book/kubernetes/14_deployment_status.ipynb#12a6658d
def find_new_replica_set(d: Deployment, sets: Sequence[ReplicaSet]) -> ReplicaSet | None:
    """Return the oldest ReplicaSet with the Deployment's template. Pass ``sets`` oldest first."""
    for rs in sets:
        if equal_ignore_hash(rs.spec.template, d.spec.template):
            return rs
    return None


def find_old_replica_sets(new: ReplicaSet | None, sets: Sequence[ReplicaSet]) -> list[ReplicaSet]:
    """Return all ReplicaSets except the new one."""
    return [rs for rs in sets if new is None or rs.metadata.uid != new.metadata.uid]


# %% book/kubernetes/14_deployment_status.ipynb#5744ba88
MAX_NAME_LENGTH = 253


def generate_replica_set_name(deployment: str, digest: str) -> str:
    """Join the Deployment's name, truncated if necessary, and the hash into a ReplicaSet name."""
    max_prefix = MAX_NAME_LENGTH - 1 - len(digest)
    return f"{deployment[:max_prefix] if max_prefix > 0 else deployment}-{digest}"


def new_replica_set(d: Deployment, old: Sequence[ReplicaSet]) -> ReplicaSet:
    """Build a ReplicaSet for the Deployment's template, with as many replicas as allowed.

    Raises:
        ValueError: The strategy is unknown, or its maxSurge is invalid.
    """
    template, selector = d.spec.template, d.spec.selector or LabelSelector()
    digest = {HASH_LABEL: compute_hash(template, d.status.collision_count)}
    labels = {**template.metadata.labels, **digest}
    name = generate_replica_set_name(d.metadata.name, digest[HASH_LABEL])
    meta = ObjectMeta(
        name=name,
        namespace=d.metadata.namespace,
        labels=labels,
        owner_references=(new_controller_ref(d),),
    )
    rs = ReplicaSet(metadata=meta)
    spec = replace(
        rs.spec,
        replicas=0,
        min_ready_seconds=d.spec.min_ready_seconds,
        selector=replace(selector, match_labels={**selector.match_labels, **digest}),
        template=replace(template, metadata=replace(template.metadata, labels=labels)),
    )
    rs = replace(rs, spec=spec)
    size = new_rs_new_replicas(d, [*old, rs], rs)
    return replace(rs, spec=replace(spec, replicas=size))
