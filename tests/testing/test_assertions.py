"""Assertions about a run: each holds on a good run, and names moment and numbers of a bad one."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from kcm_lite import workload
from kcm_lite.api.core import Pod
from kcm_lite.sim.cluster import Cluster
from kcm_lite.sim.input.check import BadInput
from kcm_lite.testing.assertions import (
    assert_converges,
    assert_eventually,
    assert_expected,
    assert_never_fewer,
    assert_never_more,
)
from tests.support.library import cluster_after, cron_job
from tests.support.simulate import container

EXAMPLES = Path(__file__).parents[2] / "examples"


@pytest.fixture
def rolled() -> Iterator[Cluster]:
    """A Deployment of ten pods after its second rollout: 8 stay available, 13 are the most."""
    cluster = Cluster()
    cluster.apply((EXAMPLES / "deployment.yaml").read_text())
    assert_converges(cluster, within=60)
    cluster.set_image("deployment/shop", {"*": "shop:2"})
    assert_converges(cluster, within=60)
    yield cluster
    cluster.close()


def test_a_good_rollout_passes(rolled: Cluster) -> None:
    assert_never_fewer(rolled, "deployment/shop", 8)
    assert_never_more(rolled, "deployment/shop", 13)
    assert_expected(rolled, {"object": "Deployment/shop", "verdict": "complete"})


def test_a_dip_is_named_with_its_moment_and_what_happened_then(rolled: Cluster) -> None:
    with pytest.raises(AssertionError, match=r"8 available pods, expected at least 9, at 0") as e:
        assert_never_fewer(rolled, "deployment/shop", 9)
    assert "2 pods being deleted" in str(e.value)
    with pytest.raises(AssertionError, match="13 pods, expected at most 12"):
        assert_never_more(rolled, "deployment/shop", 12)
    with pytest.raises(AssertionError, match="atLeast: 9; found 8, at 00:"):
        assert_expected(rolled, {"always": [5, 9], "pods": {"ready": True}, "atLeast": 9})


def test_the_start_decides_what_counts(rolled: Cluster) -> None:
    assert_never_fewer(rolled, "deployment/shop", 10, start=rolled.now)
    with pytest.raises(AssertionError, match="0 available pods"):
        assert_never_fewer(rolled, "deployment/shop", 8, start=0)
    with pytest.raises(AssertionError, match="never had 50 available pods"):
        assert_never_fewer(rolled, "deployment/shop", 50)


def test_every_kind_with_pods_can_be_asked() -> None:
    cluster = Cluster()
    for name in ("web", "job"):
        cluster.apply((EXAMPLES / f"{name}.yaml").read_text())
    cluster.run_for(10)
    wanted = cluster.object("rs/web").spec.replicas
    assert_never_fewer(cluster, "rs/web", wanted)
    assert_never_more(cluster, "rs/web", wanted)
    cluster.delete(f"pod/{cluster.get('pods').rows[0][0]}")
    cluster.run_for(10)
    job = cluster.object("job/report")
    assert_never_more(cluster, "job/report", job.spec.parallelism)
    with pytest.raises(AssertionError, match=r"job/report: \d+ pods"):
        assert_never_more(cluster, "job/report", job.spec.parallelism - 1)


def test_what_has_not_converged_says_why(rolled: Cluster) -> None:
    rolled.set_image("deployment/shop", {"*": "shop:3"})
    with pytest.raises(AssertionError, match="not converged within 1 s") as e:
        assert_converges(rolled, within=1)
    assert "held up by" in str(e.value)


@pytest.mark.parametrize("ref", ["deployment/none", "rs/none"])
def test_what_never_was_is_no_success(rolled: Cluster, ref: str) -> None:
    with pytest.raises(LookupError, match="default/none"):
        assert_never_fewer(rolled, ref, 1)


def test_an_expectation_with_a_mistake_is_refused(rolled: Cluster) -> None:
    with pytest.raises(BadInput, match="pods"):
        assert_expected(rolled, {"pod": {}, "atLeast": 1})


@pytest.mark.parametrize(("kind", "more"), [("StatefulSet", "replicas: 3"), ("DaemonSet", "")])
def test_every_workload_is_waited_for(kind: str, more: str) -> None:
    cluster = Cluster(nodes=3)
    manifest = f"""
