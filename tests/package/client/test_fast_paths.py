"""The informer's shortcuts agree with the plain code that they replace."""

import random

import pytest

from kcm_lite.api.core import Pod
from kcm_lite.api.meta import ObjectMeta, OwnerReference, object_key
from kcm_lite.api.selectors import parse_selector
from kcm_lite.client.cache import NAMESPACE_INDEX, Indexer, Lister, index_by_namespace
from kcm_lite.client.processor import (
    Audience,
    Registration,
    SharedProcessor,
    notify_added,
    notify_updated,
)

KINDS = ("ReplicaSet", "Job")
# Each value appears twice, because the shortcuts distinguish shared objects from equal ones.
OWNERS = [
    (OwnerReference(api_version="v1", kind=kind, name="a", uid="a", controller=controller),)
    for kind in KINDS * 2
    for controller in (True, False)
]
LABELS = [{"app": app} for app in "abab"]


def random_pods(rng):
    owners, labels = (), {}
    for _ in range(200):
        if rng.random() < 0.3:
            owners, labels = rng.choice([(), *OWNERS]), rng.choice(LABELS)
        yield Pod(
            metadata=ObjectMeta(
                namespace=rng.choice("xy"),
                name=str(rng.randrange(20)),
                resource_version=rng.choice("123"),
                owner_references=owners,
                labels=labels,
            )
        )


@pytest.mark.parametrize("seed", range(20))
def test_an_audience_notifies_the_same_subscribers_as_the_plain_functions(seed):
    rng, processor, cache, calls = random.Random(seed), SharedProcessor(), Indexer(), []
    audience = Audience(processor)
    for number, pod in enumerate(random_pods(rng)):
        if rng.random() < 0.1:
            handlers = [lambda *args, n=number: calls.append((n, *args))] * 3
            filters = {"owner": rng.choice(["", *KINDS]), "needs": rng.choice([None, Indexer()])}
            subscriber = Registration(*handlers, 0, 0, processor.synced, number % 2, **filters)
            processor.registrations += (subscriber,)
        if number == 30:
            processor.synced.set()
        old = cache.put(object_key(pod), pod)
        if old is None:
            notify_added(processor.registrations, pod, number < 30)
        else:
            notify_updated(processor.registrations, old, pod)
        expected, calls[:] = calls[:], []
        audience.tell(old, pod)
        assert calls == expected
        calls.clear()


@pytest.mark.parametrize("seed", range(20))
def test_a_lister_selects_the_same_objects_as_a_scan(seed):
    cache, selector = Indexer({NAMESPACE_INDEX: index_by_namespace}), parse_selector("app=a")
    for pod in random_pods(random.Random(seed)):
        cache.add(pod)
        matching = [p for p in cache.list() if selector.matches(p.metadata.labels)]
        assert Lister(cache, Pod).list("", selector) == matching
        assert Lister(cache, Pod).list("x", selector) == [
            p for p in matching if p.metadata.namespace == "x"
        ]
