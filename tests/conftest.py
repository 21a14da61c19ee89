"""Shared fixtures, and the Hypothesis profiles.

Hypothesis tries the same examples in every run, without a limit on real time.
``pytest --hypothesis-profile=search`` looks for new ones.
"""

import pytest
from hypothesis import HealthCheck, settings

from kcm_lite import Cluster

settings.register_profile(
    "same", deadline=None, derandomize=True, suppress_health_check=[HealthCheck.too_slow]
)
settings.register_profile("search", settings.get_profile("same"), derandomize=False)
settings.load_profile("same")


@pytest.fixture(scope="session")
def control_plane(tmp_path_factory):
    """An admin client of a real API server; its ``kubeconfig`` is for other clients."""
    from tests.support.controlplane import control_plane

    with control_plane(tmp_path_factory.mktemp("control-plane")) as client:
        yield client


@pytest.fixture
def bare_cluster():
    """A cluster without controllers."""
    cluster = Cluster(controllers=())
    yield cluster
    cluster.close()


@pytest.fixture
def in_tmp_path(tmp_path, monkeypatch):
    """Run the test in its own temporary directory."""
    monkeypatch.chdir(tmp_path)
