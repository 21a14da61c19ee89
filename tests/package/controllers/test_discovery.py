"""The controllers that handle every kind, while kinds are added and discovery or lists fail."""

import random

import pytest

from kcm_lite.api.codec.serial import encode
from kcm_lite.api.core import Pod
from kcm_lite.api.errors import Forbidden, NotFound
from kcm_lite.api.kinds.lookup import DiscoveryFailure
from kcm_lite.client.informer import SharedInformerFactory
from kcm_lite.controllers.context import CONTROLLERS, TODAY
from kcm_lite.reconcile.loop import ControllerContext
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.faults.types import CallError, CrashManager, DropWatch
from tests.support.dependents import ingress, owned, with_meta
from tests.support.manifests import config_map, crd, manifest, replica_set, secret, widget

WIDGETS, INGRESSES = "count/widgets.a.example.com", "count/ingresses.networking.k8s.io"
PARTIAL = DiscoveryFailure("b.example.com/v1: stale", ("b.example.com/v1",))
TOTAL = DiscoveryFailure("connection refused")


def create(cluster, raw):
    """Create an object with its owner references, which `Cluster.apply` would remove."""
    refs = raw["metadata"].get("ownerReferences")
    cluster.apply(with_meta(raw, ownerReferences=[]))
    ref = f"{raw['kind']}/{raw['metadata']['name']}"
    return encode(cluster.patch(ref, {"metadata": {"ownerReferences": refs}}))


def exists(cluster, ref):
    try:
        return bool(cluster.object(ref))
    except NotFound:
        return False


def fail_lists(cluster, resource, until):
    cluster.inject(DropWatch(at=cluster.now + 1, until=until, resource=resource, expired=True))
    cluster.inject(
        CallError(at=cluster.now, until=until, resource=resource, verb="list", error="internal")
    )


def fail_discovery(cluster, failure, until):
    async def refresh(max_age=0.0):
        return failure if cluster.now < until else None

    cluster.server.kinds.refresh = refresh


def quota(hard):
    return manifest("v1", "ResourceQuota", "q", spec={"hard": hard})


def true_conditions(namespace):
    return {c.type: c.message for c in namespace.status.conditions if c.status == "True"}


# ---- the garbage collector


def test_a_kind_that_cannot_be_listed_delays_collection_by_30_seconds(caplog):
    cluster = Cluster()
    cluster.apply(replica_set(1))
    fail_lists(cluster, "cronjobs", until=300)
    cluster.inject(CrashManager(at=10, restart_after=1))
    cluster.run_until(20)
    cluster.delete("rs/web")
    cluster.run_until(40)
    assert [p.metadata.deletion_timestamp for p in cluster.objects(Pod)] == [None]
    cluster.run_until(80)
    assert not cluster.objects(Pod)
    assert "these caches have not synced: cronjobs.batch" in caplog.text


@pytest.mark.parametrize("policy", ["Orphan", "Foreground"])
@pytest.mark.parametrize("problem", ["never listed", "stale cache", PARTIAL, TOTAL], ids=str)
def test_an_owner_keeps_its_finalizer_while_dependents_may_be_unknown(policy, problem):
    cluster = Cluster()
    owner = create(cluster, config_map("owner"))
    if problem != "never listed":
        create(cluster, secret("other"))
    cluster.run_for(5)
    if isinstance(problem, DiscoveryFailure):
        fail_discovery(cluster, problem, until=900)
    else:
        fail_lists(cluster, "secrets", until=900)
    cluster.run_for(5)
    create(cluster, owned(secret(), owner, blockOwnerDeletion=True))
    cluster.run_for(5)
    cluster.delete("cm/owner", propagation=policy)
    cluster.run_until(890)
    assert exists(cluster, "cm/owner")
    cluster.run_until(1000)
    assert not exists(cluster, "cm/owner")
    assert exists(cluster, "secret/a") == (policy == "Orphan")


def test_kinds_that_cannot_be_dependents_hold_no_finalizer():
    cluster = Cluster()
    create(cluster, config_map("owner"))
    metrics = DiscoveryFailure("stale", ("metrics.k8s.io/v1beta1",))
    fail_discovery(cluster, metrics, until=900)
    fail_lists(cluster, "nodes", until=900)
    cluster.run_for(10)
    cluster.delete("cm/owner", propagation="Orphan")
    cluster.run_for(1)
    assert not exists(cluster, "cm/owner")


def test_custom_resources_in_a_cycle_are_unblocked_and_keep_their_other_owners():
    cluster = Cluster()
    cluster.run_for(5)
    cluster.apply(crd("a", {}))
    x, other = create(cluster, widget("a", "x")), create(cluster, config_map())
    y = create(cluster, owned(widget("a", "y"), x, blockOwnerDeletion=True))
    create(cluster, owned(widget("a", "x"), y, blockOwnerDeletion=True))
    create(cluster, owned(widget("a", "shared"), y, other))
    cluster.run_for(1)
    cluster.delete("widget/x", propagation="Foreground")
    cluster.run_for(10)
    assert not exists(cluster, "widget/x")
    assert not exists(cluster, "widget/y")
    assert [r.kind for r in cluster.object("widget/shared").metadata.owner_references] == [
        "ConfigMap"
    ]


