"""Every child has one owner, and no call deletes another's child or silently keeps its own."""

import random

import pytest

from tests.package.notebook.template.rig import with_rig
from tests.support.trials import trials

in_sandbox = pytest.mark.parametrize("on_server", ["sandbox"], indirect=True)


async def new_owner(rig, team):
    """Return an owner in a namespace of its own. All of them have the same name."""
    namespace = f"{rig.namespace}-{team}"
    await rig.other.create("Namespace", {"metadata": {"name": namespace}})
    metadata = {"namespace": namespace, "name": "owner"}
    owner = await rig.other.create("ServiceAccount", {"metadata": metadata})
    rig.controller.cache[rig.reader.key_of(owner)] = owner
    return owner


def child_of(rig, owner, name="child", **metadata):
    metadata = rig.reader.child_metadata(owner, namespace=rig.namespace, name=name, **metadata)
    data = {"team": owner["metadata"]["namespace"]}
    return {"kind": "ConfigMap", "metadata": metadata, "data": data}


def terminating(rig, owner):
    return rig.reader.changed(owner, "metadata", deletionTimestamp="2026-01-01T00:00:00Z")


async def stored(rig):
    response = await rig.other.send("GET", rig.reader.path_of("ConfigMap", rig.namespace))
    header = {"apiVersion": "v1", "kind": "ConfigMap"}
    return {each["metadata"]["name"]: header | each for each in response["items"]}


async def catch_up(rig):
    """Fill a cache that has everyone's objects."""
    informer = rig.controller.informers["ConfigMap"]
    objects = {rig.reader.key_of(each): each for each in (await stored(rig)).values()}
    for key in informer.cache | objects:
        informer.store(key, objects.get(key))


def subscribe(rig):
    rig.controller.informers.setdefault("ConfigMap", rig.reader.Informer())
    rig.reader.owns(rig.controller, "ConfigMap", filtered=False)


async def prune(rig, owner, *keep):
    await rig.reader.prune(rig.controller, owner, "ConfigMap", keep=keep)


@with_rig
async def test_a_second_owner_is_told_that_the_child_is_not_its_own(rig):
    first, second = await new_owner(rig, "a"), await new_owner(rig, "b")
    child = await rig.sync(child_of(rig, first))
    for owner in second, rig.owner:  # with an annotation, and with an owner reference
        message = f"is not ours, because it belongs to ServiceAccount {rig.namespace}-a/owner$"
        with pytest.raises(rig.reader.APIError, match=message):
            await rig.sync(child_of(rig, owner))
        assert rig.reader.find_actual(rig.controller, child_of(rig, owner)) is None
        await rig.reader.delete_if_ours(rig.other, child_of(rig, owner))
    assert await rig.read("ConfigMap") == child
    await rig.reader.delete_if_ours(rig.other, child_of(rig, first))
    assert (await rig.sync(child_of(rig, second)))["data"] == {"team": f"{rig.namespace}-b"}


@with_rig
async def test_a_cached_object_is_no_proof_that_it_is_ours(rig):
    for number, kind in enumerate([None, "Certificate", "ServiceAccount"]):
        reference = rig.reader.owner_reference(rig.owner) | {"kind": kind, "uid": "other"}
        metadata = {"name": f"theirs-{number}", "ownerReferences": [reference] if kind else []}
        theirs = await rig.other.create("ConfigMap", rig.child("ConfigMap", False, metadata))
        if kind == "ServiceAccount":  # the operator could have created this one
            with pytest.raises(ValueError, match=r"cannot tell whether .* call `prune`"):
                await rig.reader.delete_if_ours(rig.other, theirs)
        else:
            await rig.reader.delete_if_ours(rig.other, theirs)
    assert len(await stored(rig)) == 3


@pytest.mark.parametrize("is_remote", [False, True])
@in_sandbox
@with_rig
async def test_a_deletion_that_names_no_owner_is_an_error(rig, is_remote):
    child = await rig.sync(child_of(rig, await new_owner(rig, "a") if is_remote else rig.owner))
    for given in child, rig.child("ConfigMap", owned=False):
        with pytest.raises(ValueError, match=f"cannot tell whether ConfigMap {rig.key} is ours"):
            await rig.reader.delete_if_ours(rig.other, given)
    assert await rig.read("ConfigMap") == child


@in_sandbox
@with_rig
async def test_a_child_of_an_earlier_release_is_adopted_in_place_or_deleted(rig):
    owner, old = await new_owner(rig, "a"), rig.child("ConfigMap", owned=False)
    for given in old, child_of(rig, owner), None:
        child = await rig.sync(old)
        await rig.reader.delete_if_ours(rig.other, given or child)
        assert await rig.read("ConfigMap") is None
    uid = (await rig.sync(old))["metadata"]["uid"]
    adopted = await rig.sync(child_of(rig, owner))
    assert adopted["metadata"]["uid"] == uid and rig.reader.belongs_to(adopted, owner)


