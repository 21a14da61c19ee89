# Generated from the book's first part by tools/tangle.py; edit it there.
"""Which objects belong to an owner, such as the pods of a ReplicaSet."""

from collections.abc import Callable

from .controller import Controller
from .informer import Informer
from .objects import Object, changed, controller_of, is_terminating, key_of, owner_key


def key_to_sync(controller: Controller, child: Object) -> str:
    """Return the key of the child's owner, even if the owner is cluster-scoped."""
    name = controller_of(child).get("name", "")
    return name if name in controller.cache else owner_key(child)


def by_index(informer: Informer, key: str) -> list[Object]:
    """Return the objects that the index has for an owner's key."""
    index = informer.by_owner
    if "/" in key:
        return list(index.get(key, {}).values())
    # The children of a cluster-scoped owner can be in any namespace.
    groups = [index[each] for each in index if each.rpartition("/")[2] == key]
    return [child for group in groups for child in group.values()]


def owner_reference(owner: Object) -> Object:
    """Return the reference that makes `owner` the controller of another object."""
    return {
        "apiVersion": owner["apiVersion"],
        "kind": owner["kind"],
        "name": owner["metadata"]["name"],
        "uid": owner["metadata"]["uid"],
        "controller": True,
        "blockOwnerDeletion": True,
    }


def is_owned_by(child: Object, owner: Object) -> bool:
    """Compare UIDs, because a deleted owner's name can be reused."""
    return bool(controller_of(child).get("uid") == owner["metadata"]["uid"])


def children(controller: Controller, kind: str, key: str) -> list[Object]:
    """Return the cached objects of a kind that name the owner with this key."""
    return by_index(controller.informers[kind], key)


def watch_children(controller: Controller, kind: str) -> None:
    """Enqueue the owner of each child that changes, or an orphan's possible owners."""

    def handle(old: Object | None, new: Object | None) -> None:
        for child in (old, new):
            if child and controller_of(child).get("kind") == controller.kind:
                key = key_to_sync(controller, child)
                controller.queue.add(key)
                if old is None:
                    controller.expectations.lower_creations(key)
        last = new or old
        if last and not controller_of(last):
            namespace = owner_key(last)
            for key, owner in controller.cache.items():
                may_own = key.startswith(namespace) or "/" not in key
                if may_own and selects(owner, last):
                    controller.queue.add(key)

    controller.informers[kind].handlers.append(handle)


def has_selector(owner: Object) -> bool:
    """Return whether the owner has a label selector, as a ReplicaSet does."""
    selector = owner.get("spec", {}).get("selector")
    if not isinstance(selector, dict):
        return False
    return bool(selector.get("matchLabels") or selector.get("matchExpressions"))


def selects(owner: Object, child: Object) -> bool:
    """Return whether the child's labels match the owner's selector."""
    if not has_selector(owner):
        return False
    selector = owner["spec"]["selector"]
    labels = child["metadata"].get("labels", {})
    for rule in selector.get("matchExpressions", []):
        value = labels.get(rule["key"])
        allowed = rule.get("values")
        found = value in allowed if allowed else value is not None
        if found != (rule["operator"] in ("In", "Exists")):
            return False
    return bool(selector.get("matchLabels", {}).items() <= labels.items())


async def claim(
    controller: Controller,
    owner: Object,
    kind: str,
    prepare: Callable[[Object], Object] = lambda child: child,
) -> list[Object]:
    """Return the owner's children, after adopting and releasing by its selector."""
    client = controller.client
    uid = owner["metadata"]["uid"]
    named = children(controller, kind, key_of(owner))
    if not has_selector(owner):
        return [child for child in named if is_owned_by(child, owner)]
    orphan_key = key_of(changed(owner, "metadata", name=""))
    claimed = []
    for child in named + children(controller, kind, orphan_key):
        owned = is_owned_by(child, owner)
        selected = selects(owner, child)
        references = child["metadata"].get("ownerReferences", [])
        others = [reference for reference in references if reference["uid"] != uid]
        if owned and selected:
            claimed.append(child)
        elif owned:
            await client.update(changed(child, "metadata", ownerReferences=others))
        elif selected and not controller_of(child) and not is_terminating(child):
            live = await client.get(owner["kind"], key_of(owner))  # the cache can lag
            if live["metadata"]["uid"] == uid and not is_terminating(live):
                references = [*others, owner_reference(owner)]
                adopted = changed(child, "metadata", ownerReferences=references)
                claimed.append(await client.update(prepare(adopted)))
    return claimed
