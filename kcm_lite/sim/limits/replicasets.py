"""End the loop of a Deployment whose selector has a fixed ``pod-template-hash``.

Suppose that the selector requires the hash ``abc``. The controller labels its new ReplicaSet with
the actual hash, so the selector does not match, and the controller releases the ReplicaSet. It then
finds the name taken, picks another hash, and starts again. Kubernetes does this forever.

The controller stays as it is. After a few rounds, the API server rejects the next ReplicaSet, as a
quota would, so the Deployment reports the cause and the rest of the simulation continues.
"""

from kcm_lite.api.apps import Deployment, ReplicaSet
from kcm_lite.api.meta import Object, controller_of, object_key
from kcm_lite.api.request import Request
from kcm_lite.apiserver.plugins.chain import CREATE, forbidden
from kcm_lite.apiserver.registry import Plugin, Registry, key_of
from kcm_lite.apiserver.store import listing
from kcm_lite.controllers.deployment.templates import HASH_LABEL, equal_ignore_hash

MAX_UNSELECTED = 5


def unselected_sets(reg: Registry, deployment: Deployment) -> int:
    """Count the ReplicaSets for a Deployment's template that lack its selector's fixed hash."""
    if (fixed := _fixed_hash(deployment)) is None:
        return 0
    return sum(
        isinstance(rs, ReplicaSet)
        and rs.metadata.labels.get(HASH_LABEL) != fixed
        and equal_ignore_hash(rs.spec.template, deployment.spec.template)
        for rs in listing(reg.store.tables[ReplicaSet], deployment.metadata.namespace)
    )


def describe_fixed_hash(deployment: Deployment) -> str:
    """Return the cause and the remedy."""
    return (
        f"the Deployment's selector has the label {HASH_LABEL}={_fixed_hash(deployment)}, which "
        "its new ReplicaSets lack; remove that label from spec.selector, and recreate the "
        "Deployment"
    )


def _fixed_hash(deployment: Deployment) -> str | None:
    selector = deployment.spec.selector
    return selector.match_labels.get(HASH_LABEL) if selector else None


def _check(reg: Registry, request: Request, rs: Object, old: Object | None) -> None:
    if request.agent == "user":
        return  # a dump of a cluster that is in this loop has any number of them
    owner = controller_of(rs)
    if owner is None or owner.kind != Deployment.KIND:
        return
    if object_key(rs) in reg.store.tables[ReplicaSet].objects:
        return  # the request fails anyway, because the name is taken
    deployment = reg.store.tables[Deployment].objects.get(key_of(rs.metadata.namespace, owner.name))
    if not isinstance(deployment, Deployment):
        return
    is_selected = rs.metadata.labels.get(HASH_LABEL) == _fixed_hash(deployment)
    if not is_selected and unselected_sets(reg, deployment) >= MAX_UNSELECTED:
        why = (
            f"Kubernetes would create ReplicaSets without end (kcm-lite stops at {MAX_UNSELECTED}),"
            f" because {describe_fixed_hash(deployment)}"
        )
        raise forbidden(rs, why)


REPLICA_SET_LIMIT = Plugin("ReplicaSetLimit", CREATE, frozenset({ReplicaSet}), check=_check)