@with_rig
async def test_prune_deletes_only_the_owners_undesired_children(rig):
    subscribe(rig)
    owners = {"near": rig.owner, "a": await new_owner(rig, "a"), "b": await new_owner(rig, "b")}
    for team, owner in owners.items():
        for name in f"{team}-old", f"{team}-new":
            await rig.reader.ensure(rig.controller, child_of(rig, owner, name))
    original = (await stored(rig))["a-old"]["metadata"]
    copied = {"name": "copy", "labels": original["labels"], "annotations": original["annotations"]}
    await rig.other.create("ConfigMap", rig.child("ConfigMap", False, copied))
    await catch_up(rig)
    rig.sent.clear()
    for team in "near", "a":
        other_kind = child_of(rig, owners[team], f"{team}-old") | {"kind": "Secret"}
        await prune(rig, owners[team], child_of(rig, owners[team], f"{team}-new"), other_kind)
    assert (await stored(rig)).keys() == {"near-new", "a-new", "b-old", "b-new", "copy"}
    assert rig.sent == ["DELETE", "DELETE"]


@with_rig
async def test_another_programs_children_of_the_same_owner_are_not_deleted(rig):
    subscribe(rig)
    labels = {"app.kubernetes.io/managed-by": "other"}
    await rig.other.create("ConfigMap", child_of(rig, rig.owner, "theirs", labels=labels))
    await rig.other.create("ConfigMap", child_of(rig, rig.owner, "unlabeled"))
    await rig.reader.ensure(rig.controller, child_of(rig, rig.owner, "ours", labels=labels))
    await catch_up(rig)
    await prune(rig, rig.owner)
    await prune(rig, terminating(rig, rig.owner))
    await rig.reader.delete_if_ours(rig.other, child_of(rig, rig.owner, "theirs"))
    assert (await stored(rig)).keys() == {"theirs", "unlabeled"}


@with_rig
async def test_prune_rejects_every_iterator(rig):
    def desired(names):
        return (child_of(rig, rig.owner, name) for name in names)

    subscribe(rig)
    for child in (used := desired("abc")):
        await rig.reader.ensure(rig.controller, child)
    await catch_up(rig)
    next(partly_used := desired("abc"))
    next(filtered := filter(None, list(desired("abc"))))
    unused = desired("ab"), map(dict, desired("a")), iter(list(desired("a")))
    for keep in filtered, used, partly_used, map(dict, used), *unused:
        with pytest.raises(TypeError, match=r"keep is an iterator .* in a list"):
            await rig.reader.prune(rig.controller, rig.owner, "ConfigMap", keep)
    assert len(await stored(rig)) == 3
    for keep, left in (list(desired("ab")), "ab"), (tuple(desired("a")), "a"):
        await rig.reader.prune(rig.controller, rig.owner, "ConfigMap", keep)
        assert (await stored(rig)).keys() == set(left)
    await rig.reader.prune(rig.controller, rig.owner, "ConfigMap", {}.values())
    assert not await stored(rig)


@with_rig
async def test_a_cleanup_finds_children_that_the_cache_lacks(rig):
    subscribe(rig)
    first, second = await new_owner(rig, "a"), await new_owner(rig, "b")
    labels = {"app.kubernetes.io/managed-by": "Helm"}  # as if they were copied from a source
    desired = rig.reader.changed(child_of(rig, first, "a"), "metadata", labels=labels)
    await rig.reader.ensure(rig.controller, desired)
    await rig.other.create("ConfigMap", child_of(rig, first, "without-ensure"))
    await rig.reader.ensure(rig.controller, child_of(rig, second, "b"))
    await rig.reader.ensure(rig.controller, child_of(rig, rig.owner, "near"))
    for owner in first, rig.owner:
        await prune(rig, terminating(rig, owner))
    assert (await stored(rig)).keys() == {"b"}


@with_rig
async def test_a_child_that_was_just_given_away_is_not_pruned(rig):
    subscribe(rig)
    await rig.reader.ensure(rig.controller, child_of(rig, owner := await new_owner(rig, "a")))
    await catch_up(rig)
    gift = {"labels": None, "managedFields": [{}]}
    await rig.edit("ConfigMap", {"metadata": gift})
    with pytest.raises(rig.reader.APIError) as error:
        await prune(rig, owner)
    assert error.value.reason == "Conflict"
    await catch_up(rig)
    await prune(rig, terminating(rig, owner))
    await rig.reader.delete_if_ours(rig.other, child_of(rig, owner))
    assert await rig.read("ConfigMap")