apiVersion: apps/v1
kind: {kind}
metadata: {{name: db}}
spec:
  {more}
  selector: {{matchLabels: {{app: db}}}}
  template:
    metadata: {{labels: {{app: db}}}}
    spec: {{containers: [{{name: db, image: "db:1"}}]}}
"""
    cluster.apply(manifest)
    assert_converges(cluster, within=60)
    assert_never_fewer(cluster, f"{kind}/db", 3)
    cluster.apply(manifest.replace("db:1", "db:2"))
    assert_converges(cluster, within=60)
    assert_never_fewer(cluster, f"{kind}/db", 2)
    assert {pod.spec.containers[0].image for pod in cluster.objects(Pod)} == {"db:2"}


def test_waiting_for_a_condition_in_virtual_time(rolled: Cluster) -> None:
    start = rolled.now
    rolled.clock.call_later(5, rolled.ensure_namespace, "late")
    assert assert_eventually(rolled, lambda: rolled.object("ns/late")).metadata.name == "late"
    assert 5 <= rolled.now - start < 5.2
    with pytest.raises(AssertionError, match=r"not met within 2 s; it raised NotFound: .*never"):
        assert_eventually(rolled, lambda: rolled.object("ns/never"), within=2)
    with pytest.raises(AssertionError, match="it returned 0"):
        assert_eventually(rolled, lambda: 0, within=0)


def test_a_condition_that_would_always_be_true_is_rejected(rolled: Cluster) -> None:
    async def condition() -> bool:
        return False

    for wrong in (condition, True):
        with pytest.raises(TypeError, match=r"^condition "):
            assert_eventually(rolled, wrong)


def test_a_failed_job_has_converged():
    with Cluster() as cluster:
        cluster.apply(container(workload("Job", "report", backoffLimit=0), command=["false"]))
        assert_converges(cluster, within=30)
        assert_expected(cluster, {"object": "Job/report", "verdict": "failing"})


def test_finished_pods_are_not_counted():
    with Cluster() as cluster:
        cluster.apply(workload("Job", "report", command="true", completions=2))
        cluster.run_for(10)
        assert len(cluster.read_all("pods")) == 2
        assert_never_more(cluster, "job/report", 1)


def test_a_job_with_a_ttl_converges_when_it_is_deleted():
    with Cluster() as cluster:
        cluster.apply(workload("Job", "report", command="true", ttlSecondsAfterFinished=20))
        assert assert_converges(cluster, within=60) > 20


def test_a_suspended_job_does_not_converge():
    with Cluster() as cluster:
        cluster.apply(workload("Job", "report", command="true", suspend=True))
        with pytest.raises(AssertionError):
            assert_converges(cluster, within=10)
        cluster.patch("job/report", {"spec": {"suspend": False}})
        assert_converges(cluster, within=10)


def test_min_ready_seconds_counts_only_for_a_deployment():
    workloads = [
        workload(kind, "web", minReadySeconds=99) for kind in ("Deployment", "StatefulSet")
    ]
    with cluster_after(workloads, 5) as cluster:
        assert_never_fewer(cluster, "sts/web", 1)
        with pytest.raises(AssertionError):
            assert_never_fewer(cluster, "deploy/web", 1)


def test_the_pods_of_a_cron_job_count_only_for_its_job():
    with cluster_after(cron_job("sleep 5", "* * * * *"), 70) as cluster:
        (job,) = cluster.read_all("jobs")
        assert_never_more(cluster, "cronjob/nightly", 0)
        with pytest.raises(AssertionError):
            assert_never_more(cluster, f"job/{job['metadata']['name']}", 0)
