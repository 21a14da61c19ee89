"""`ensure` shares objects with other clients, in the sandbox, in serve and on a real API server."""

import random
from copy import deepcopy
from functools import reduce

import pytest

from tests.package.notebook.template.rig import ROLE, deployment_spec, with_rig
from tests.support.trials import trials

ANN = [{"kind": "User", "name": "ann"}]
over_http = pytest.mark.parametrize("on_server", ["serve", "control_plane"], indirect=True)


@with_rig
async def test_an_autoscaler_and_a_restart_keep_their_fields(rig):
    await rig.sync(rig.child("Deployment", spec=deployment_spec()))
    await rig.edit("Deployment", {"spec": {"replicas": 10}}, "/scale")
    restart = {"annotations": {"kubectl.kubernetes.io/restartedAt": "now"}}
    await rig.edit("Deployment", {"spec": {"template": {"metadata": restart}}})
    new = await rig.sync(rig.child("Deployment", spec=deployment_spec({"image": "app:2"})))
    assert new["spec"]["replicas"] == 10
    assert restart.items() <= new["spec"]["template"]["metadata"].items()
    spec = deployment_spec({"image": "app:2"}, replicas=3)
    scaled = await rig.sync(rig.child("Deployment", spec=spec))
    assert scaled["spec"] == new["spec"] | {"replicas": 3}


@with_rig
async def test_a_bound_claim_grows_and_gets_a_label(rig):
    def claim(size, **labels):
        spec = {"accessModes": ["ReadWriteOnce"], "storageClassName": rig.namespace}
        spec["resources"] = {"requests": {"storage": size}}
        return rig.child(kind, metadata={"labels": labels}, spec=spec)

    kind, storage = "PersistentVolumeClaim", {"provisioner": "a.b/c", "allowVolumeExpansion": True}
    await rig.other.create("StorageClass", {"metadata": {"name": rig.namespace}} | storage)
    await rig.sync(claim("2Gi"))
    await rig.edit(kind, {"spec": {"volumeName": "disk"}})
    await rig.edit(kind, {"status": {"phase": "Bound", "capacity": {"storage": "2Gi"}}}, "/status")
    assert (await rig.sync(claim("2Gi", tier="gold")))["metadata"]["labels"]["tier"] == "gold"
    spec = (await rig.sync(claim("5Gi")))["spec"]
    assert (spec["resources"]["requests"]["storage"], spec["volumeName"]) == ("5Gi", "disk")


@pytest.mark.parametrize(
    ("content", "exact", "stays"),
    [({}, False, True), ({}, True, False), ({"subjects": []}, False, False)],
)
@with_rig
async def test_the_subjects_of_a_role_binding(rig, content, exact, stays):
    await rig.sync(rig.child("RoleBinding", roleRef=ROLE, subjects=ANN), exact)
    rig.restart()
    empty = rig.child("RoleBinding", roleRef=ROLE, **content)
    assert not (await rig.sync(empty, exact)).get("subjects")
    await rig.edit("RoleBinding", {"subjects": ANN})
    assert bool((await rig.sync(empty, exact)).get("subjects")) == stays


@pytest.mark.parametrize(("exact", "names"), [(False, {"app", "renamed"}), (True, {"app"})])
@with_rig
async def test_only_exact_removes_a_renamed_list_item(rig, exact, names):
    await rig.sync(desired := rig.child("Deployment", spec=deployment_spec()), exact)
    await rig.edit("Deployment", {"spec": deployment_spec({"name": "renamed"})})
    pod = (await rig.sync(desired, exact))["spec"]["template"]["spec"]
    assert {container["name"] for container in pod["containers"]} == names


@pytest.mark.parametrize(
    ("container", "after_restart"),
    [
        ({"ports": [{"containerPort": 80}], "env": [{"name": "A", "value": "b"}]}, []),
        ({"resources": {"requests": {"cpu": 0.5}}}, ["PATCH"]),
        (
            {"env": [{"name": "A", "valueFrom": {"fieldRef": {"fieldPath": "spec.nodeName"}}}]},
            ["PATCH"],
        ),
        ({"args": [], "tty": False}, ["PATCH"]),
    ],
)
@with_rig
async def test_no_request_is_sent_while_all_is_well(rig, container, after_restart):
    desired = rig.child(
        "Deployment", metadata={"finalizers": ["a.b/c"]}, spec=deployment_spec(container)
    )
    await rig.sync(desired)
    rig.sent.clear()
    await rig.edit("Deployment", {"metadata": {"finalizers": ["a.b/d", "a.b/c"]}})
    before = await rig.edit("Deployment", {"status": {"replicas": 1}}, "/status")
    await rig.sync(desired)
    assert rig.sent == []
    rig.restart()
    assert await rig.sync(desired) == before and rig.sent == after_restart