@in_sandbox
@with_rig
async def test_prune_rejects_what_could_delete_the_wrong_children(rig):
    desired = child_of(rig, owner := await new_owner(rig, "a"))
    with pytest.raises(LookupError, match="pass it to `owns`"):
        await prune(rig, owner)
    subscribe(rig)
    await rig.reader.ensure(rig.controller, desired)
    await catch_up(rig)
    for given, keep, message in [
        (rig.reader.key_of(owner), [], "must be a ServiceAccount"),
        (desired, [], "must be a ServiceAccount"),
        (owner, [rig.key], "keep has a str"),
        (owner, desired, "keep has a str"),
        (owner, [rig.reader.changed(desired, "metadata", annotations={})], "does not name"),
    ]:
        with pytest.raises((TypeError, ValueError), match=message):
            await rig.reader.prune(rig.controller, given, "ConfigMap", keep)
    assert await rig.read("ConfigMap")


@in_sandbox
@with_rig
async def test_a_kind_from_another_api_group_is_never_mistaken_for_the_known_one(rig):
    subscribe(rig)
    await rig.sync(core := rig.child("Service", spec={"ports": [{"port": 80}]}))
    other = core | {"apiVersion": "serving.knative.dev/v1"}
    for call in (
        rig.reader.ensure(rig.controller, other),
        rig.reader.delete_if_ours(rig.other, other),
        prune(rig, rig.owner, other),
    ):
        with pytest.raises(ValueError, match=r"knative.*each kind from only one API group"):
            await call
    assert await rig.read("Service")


def test_a_child_has_an_annotation_wherever_it_can_have_no_owner_reference(reader):
    owner = {"apiVersion": "a.b/v1", "kind": "Shop", "metadata": {"name": "web", "uid": "1"}}
    assert "ownerReferences" in reader.child_metadata(owner, namespace="other")
    owner["metadata"]["namespace"] = "shop"
    assert reader.child_metadata(owner, namespace="shop") == reader.child_metadata(owner)
    for namespace in "other", None:
        given = {"a": "b", "my-operator/owner": "Shop copied/from-a-source"}
        assert reader.child_metadata(owner, namespace=namespace, annotations=given) == {
            "namespace": namespace,
            "name": "web",
            "annotations": {"a": "b", "my-operator/owner": "Shop shop/web"},
            "labels": reader.MANAGED_BY,
        }


@pytest.mark.parametrize("seed", range(trials(2, full=20)))
@with_rig
async def test_no_owner_ever_changes_or_deletes_what_is_not_its_own(rig, seed):
    """Three owners and another client compete for a few names, on a cache that is often stale."""

    async def sync(owner, names):
        desired = [child_of(rig, owner, name) for name in names]
        with rig.reader.ignoring("Conflict"):
            await prune(rig, owner, *desired)
        for child in desired:
            with rig.reader.ignoring("Conflict"), rig.reader.ignoring("AlreadyExists"):
                await rig.reader.ensure(rig.controller, child)

    async def split(owner):
        """Tell the owner's objects from the others by their data, and not as the toolkit does."""
        objects, team = await stored(rig), owner["metadata"]["namespace"]
        own = {name for name in objects if objects[name]["data"]["team"] == team}
        return own, {name: objects[name] for name in objects.keys() - own}

    subscribe(rig)
    rng, owners = random.Random(seed), [rig.owner, *[await new_owner(rig, t) for t in "ab"]]
    for _ in range(40):
        rig.skipped += 601  # or else the repairs would be delayed
        name, objects = rng.choice("wxyz"), await stored(rig)
        if rng.random() < 0.3 and name in objects:
            await rig.other.delete(objects[name])
        elif rng.random() < 0.2 and name not in objects:
            theirs = rig.child("ConfigMap", False, {"name": name}, data={"team": "theirs"})
            await rig.other.create("ConfigMap", theirs)
        owner, names = rng.choice(owners), rng.sample("wxyz", rng.randrange(4))
        _, others = await split(owner)
        await sync(owner, names)
        if rng.random() < 0.2:
            with rig.reader.ignoring("Conflict"):
                await prune(rig, terminating(rig, owner))
                assert (await split(owner))[0] == set()
        elif rng.random() < 0.5:
            await catch_up(rig)
            await sync(owner, names)
            assert (await split(owner))[0] == set(names) - others.keys()
        assert (await split(owner))[1] == others


@in_sandbox
@with_rig
async def test_a_child_in_another_namespace_keeps_its_labels(rig):
    child = await rig.sync(child_of(rig, await new_owner(rig, "a"), labels={"tier": "gold"}))
    assert child["metadata"]["labels"]["tier"] == "gold"


@in_sandbox
@with_rig
async def test_each_child_has_its_own_history(rig):
    informer = rig.reader.Informer()
    rig.reader.history_of(informer, "default/contested").count_repair(0)
    assert rig.reader.history_of(informer, "default/contested").repairs == 1
    assert rig.reader.history_of(informer, "default/other").repairs == 0
