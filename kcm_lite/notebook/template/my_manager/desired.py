"""Make an actual object agree with a desired one. This works for any kind.

If we desire `{"data": {"a": "1"}}` and someone stores `{"data": {"a": "2", "b": "3"}}`, `ensure`
restores `a` and keeps `b`. If the API server rejects that result, it raises the rejection. Every
write names the version that it expects, so a stale cache leads to a conflict and a retry.
"""

from base64 import b64encode
from typing import Any

from .belonging import CHILD, annotated_owner, check_group, check_named
from .belonging import is_ours as is_ours
from .client import API_VERSIONS, CLUSTER_SCOPED, APIError, Client, ignoring
from .controller import Controller
from .fields import apply_to, owned_fields
from .fields import fingerprint as fingerprint
from .filtering import required_labels
from .history import HISTORIES, History, history_of
from .informer import Informer
from .names import MANAGED_BY, OPERATOR
from .objects import Object, changed, controller_of, is_terminating, key_of
from .ownership import key_to_sync

KEEP: Any = object()  # in place of a value: our last one, until someone else sets the field
SHARED = ("apiVersion", "metadata", "status")  # even `exact` lets others write to these


def find_actual(controller: Controller, desired: Object) -> Object | None:
    """Return the cached object that has the same key, if it is ours."""
    check_named(desired)
    check_group(desired)
    if desired["kind"] not in controller.informers:
        raise LookupError(f"{desired['kind']} has no informer; pass it to `owns` in the builder")
    actual = controller.informers[desired["kind"]].cache.get(key_of(desired))
    return actual if actual and is_ours(actual, desired) else None


async def ensure(controller: Controller, desired: Object, exact: bool = False) -> bool:
    """Create, adopt or update an object if necessary. Return whether it has changed."""
    actual, informer = find_actual(controller, desired), controller.informers[desired["kind"]]
    history = history_of(informer, key_of(desired))
    if actual and is_up_to_date(actual, desired, exact):
        stored = actual
    else:
        manifest = new_manifest(informer, desired, our_part(actual, exact) if actual else {})
        is_repair = history.manifest == (digest := fingerprint(manifest))
        if not is_repair:
            history.repairs, history.postponed = 0, None
        if actual:
            stored = await update(controller, actual, manifest, history, exact)
        else:
            stored = await create(controller, manifest, history)
        history.manifest, history.result = digest, fingerprint(our_part(stored, exact))
        if is_repair and stored != actual:
            history.count_repair(controller.client.now())
    history.uid = stored["metadata"]["uid"]
    check_not_terminating(stored)
    return stored != actual


def is_up_to_date(actual: Object, desired: Object, exact: bool = False) -> bool:
    """Return whether `ensure` would leave a cached object as it is."""
    key = key_of(actual)
    informer = next((each for each in HISTORIES if each.cache.get(key) is actual), None)
    ours = our_part(actual, exact)
    manifest = new_manifest(informer, desired, ours)
    if ours == manifest:
        return True
    # The API server can store a value in another form, such as 500m for a CPU of 0.5.
    last = history_of(informer, key) if informer else History()
    return (last.manifest, last.result) == (fingerprint(manifest), fingerprint(ours))


def our_part(obj: Object, exact: bool) -> Object:
    """Return the fields that `ensure` is responsible for."""
    return owned_fields(obj) | {name: obj[name] for name in obj if exact and name not in SHARED}


def new_manifest(informer: Informer | None, desired: Object, ours: Object) -> Object:
    """Return a copy of a desired object in the form that an apply needs."""
    version = API_VERSIONS[desired["kind"]]
    manifest: Object = resolved({"apiVersion": version} | desired, ours)
    labels = manifest["metadata"].get("labels", {})
    manifest["metadata"]["labels"] = MANAGED_BY | labels | required_labels(informer)
    if annotated_owner(manifest):
        manifest["metadata"]["annotations"][CHILD] = key_of(manifest)
        manifest["metadata"]["labels"] |= MANAGED_BY  # a cleanup lists by this label
    if manifest["kind"] == "Secret":
        texts = manifest.pop("stringData", {})  # it is never stored, so nobody can own it
        for name, value in (manifest.get("data", {}) | texts).items():
            if not isinstance(value, str):  # the API server's rejection would quote the value
                raise TypeError(f"Secret {key_of(manifest)}: {name} must be a string")
        for name, text in texts.items():
            manifest.setdefault("data", {})[name] = b64encode(text.encode()).decode()
    if version in ("apps/v1", "batch/v1"):
        # The API server restores each of these from the other, so pods would keep an account.
        names = "serviceAccountName", "serviceAccount"
        workload = manifest.get("spec", {}).get("jobTemplate", manifest)
        pod = workload.get("spec", {}).get("template", {}).get("spec", {})
        if found := [pod[name] for name in names if name in pod]:
            pod.update(dict.fromkeys(names, found[0]))
    return manifest