@with_rig
async def test_a_cluster_scoped_child_with_a_namespace_is_rejected(rig):
    with pytest.raises(ValueError, match="Namespace is cluster-scoped; remove its namespace"):
        await rig.sync(rig.child("Namespace"))
    assert rig.sent == []


@with_rig
async def test_string_data_is_repaired_and_removed(rig):
    await rig.sync(desired := rig.child("Secret", stringData={"a": "1", "b": "2"}))
    await rig.edit("Secret", {"data": {"a": "eA=="}})
    assert (await rig.sync(desired))["data"] == {"a": "MQ==", "b": "Mg=="}
    assert (await rig.sync(desired | {"stringData": {"a": "1"}}))["data"] == {"a": "MQ=="}


@pytest.mark.parametrize("owned", [True, False])
@pytest.mark.parametrize("cache", ["empty", "has theirs", "has our earlier one"])
@with_rig
async def test_someone_elses_object_is_never_taken_over(rig, owned, cache):
    desired = rig.child("ConfigMap", owned, data={"a": "ours"})
    if cache == "has our earlier one":
        await rig.other.delete(await rig.sync(desired | {"data": {"a": "earlier"}}))
    metadata = {"annotations": {"my-operator/fingerprint": "1"}}
    if cache == "has theirs":  # our label does not count if it has another controller
        other = rig.reader.owner_reference(rig.owner) | {"uid": "other"}
        metadata = {"labels": rig.reader.MANAGED_BY, "ownerReferences": [other]}
    theirs = await rig.other.create("ConfigMap", rig.child("ConfigMap", False, metadata))
    if cache == "has our earlier one":
        with pytest.raises(rig.reader.APIError):
            await rig.reader.ensure(rig.controller, desired)
    with pytest.raises(rig.reader.APIError, match="already exists, and is not ours"):
        await rig.sync(desired)
    assert await rig.read("ConfigMap") == theirs


@with_rig
async def test_a_stale_cache_does_not_overwrite_a_generated_value(rig):
    await rig.refresh("Secret")
    for password in ("MQ==", "Mg=="):
        with rig.reader.ignoring("Conflict"):
            await rig.reader.ensure(rig.controller, rig.child("Secret", data={"a": password}))
    assert (await rig.read("Secret"))["data"] == {"a": "MQ=="}


@pytest.mark.parametrize("policy", ["Background", "Foreground"])
@with_rig
async def test_a_child_does_not_come_back_after_its_owner_is_deleted(rig, policy):
    child = await rig.sync(rig.child("ConfigMap"))
    path = rig.other.path("ServiceAccount", f"{rig.namespace}/owner")
    await rig.other.send("DELETE", path, {"propagationPolicy": policy})
    await rig.other.delete(child)
    for _ in ("the cache has the child", "it does not"):
        with rig.reader.ignoring("Conflict"):
            await rig.reader.ensure(rig.controller, rig.child("ConfigMap", data={"a": "b"}))
        assert await rig.read("ConfigMap") is None
        await rig.refresh("ConfigMap")


@with_rig
async def test_an_immutable_field_needs_a_new_object(rig):
    old = await rig.sync(rig.child("RoleBinding", roleRef=ROLE))
    desired = rig.child("RoleBinding", roleRef=ROLE | {"name": "edit"})
    with pytest.raises(rig.reader.APIError, match="roleRef"):
        await rig.sync(desired)
    await rig.other.delete(old)
    assert (await rig.sync(desired))["roleRef"]["name"] == "edit"


@with_rig
async def test_an_object_that_we_have_only_updated_is_not_ours(rig):
    shared = await rig.other.create("ConfigMap", rig.child("ConfigMap", False))
    await rig.other.update(shared | {"data": {"a": "b"}}, "?fieldManager=my-operator")
    with pytest.raises(rig.reader.APIError, match="already exists, and is not ours"):
        await rig.sync(rig.child("ConfigMap"))


