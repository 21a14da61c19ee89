"""A feed reports exactly enough for a reader to keep an ordered copy of one index group."""

import random

import pytest

from kcm_lite.api.core import Pod
from kcm_lite.api.meta import ObjectMeta
from kcm_lite.client.cache import NAMESPACE_INDEX, Indexer, index_by_namespace
from kcm_lite.client.feed import Feed
from kcm_lite.reconcile.trackers import Projection


def pod(name, namespace="a", version=""):
    return Pod(metadata=ObjectMeta(name=name, namespace=namespace, resource_version=version))


@pytest.fixture
def indexer():
    return Indexer({NAMESPACE_INDEX: index_by_namespace})


def test_a_feed_reports_each_changed_key_of_its_group_once(indexer):
    indexer.replace([pod("kept"), pod("deleted")])
    feed = Feed(indexer, NAMESPACE_INDEX, "a")
    assert feed.read() is None
    for changed in pod("new"), pod("new", version="2"), pod("elsewhere", "b"):
        indexer.add(changed)
    indexer.delete(pod("deleted"))
    assert [*feed.read()] == ["a/new", "a/deleted"]
    assert [*feed.read()] == []


@pytest.mark.parametrize("seed", range(10))
def test_readers_at_any_pace_agree_with_the_cache(indexer, seed):
    rng = random.Random(seed)
    readers = {
        pace: Projection(Feed(indexer, NAMESPACE_INDEX, "a"), lambda pod, rank: (rank, pod))
        for pace in (1, 7, 450)  # the slowest one can fall behind the log
    }
    for step in range(1, 1000):
        changed = pod(str(rng.randrange(2 + seed)), rng.choice("aab"), str(step))
        if rng.random() < 0.002:
            indexer.replace(rng.sample(indexer.list(), len(indexer) // 2))
        else:
            rng.choice([indexer.add, indexer.add, indexer.delete])(changed)
        for pace, reader in readers.items():
            if step % pace == 0:
                reader.update()
                copy = [pod for _, pod in sorted(reader.values.values())]
                assert copy == indexer.by_index(NAMESPACE_INDEX, "a")


def test_changes_are_not_lost_if_computing_a_value_fails(indexer):
    indexer.add(pod("first", version="1"))
    feed = Feed(indexer, NAMESPACE_INDEX, "a")
    versions = Projection(feed, lambda pod, rank: int(pod.metadata.resource_version))
    versions.update()
    indexer.add(pod("first", version="2"))
    indexer.add(pod("second", version="invalid"))
    with pytest.raises(ValueError, match="invalid"):
        versions.update()
    indexer.delete(pod("second"))
    assert versions.update() == ([1], [2])
