"""The library and ``kcm-lite simulate`` give each pod of the comparison the same verdict."""

import json

import pytest

from kcm_lite import Cluster, SimulationWarning, WaitError
from kcm_lite.cli import main
from tests.fidelity.kubelet.pods import PODS, dependencies, manifest_of
from tests.support.manifests import manifest

pytestmark = pytest.mark.slow


def workload_of(name):
    """Put a pod into a Deployment or a Job, because only workloads get a verdict."""
    pod = manifest_of(name, "node-1")
    labels = pod["metadata"].get("labels", {}) | {"app": name}
    spec = {"template": {"metadata": {"labels": labels}, "spec": pod["spec"]}}
    if pod["spec"]["restartPolicy"] != "Always":
        return manifest("batch/v1", "Job", name, spec=spec | {"backoffLimit": 0})
    spec["template"]["spec"] = pod["spec"] | {"activeDeadlineSeconds": None}
    return manifest(
        "apps/v1", "Deployment", name, spec=spec | {"selector": {"matchLabels": labels}}
    )


@pytest.mark.filterwarnings("ignore:.*assumed to exist")
def test_every_pod_gets_the_same_verdict(tmp_path, capsys):
    path = tmp_path / "pods.yaml"
    path.write_text("\n---\n".join(map(json.dumps, [*dependencies(), *map(workload_of, PODS)])))
    main(["simulate", str(path), "--until", "60", "--json", "-"])
    verdicts = json.loads(capsys.readouterr().out)["verdicts"]
    assert len(verdicts) == len(PODS)
    cluster = Cluster(job_duration=10, detail=False)
    cluster.apply(path)
    cluster.run_for(60)
    failures = 0
    for verdict in verdicts:
        is_degraded = "shortage" in verdict and verdict["shortage"]["to"] is None
        if verdict["state"] in ("finished", "Complete") and not is_degraded:
            assert cluster.wait(verdict["subject"], timeout=0) == 0
            continue
        with pytest.raises(WaitError) as error:
            cluster.wait(verdict["subject"], timeout=0)
        assert all(line in str(error.value) for line in verdict["text"]), verdict
        failures += 1
        if not verdict.get("restarts"):
            continue
        # A wait from the start can find the pods ready, before their first crash.
        with Cluster(job_duration=10, detail=False) as fresh:
            fresh.apply([*dependencies(), workload_of(verdict["subject"].partition("/")[2])])
            with pytest.raises((WaitError, SimulationWarning)):
                fresh.wait(verdict["subject"], timeout=60)
    assert 20 < failures < len(PODS) - 20
