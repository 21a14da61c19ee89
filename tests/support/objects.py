"""Builders for typed objects, as a controller finds them in its cache."""

from kcm_lite.api import Condition, Container, ObjectMeta, OwnerReference, Pod, PodSpec
from kcm_lite.api.core import PodStatus


def owned_by(uid, name="o", kind="ReplicaSet"):
    """Return the owner references of an object with this controller, or none for an empty UID."""
    return (OwnerReference(kind=kind, name=name, uid=uid, controller=True),) if uid else ()


def ready_condition(since):
    """Return a Ready condition that has been true since a time, or is false for None."""
    return Condition(type="Ready", status=str(since is not None), last_transition_time=since)


def make_pod(name="p", *, image="", node="", phase="", conditions=(), status=None, **meta):
    """Return a pod in the namespace ``ns``. Other keywords are metadata fields."""
    containers = (Container(name="c", image=image),) if image else ()
    return Pod(
        metadata=ObjectMeta(**{"name": name, "namespace": "ns", "uid": f"uid-{name}", **meta}),
        spec=PodSpec(node_name=node, containers=containers),
        status=PodStatus(phase=phase, conditions=conditions, **(status or {})),
    )
