"""A scenario's version decides what its keys mean, but not how the rest is simulated."""

import pytest

from kcm_lite import workload
from kcm_lite.sim.scenario.parse import Scenario
from tests.support.sim import run, scenario

VERSIONS = [({}, False), ({"version": 2}, False), ({"version": 1}, True)]


@pytest.mark.parametrize("version", [1, 2])
def test_an_invalid_image_rolls_out_in_no_version(version):
    objects = [workload("Deployment", "web", image="App:")]
    expect = [{"object": "Deployment/web", "verdict": "complete"}]
    assert not run(objects=objects, expect=expect, version=version).ok


@pytest.mark.parametrize(("version", "is_old"), VERSIONS)
def test_only_version_1_creates_pods_faster_than_kubernetes(version, is_old):
    objects = [workload("ReplicaSet", "web", replicas=100)]
    created = run(objects=objects, until=2, **version).cluster.created("pods")
    assert created == 100 if is_old else 30 < created <= 30 + 2 * 20


@pytest.mark.parametrize(
    ("keys", "limits"),
    [
        ({}, (20, 30)),
        ({"batch": "default"}, (20, 30)),
        ({"batch": "burst"}, (1000, 1000)),
        ({"managerFlags": ["--kube-api-qps=50"]}, (50, 30)),
        ({"version": 1, "managerFlags": ["--kube-api-qps=50"]}, (50, 1000)),
        ({"version": 1, "batch": "qps"}, (20, 30)),
    ],
)
def test_rate_limits(keys, limits):
    parsed = scenario(**keys)
    assert (parsed.qps, parsed.burst) == limits


def test_the_class_has_the_defaults_of_the_file():
    assert Scenario("test", until=20, source="test.yaml") == scenario()
