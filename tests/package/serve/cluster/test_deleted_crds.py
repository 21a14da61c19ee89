"""A server that runs for a long time releases the classes of deleted CRDs."""

import gc

import pytest

from kcm_lite.api.meta import OpenObject
from kcm_lite.serve.cluster import retention
from kcm_lite.sim.cluster import Cluster
from tests.support.manifests import crd, widget

pytestmark = pytest.mark.slow


def test_the_classes_of_deleted_crds_are_released(monkeypatch):
    monkeypatch.setattr(retention, "MAX_HISTORY_BYTES", 1)
    cluster = Cluster(controllers=[], nodes=0)
    compactor = retention.Compactor(cluster, 100_000)
    for n in range(10):
        for title in "first", "second":  # an update builds the kind again
            cluster.apply([crd(f"released{n}", {"title": title}), widget(f"released{n}")])
        cluster.delete(f"crd/widgets.released{n}.example.com")
        cluster.run_for(1)
        compactor.compact()
    gc.collect()
    assert sum("released" in kind.API_VERSION for kind in OpenObject.__subclasses__()) <= 2
