"""kubectl, helm, the official client and a kopf operator, against ``kcm-lite serve``."""

import os
import signal
import subprocess
import sys
import textwrap
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.support.programs import require
from tests.support.serveprocess import Served, serve

pytestmark = pytest.mark.slow

DEPLOYMENT = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: shop, labels: {app: shop}}
spec:
  replicas: 3
  selector: {matchLabels: {app: shop}}
  template:
    metadata: {labels: {app: shop}}
    spec: {containers: [{name: app, image: "shop:1"}]}
"""


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Served]:
    """A cluster in which ten seconds pass in one."""
    folder = tmp_path_factory.mktemp("served")
    yield from serve(folder, "--speed", "10")


def test_kubectl_rolls_a_deployment_out_and_back(cluster: Served) -> None:
    assert cluster("kubectl apply -f -", stdin=DEPLOYMENT) == "deployment.apps/shop created\n"
    assert "successfully rolled out" in cluster("kubectl rollout status deploy/shop --timeout=60s")
    cluster("kubectl scale deploy/shop --replicas=5")
    cluster("kubectl set image deploy/shop app=shop:2")
    assert "successfully rolled out" in cluster("kubectl rollout status deploy/shop --timeout=60s")
    assert "5/5" in cluster("kubectl get deploy shop")
    history = cluster("kubectl rollout history deploy/shop").split()
    assert "1" in history and "2" in history
    cluster("kubectl rollout undo deploy/shop")
    cluster("kubectl wait --for=condition=Available deploy/shop --timeout=60s")
    image = "jsonpath={.spec.template.spec.containers[0].image}"
    assert cluster(f"kubectl get deploy shop -o {image}") == "shop:1"
    assert "Scaled up replica set" in cluster("kubectl describe deploy shop")
    cluster("kubectl delete deploy shop --wait")
    assert "not found" in cluster("kubectl get deploy shop", fails=True)


def test_kubectl_creates_what_is_not_simulated(cluster: Served) -> None:
    """These commands send protobuf."""
    cluster("kubectl create secret generic key --from-literal=a=b")
    assert cluster("kubectl get secret key -o jsonpath={.data.a}") == "Yg=="
    cluster("kubectl create deployment web --image=nginx")
    cluster("kubectl expose deploy web --port=80")
    assert "80/TCP" in cluster("kubectl get service web")
    cluster("kubectl create ingress front --rule=a.example/*=web:80")
    assert "a.example" in cluster("kubectl get ingress front")
    assert "rollingUpdate" in cluster("kubectl explain deployment.spec.strategy")
    assert "deployments" in cluster("kubectl api-resources --api-group=apps")
    wrong = DEPLOYMENT.replace("replicas", "replica")
    assert 'unknown field "spec.replica"' in cluster("kubectl apply -f -", stdin=wrong, fails=True)


def test_kubectl_runs_a_job_and_sets_up_an_autoscaler(cluster: Served) -> None:
    cluster("kubectl create job hello --image=busybox -- echo hi")
    cluster("kubectl wait --for=condition=complete job/hello --timeout=60s")
    cluster("kubectl create deployment busy --image=nginx")
    cluster("kubectl autoscale deployment busy --min=1 --max=5")
    assert "Deployment/busy" in cluster("kubectl get hpa busy")
    old = "kubectl get horizontalpodautoscalers.v1.autoscaling busy"
    assert cluster(f"{old} -o jsonpath={{.spec.targetCPUUtilizationPercentage}}") == "80"
    assert "Metrics API not available" in cluster("kubectl top pods", fails=True)


def test_kubectl_describes_what_has_happened_to_a_pod(cluster: Served) -> None:
    cluster("kubectl run one --image=nginx")
    cluster("kubectl wait --for=condition=Ready pod/one --timeout=60s")
    started = "--field-selector=involvedObject.name=one,reason=Started"
    cluster(f"kubectl wait --for=create event {started} --timeout=60s")
    text = cluster("kubectl describe pod one")
    lines = [line.split() for line in text.partition("Events:")[2].splitlines()]
    told = [(words[1], words[3]) for words in lines if words[:1] == ["Normal"]]
    kubelet = [(reason, "kubelet") for reason in ("Pulled", "Created", "Started")]
    assert told == [("Scheduled", "default-scheduler"), *kubelet]
    node = cluster("kubectl get node node-1 -o wide --no-headers").split()
    assert node[5].startswith("10.0.0.")


def test_kubectl_applies_on_the_side_of_the_server(cluster: Served) -> None:
    manifest = DEPLOYMENT.replace("shop", "side")
    apply = "kubectl apply --server-side -f -"
    cluster(apply, stdin=manifest)
    cluster("kubectl scale deploy/side --replicas=1")
    assert "conflict" not in cluster(apply, stdin=manifest.replace("  replicas: 3\n", ""))
    other = f"{apply} --field-manager=other"
    wanted = manifest.replace("side:1", "side:2")
    conflict = cluster(other, stdin=wanted, fails=True)
    assert '.spec.template.spec.containers[name="app"].image' in conflict
    cluster(f"{other} --force-conflicts", stdin=wanted)


def test_helm_installs_upgrades_and_rolls_back(cluster: Served) -> None:
    cluster("helm create demo")
    cluster("helm install demo ./demo")
    cluster("helm upgrade demo ./demo --set replicaCount=2 --wait --timeout=60s")
    assert "2/2" in cluster("kubectl get deploy demo")
    cluster("helm rollback demo 1 --wait --timeout=60s")
    assert "deployed" in cluster("helm status demo")
    cluster("helm uninstall demo --wait")
    assert cluster("helm list -q") == ""


def test_a_broken_connection_does_not_end_a_rollout(tmp_path: Path) -> None:
    require("kubectl")
    scenario = tmp_path / "broken.yaml"
    scenario.write_text(
        textwrap.dedent(
            """
            id: default
            faults:
              - {fault: dropWatch, at: 20}
              - {fault: dropWatch, at: 24}
              - {fault: dropWatch, at: 28}
            until: 60
            """
        )
    )
    for served in serve(tmp_path, "--scenario", str(scenario), "--speed", "2"):
        served("kubectl apply -f -", stdin=DEPLOYMENT.replace("replicas: 3", "replicas: 12"))
        served("kubectl rollout status deploy/shop --timeout=60s")
        served("kubectl set image deploy/shop app=shop:2")
        text = served("kubectl rollout status deploy/shop --timeout=60s")
        assert "successfully rolled out" in text


def test_the_official_client(cluster: Served) -> None:
    client = pytest.importorskip("kubernetes")
    client.config.load_kube_config(cluster.env["KUBECONFIG"])
    core, apps = client.client.CoreV1Api(), client.client.AppsV1Api()
    template: dict[str, Any] = {
        "metadata": {"labels": {"app": "py"}},
        "spec": {"containers": [{"name": "c", "image": "a"}]},
    }
    spec = {"replicas": 2, "selector": {"matchLabels": {"app": "py"}}, "template": template}
    apps.create_namespaced_deployment("default", {"metadata": {"name": "py"}, "spec": spec})
    watch, ready = client.watch.Watch(), set()
    for event in watch.stream(core.list_namespaced_pod, "default", label_selector="app=py"):
        conditions = event["object"].status.conditions or ()
        if any(c.type == "Ready" and c.status == "True" for c in conditions):
            ready.add(event["object"].metadata.name)
        if len(ready) == 2:
            watch.stop()
    with pytest.raises(client.client.ApiException) as refused:
        core.read_namespaced_pod("none", "default")
    assert refused.value.status == 404
    core.api_client.close()


CRD = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: greetings.example.com}
spec:
  group: example.com
  names: {plural: greetings, kind: Greeting}
  scope: Namespaced
  versions:
    - name: v1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns: [{name: Word, type: string, jsonPath: .spec.word}]
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              type: object
              default: {}
              properties: {word: {type: string, default: hello}}
            status: {type: object, x-kubernetes-preserve-unknown-fields: true}
"""