@pytest.mark.parametrize("lost", ["labels", "managedFields"])
@with_rig
async def test_an_orphan_with_our_label_or_fields_is_adopted_with_its_generated_value(rig, lost):
    before = await rig.sync(rig.child("Secret", data={"password": "MQ=="}))
    edit = {"ownerReferences": None, lost: [{}] if lost == "managedFields" else None}
    await rig.edit("Secret", {"metadata": edit})
    rig.restart()
    for _ in range(2):
        await rig.refresh("Secret")
        actual = rig.reader.find_actual(rig.controller, rig.child("Secret"))
        data = actual["data"] if actual else {"password": "bmV3"}
        with rig.reader.ignoring("Conflict"):
            await rig.reader.ensure(rig.controller, rig.child("Secret", data=data))
    after = await rig.read("Secret")
    assert after["metadata"]["ownerReferences"] == before["metadata"]["ownerReferences"]
    assert after["data"] == before["data"]


@with_rig
async def test_a_child_that_was_given_away_as_the_guide_says_is_not_adopted(rig):
    await rig.sync(desired := rig.child("ConfigMap", data={"a": "1"}))
    edit = {"ownerReferences": None, "labels": None, "managedFields": [{}]}
    theirs = await rig.edit("ConfigMap", {"metadata": edit})
    with pytest.raises(rig.reader.APIError, match="already exists, and is not ours"):
        await rig.sync(desired)
    assert await rig.read("ConfigMap") == theirs


@pytest.mark.parametrize("deleted", ["owner", "orphan"])
@with_rig
async def test_nothing_is_adopted_during_a_deletion(rig, deleted):
    await rig.sync(desired := rig.child("ConfigMap"))
    orphan = await rig.edit(
        "ConfigMap", {"metadata": {"ownerReferences": None, "finalizers": ["a.b/c"]}}
    )
    if deleted == "owner":
        path = rig.other.path("ServiceAccount", f"{rig.namespace}/owner")
        await rig.other.send("DELETE", path, {"propagationPolicy": "Orphan"})
    else:
        await rig.other.delete(orphan)
    await rig.refresh("ConfigMap")
    with pytest.raises(rig.reader.APIError, match=r"has been deleted|is terminating"):
        await rig.reader.ensure(rig.controller, desired)
    assert "ownerReferences" not in (await rig.read("ConfigMap"))["metadata"]


@with_rig
async def test_ensure_can_remove_its_own_finalizer_from_a_terminating_child(rig):
    await rig.other.delete(
        await rig.sync(rig.child("ConfigMap", metadata={"finalizers": ["a.b/c"]}))
    )
    await rig.refresh("ConfigMap")
    await rig.reader.ensure(rig.controller, rig.child("ConfigMap"))
    assert await rig.read("ConfigMap") is None


@pytest.mark.parametrize("exact", [False, True])
@with_rig
async def test_keep_repeats_our_last_value_until_someone_takes_the_field(rig, exact):
    def deployment(replicas, image):
        return rig.child("Deployment", spec=deployment_spec({"image": image}, replicas=replicas))

    async def replicas(*arguments):
        return (await rig.sync(deployment(*arguments), exact))["spec"]["replicas"]

    assert [await replicas(rig.reader.KEEP, "a"), await replicas(6, "a")] == [1, 6]
    rig.restart()
    assert await replicas(rig.reader.KEEP, "b") == 6
    await rig.edit("Deployment", {"spec": {"replicas": 3}}, "/scale")
    assert await replicas(rig.reader.KEEP, "c") == 3


@pytest.mark.parametrize("container", [{}, {"resources": {"requests": {"cpu": 0.5}}, "args": None}])
@pytest.mark.parametrize("exact", [False, True])
@with_rig
async def test_is_up_to_date_agrees_with_ensure(rig, container, exact):
    def is_up_to_date(desired):
        actual = rig.reader.find_actual(rig.controller, desired)
        return rig.reader.is_up_to_date(actual, desired, exact)

    rig.controller.informers["Deployment"].labels = {"selected": "yes"}
    await rig.sync(desired := rig.child("Deployment", spec=deployment_spec(container)), exact)
    assert is_up_to_date(desired)
    assert not is_up_to_date(rig.reader.changed(desired, "spec", minReadySeconds=1))
    await rig.edit("Deployment", {"spec": deployment_spec({"image": "edited"})})
    await rig.refresh("Deployment")
    assert not is_up_to_date(desired)


