"""Pods of a served cluster, counted from outside."""

from pathlib import Path

import pytest

from kcm_lite.api.codec.serial import decode
from kcm_lite.testing.podwatch import PodWatch, watch_pods
from kcm_lite.testing.served import served
from tests.support.manifests import pod

pytestmark = pytest.mark.usefixtures("intended_notes")

SHOP = Path(__file__).parents[3] / "examples" / "deployment.yaml"


@pytest.mark.slow
def test_pods_are_counted_while_the_block_runs() -> None:
    with served(SHOP, speed=10) as cluster, watch_pods(cluster.kubeconfig, "app=shop") as pods:
        pods.wait(ready=10)
        assert len(pods.names) == pods.lowest == 10
        with pytest.raises(TimeoutError, match="10 of 10 pods ready, expected 11"):
            pods.wait(ready=11, seconds=0.1)
        with pytest.raises(TimeoutError):
            pods.wait(ready=10, without=pods.names, seconds=0.1)


def see(watch, *names):
    ready = {"conditions": [{"type": "Ready", "status": "True"}]}
    watch.see(tuple(decode(pod(name) | {"status": ready}) for name in names))


def test_the_lowest_count_needs_no_wait(caplog):
    watch = PodWatch()
    for names in ("ab", "a", "ac"):
        see(watch, *names)
    assert watch.lowest == 1
    watch.wait(ready=2, without=["b"], seconds=0)
    assert (watch.lowest, caplog.messages) == (2, [])


def test_a_watch_that_matches_nothing_says_so(caplog):
    watch = PodWatch()
    watch.wait(ready=0, seconds=0)
    assert "no pod has matched" in caplog.text
    with pytest.raises(TimeoutError, match="no pod has matched"):
        watch.wait(ready=1, seconds=0)
    assert watch.lowest == 0


def test_the_pods_to_do_without_must_have_been_seen(caplog):
    watch = PodWatch()
    see(watch, "web-1")
    with pytest.raises(TimeoutError):
        watch.wait(ready=1, without="web-1", seconds=0)
    watch.wait(ready=1, without=["pod/web-1"], seconds=0)
    assert "no pod in without was ever seen" in caplog.text
