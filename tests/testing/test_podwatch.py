"""Pods of a served cluster, counted from outside."""

from __future__ import annotations

from pathlib import Path

import pytest

from kcm_lite.testing.podwatch import watch_pods
from kcm_lite.testing.served import served

SHOP = Path(__file__).parents[2] / "examples" / "deployment.yaml"


def test_pods_are_counted_while_the_block_runs() -> None:
    with served(SHOP, speed=10) as cluster, watch_pods(cluster.kubeconfig, "app=shop") as pods:
        pods.wait(ready=10)
        assert len(pods.names) == pods.lowest == 10
        with pytest.raises(TimeoutError, match="10 of 10 pods ready, expected 11"):
            pods.wait(ready=11, seconds=0.1)
        with pytest.raises(TimeoutError):
            pods.wait(ready=10, without=pods.names, seconds=0.1)