@pytest.mark.parametrize("attack", ["edit", "unlabel", "delete"])
@with_rig
async def test_repeated_repairs_are_delayed_until_it_is_quiet(rig, attack):
    async def damage_and_sync():
        if attack == "delete":
            await rig.other.delete(await rig.read("ConfigMap"))
        else:
            edit = {"data": {"a": "theirs"}} if attack == "edit" else {"metadata": {"labels": None}}
            await rig.edit("ConfigMap", edit)
        await rig.sync(desired)

    await rig.sync(desired := rig.child("ConfigMap", data={"a": "ours"}))
    await damage_and_sync()
    with pytest.raises(rig.reader.APIError, match="keeps changing ConfigMap") as error:
        for _ in range(5):
            await damage_and_sync()
    assert ('"other"' in str(error.value)) == (attack == "edit")
    rig.skipped += 601
    await rig.sync(desired)
    await damage_and_sync()
    assert (await rig.read("ConfigMap"))["data"] == {"a": "ours"}


def test_the_history_of_deleted_objects_is_bounded(reader):
    informer = reader.Informer()
    informer.store("default/kept", {"metadata": {"namespace": "default", "name": "kept"}})
    kept = reader.history_of(informer, "default/kept")
    for number in range(5000):
        reader.history_of(informer, f"default/{number}")
    assert len(reader.HISTORIES[informer]) < 1010
    assert reader.history_of(informer, "default/kept") is kept


def value_at(obj, path):
    return reduce(lambda inner, name: (inner or {}).get(name), path.split(), obj)


def put(obj, path, value):
    *parents, name = path.split()
    reduce(lambda inner, parent: inner.setdefault(parent, {}), parents, obj)[name] = value
    return obj


def subjects(number):
    return [{"apiGroup": ROLE["apiGroup"], "kind": "User", "name": f"user-{number}"}]


METADATA = {"metadata labels a": str, "metadata labels b": str, "metadata annotations a": str}
KINDS = {
    "ConfigMap": ({}, {"data a": str, "data b": str, "data c": str}),
    "RoleBinding": ({"roleRef": ROLE}, {"subjects": subjects}),
    "Service": (
        {"spec": {"ports": [{"port": 80}]}},
        {"spec selector": lambda n: {"app": str(n)}, "spec externalIPs": lambda n: [f"8.0.0.{n}"]},
    ),
    "Deployment": (
        {"spec": deployment_spec()},
        {
            "spec replicas": int,
            "spec minReadySeconds": int,
            "spec template metadata annotations a": str,
        },
    ),
}
"""The required content of each kind, and how to make a new value for each of some other fields."""


async def interleave(rig, kind, seed):
    """Change random fields as the operator and as another client, and compare with the rule."""
    rng, required, fields = (
        random.Random(f"{kind} {seed}"),
        KINDS[kind][0],
        METADATA | KINDS[kind][1],
    )
    ours, theirs = {}, {}

    def desired():
        child = rig.child(kind, **deepcopy(required))
        return reduce(lambda obj, item: put(obj, *item), ours.items(), child)

    await rig.sync(desired())
    for step in range(1, 20):
        rig.skipped += 601  # or else the repairs would be delayed
        for number in range(10 * step, 10 * step + rng.randint(1, 3)):
            path = rng.choice(list(fields))
            match rng.choice(["set", "set", "unset", "edit", "remove", "unlabel", "restart"]):
                case "set":
                    ours[path] = fields[path](number)
                case "unset":
                    ours.pop(path, None)
                case "edit":
                    theirs[path] = fields[path](number)
                    await rig.edit(kind, put({}, path, theirs[path]))
                case "remove":
                    theirs.pop(path, None)
                    await rig.edit(kind, put({}, path, None))
                case "unlabel":
                    await rig.edit(
                        kind, put({}, "metadata labels", dict.fromkeys(rig.reader.MANAGED_BY))
                    )
                case "restart":
                    rig.restart()
                    await rig.refresh(kind)
        with rig.reader.ignoring("Conflict"):  # on a stale cache
            await rig.reader.ensure(rig.controller, desired())
        stored = await rig.sync(desired())
        theirs = {path: value for path, value in theirs.items() if path not in ours}
        expected = {"spec replicas": 1} | theirs | ours
        assert {p: value_at(stored, p) for p in fields} == {p: expected.get(p) for p in fields}


