"""Quantities are rounded, and compared by value, as on a real API server."""

import pytest

from kcm_lite.api.objects.paths import jsonpath
from tests.support.manifests import (
    cron_job,
    daemon_set,
    deployment,
    job,
    manifest,
    pod_with,
    replica_set,
    stateful_set,
)
from tests.support.serve import collection_of
from tests.support.simulate import container, pod_spec

pytestmark = pytest.mark.slow


def memory(amount):
    return {"resources": {"requests": {"memory": amount}}}


def requesting(workload):
    return lambda amount: container(workload, **memory(amount))


def claim(amount):
    return {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": amount}}}


def with_volume(**source):
    return pod_spec(job(), volumes=[{"name": "v", **source}])


OBJECTS = {
    **{
        raw["kind"]: requesting(raw)
        for raw in (deployment(), replica_set(), stateful_set(), daemon_set(), job(), cron_job())
    },
    "Pod": lambda q: pod_with(memory(q)),
    "claim": lambda q: manifest("v1", "PersistentVolumeClaim", spec=claim(q)),
    "claim template": lambda q: stateful_set(
        volumeClaimTemplates=[{"metadata": {"name": "data"}, "spec": claim(q)}]
    ),
    "ephemeral volume": lambda q: with_volume(
        ephemeral={"volumeClaimTemplate": {"spec": claim(q)}}
    ),
    "sizeLimit": lambda q: with_volume(emptyDir={"sizeLimit": q}),
    "not a quantity": lambda q: container(job(), env=[{"name": "A", "value": q}]),
    "quota": lambda q: manifest("v1", "ResourceQuota", spec={"hard": {"memory": q}}),
    "LimitRange": lambda q: manifest(
        "v1", "LimitRange", spec={"limits": [{"type": "Container", "max": {"memory": q}}]}
    ),
    "PodTemplate": lambda q: manifest(
        "v1", "PodTemplate", template={"spec": pod_with(memory(q))["spec"]}
    ),
}


def outcome(response):
    paths = ".metadata.generation", ".metadata.annotations", "..memory", "..storage", "..sizeLimit"
    return response.status, [jsonpath(response.json(), path) for path in paths]


@pytest.mark.parametrize("case", OBJECTS)
@pytest.mark.parametrize(("old", "new"), [("1Gi", "1073741824"), ("1m", "0.0001"), ("1Gi", "2G")])
def test_an_update_of_a_quantity(both, namespace, case, old, new):
    before, after = OBJECTS[case](old), OBJECTS[case](new)
    path = collection_of(before, namespace)
    assert both.compare("POST", path, before, view=outcome).status == 201
    merge = {"Content-Type": "application/merge-patch+json"}
    both.compare("PATCH", f"{path}/{before['metadata']['name']}", after, merge, view=outcome)
