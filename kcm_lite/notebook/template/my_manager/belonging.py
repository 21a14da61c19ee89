"""Whose child an object is. Each child has one owner, and every call of the toolkit asks here.

A child names its owner in an owner reference. Where Kubernetes allows none, it has an annotation
such as `Share team-a/registry` instead. That has no UID, so it survives a restore from a backup.
"""

from .client import API_VERSIONS
from .fields import our_tree
from .names import MANAGED_BY, OPERATOR
from .objects import Object, controller_of, key_of

OWNER = f"{OPERATOR}/owner"
CHILD = f"{OPERATOR}/child"  # the child's own key, which tells it from someone's copy of it


def owner_annotation(kind: str, key: str) -> dict[str, str]:
    """Return the annotation that names the owner with this kind and key."""
    return {OWNER: f"{kind} {key}"}


def is_stored(obj: Object) -> bool:
    """Return whether an object comes from the API server, as a desired one does not."""
    return "uid" in obj["metadata"]


def annotated_owner(obj: Object) -> str:
    """Return the kind and key in the annotation. They count only without an owner reference."""
    annotations = obj["metadata"].get("annotations") or {}
    if OWNER not in annotations or controller_of(obj):
        return ""
    if is_stored(obj):
        is_copy = annotations.get(CHILD) not in (None, key_of(obj))
        if is_copy or not is_managed(obj):  # other programs copy annotations
            return ""
    return str(annotations[OWNER])


def owner_of(obj: Object) -> str:
    """Return what identifies an object's owner, which is empty if it has none."""
    return str(controller_of(obj).get("uid") or annotated_owner(obj))


def belongs_to(child: Object, owner: Object) -> bool:
    """Return whether a stored or desired child names this owner."""
    return owner_of(child) in (owner["metadata"]["uid"], f"{owner['kind']} {key_of(owner)}")


def is_managed(obj: Object) -> bool:
    """Return whether an object has this operator's label, or fields that it has applied."""
    return MANAGED_BY.items() <= obj["metadata"].get("labels", {}).items() or bool(our_tree(obj))


def is_ours(obj: Object, desired: Object) -> bool:
    """Return whether an object has the desired owner, or has none and may be adopted."""
    if owner := owner_of(obj):
        return owner == owner_of(desired)
    return is_managed(obj)


def check_group(obj: Object) -> None:
    """Reject an object that the client would mistake for its namesake in another API group."""
    kind, version = obj["kind"], obj.get("apiVersion")
    known = API_VERSIONS.get(kind)
    if version and known and version.rpartition("/")[0] != known.rpartition("/")[0]:
        problem = f"{kind} {key_of(obj)} has the apiVersion {version}, but API_VERSIONS has {known}"
        limit = "An operator can use each kind from only one API group"
        raise ValueError(f'{problem}. {limit}; choose it with API_VERSIONS["{kind}"]')


def check_named(desired: Object) -> None:
    """Reject a child with a generated name, which no later sync could find by its key."""
    if desired["metadata"].get("name") is None:
        problem = f"a desired {desired['kind']} needs a fixed name, so it cannot use generateName"
        remedy = 'pass name= to child_metadata; see "One Job for each generation" in TOOLKIT.md'
        raise ValueError(f"{problem}; {remedy}")
