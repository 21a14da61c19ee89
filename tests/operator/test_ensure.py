"""`ensure` shares objects with other clients, in the sandbox, in serve and on a real API server."""

import random
from copy import deepcopy
from functools import reduce

import pytest

from tests.operator.rig import ROLE, deployment_spec, with_rig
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


@pytest.mark.parametrize("name", [{}, {"name": "http"}])
@with_rig
async def test_an_edited_port_is_repaired_and_can_be_removed_later(rig, name):
    def service(port):
        return rig.child("Service", spec={"ports": [{"port": port, **name}]})

    await rig.sync(service(80))
    await rig.edit("Service", {"spec": service(81)["spec"] | {"sessionAffinity": "ClientIP"}})
    for port in (80, 82):
        spec = (await rig.sync(service(port)))["spec"]
        assert [each["port"] for each in spec["ports"]] == [port]
        assert spec["sessionAffinity"] == "ClientIP"


@with_rig
async def test_fields_that_cannot_coexist_with_ours_are_reset_and_no_others(rig):
    ours = {"env": [{"name": "A", "value": "1"}], "readinessProbe": {"tcpSocket": {"port": 1}}}
    await rig.sync(rig.child("Deployment", spec=deployment_spec(ours)))
    env = [{"name": "A", "valueFrom": {"fieldRef": {"fieldPath": "spec.nodeName"}}}, {"name": "B"}]
    spec = deployment_spec({"env": env, "readinessProbe": {"httpGet": {"port": 1}}}, replicas=10)
    spec["template"]["spec"]["containers"].append({"name": "sidecar", "image": "x"})
    await rig.edit("Deployment", {"spec": spec})
    spec = deployment_spec(ours, strategy={"type": "Recreate"})  # it clashes with a default
    spec = (await rig.sync(rig.child("Deployment", spec=spec)))["spec"]
    app, _ = spec["template"]["spec"]["containers"]
    assert app["env"] == [*ours["env"], {"name": "B"}] and "tcpSocket" in app["readinessProbe"]
    assert (spec["replicas"], spec["strategy"]) == (10, {"type": "Recreate"})
    before = await rig.sync(rig.child("Deployment", spec=deployment_spec()))
    app, _ = before["spec"]["template"]["spec"]["containers"]
    assert app["env"] == [{"name": "B"}] and "readinessProbe" not in app
    with pytest.raises(rig.reader.APIError, match=r"is invalid.*image: Required"):
        await rig.sync(rig.child("Deployment", spec=deployment_spec({"image": ""})))
    assert await rig.read("Deployment") == before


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
    labels = {"labels": rig.reader.MANAGED_BY} if cache == "has theirs" else {}
    theirs = await rig.other.create("ConfigMap", rig.child("ConfigMap", False, labels))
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
    assert not rig.reader.HISTORIES[rig.controller.informers["ConfigMap"]].applied


@with_rig
async def test_an_immutable_field_needs_a_new_object(rig):
    old = await rig.sync(rig.child("RoleBinding", roleRef=ROLE))
    desired = rig.child("RoleBinding", roleRef=ROLE | {"name": "edit"})
    with pytest.raises(rig.reader.APIError, match="roleRef"):
        await rig.sync(desired)
    await rig.other.delete(old)
    assert (await rig.sync(desired))["roleRef"]["name"] == "edit"


@pytest.mark.slow
@over_http
@pytest.mark.parametrize("owned", [True, False])
@with_rig
async def test_a_child_of_an_earlier_download_is_converted(rig, owned):
    marked = {"annotations": {"my-operator/fingerprint": "abc", "my-operator/keys": ""}}
    spec = deployment_spec(minReadySeconds=5)
    await rig.other.create("Deployment", rig.child("Deployment", owned, marked, spec=spec))
    old = await rig.edit("Deployment", {"spec": {"replicas": 10}})
    new = await rig.sync(rig.child("Deployment", owned, spec=deployment_spec()))
    assert new["spec"] | {"minReadySeconds": 5} == old["spec"] != new["spec"]
    assert new["metadata"]["uid"] == old["metadata"]["uid"] and "annotations" not in new["metadata"]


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


@pytest.mark.slow
@over_http
@pytest.mark.parametrize(
    ("kind", "media"), [*zip(KINDS, ["json", "merge-patch+json"] * 2, strict=True)]
)
@with_rig
async def test_a_connection_that_cannot_apply_follows_the_rule_and_warns(rig, kind, media, caplog):
    class OwnConnection:
        async def request(self, method, path, body):
            headers = {"Content-Type": f"application/{media if method == 'PATCH' else 'json'}"}
            response = await http.session.request(
                method, http.server + path, json=body, headers=headers
            )
            return await response.json()

    http, rig.connection = rig.connection, OwnConnection()
    await interleave(rig, kind, 0)
    assert "This Connection cannot apply" in caplog.text
