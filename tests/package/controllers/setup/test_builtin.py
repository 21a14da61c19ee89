"""The table of built-in controllers agrees with them, and imports only those that are built."""

import json
import subprocess
import sys
from dataclasses import replace
from datetime import UTC, datetime
from pkgutil import resolve_name

import pytest

from kcm_lite import workload
from kcm_lite.client.ratelimit import BucketRateLimiter
from kcm_lite.controllers.setup.builtin import ALL_BUILDS, ALL_REGISTERED
from kcm_lite.controllers.setup.standalone import standalone_context
from kcm_lite.manager.pki import self_signed
from kcm_lite.manager.startupreport import RecordedSettings
from kcm_lite.reconcile.loop import ControlLoop
from kcm_lite.sim.cluster import Cluster

CERTIFICATE, KEY = self_signed("ca", [], datetime.now(UTC), elliptic=True)
ROLLOUT = """
import json, sys
from kcm_lite import Cluster

labels = {"app": "web"}
pod = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "web", "image": "v1"}]}}
spec = {"replicas": 3, "selector": {"matchLabels": labels}, "template": pod}
cluster = Cluster(controllers=["deployment", "replicaset", "job"])
cluster.apply(
    {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": spec}
)
cluster.run_for(30)
cluster.set_image("deployment/web", {"web": "v2"})
cluster.run_for(300)
status = cluster.object("deployment/web").status
assert (status.observed_generation, status.updated_replicas, status.replicas) == (2, 3, 3)
print(json.dumps(list(sys.modules)))
"""


def test_a_cluster_with_three_controllers_imports_only_those():
    modules = json.loads(subprocess.check_output([sys.executable, "-c", ROLLOUT]))
    loaded = {name for name, build in ALL_BUILDS.items() if build.__module__ in modules}
    # Simulated nodes need the TTL controller's table.
    assert loaded == {f"{name}-controller" for name in ("deployment", "replicaset", "job", "ttl")}


@pytest.mark.parametrize("name", ALL_REGISTERED)
def test_the_table_has_the_agent_queue_and_flags_of_a_controller(name, monkeypatch, tmp_path):
    agents, queues, new_queue = set(), {""}, ControlLoop.new_queue

    def record_queue(loop, queue, *args, **options):
        queues.add(queue)
        return new_queue(loop, queue, *args, **options)

    monkeypatch.setattr(ControlLoop, "new_queue", record_queue)
    (tmp_path / "cert").write_bytes(CERTIFICATE[: CERTIFICATE.rindex(b"-----BEGIN")])
    (tmp_path / "key").write_bytes(KEY)
    values = {"allocate-node-cidrs": True, "cluster-cidr": "10.244.0.0/16"}
    for flag in ALL_REGISTERED[name].flags:
        if flag.endswith("-file") and flag != "cluster-signing-key-file":  # it overrides the others
            values[flag] = str(tmp_path / flag.split("-")[-2])
    settings, cluster = RecordedSettings(values), Cluster(controllers=[])
    context = replace(
        standalone_context(None, cluster.informers, cluster.clock, kinds=cluster.server.kinds),
        client_for=lambda agent: agents.add(agent) or cluster.client_for(agent),
        settings=settings,
        root_ca=lambda: CERTIFICATE,
        token_signer=lambda: str,
    )
    run = resolve_name(f"{ALL_BUILDS[name].__module__}:build")(context)
    cluster.informers.start()
    cluster.clock.spawn(run(), name=name)
    cluster.run_for(1)
    cluster.close()
    registered = ALL_REGISTERED[name]
    assert agents == {registered.agent}
    assert registered.queue in queues
    assert set(registered.flags) <= settings.read


@pytest.mark.parametrize(("kind", "reports"), [("ReplicaSet", True), ("Job", False)])
def test_not_every_controller_reports_a_generation(kind, reports):
    cluster = Cluster(controllers=[kind.lower()])
    cluster.apply(workload(kind, "web"))
    cluster.run_for(1)
    assert ("observedGeneration" in cluster.read(f"{kind}/web")["status"]) == reports


@pytest.mark.parametrize(("kind", "tokens"), [("ReplicaSet", True), ("Job", False)])
def test_not_every_queue_limits_its_total_retries(monkeypatch, kind, tokens):
    taken = []
    monkeypatch.setattr(BucketRateLimiter, "when", lambda self, key: taken.append(key) or 0)
    fault = {"fault": "callError", "error": "internal", "verb": "create", "resource": "pods"}
    cluster = Cluster(controllers=[kind.lower()], faults=[fault | {"times": 2}])
    cluster.apply(workload(kind, "web"))
    cluster.run_for(10)
    assert cluster.created("pods") == 1
    assert bool(taken) == tokens


def test_only_an_implemented_name_can_omit_the_suffix():
    Cluster(controllers=["job"])
    with pytest.raises(ValueError, match="selinux-warning"):
        Cluster(controllers=["selinux-warning"])
