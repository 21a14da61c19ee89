"""An object that the API server rejects at the start is reported at its own document."""

import json

import pytest

from kcm_lite.cli import main
from tests.support.manifests import deployment

pytestmark = pytest.mark.slow

SERVICE = {
    "apiVersion": "v1",
    "kind": "Service",
    "metadata": {"name": "web"},
    "spec": {"ports": [{"port": 80}]},
}
NAMESPACE = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "web"}}
QUOTA = {
    "apiVersion": "v1",
    "kind": "ResourceQuota",
    "metadata": {"name": "none"},
    "spec": {"hard": {"count/deployments.apps": "0"}},
}


def exported(manifest):
    return {**manifest, "metadata": {**manifest["metadata"], "uid": "1234"}}


def reselected(manifest):
    changed = json.loads(json.dumps(manifest))
    changed["spec"]["selector"]["matchLabels"]["tier"] = "front"
    changed["spec"]["template"]["metadata"]["labels"]["tier"] = "front"
    return changed


@pytest.mark.parametrize("command", ["simulate", "serve", "controller-manager"])
@pytest.mark.parametrize(
    ("documents", "number"),
    [
        ([QUOTA, deployment(), SERVICE], 2),
        ([QUOTA, SERVICE, deployment(), NAMESPACE], 3),  # the Namespace is applied first
        ([QUOTA, exported(deployment()), SERVICE], 2),
        ([QUOTA, deployment(), deployment()], 2),
        ([deployment(), reselected(deployment()), deployment()], 2),
    ],
)
def test_the_error_names_the_document(command, documents, number, tmp_path, capsys):
    path = tmp_path / "all.yaml"
    path.write_text("\n---\n".join(map(json.dumps, documents)))
    arguments = {
        "simulate": [str(path)],
        "serve": [str(path), "--port=0", f"--kubeconfig={tmp_path / 'kubeconfig'}"],
        "controller-manager": [f"--cluster={path}"],
    }
    assert main([command, *arguments[command]]) != 0
    assert f"all.yaml: document {number}" in capsys.readouterr().err
