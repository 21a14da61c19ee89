"""Values that an apply treats specially, and the limits that the toolkit's guide states."""

from copy import deepcopy

import pytest

from tests.package.mini.workloads import crd
from tests.package.notebook.template.rig import deployment_spec, with_rig


@with_rig
async def test_none_leaves_a_field_to_others(rig):
    def deployment(image):
        spec = deployment_spec({"image": image, "args": None}, replicas=None)
        return rig.child("Deployment", metadata={"labels": None}, spec=spec)

    await rig.sync(deployment("app:1"))
    await rig.edit("Deployment", {"spec": deployment_spec({"args": ["theirs"]}, replicas=10)})
    spec = (await rig.sync(deployment("app:2")))["spec"]
    (container,) = spec["template"]["spec"]["containers"]
    assert (spec["replicas"], container["image"], container["args"]) == (10, "app:2", ["theirs"])


@with_rig
async def test_none_removes_a_field_of_ours(rig):
    await rig.sync(rig.child("Secret", stringData={"a": "1", "b": "2"}))
    stored = await rig.sync(rig.child("Secret", stringData={"a": "1", "b": None}))
    assert stored["data"] == {"a": "MQ=="}


@pytest.mark.parametrize("field", ["data", "stringData"])
@pytest.mark.parametrize("value", [271828, b"271828", {"nested": "271828"}], ids=type)
@with_rig
async def test_an_error_names_the_key_of_a_secret_but_not_its_value(rig, field, value):
    with pytest.raises(TypeError, match=f"Secret {rig.key}: pin must be a string") as error:
        await rig.sync(rig.child("Secret", **{field: {"pin": value}}))
    assert "271828" not in str(error.value) and rig.sent == []


@with_rig
async def test_the_rejection_of_a_secret_that_is_not_base64_has_no_value(rig):
    with pytest.raises(rig.reader.APIError, match="Secret") as error:
        await rig.sync(rig.child("Secret", data={"pin": "271828!"}))
    assert "271828" not in str(error.value)


@with_rig
async def test_every_character_is_stored_unchanged(rig):
    text = " ".join(map(chr, [*range(0xD800), *range(0xE000, 0x10100), 0x1F600, 0x10FFFF]))
    stored = (await rig.sync(rig.child("ConfigMap", data={"page": text})))["data"]["page"]
    assert stored.split(" ") == text.split(" ")


@pytest.mark.parametrize("field", ["serviceAccountName", "serviceAccount"])
@pytest.mark.parametrize("kind", ["Deployment", "CronJob"])
@with_rig
async def test_pods_lose_a_service_account_that_is_no_longer_set(rig, kind, field, caplog):
    def spec(**pod):
        spec = deployment_spec()
        spec["template"]["spec"] |= pod
        if kind != "CronJob":
            return spec
        spec["template"]["spec"]["restartPolicy"] = "Never"
        return {"schedule": "@daily", "jobTemplate": {"spec": {"template": spec["template"]}}}

    desired = rig.child(kind, spec=spec(**{field: "admin"}))
    unmodified = deepcopy(desired)
    await rig.sync(desired)
    await rig.edit(kind, {"spec": spec(serviceAccountName="edited")})
    assert "'serviceAccountName': 'admin'" in str((await rig.sync(desired))["spec"])
    assert "serviceAccount" not in str((await rig.sync(rig.child(kind, spec=spec())))["spec"])
    assert desired == unmodified and "serviceAccount" not in caplog.text


@with_rig
async def test_our_entry_for_the_status_is_not_mistaken_for_the_one_for_the_spec(rig):
    await rig.sync(rig.child("Deployment", spec=deployment_spec(replicas=2)))
    path = f"{rig.other.path('Deployment', rig.key)}/status?fieldManager=my-operator&force=true"
    body = rig.child("Deployment", owned=False, apiVersion="apps/v1", status={"replicas": 1})
    stored = await rig.other.send("PATCH", path, body)
    for _ in range(2):  # either entry can be first, because the API server sorts them by time
        stored["metadata"]["managedFields"].reverse()
        assert rig.reader.owned_fields(stored)["spec"]["replicas"] == 2


@with_rig
async def test_an_entry_in_our_empty_map_costs_one_request_and_stays(rig):
    await rig.sync(desired := rig.child("ConfigMap", data={}))
    await rig.edit("ConfigMap", {"data": {"a": "theirs"}})
    rig.sent.clear()
    assert (await rig.sync(desired))["data"] == {"a": "theirs"} and rig.sent == ["PATCH"]


@with_rig
async def test_a_default_is_computed_only_once(rig):
    async def policy_types(**spec):
        policy = await rig.sync(rig.child("NetworkPolicy", spec={"podSelector": {}, **spec}))
        return policy["spec"]["policyTypes"]

    assert await policy_types() == await policy_types(egress=[{}]) == ["Ingress"]
    assert await policy_types(egress=[{}], policyTypes=["Egress"]) == ["Egress"]


@pytest.mark.slow
@pytest.mark.parametrize("on_server", ["control_plane"], indirect=True)
@with_rig
async def test_an_emptied_map_is_null_until_the_next_apply(rig, control_plane, monkeypatch):
    control_plane.create(crd("Schemaless", "schemalesses", "Namespaced"))
    monkeypatch.setitem(rig.reader.API_VERSIONS, "Schemaless", "example.com/v1")
    await rig.sync(rig.child("Schemaless", spec={"values": {"a": 1}}))
    emptied = rig.child("Schemaless", spec={"values": {}})
    assert (await rig.sync(emptied))["spec"] == {"values": None}
    rig.restart()
    assert (await rig.sync(emptied))["spec"] == {"values": {}}


@with_rig
async def test_a_stored_object_is_rejected_as_a_desired_one(rig):
    stored = await rig.sync(rig.child("ConfigMap"))
    with pytest.raises(rig.reader.APIError, match="managedFields must be nil"):
        await rig.sync(stored | {"data": {"a": "b"}})


@with_rig
async def test_a_cluster_role_with_a_namespace_is_rejected(rig):
    with pytest.raises(rig.reader.APIError, match="could not find the requested resource"):
        await rig.sync(rig.child("ClusterRole", owned=False))


@with_rig
async def test_a_key_that_is_a_number_is_a_string(rig):
    await rig.sync(desired := rig.child("ConfigMap", data={9000: "shop/web:80"}))
    rig.restart()
    rig.sent.clear()
    assert (await rig.sync(desired))["data"] == {"9000": "shop/web:80"} and rig.sent == []
    await rig.other.update(await rig.read("ConfigMap") | {"data": {9001: "updated"}})
    assert (await rig.read("ConfigMap"))["data"] == {"9001": "updated"}


@with_rig
async def test_a_child_in_another_version_than_the_stored_one(rig, monkeypatch):
    kind, target = "HorizontalPodAutoscaler", {"apiVersion": "apps/v1", "kind": "Deployment"}
    monkeypatch.setitem(rig.reader.API_VERSIONS, kind, "autoscaling/v1")
    spec = {"scaleTargetRef": target | {"name": "web"}, "maxReplicas": 5}
    for percent in (50, 70):
        spec["targetCPUUtilizationPercentage"] = percent
        stored = await rig.sync(desired := rig.child(kind, spec=spec))
        assert spec.items() <= stored["spec"].items()
    await rig.edit(kind, {"spec": {"targetCPUUtilizationPercentage": 10}})
    assert (await rig.sync(desired))["spec"] == stored["spec"]
