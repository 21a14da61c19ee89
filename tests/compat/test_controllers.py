"""Controllers that are built and started through their released functions behave as before."""

from importlib import import_module

import pytest
from kcm_lite.api.kinds import Kinds

from kcm_lite.controllers.context import CONTROLLERS
from kcm_lite.controllers.horizontalpodautoscaler.types import Settings as AutoscalerSettings
from kcm_lite.controllers.nodelifecycle.types import Settings
from kcm_lite.sim.cluster import Cluster
from kcm_lite.trace import SyncEnd

CONSTRUCTORS = [
    "claimprotection.sync.new_claim_protection",
    "cronjob.sync.new_cron_job_controller",
    "daemonset.sync.new_daemon_set_controller",
    "deployment.sync.new_deployment_controller",
    "disruption.handlers.new_disruption_controller",
    "endpoints.sync.new_endpoints_controller",
    "endpointslice.handlers.new_endpoint_slice_controller",
    "endpointslicemirroring.handlers.new_mirroring_controller",
    "garbagecollector.sync.new_garbage_collector",
    "horizontalpodautoscaler.sync.new_horizontal_controller",
    "job.sync.new_job_controller",
    "namespace.sync.new_namespace_controller",
    "nodelifecycle.handlers.new_node_lifecycle_controller",
    "podgc.handlers.new_pod_gc",
    "replicaset.sync.new_replica_set_controller",
    "replication.sync.new_replication_manager",
    "resourcequota.sync.new_quota_controller",
    "rootcacertpublisher.sync.new_root_ca_publisher",
    "serviceaccount.sync.new_service_account_controller",
    "serviceaccounttoken.sync.new_token_controller",
    "statefulset.sync.new_stateful_set_controller",
    "tainteviction.sync.new_taint_eviction_controller",
    "ttlafterfinished.sync.new_ttl_controller",
]
RUN_IS_IN = {"endpointslice": "endpointslice.sync", "replication": "replicaset.sync"}
OPTIONS = {
    "endpoints": {"period": 2.0},
    "endpointslice": {"most": 7, "period": 2.0},
    "endpointslicemirroring": {"most": 7},
    "horizontalpodautoscaler": {"settings": AutoscalerSettings(sync_period=3, tolerance=0.5)},
    "nodelifecycle": {"settings": Settings(eviction_rate=3)},
    "podgc": {"threshold": 3},
    "replicaset": {"burst_replicas": 3},
    "replication": {"burst_replicas": 3},
    "rootcacertpublisher": {"certificate": "PEM"},
    "serviceaccounttoken": {"sign": str, "root_ca": b"PEM"},
}


def released(path):
    return import_module(f"kcm_lite.controllers.{path}")


@pytest.mark.parametrize("path", CONSTRUCTORS)
def test_a_released_constructor_and_run_start_a_controller(path):
    package, module, name = path.split(".")
    cluster = Cluster(controllers=[])
    client, options = cluster.client_for("old"), OPTIONS.get(package, {})
    secret = [Kinds().find("v1", "Secret").type] if package == "serviceaccounttoken" else []
    new = getattr(released(f"{package}.{module}"), name)
    state = new(client, cluster.informers, cluster.clock, *secret, trace=cluster.trace, **options)
    assert state.client is client
    assert {key: getattr(state, key) for key in options} == options

    cluster.informers.start()
    if starting := released(RUN_IS_IN.get(package, f"{package}.{module}")).run(state):
        cluster.clock.run(starting)
    if hasattr(state, "queue"):
        state.queue.add("default/missing")
    cluster.run_for(1)
    synced = any(end.key == "default/missing" for end in cluster.trace.of(SyncEnd))
    assert synced == hasattr(state, "queue")
    assert released(f"{package}.wiring").build in CONTROLLERS.values()


def test_importing_an_old_submodule_does_not_hide_the_function_of_the_same_name():
    from kcm_lite.controllers.disruption import sync

    assert callable(sync.sync) and callable(sync.try_sync)