OPERATOR = """
import kopf
import kubernetes

@kopf.on.create("example.com", "v1", "greetings")
def create(spec, name, namespace, **_):
    body = {"apiVersion": "v1", "kind": "ConfigMap", "data": {"word": spec["word"]}}
    body["metadata"] = {"name": f"{name}-said"}
    kopf.adopt(body)
    kubernetes.config.load_kube_config()
    kubernetes.client.CoreV1Api().create_namespaced_config_map(namespace, body)
    return {"said": spec["word"]}
"""


def test_a_kopf_operator_looks_after_custom_resources(cluster: Served) -> None:
    pytest.importorskip("kopf")
    cluster("kubectl apply -f -", stdin=CRD)
    cluster("kubectl wait --for=condition=Established crd/greetings.example.com --timeout=30s")
    program = cluster.folder / "operator.py"
    program.write_text(OPERATOR)
    command = [sys.executable, "-m", "kopf", "run", str(program), "-n", "default"]
    log = (cluster.folder / "operator.log").open("w+")
    operator = subprocess.Popen(command, env={**os.environ, **cluster.env}, stderr=log)
    try:
        one = "{apiVersion: example.com/v1, kind: Greeting, metadata: {name: one}}"
        cluster("kubectl apply -f -", stdin=one)
        assert "hello" in cluster("kubectl get greetings")
        done = cluster("kubectl wait --for=create configmap/one-said --timeout=90s", fails=None)
        assert "condition met" in done, (cluster.folder / "operator.log").read_text()
        cluster(
            "kubectl wait --for=jsonpath={.status.create.said}=hello greeting/one --timeout=60s"
        )
    finally:
        operator.terminate()
        operator.wait(30)
        log.close()
    cluster("kubectl delete greeting one --timeout=30s")
    cluster("kubectl wait --for=delete configmap/one-said --timeout=60s")


def test_it_ends_on_a_signal_and_listens_on_loopback_only(tmp_path: Path) -> None:
    require("kubectl")
    for served in serve(tmp_path):
        address = served("kubectl config view -o jsonpath={.clusters[0].cluster.server}")
        assert address.startswith("https://127.0.0.1:")
        served.process.send_signal(signal.SIGTERM)
        assert served.process.wait(30) == 0
