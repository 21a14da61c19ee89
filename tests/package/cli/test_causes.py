"""The report names the real cause, and its remedy works."""

import pytest

from kcm_lite.sim.kubelet.kubelet import MAX_REJECTIONS
from tests.support.manifests import cron_job, deployment, job, replica_set, service, stateful_set
from tests.support.simulate import container, edited, pod_spec, simulate, upgrade

pytestmark = pytest.mark.usefixtures("in_tmp_path")

WEB = "Deployment/web"
POD = "spec.template.spec"
RECREATE = "strategy: {type: Recreate, rollingUpdate: null}"


def words(text):
    return " ".join(text.split())


def rolling(replicas, surge):
    limits = {"maxSurge": surge, "maxUnavailable": 1}
    return deployment(replicas, strategy={"rollingUpdate": limits})


def patch(at, spec):
    return "--do", f"patch, at: {at}, patch: {{spec: {{{spec}}}}}"


def test_recreate_cannot_scale_two_active_replica_sets():
    options = "--set-image", "app:2", "--ready", "20", *patch(40, f"replicas: 7, {RECREATE}")
    report = simulate([rolling(6, 1)], *options)
    assert "Recreate cannot scale 2 active ReplicaSets" in words(report.out)
    assert "minReadySeconds" not in report.out
    for remedy in "replicas: 6", "strategy: {type: RollingUpdate}":
        report = simulate([rolling(6, 1)], *options, *patch(100, remedy))
        assert report.verdict(WEB)["state"] == "finished"


@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({"ports": [{"containerPort": 80}]}, "NodePorts"),
        ({"resources": {"requests": {"memory": "3Gi"}}}, "OutOfmemory"),
    ],
)
class TestPodsThatCompeteForTheirNode:
    def simulate(self, workload, fields, *options):
        pinned = pod_spec(container(workload, **fields), nodeName="node-1", hostNetwork=True)
        return simulate([pinned], "--node-memory", "4Gi", *options)

    @pytest.mark.slow
    @pytest.mark.parametrize("workload", [deployment(2), stateful_set(2)])
    def test_the_run_ends_with_the_cause(self, workload, fields, reason):
        report = self.simulate(workload, fields)
        (verdict,) = report.data["verdicts"]
        assert reason in verdict["heldUpBy"][0] and "so remove it" in verdict["heldUpBy"][0]
        assert "terminating" not in " ".join(verdict["text"])
        assert verdict["peakWithTerminating"] <= MAX_REJECTIONS + 2

    def test_the_rollout_continues_when_the_old_pod_has_stopped(self, fields, reason):
        slow = fields | {"lifecycle": {"preStop": {"sleep": {"seconds": 20}}}}
        report = self.simulate(rolling(1, 0), slow, "--set-image", "app:2")
        reasons = [obj.get("status", {}).get("reason") for obj in report.data["objects"]]
        assert reasons.count(reason) == MAX_REJECTIONS + 1
        assert report.verdict(WEB)["state"] == "finished"


SECOND = [{"name": "a", "image": "a"}, {"name": "b", "image": "b", "limits": {}}]


@pytest.mark.parametrize(
    ("manifest", "suggestion"),
    [
        (job(restartPolicy="Never"), f"{POD}.restartPolicy"),
        (edited(cron_job(), "spec", backoffLimit=1), "spec.jobTemplate.spec.backoffLimit"),
        (deployment(maxSurge=1), "spec.strategy.rollingUpdate.maxSurge"),
        (deployment() | {"replicas": 1}, "spec.replicas"),
        (container(deployment(), volumes=[]), f"{POD}.volumes"),
        (pod_spec(deployment(), env=[]), f"{POD}.containers[0].env"),
        (pod_spec(deployment(), containers=SECOND), f"{POD}.containers[1].resources.limits"),
        (deployment() | {"labels": {}}, "metadata.labels"),
        (edited(service(), "spec", targetPort=1), "spec.ports[0].targetPort"),
        (container(deployment(), port=80), "ports"),
    ],
)
def test_a_field_at_the_wrong_level_gets_its_path(manifest, suggestion):
    assert f'unknown field (did you mean "{suggestion}"?)' in words(simulate([manifest]).err)


def test_a_pod_that_a_replica_set_adopts():
    template = replica_set(2)["spec"]["template"]
    stray = edited(template, "metadata", name="stray") | {"apiVersion": "v1", "kind": "Pod"}
    adopted = "Pod/stray was adopted by ReplicaSet/web, whose selector matches"
    report = upgrade([replica_set(2)], [stray])
    assert f"{adopted}, and then deleted by replicaset-controller;" in words(report.out)
    (line,) = upgrade([stray], [replica_set(2)]).data["adoptions"]
    assert line.startswith(f"{adopted};")
    assert not upgrade([replica_set(2)], [edited(stray, "metadata", labels={})]).data["adoptions"]
