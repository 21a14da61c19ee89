"""Tests share one served cluster, and each gets its own namespace, faults and reports."""

import json
from textwrap import dedent

import pytest

from tests.support.manifests import config_map, manifest
from tests.support.plugin import run_pytest

pytestmark = pytest.mark.slow

HEAD = """
import os, pytest
from tests.fidelity.apiserver.client import Client
from tests.support.manifests import config_map, deployment, pod, secret
"""


def test_each_test_has_its_own_namespace_faults_and_reports(tmp_path):
    rule = {"apiGroups": [""], "apiVersions": ["*"], "operations": ["*"], "resources": ["secrets"]}
    check = {
        "name": "check.example.com",
        "clientConfig": {"service": {"namespace": "default", "name": "absent"}},
        "rules": [rule],
        "sideEffects": "None",
        "admissionReviewVersions": ["v1"],
    }
    kind = "admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration"
    hook = manifest(*kind, webhooks=[check])
    (tmp_path / "start.yaml").write_text(f"{json.dumps(config_map())}\n---\n{json.dumps(hook)}")
    source = """
    seen = []

    @pytest.fixture(scope="module")
    def api(kcm_shared):
        seen.append("setup")
        return Client(kcm_shared.kubeconfig)

    @pytest.mark.kcm_faults(plan=[
        {"fault": "crashManager", "restartAfter": None},
        {"fault": "callError", "error": "internal", "resource": "configmaps"},
        {"fault": "callError", "error": "internal", "resource": "jobs", "verb": "patch", "rate": 1},
    ])
    def test_first(api, kcm_namespace):
        seen.append(kcm_namespace.namespace)
        assert os.environ["KUBECONFIG"] == str(kcm_namespace.kubeconfig)
        api.create(pod(), kcm_namespace.namespace)
        api.create(secret(), kcm_namespace.namespace)
        other = api.create({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "other"}})
        api.create(secret(), "other")
        api.request("DELETE", other)
        kcm_namespace.fail_pod("lone")
        assert api.request("GET", "/api/v1/configmaps").status == 500
        Client(kcm_namespace.kubeconfig_for("default")).request("GET", "/api/v1/nodes")
        assert len(kcm_namespace.denied_requests()) == 1

    def test_second(api, kcm_namespace):
        assert seen[:-1] == ["setup"] and seen[-1] != kcm_namespace.namespace
        assert kcm_namespace.denied_requests() == []
        assert api.request("GET", "/api/v1/namespaces/default/configmaps/a").status == 200
        assert len(api.request("GET", "/api/v1/nodes").json()["items"]) == 2
        path = api.create(deployment(), kcm_namespace.namespace)
        kcm_namespace.advance(60)
        assert api.request("GET", path).json()["status"]["availableReplicas"] == 3
        assert api.request("GET", f"/api/v1/namespaces/{seen[-1]}").status == 404
    """
    (tmp_path / "test_it.py").write_text(HEAD + dedent(source))
    _, output = run_pytest(tmp_path, "-o", "kcm_shared=start.yaml --nodes 2")
    assert "2 passed, 2 warnings" in output, output
    assert "test_second" not in output
    assert '"verb": "patch"}: it affected nothing' in output
    assert "did not call the webhook" in output


def test_mistakes_and_a_server_that_dies(tmp_path):
    source = """
    def test_both(kcm_shared, kcm_served): pass

    @pytest.mark.kcm_served(nodes=1)
    def test_marker(kcm_namespace): pass

    def test_dies(kcm_namespace):
        kcm_namespace.process.kill()
        kcm_namespace.process.wait()

    def test_later(kcm_shared): pass
    """
    (tmp_path / "test_it.py").write_text(HEAD + dedent(source))
    _, output = run_pytest(tmp_path)
    assert "2 failed, 2 errors" in output, output
    for text in ("choose one cluster", "kcm_shared ini setting", "serve died", "an earlier test"):
        assert text in output
    _, output = run_pytest(tmp_path, "-k", "later", "-o", "kcm_shared=--nodes=many")
    assert "did not start" in output


def test_a_server_that_is_still_exiting_fails_the_test_that_used_it(tmp_path):
    (tmp_path / "test_it.py").write_text("def test_a(kcm_namespace): kcm_namespace.process.kill()")
    code, output = run_pytest(tmp_path)
    assert code == 1 and "serve died with exit status" in output, output


def test_each_xdist_worker_has_a_cluster_and_its_reports_reach_the_summary(tmp_path):
    pytest.importorskip("xdist")
    source = """
    from tests.support.webhooks import rule, webhook

    @pytest.mark.kcm_faults(chaos={"fault": "podChaos", "every": 5})
    def test_it(kcm_namespace):
        api = Client(kcm_namespace.kubeconfig)
        api.create(webhook("once-per-cluster", rule("pods")))
        path = api.create(pod(), kcm_namespace.namespace)
        kcm_namespace.advance(60)
        assert api.request("GET", path).json()["status"]["phase"] == "Failed"
    """
    (tmp_path / "test_it.py").write_text(HEAD + dedent(source))
    _, output = run_pytest(tmp_path, "-p", "xdist.plugin", "-n2", "--dist=each")
    assert "2 passed, 2 warnings" in output and "did not call the webhook" in output, output


def test_the_shared_cluster_is_isolated_from_the_users_own(run):
    source = """
    from kubernetes import client, config

    config.load_kube_config()
    early, environment, setups = client.ApiClient(), dict(os.environ), []

    @pytest.fixture(scope="session", autouse=True)
    def configured():
        config.load_kube_config()

    @pytest.fixture(scope="module")
    def installed(kcm_shared):
        pass

    @pytest.fixture(scope="module")
    def api(installed):
        setups.append(1)
        api = client.ApiClient()
        yield api
        assert nodes(api) == nodes() == nodes(config.new_client_from_config()) == SERVED
        with blocked():
            nodes(early)

    @pytest.mark.parametrize("attempt", [1, 2])
    def test_shared(api, kcm_namespace, attempt):
        assert nodes(api) == nodes() == SERVED and setups == [1]
        context = config.list_kube_config_contexts()[1]["context"]
        assert context["namespace"] == kcm_namespace.namespace != "default"
        with blocked():
            nodes(early)

    def test_plain():
        assert nodes() == DECOY

    def test_own_cluster(kcm_served):
        assert nodes() == SERVED

    def test_before_the_next():
        assert "KUBECONFIG" not in os.environ

    def test_with_only_cached_fixtures(api):
        assert nodes(api) == nodes() == SERVED and setups == [1]
        with blocked():
            nodes(early)

    def test_last():
        assert nodes() == DECOY
        assert all(os.environ[k] == v for k, v in environment.items() if "KUBE" in k)
    """
    assert run(source) == 2
