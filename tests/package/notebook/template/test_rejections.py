"""If our fields do not fit someone else's, `ensure` changes nothing unless it is `exact`."""

import json
import re
from copy import deepcopy

import pytest

from kcm_lite.notebook.downloads import project
from tests.package.notebook.template.rig import deployment_spec, with_rig

GUIDE = project.TEMPLATE / "TOOLKIT.md.txt"
PROBE = {"tcpSocket": {"port": 1}}
TARGET = {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}}


def stateful_set(pod=None, spec=None, **container):
    spec = deployment_spec(container, serviceName="web", **spec or {})
    spec["template"]["spec"] |= pod or {}
    return spec


def ports(named, *more):
    return [{"containerPort": named, "name": "http"}, {"containerPort": 53}, *more]


UDP = {"containerPort": 53, "protocol": "UDP"}
# What we set first, someone else's edit, and what we set next. The key is what is in the way.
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


async def expect_rejection_until_exact(rig, desired):
    """Return the spec after `exact=True`."""
    before = await rig.read(desired["kind"])
    with pytest.raises(rig.reader.APIError, match="is invalid"):
        await rig.sync(desired)
    assert await rig.read(desired["kind"]) == before
    stored = await rig.sync(desired, exact=True)
    assert "my-operator-update" not in str(stored["metadata"]["managedFields"])
    return stored["spec"]


@pytest.mark.parametrize("case", CASES)
@with_rig
async def test_a_field_in_the_way_stays(rig, case):
    first, edit, last = (stateful_set(**deepcopy(each)) for each in CASES[case])
    await rig.sync(rig.child("StatefulSet", spec=first))
    await rig.edit("StatefulSet", {"spec": edit | {"replicas": 7}})
    spec = await expect_rejection_until_exact(rig, rig.child("StatefulSet", spec=last))
    assert spec["replicas"] == 1


@pytest.mark.parametrize(
    ("kind", "spec", "edit"),
    [
        (
            "HorizontalPodAutoscaler",
            TARGET | {"maxReplicas": 5},
            {"minReplicas": 8, "maxReplicas": 9},
        ),
        ("PodDisruptionBudget", {"minAvailable": 1}, {"minAvailable": None, "maxUnavailable": 1}),
        ("Service", {"ports": [{"port": 80}]}, {"ports": [{"port": 81}]}),
    ],
)
@with_rig
async def test_an_edit_that_cannot_be_undone_alone_stays(rig, kind, spec, edit):
    before = await rig.sync(desired := rig.child(kind, spec=spec))
    await rig.edit(kind, {"spec": edit})
    assert await expect_rejection_until_exact(rig, desired) == before["spec"]


@pytest.mark.parametrize("remedy", ["exact", "patch"])
@with_rig
async def test_a_switch_to_recreate_needs_one_of_the_guides_remedies(rig, remedy):
    await rig.sync(rig.child("Deployment", spec=deployment_spec()))
    desired = rig.child("Deployment", spec=deployment_spec(strategy={"type": "Recreate"}))
    if remedy == "exact":
        await expect_rejection_until_exact(rig, desired)
    else:
        patch = re.search(r"patch deployment NAME -p '(.*)'", GUIDE.read_text())[1]
        await rig.edit("Deployment", json.loads(patch))
    assert (await rig.sync(desired))["spec"]["strategy"] == {"type": "Recreate"}


@with_rig
async def test_a_sidecar_that_mounts_our_renamed_volume_stays(rig):
    def deployment(volume):
        spec = deployment_spec({"volumeMounts": [{"name": volume, "mountPath": "/v"}]})
        spec["template"]["spec"]["volumes"] = [{"name": volume, "emptyDir": {}}]
        return rig.child("Deployment", spec=spec)

    (app,) = (await rig.sync(deployment("old")))["spec"]["template"]["spec"]["containers"]
    pod = {"containers": [app, app | {"name": "sidecar"}]}
    await rig.edit("Deployment", {"spec": {"template": {"spec": pod}}})
    await expect_rejection_until_exact(rig, deployment("new"))


@with_rig
async def test_a_variable_that_is_set_twice_needs_the_guides_merge(rig):
    defaults, overrides = {"A": "default", "B": "default"}, {"A": "override"}
    env = [{"name": k, "value": v} for each in (defaults, overrides) for k, v in each.items()]
    with pytest.raises(rig.reader.APIError, match="duplicate entries"):
        await rig.sync(rig.child("Deployment", spec=deployment_spec({"env": env})))
    merge = re.search(r"`duplicate entries`.*as in `(.*)`", GUIDE.read_text())[1]
    env = eval(merge.replace("\\|", "|"), {"defaults": defaults, "overrides": overrides})
    stored = await rig.sync(rig.child("Deployment", spec=deployment_spec({"env": env})))
    assert "override" in str(stored["spec"])


@with_rig
async def test_nothing_is_written_if_our_own_label_is_invalid(rig):
    before = await rig.sync(rig.child("ConfigMap", data={"a": "1"}))
    with pytest.raises(rig.reader.APIError, match=r"metadata\.labels"):
        await rig.sync(rig.child("ConfigMap", metadata={"labels": {"a": "?"}}, data={"a": "2"}))
    assert await rig.read("ConfigMap") == before
