"""A real control plane's dump of a dead node, against what that control plane went on to do.

Two of the Deployment's six pods were on ``worker-3``, which had been unreachable for some seconds.
They stayed unready, and the budget rejected the eviction of another pod, for 290 seconds.
"""

import gzip
import json

import pytest

from kcm_lite import Cluster
from tests.support.simulate import simulate
from tests.support.tools import ROOT

pytestmark = pytest.mark.usefixtures("in_tmp_path")

ITEMS = json.loads(gzip.decompress((ROOT / "tests/data/dead_node.json.gz").read_bytes()))["items"]
WITHOUT_NODES = [item for item in ITEMS if item["kind"] != "Node"]
RECOVERY = pytest.approx(290, abs=20)  # the simulated failure starts with the run

both_exports = pytest.mark.parametrize("items", [ITEMS, WITHOUT_NODES], ids=["nodes", "no nodes"])


@both_exports
def test_the_pods_stay_unready_until_they_are_evicted(items):
    verdict = simulate(items).verdict("Deployment/api")
    assert verdict["finished"] == RECOVERY
    assert verdict["assuming"] == "the failure of worker-3 has only just begun"


@both_exports
def test_the_budget_holds_up_a_drain(items):
    (drain,) = simulate(items, "--do", "drain, node: worker-1, at: 5", "--until", "200").data[
        "drains"
    ]
    assert not drain["drained"] and "budget" in str(drain["heldUpBy"]).lower()


@both_exports
def test_the_library_keeps_them_unready_too(items, caplog):
    with Cluster() as cluster:
        assert "start again" not in str(cluster.apply(items))
        assert cluster.wait("deployment/api") == RECOVERY
    assert "was exported with" not in caplog.text
