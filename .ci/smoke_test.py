"""Smoke tests of an installed package, which check-installs runs outside the checkout."""

import subprocess
import sys

import pytest


def kubectl(cluster, *arguments):
    cache = cluster.kubeconfig.with_name("cache")
    command = ["kubectl", f"--kubeconfig={cluster.kubeconfig}", f"--cache-dir={cache}", *arguments]
    return subprocess.check_output(command, text=True, timeout=180)


def wait_for_replicas(cluster):
    kubectl(cluster, "wait", "rs/web", "--for=jsonpath={.status.readyReplicas}=3", "--timeout=2m")


def test_the_pytest_plugin_works_without_extras(kcm_cluster):
    assert len(kcm_cluster.get("nodes").rows) == 3


@pytest.mark.kcm_served("example:web")
def test_kubectl_lists_the_pods_of_an_example(kcm_served):
    wait_for_replicas(kcm_served)
    assert kubectl(kcm_served, "get", "pods").count("Running") == 3


@pytest.mark.kcm_served("example:web")
def test_the_official_client_watches_pods(kcm_served):
    from kubernetes import client, config, watch

    names = set()
    with config.new_client_from_config(str(kcm_served.kubeconfig)) as api:
        list_pods = client.CoreV1Api(api).list_namespaced_pod
        for event in watch.Watch().stream(list_pods, "default", timeout_seconds=120):
            names.add(event["object"].metadata.name)
            if len(names) == 3:
                break
    assert len(names) == 3


@pytest.mark.kcm_served("example:web", controllers="-*")
def test_the_controller_manager_connects_and_creates_pods(kcm_served):
    assert kubectl(kcm_served, "get", "pods", "-o", "name") == ""
    flags = [f"--kubeconfig={kcm_served.kubeconfig}", "--secure-port=0"]
    with subprocess.Popen(["kcm-lite", "controller-manager", *flags]) as manager:
        try:
            wait_for_replicas(kcm_served)
        finally:
            manager.terminate()


@pytest.mark.kcm_served("example:web", controllers="-*")
def test_the_small_manager_connects_and_creates_pods(kcm_served):
    command = [sys.executable, "-m", "kcm_lite.mini", f"--kubeconfig={kcm_served.kubeconfig}"]
    command.append("--leader-elect-resource-name=my-manager")
    with subprocess.Popen(command) as manager:
        try:
            wait_for_replicas(kcm_served)
        finally:
            manager.terminate()


def test_cel_rules():
    from kcm_lite.api.custom.cel.program import Program

    rule = Program("isIP(self)", {"type": "string"})
    assert [rule.evaluate({"self": text}) for text in ("::1", "a")] == [True, False]