def resolved(value: Any, ours: Any) -> Any:
    """Return a copy with our current values for `KEEP`, and without the fields that are None."""
    if isinstance(value, dict):
        ours = ours if isinstance(ours, dict) else {}
        fields = {str(name): resolved(value[name], ours.get(name)) for name in value}
        return {name: field for name, field in fields.items() if field is not None}
    if isinstance(value, (list, tuple)):
        return [resolved(item, None) for item in value]
    return ours if value is KEEP else value


async def set_finalizer(client: Client, obj: Object, name: str, keep: bool) -> Object:
    """Add or remove a finalizer if necessary, and return the updated object."""
    finalizers = obj["metadata"].get("finalizers", [])
    if (name in finalizers) == keep:
        return obj
    others = [other for other in finalizers if other != name]
    finalizers = [*others, name] if keep else others
    return await client.update(changed(obj, "metadata", finalizers=finalizers))


async def create(controller: Controller, manifest: Object, history: History) -> Object:
    """Create an object that is not in the cache, and return it as it was stored."""
    if manifest["kind"] in CLUSTER_SCOPED and "/" in key_of(manifest):
        raise ValueError(f"{manifest['kind']} is cluster-scoped; remove its namespace")
    if history.uid:  # it has existed, and may have been deleted together with its owner
        owner = controller.cache.get(key_to_sync(controller, manifest))
        await check_absent(controller, manifest, history)
        await check_owner(controller, manifest, is_cleanup=bool(owner and is_terminating(owner)))
        await history.slow_down(controller.client, None, manifest)
    try:
        return await apply_to(controller.client, None, manifest)
    except APIError as error:
        if error.reason == "Conflict":
            await check_absent(controller, manifest, history)
        raise


async def update(
    controller: Controller, actual: Object, manifest: Object, history: History, exact: bool
) -> Object:
    """Apply to a cached object, which adopts an orphan. Return it as it was stored."""
    client = controller.client
    if controller_of(manifest) and not controller_of(actual):
        check_not_terminating(actual)
        await check_owner(controller, manifest, is_cleanup=False)
    await history.slow_down(client, actual, manifest)
    if exact:  # only an update can remove other people's fields
        shared, updater = {f: actual[f] for f in SHARED if f in actual}, f"{OPERATOR}-update"
        actual = await client.update(manifest | shared, f"?fieldManager={updater}")
        entries = actual["metadata"].get("managedFields", [])
        kept = [entry for entry in entries if entry.get("manager") != updater]
        if kept != entries:  # or else no apply could remove the fields that this update has set
            actual = await client.update(changed(actual, "metadata", managedFields=kept or [{}]))
    return await apply_to(client, actual, manifest)


async def check_absent(controller: Controller, manifest: Object, history: History) -> None:
    """Raise an error if an object exists although `find_actual` has not found it."""
    client, kind, key = controller.client, manifest["kind"], key_of(manifest)
    with ignoring("NotFound"):
        live = await client.get(kind, key)
        if not is_ours(live, manifest):
            problem = f"{kind} {key} already exists, and is not ours"
            if other := controller_of(live):
                problem += f", because another {other['kind']} named {other['name']} controls it"
            elif owner := annotated_owner(live):
                problem += f", because it belongs to {owner}"
            raise APIError({"reason": "AlreadyExists", "message": problem})
        # Restore only the labels. The sync has not seen the object, so it may have generated a
        # value, such as a password, that must not replace the stored one.
        labels = live["metadata"].get("labels", {})
        restored = labels | required_labels(controller.informers[kind])
        if restored != labels:
            await history.slow_down(client, live, manifest)
            await client.update(changed(live, "metadata", labels=restored))
            history.count_repair(client.now())
        raise APIError({"reason": "Conflict", "message": f"{kind} {key} is not in the cache yet"})


async def check_owner(controller: Controller, child: Object, is_cleanup: bool) -> None:
    """Raise a conflict if the owner is gone, or is terminating without the sync knowing it."""
    reference, key = controller_of(child), key_to_sync(controller, child)
    if reference.get("kind") != controller.kind:
        return
    with ignoring("NotFound"):
        live = await controller.client.get(controller.kind, key)
        if live["metadata"]["uid"] == reference["uid"] and (is_cleanup or not is_terminating(live)):
            return
    raise APIError({"reason": "Conflict", "message": f"{key} has been deleted"})


def check_not_terminating(obj: Object) -> None:
    """Raise an error if an object that we need is only waiting for its finalizers."""
    if is_terminating(obj) and (finalizers := obj["metadata"].get("finalizers")):
        problem = f"{obj['kind']} {key_of(obj)} is terminating, and waits for its finalizers"
        raise APIError({"reason": "Terminating", "message": f"{problem}: {', '.join(finalizers)}"})