@pytest.mark.parametrize("seed", range(trials(2, full=20)))
@pytest.mark.parametrize("kind", KINDS)
@with_rig
async def test_set_fields_are_ours_unset_ones_are_removed_and_others_stay(rig, kind, seed):
    await interleave(rig, kind, seed)


def containers(name, **fields):
    return {"template": {"spec": {"containers": [{"name": name} | fields]}}}


VOLUME, MOUNT = {"name": "v", "emptyDir": {}}, {"name": "v", "mountPath": "/v"}
OUR_CHOICES = [
    lambda spec, pod, app: pod.update(volumes=[VOLUME]),
    lambda spec, pod, app: pod.update(dnsConfig={"nameservers": ["192.0.2.1"]}),
    lambda spec, pod, app: app.update(resources={"limits": {"memory": "1Gi"}}),
    lambda spec, pod, app: app.update(readinessProbe={"tcpSocket": {"port": 1}}),
    lambda spec, pod, app: app.update(ports=[{"name": "http", "containerPort": 80}]),
    lambda spec, pod, app: spec.update(strategy={"type": "Recreate"}),
]
THEIR_ADDITIONS = [
    {"replicas": 7},
    {"strategy": {"rollingUpdate": {"maxSurge": 3}}},
    {"template": {"spec": {"dnsPolicy": "None"}}},
    containers("sidecar", image="x", volumeMounts=[MOUNT]),
    containers("app", env=[{"name": "THEIRS", "value": "1"}]),
    containers("app", resources={"requests": {"memory": "2Gi"}}),
    containers("app", readinessProbe={"timeoutSeconds": 5}),
    containers("app", ports=[{"name": "http", "containerPort": 81}]),
]
"""Some of these are valid only with one of our choices, and others only without one."""


def contains(actual, part):
    if isinstance(part, dict):
        return all(name in actual and contains(actual[name], part[name]) for name in part)
    if isinstance(part, list):
        return all(any(contains(each, item) for each in actual) for item in part)
    return actual == part


@pytest.mark.parametrize("seed", range(trials(3, full=30)))
@with_rig
async def test_no_field_of_another_client_is_ever_lost(rig, seed):
    rng, added, rejections = random.Random(seed), [], 0
    await rig.sync(rig.child("Deployment", spec=deployment_spec()))
    for _ in range(30):
        number = rng.randrange(len(THEIR_ADDITIONS))
        theirs = rig.child("Deployment", False, apiVersion="apps/v1", spec=THEIR_ADDITIONS[number])
        path = f"{rig.other.path('Deployment', rig.key)}?fieldManager=other-{number}&force=true"
        with rig.reader.ignoring("Invalid"):
            await rig.other.send("PATCH", path, theirs)
            added.append(theirs["spec"])
        spec = deployment_spec({"image": f"app:{rng.random()}"})
        for choose in rng.sample(OUR_CHOICES, rng.randrange(4)):
            choose(spec, pod := spec["template"]["spec"], pod["containers"][0])
        before = await rig.read("Deployment")
        try:
            assert contains((await rig.sync(rig.child("Deployment", spec=spec)))["spec"], spec)
        except rig.reader.APIError as error:
            assert error.reason == "Invalid" and await rig.read("Deployment") == before
            rejections += 1
        stored = (await rig.read("Deployment"))["spec"]
        assert [each for each in added if not contains(stored, each)] == []
    assert added and rejections


@pytest.mark.slow
@over_http
@pytest.mark.parametrize("media", ["json", "merge-patch+json"])
@with_rig
async def test_a_connection_that_cannot_apply_gets_an_error_that_names_the_fix(rig, media):
    class OwnConnection:
        now = rig.connection.now

        async def request(self, method, path, body):
            headers = {"Content-Type": f"application/{media if method == 'PATCH' else 'json'}"}
            response = await http.session.request(
                method, http.server + path, json=body, headers=headers
            )
            return await response.json()

    http, rig.connection = rig.connection, OwnConnection()
    with pytest.raises(rig.reader.APIError, match=r"cannot apply.*content_type\(method, path\)"):
        await rig.sync(rig.child("ConfigMap"))