# ---- the namespace controller


@pytest.mark.parametrize(
    ("failure", "message"),
    [
        (PARTIAL, "Discovery failed for some groups, 1 failing: b.example.com/v1: stale"),
        (TOTAL, "connection refused"),
    ],
)
def test_a_namespace_is_not_finalized_while_discovery_fails(failure, message):
    cluster = Cluster(namespace="team")
    cluster.apply([crd("a", {}), widget("a")])
    fail_discovery(cluster, failure, until=300)
    cluster.delete("namespace/team")
    cluster.run_until(290)
    conditions = true_conditions(cluster.object("namespace/team"))
    assert conditions == {"NamespaceDeletionDiscoveryFailure": message}
    assert exists(cluster, "widget/a") == (failure is TOTAL)
    cluster.run_until(400)
    assert not exists(cluster, "namespace/team")
    assert not exists(cluster, "widget/a")


def test_a_namespace_is_not_finalized_while_a_list_fails():
    cluster = Cluster(namespace="team")
    cluster.apply(secret())
    fail_lists(cluster, "secrets", until=300)
    cluster.delete("namespace/team")
    cluster.run_until(290)
    assert [*true_conditions(cluster.object("namespace/team"))] == [
        "NamespaceDeletionContentFailure"
    ]
    cluster.run_until(400)
    assert not exists(cluster, "namespace/team")


def test_objects_are_deleted_one_by_one_if_their_kind_has_no_deletecollection():
    cluster = Cluster(namespace="team")
    cluster.apply([secret("a"), secret("b")])
    cluster.server.kinds.supports = lambda resource, *verbs: "deletecollection" not in verbs
    cluster.inject(CallError(at=0, until=60, verb="deletecollection", error="internal"))
    cluster.delete("namespace/team")
    cluster.run_for(10)
    assert not any(exists(cluster, ref) for ref in ("secret/a", "secret/b", "namespace/team"))


# ---- the quota controller


def test_a_quota_counts_untyped_kinds_and_kinds_that_are_defined_later():
    cluster = Cluster()
    cluster.apply(quota({WIDGETS: "1", INGRESSES: "1"}))
    cluster.run_for(5)
    cluster.apply([crd("a", {}), widget("a"), ingress()])
    for second in (widget("a", "b"), ingress("b")):
        with pytest.raises(Forbidden, match="exceeded quota"):
            cluster.apply(second)
    cluster.run_for(5)
    assert cluster.object("quota/q").status.used == {WIDGETS: "1", INGRESSES: "1"}
    cluster.delete("widget/a")
    cluster.delete("ingress/a")
    cluster.run_for(5)
    assert cluster.object("quota/q").status.used == {WIDGETS: "0", INGRESSES: "0"}


def test_a_kind_that_cannot_be_listed_keeps_its_usage_and_blocks_no_other_kind():
    cluster = Cluster()
    cluster.apply([quota({INGRESSES: "2", "configmaps": "2"}), ingress(), config_map()])
    cluster.run_for(5)
    fail_lists(cluster, "ingresses", until=300)
    cluster.inject(CrashManager(at=10, restart_after=1))
    cluster.run_until(20)
    cluster.delete("cm/a")
    cluster.delete("ingress/a")
    cluster.run_until(290)
    assert cluster.object("quota/q").status.used == {INGRESSES: "1", "configmaps": "0"}
    cluster.run_until(400)
    assert cluster.object("quota/q").status.used == {INGRESSES: "0", "configmaps": "0"}


def test_a_resource_claim_is_charged_for_the_most_devices_that_it_can_get():
    gpus, nics = (f"{name}.deviceclass.resource.k8s.io/devices" for name in ("gpu", "nic"))
    choices = [
        {"name": "one", "deviceClassName": "gpu"},
        {"name": "two", "deviceClassName": "gpu", "count": 2},
        {"name": "all", "deviceClassName": "nic", "allocationMode": "All"},
    ]
    requests = [
        {"name": "a", "exactly": {"deviceClassName": "gpu", "count": 3}},
        {"name": "b", "firstAvailable": choices},
    ]
    claim = manifest(
        "resource.k8s.io/v1", "ResourceClaim", spec={"devices": {"requests": requests}}
    )
    cluster = Cluster()
    cluster.apply([claim, quota({gpus: "9", nics: "99"})])
    cluster.run_for(5)
    assert cluster.object("quota/q").status.used == {gpus: "5", nics: "32"}


def test_the_collector_does_not_start_informers_that_the_caller_left_stopped(bare_cluster):
    clock, client_for = bare_cluster.clock, bare_cluster.client_for
    informers = SharedInformerFactory(client_for("informers"), clock)
    context = ControllerContext(clock, None, client_for, informers, TODAY, random.Random(0))
    clock.spawn(CONTROLLERS["garbage-collector-controller"](context)(), name="collector")
    bare_cluster.run_for(120)
    assert informers.informers
    assert not any(informer.has_synced for informer in informers.informers.values())
