"""Under random changes, the label index agrees with matching every object, also in its order."""

import random

import pytest

from kcm_lite.api.core import Pod
from kcm_lite.api.meta import LabelSelector, LabelSelectorRequirement, ObjectMeta, object_key
from kcm_lite.api.policy import PodDisruptionBudget, PodDisruptionBudgetSpec
from kcm_lite.api.selectors import label_selector_as_selector
from kcm_lite.api.services import Service, ServiceSpec
from kcm_lite.client.informer import Cache
from kcm_lite.client.labelindex import (
    CandidateFeed,
    candidate_selectors,
    candidates,
    matching,
    required_labels,
    select,
)
from kcm_lite.controllers.disruption import matches
from kcm_lite.reconcile.servicepods import pods_of, selects, services_of
from kcm_lite.reconcile.trackers import Projection

pytestmark = pytest.mark.slow

NAMESPACES, KEYS, VALUES = ["a", "ab"], ["app", "app.io/name", "tier"], ["", "web", "web-2"]


def random_labels(rng):
    return {key: rng.choice(VALUES) for key in rng.sample(KEYS, rng.randrange(4))}


def random_meta(rng):
    name = f"n{rng.randrange(12)}"
    return ObjectMeta(namespace=rng.choice(NAMESPACES), name=name, labels=random_labels(rng))


def random_selector(rng, operators=("In", "In", "NotIn", "Exists", "DoesNotExist")):
    operator = rng.choice(operators)
    values = tuple(rng.sample(VALUES, rng.choice([1, 2]))) if operator.endswith("In") else ()
    expression = LabelSelectorRequirement(key=rng.choice(KEYS), operator=operator, values=values)
    labels = random_labels(rng) if rng.random() < 0.6 else {}
    return LabelSelector(match_labels=labels, match_expressions=(expression,) * rng.randrange(2))


def random_pod(rng):
    return Pod(metadata=random_meta(rng))


def random_service(rng):
    return Service(metadata=random_meta(rng), spec=ServiceSpec(selector=random_labels(rng)))


def random_budget(rng):
    selector = rng.choice([None, random_selector(rng, ["Invalid"]), *[random_selector(rng)] * 4])
    spec = PodDisruptionBudgetSpec(selector=selector)
    return PodDisruptionBudget(metadata=random_meta(rng), spec=spec)


def change(rng, indexer, new):
    for _ in range(rng.choice([0, 1, 1, 5, 200])):
        if (chance := rng.random()) < 0.005:
            indexer.replace(rng.sample(indexer.list(), rng.randint(0, len(indexer))))
        else:
            (indexer.delete if chance < 0.35 else indexer.add)(new(rng))


def in_namespace(indexer, namespace):
    return [obj for obj in indexer.list() if obj.metadata.namespace == namespace]


@pytest.mark.parametrize("seed", range(5))
def test_lookups_find_what_a_scan_finds(seed):
    rng = random.Random(seed)
    pods, services, budgets = (Cache(k).indexer for k in (Pod, Service, PodDisruptionBudget))
    for _ in range(200):
        change(rng, pods, random_pod)
        change(rng, services, random_service)
        change(rng, budgets, random_budget)
        pod, service = random_pod(rng), random_service(rng)

        scanned = in_namespace(pods, service.metadata.namespace)
        assert pods_of(service, pods) == [p for p in scanned if selects(service, p)]

        scanned = in_namespace(services, pod.metadata.namespace)
        assert [*services_of(pod, services)] == [object_key(s) for s in scanned if selects(s, pod)]

        selector = label_selector_as_selector(rng.choice([None, *[random_selector(rng)] * 9]))
        scanned = [p for p in in_namespace(pods, "a") if selector.matches(p.metadata.labels)]
        assert select(pods, "a", selector) == scanned
        assert matching(pods, "a", selector) == {object_key(p): p for p in scanned}

        found = candidate_selectors(budgets, pod).values()
        scanned = in_namespace(budgets, pod.metadata.namespace)
        assert [b for b in found if matches(b, pod)] == [b for b in scanned if matches(b, pod)]


@pytest.mark.parametrize("seed", range(20))
def test_a_feed_follows_the_matches_in_the_order_of_the_cache(seed):
    rng, pods = random.Random(seed), Cache(Pod).indexer
    change(rng, pods, random_pod)
    selector = label_selector_as_selector(random_selector(rng))
    projection = Projection(
        CandidateFeed(pods, "a", required_labels(selector)),
        lambda pod, rank: (rank, pod) if selector.matches(pod.metadata.labels) else None,
    )
    for _ in range(60):
        change(rng, pods, random_pod)
        projection.update()
        scanned = [pod for pod in in_namespace(pods, "a") if selector.matches(pod.metadata.labels)]
        assert [pod for _, pod in sorted(projection.values.values())] == scanned


def test_a_label_that_all_workloads_share_adds_no_candidates():
    pods, services = Cache(Pod).indexer, Cache(Service).indexer
    for name in "web", "api", "db":
        labels = {"instance": "shop", "name": name}
        meta = ObjectMeta(namespace="a", name=name, labels=labels)
        pods.add(Pod(metadata=meta))
        services.add(Service(metadata=meta, spec=ServiceSpec(selector=labels)))
    pod = pods.get("a/api")
    assert candidates(pods, "a", pod.metadata.labels) == [pod]
    assert [*candidate_selectors(services, pod)] == ["a/api"]
