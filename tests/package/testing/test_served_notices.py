"""A served cluster shows a test the requests that it denied and the checks that it skipped."""

import json
import os
from base64 import b64decode

import pytest

from kcm_lite.testing.served import served
from tests.fidelity.apiserver.client import Client
from tests.support.manifests import config_map, crd, manifest, secret, widget
from tests.support.plugin import ROOT, run_pytest
from tests.support.serve import collection_of
from tests.support.webhooks import ADMISSION, SKIPPED, announced, rule, webhook

pytestmark = pytest.mark.slow

MAPS = collection_of(config_map())
PODS = "/api/v1/namespaces/default/pods"


def test_a_kubeconfig_for_a_service_account():
    with served() as cluster:
        path = cluster.kubeconfig_for("default", "kube-public")
        assert "namespace: kube-public" in path.read_text()
        assert Client(path).request("GET", "/api").status == 200
        assert cluster.denied_requests() == []
        denied = [Client(path).request("GET", url).json()["message"] for url in (PODS, MAPS, PODS)]
        assert cluster.denied_requests() == denied[:2]
        with pytest.raises(RuntimeError, match='serviceaccounts "absent" not found'):
            cluster.kubeconfig_for("absent")
    assert cluster.process.notices["denied"] == denied[:2]
    assert not path.exists()


def test_tokens_expire_by_the_clock_of_the_cluster_unless_they_are_in_a_secret():
    token_secret = manifest("v1", "Secret", type="kubernetes.io/service-account-token")
    token_secret["metadata"]["annotations"] = {"kubernetes.io/service-account.name": "default"}
    with served(speed=1000, nodes=0) as cluster:
        admin, lasting = Client(cluster.kubeconfig), Client(cluster.kubeconfig_for("default"))
        path = admin.create(token_secret)
        data = admin.wait_for(path, lambda response: "data" in response.json()).json()["data"]
        legacy = admin.using(b64decode(data["token"]).decode())
        request = "/api/v1/namespaces/default/serviceaccounts/default/token"
        token = admin.request("POST", request, {"spec": {"expirationSeconds": 600}}).json()
        admin.using(token["status"]["token"]).wait_for("/api", lambda r: r.status == 401)
        assert lasting.request("GET", "/api").status == 200
        assert "serviceaccount:default:default" in legacy.request("GET", PODS).text
        admin.request("DELETE", path)
        assert legacy.request("GET", "/api").status == 401


def test_a_skipped_webhook_warns_each_client_and_is_logged_once():
    with pytest.warns(match=SKIPPED) as caught, served() as cluster:
        api = Client(cluster.kubeconfig)
        api.create(webhook("mine", rule("configmaps")))
        for name in "ab":
            response = api.request("POST", MAPS, config_map(name))
            assert response.status == 201
            assert len(announced(response)) == 1
    assert str(caught[0].message).splitlines()[1:] == [
        'kcm-lite did not call the webhook "check.example.com" of the'
        ' ValidatingWebhookConfiguration "mine"'
    ]


def test_a_webhook_for_the_pods_of_a_controller_is_reported(tmp_path):
    (tmp_path / "hook.json").write_text(json.dumps(webhook("a", rule("pods"), phase="Mutating")))
    with (
        pytest.warns(match="MutatingWebhookConfiguration"),
        served(tmp_path / "hook.json", "example:deployment") as cluster,
    ):
        Client(cluster.kubeconfig).wait_for(PODS, lambda response: response.json()["items"])


def test_an_option_makes_a_skipped_check_an_error():
    with pytest.raises(RuntimeError, match=SKIPPED), served(skipped_checks="error") as cluster:
        api = Client(cluster.kubeconfig)
        kept = api.create(config_map("kept"))
        hook = api.create(webhook("mine", rule("*", group="*")))
        responses = [api.request("POST", MAPS, config_map()), api.request("DELETE", kept)]
        names = [item["metadata"]["name"] for item in api.request("GET", MAPS).json()["items"]]
        removed = api.request("DELETE", hook).status
    assert [(r.status, "check.example.com" in r.text) for r in responses] == [(500, True)] * 2
    assert (names, removed) == (["kept", "kube-root-ca.crt"], 200)


def test_a_conversion_webhook_is_reported_for_other_versions():
    schema = {"openAPIV3Schema": {"type": "object"}}
    service = {"service": {"namespace": "default", "name": "absent"}}
    spec = {
        "group": "example.com",
        "scope": "Namespaced",
        "names": {"kind": "Widget", "plural": "widgets"},
        "versions": [
            {"name": name, "served": True, "storage": name == "v1", "schema": schema}
            for name in ("v1", "v2")
        ],
        "conversion": {
            "strategy": "Webhook",
            "webhook": {"conversionReviewVersions": ["v1"], "clientConfig": service},
        },
    }
    kind = "apiextensions.k8s.io/v1", "CustomResourceDefinition"
    with pytest.warns(match="conversion webhook"), served() as cluster:
        api = Client(cluster.kubeconfig)
        api.create(manifest(*kind, "widgets.example.com", spec=spec))
        path = api.create(manifest("example.com/v1", "Widget"))
        assert not announced(api.request("GET", path))
        assert announced(api.request("GET", path.replace("/v1/", "/v2/")))
        assert announced(
            api.request("GET", "/apis/example.com/v2/widgets?watch=1&timeoutSeconds=1")
        )


def test_a_skipped_rule_and_policy_appear_in_the_summary_or_fail_the_test(tmp_path):
    rules = {"x-kubernetes-validations": [{"rule": "false"}]}
    spec = {"matchConstraints": {"resourceRules": [rule("secrets")]}}
    spec["validations"] = [{"expression": "false"}]
    binding = {"policyName": "a", "validationActions": ["Deny"]}
    objects = [
        crd("a", rules),
        manifest(ADMISSION, "ValidatingAdmissionPolicy", spec=spec),
        manifest(ADMISSION, "ValidatingAdmissionPolicyBinding", spec=binding),
    ]
    (tmp_path / "start.yaml").write_text("\n---\n".join(map(json.dumps, objects)))
    (tmp_path / "sitecustomize.py").write_text("import sys; sys.modules['cel_expr_python'] = None")
    (tmp_path / "test_it.py").write_text(f"""
import pytest
from tests.fidelity.apiserver.client import Client

@pytest.mark.parametrize("body", {[secret(), widget("a")]}, ids=["policy", "rule"])
@pytest.mark.parametrize("_", [
    pytest.param(0, id="warn"),
    pytest.param(0, id="error", marks=pytest.mark.filterwarnings("error:kcm-lite serve skipped")),
])
def test_it(kcm_namespace, body, _):
    Client(kcm_namespace.kubeconfig).create(body, kcm_namespace.namespace)
""")
    path = os.pathsep.join([str(tmp_path), str(ROOT)])
    _, output = run_pytest(tmp_path, "-o", "kcm_shared=start.yaml", PYTHONPATH=path)
    assert "4 passed, 2 warnings, 2 errors" in output, output
    for part in output.split("warnings summary"):
        assert 'did not evaluate the ValidatingAdmissionPolicy "a"' in part
        assert "skipped the CEL validation rules" in part
