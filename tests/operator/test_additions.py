"""If the merged object is invalid, `ensure` removes only the additions that cause that."""

from copy import deepcopy

import pytest

from tests.operator.rig import deployment_spec, with_rig

PROBE = {"tcpSocket": {"port": 1}}
TARGET = {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}}


def stateful_set(pod=None, spec=None, **container):
    spec = deployment_spec(container, serviceName="web", **spec or {})
    spec["template"]["spec"] |= pod or {}
    return spec


def ports(named, *more):
    return [{"containerPort": named, "name": "http"}, {"containerPort": 53}, *more]


UDP = {"containerPort": 53, "protocol": "UDP"}
# What we set first, someone else's edit, and what we set next. The key is what has to be removed.
CASES = {
    "rollingUpdate": ({}, {}, {"spec": {"updateStrategy": {"type": "OnDelete"}}}),
    "readinessProbe": (
        {"readinessProbe": PROBE},
        {"readinessProbe": PROBE | {"timeoutSeconds": 5}},
        {},
    ),
    "dnsPolicy": (
        {"pod": {"dnsConfig": {"nameservers": ["192.0.2.1"]}}},
        {"pod": {"dnsPolicy": "None"}},
        {},
    ),
    "privileged": (
        ours := {"securityContext": {"allowPrivilegeEscalation": False}},
        {"securityContext": {"allowPrivilegeEscalation": True, "privileged": True}},
        ours,
    ),
    "requests": (
        ours := {"resources": {"limits": {"memory": "1Gi"}}},
        {"resources": {"limits": {"memory": "4Gi"}, "requests": {"memory": "2Gi"}}},
        ours,
    ),
    "ports.0": ({"ports": ports(80)}, {"ports": ports(81, UDP)}, {"ports": ports(80)}),
}


@pytest.fixture
def logged(reader, monkeypatch):
    """The paths in the warnings about removed fields."""
    paths = []

    def warning(message, path, *_):
        if message.startswith("Removed"):
            paths.append(path)

    monkeypatch.setattr(reader.log, "warning", warning)
    return paths


@pytest.mark.parametrize("removed", CASES)
@with_rig
async def test_unrelated_additions_stay(rig, removed, logged):
    first, edit, last = (stateful_set(**deepcopy(each)) for each in CASES[removed])
    await rig.sync(rig.child("StatefulSet", spec=first))
    in_container = {"env": [{"name": "A"}], "volumeMounts": [{"name": "v", "mountPath": "/v"}]}
    in_pod = {"volumes": [{"name": "v", "emptyDir": {}}], "nodeSelector": {"a": "b"}}
    pod = edit["template"]["spec"]
    pod["containers"] = [{"name": "sidecar", "image": "x"}, pod["containers"][0] | in_container]
    pod |= in_pod
    edit["template"]["metadata"] = {"labels": {"team": "a"}}
    metadata = {"annotations": {"a": "b"}, "finalizers": ["a.b/c"]}
    await rig.edit("StatefulSet", {"metadata": metadata, "spec": edit | {"replicas": 7}})

    stored = await rig.sync(desired := rig.child("StatefulSet", spec=last))
    pod = stored["spec"]["template"]["spec"]
    sidecar, app = pod["containers"]
    assert rig.reader.is_up_to_date(
        stored, rig.reader.changed(desired, "metadata", labels=rig.reader.MANAGED_BY)
    )
    assert (stored["spec"]["replicas"], sidecar["name"]) == (7, "sidecar")
    assert stored["spec"]["template"]["metadata"]["labels"]["team"] == "a"
    for added, actual in (metadata, stored["metadata"]), (in_pod, pod), (in_container, app):
        assert added.items() <= actual.items()
    assert (UDP in app.get("ports", [])) == (removed == "ports.0")
    (path,) = logged
    assert path.endswith(f".{removed}")


@pytest.mark.parametrize(
    ("kind", "spec", "edit", "removed"),
    [
        (
            "HorizontalPodAutoscaler",
            TARGET | {"maxReplicas": 5},
            {"minReplicas": 8, "maxReplicas": 9},
            "minReplicas",
        ),
        (
            "PodDisruptionBudget",
            {"minAvailable": 1},
            {"minAvailable": None, "maxUnavailable": 1},
            "maxUnavailable",
        ),
    ],
)
@with_rig
async def test_an_edit_to_two_fields_is_undone(rig, kind, spec, edit, removed, logged):
    before = await rig.sync(desired := rig.child(kind, spec=spec))
    await rig.edit(kind, {"spec": edit})
    assert (await rig.sync(desired))["spec"] == before["spec"]
    assert logged == [f".spec.{removed}"]


@with_rig
async def test_nothing_is_written_if_our_own_label_is_invalid(rig):
    before = await rig.sync(rig.child("ConfigMap", data={"a": "1"}))
    with pytest.raises(rig.reader.APIError, match=r"metadata\.labels"):
        await rig.sync(rig.child("ConfigMap", metadata={"labels": {"a": "?"}}, data={"a": "2"}))
    assert await rig.read("ConfigMap") == before


@pytest.mark.parametrize(
    ("failure", "raised"), [("Conflict", "Conflict"), ("Forbidden", "Invalid")]
)
@with_rig
async def test_a_failed_dry_run_does_not_hide_its_cause(rig, failure, raised, monkeypatch):
    async def update(obj, suffix):
        raise rig.reader.APIError({"reason": failure, "message": "the dry run's own problem"})

    kind, warnings = "PodDisruptionBudget", []
    await rig.sync(desired := rig.child(kind, spec={"minAvailable": 1}))
    await rig.edit(kind, {"spec": {"minAvailable": None, "maxUnavailable": 1}})
    await rig.refresh(kind)
    rig.controller.client.update = update
    monkeypatch.setattr(rig.reader.log, "warning", lambda *parts, **_: warnings.append(parts))
    with pytest.raises(rig.reader.APIError) as error:
        await rig.reader.ensure(rig.controller, desired)
    assert error.value.reason == raised
    assert ("own problem" in str(warnings)) == (failure == "Forbidden")
