"""The manager emulates the server's version, unless the command line says otherwise."""

import random
from datetime import UTC, datetime

import pytest

from kcm_lite.manager.command import answer
from kcm_lite.manager.start import build_controllers, new_context
from kcm_lite.remote.manager.version import follow_server
from kcm_lite.sim.cluster import Cluster

GATE = "MutableSchedulingDirectivesForSuspendedJobs"  # alpha in 1.35


def follow(version, *flags):
    config = answer(["--secure-port=0", *flags], now=datetime.now(UTC)).config
    return follow_server(config, {"gitVersion": version} if isinstance(version, str) else version)


@pytest.mark.parametrize(
    ("version", "flags", "minor", "reason"),
    [
        ("v1.34.3", [], 34, "the server's version"),
        ("v1.31.2-eks-1", [], 31, "the server's version"),
        ("v1.30.4+k3s1", [], 30, "the server's version"),
        (
            {"gitVersion": "v1.35.0", "emulationMajor": "1", "emulationMinor": "33"},
            [],
            33,
            "server",
        ),
        ("v1.36.2", [], 36, "the server's version"),
        ("v1.37.1", [], 37, "the server's version"),
        ("v1.37.1", ["--feature-gates=SidecarContainers=true"], 36, "not valid for the server's"),
        ("v1.36.2", ["--emulated-version=1.37"], 37, "--emulated-version"),
        ("v1.40.0", [], 37, "closest to the server's 1.40"),
        ("v2.0.0", [], 37, "closest to the server's 2.0"),
        ("v1.16.0", [], 20, "closest to the server's 1.16"),
        ("v0.0.0-master+$Format:%H$", [], 36, "unknown"),
        ({}, [], 36, "unknown"),
        ("v1.34.3", ["--emulated-version=1.36"], 36, "--emulated-version"),
        ("v1.34.3", ["--emulated-version=1.33"], 33, "--emulated-version"),
        ("v1.34.3", [f"--feature-gates={GATE}=true"], 35, "not valid for the server's 1.34"),
    ],
)
def test_the_version_and_the_reason(version, flags, minor, reason):
    completed, message = follow(version, *flags)
    assert completed.config.feature_gates.release == (1, minor)
    assert f"Kubernetes 1.{minor}," in message and reason in message


def test_feature_gates_take_precedence():
    gate = "DeploymentReplicaSetTerminatingReplicas"
    assert not follow("v1.34.3")[0].config.feature_gates.enabled(gate)
    assert follow("v1.34.3", f"--feature-gates={gate}=true")[0].config.feature_gates.enabled(gate)


def test_an_old_server_loses_no_controller():
    def built(version):
        cluster, (completed, _) = Cluster(controllers=()), follow(version)
        context = new_context(completed, cluster.transport, cluster.clock, rng=random.Random(0))
        return list(build_controllers(context))

    assert built("v1.20.0") == built("v1.36.0")
