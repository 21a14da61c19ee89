"""Helm installs, tests, upgrades and uninstalls a chart that needs much of a cluster."""

import json
import os
import subprocess

import pytest

from kcm_lite.testing.served import served
from tests.fidelity.apiserver.client import Client
from tests.support.manifests import deployment, job, manifest, pod, service
from tests.support.programs import require
from tests.support.webhooks import SKIPPED, rule, webhook

pytestmark = pytest.mark.slow

RBAC = "rbac.authorization.k8s.io"
CORE = "/api/v1/namespaces/default"


def hook(obj, events):
    annotations = {"helm.sh/hook": events, "helm.sh/hook-delete-policy": "hook-succeeded"}
    return obj | {"metadata": obj["metadata"] | {"annotations": annotations}}


def templates():
    web, certificate, test = deployment(1, image="app:{{ .Values.tag }}"), job(), pod()
    web["spec"]["strategy"] = {"type": "Recreate"}  # one node at a time can attach the volume
    spec = web["spec"]["template"]["spec"]
    spec["volumes"] = [
        {"name": "data", "persistentVolumeClaim": {"claimName": "a"}},
        {"name": "tls", "secret": {"secretName": "tls"}},
    ]
    spec["containers"][0]["volumeMounts"] = [
        {"name": name, "mountPath": f"/{name}"} for name in ("data", "tls")
    ]
    spec = certificate["spec"]["template"]["spec"]
    spec["serviceAccountName"], spec["containers"][0]["args"] = "a", ["--secret-name=tls"]
    test["spec"]["restartPolicy"] = "Never"
    test["spec"]["containers"][0]["command"] = ["{{ .Values.check }}"]
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    rules = [{"apiGroups": [""], "resources": ["secrets"], "verbs": ["create"]}]
    binding = {
        "roleRef": {"apiGroup": RBAC, "kind": "Role", "name": "a"},
        "subjects": [{"kind": "ServiceAccount", "name": "a"}],
    }
    return [
        hook(manifest("v1", "ServiceAccount"), "pre-install"),
        hook(manifest(f"{RBAC}/v1", "Role", rules=rules), "pre-install"),
        hook(manifest(f"{RBAC}/v1", "RoleBinding", **binding), "pre-install"),
        hook(certificate, "pre-install"),
        manifest("v1", "PersistentVolumeClaim", spec=claim),
        service(type="LoadBalancer"),
        webhook("a", rule("deployments", "UPDATE", group="apps")),
        web,
        hook(test, "test"),
    ]


def test_the_life_of_a_release(tmp_path):
    (tmp_path / "chart/templates").mkdir(parents=True)
    (tmp_path / "chart/Chart.yaml").write_text("{apiVersion: v2, name: demo, version: 1.0.0}")
    (tmp_path / "chart/values.yaml").write_text("{tag: 1, check: wget}")
    (tmp_path / "chart/templates/all.yaml").write_text("\n---\n".join(map(json.dumps, templates())))

    def helm(command, code=0):
        done = subprocess.run(
            [program, *command.split(), "--timeout=2m", f"--kubeconfig={cluster.kubeconfig}"],
            cwd=tmp_path,
            env={"PATH": os.environ["PATH"], "HOME": str(tmp_path)},
            text=True,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
        )
        assert done.returncode == code, done.stdout
        return done.stdout

    program = require("helm")
    with pytest.warns(match=SKIPPED) as caught, served(speed=20) as cluster:
        api = Client(cluster.kubeconfig)
        helm("install demo ./chart --wait")
        assert '"phase":"Bound"' in api.request("GET", f"{CORE}/persistentvolumeclaims/a").text
        assert "198.18.0.1" in api.request("GET", f"{CORE}/services/web").text
        assert "Succeeded" in helm("test demo")
        output = helm("upgrade demo ./chart --wait --set=tag=2,check=false")
        assert "did not call the webhook" in output
        assert "Failed" in helm("test demo", code=1)
        helm("uninstall demo --wait")
        api.wait_for("/api/v1/persistentvolumes", lambda response: not response.json()["items"])
    assert 'without the Secret "default/tls"' in str(caught[0].message)
