"""The client's paths, requests, rate limit and log."""

import asyncio

import pytest

from kcm_lite.mini.client import (
    API_VERSIONS,
    APIError,
    Client,
    RateLimitedClient,
    log_failure,
    path_of,
)
from kcm_lite.mini.connection import content_type
from kcm_lite.notebook import workload


@pytest.mark.parametrize(
    ("kind", "path"),
    [
        ("Pod", "/api/v1/namespaces/a/pods/b"),
        ("Event", "/api/v1/namespaces/a/events/b"),
        ("ConfigMap", "/api/v1/namespaces/a/configmaps/b"),
        ("Secret", "/api/v1/namespaces/a/secrets/b"),
        ("Service", "/api/v1/namespaces/a/services/b"),
        ("ReplicaSet", "/apis/apps/v1/namespaces/a/replicasets/b"),
        ("Deployment", "/apis/apps/v1/namespaces/a/deployments/b"),
        ("Job", "/apis/batch/v1/namespaces/a/jobs/b"),
        ("Lease", "/apis/coordination.k8s.io/v1/namespaces/a/leases/b"),
    ],
)
def test_the_path_of_a_namespaced_object_needs_its_namespace(kind, path):
    assert path_of(kind, "a/b") == path
    with pytest.raises(ValueError, match=f"{kind} b has no namespace"):
        path_of(kind, "/b")


def test_an_unknown_kind_is_explained():
    remedy = r'set kcm_lite\.mini\.client\.API_VERSIONS\["Gizmo"\] = "GROUP/VERSION", or "v1"'
    with pytest.raises(KeyError, match=f"Gizmo is unknown; {remedy}"):
        path_of("Gizmo")


@pytest.mark.parametrize(
    ("method", "query", "media_type"),
    [
        ("PUT", "?force=true", "application/json"),
        ("PATCH", "?fieldManager=a", "application/merge-patch+json"),
        ("PATCH", "?force=true", "application/apply-patch+yaml"),
        ("PATCH", "?fieldManager=a&force=false", "application/apply-patch+yaml"),
    ],
)
def test_only_a_patch_with_the_force_option_is_an_apply(method, query, media_type):
    assert content_type(method, f"/api/v1/nodes/a{query}") == media_type


def test_a_deletion_spares_a_newer_object_with_the_same_name(sandbox):
    sandbox.apply(workload("ReplicaSet", "web"))
    old = sandbox.read("rs/web")
    sandbox.delete("rs/web")
    sandbox.apply(workload("ReplicaSet", "web"))
    with pytest.raises(APIError) as error:
        sandbox.call(lambda connection: Client(connection).delete(old))
    assert error.value.reason == "Conflict"


def test_requests_beyond_the_burst_wait_and_a_pause_refills_only_the_burst(sandbox):
    async def times(connection):
        async def send():
            await client.wait_for_token()
            return sandbox.now

        client = RateLimitedClient(connection, qps=4, burst=2)
        first = await asyncio.gather(*(send() for _ in range(4)))
        await asyncio.sleep(0.25)
        second = await asyncio.gather(*(send() for _ in range(2)))
        await asyncio.sleep(99)
        return first + second + await asyncio.gather(*(send() for _ in range(3)))

    assert sandbox.call(times) == pytest.approx([0, 0, 0.25, 0.5, 0.75, 1, 100, 100, 100.25])


@pytest.mark.parametrize(
    ("error", "level", "has_traceback"),
    [
        (APIError({"reason": "Conflict", "message": "why"}), "DEBUG", False),
        (APIError({"reason": "Forbidden", "message": "why"}), "WARNING", False),
        (ConnectionError("why"), "WARNING", False),
        (ValueError("why"), "WARNING", True),
    ],
)
def test_a_conflict_is_routine_and_only_a_bug_has_a_traceback(caplog, error, level, has_traceback):
    caplog.set_level("DEBUG", "controller-manager")
    log_failure("Syncing", error)
    (record,) = caplog.records
    assert (record.getMessage(), record.levelname) == ("Syncing failed: why", level)
    assert bool(record.exc_info) == has_traceback


@pytest.mark.parametrize("kind", ["Namespace", "Node", "PersistentVolume", "StorageClass"])
def test_the_key_of_a_cluster_scoped_object_is_its_name(monkeypatch, kind):
    monkeypatch.setitem(API_VERSIONS, kind, "v1")
    assert path_of(kind, "a") == f"{path_of(kind)}/a"


def test_a_deleted_job_takes_its_pods_with_it(start):
    """For a Job, the API server's default is to orphan them."""
    sandbox = start(workload("Job", "batch"))
    sandbox.run_for(10)
    job = sandbox.read("job/batch")
    sandbox.call(lambda connection: Client(connection).delete(job))
    sandbox.run_for(10)
    assert sandbox.read_all("pods") == []
