"""Run a downloaded operator against a real API server, with only its own permissions."""

import os
import subprocess
import sys
from contextlib import contextmanager

import yaml


def install(api, project, extra_rules=()):
    """Create the CRD and the RBAC rules, and return a kubeconfig for the ServiceAccount."""
    for name in ("1-crd", "2-rbac"):
        for obj in yaml.safe_load_all((project / f"manifests/{name}.yaml").read_text()):
            if obj["kind"] == "ClusterRole":
                obj["rules"] += extra_rules
            path = api.create(obj, obj["metadata"].get("namespace", ""))
            if obj["kind"] == "ServiceAccount":
                token = api.request("POST", f"{path}/token", {}).json()["status"]["token"]
    config = yaml.safe_load(api.kubeconfig.read_text())
    config["users"][0]["user"] = {"token": token}
    (kubeconfig := project / "operator.kubeconfig").write_text(yaml.safe_dump(config))
    return kubeconfig


def add_unrelated_config_maps(api, count, size=20_000):
    for number in range(count):
        header = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": f"other-{number}"}}
        api.create(header | {"data": {"text": "x" * size}}, "kube-public")


@contextmanager
def running(project, kubeconfig, *arguments):
    """Run ``python -m ARGUMENTS`` in the project's folder, which gets the file operator.log."""
    env = os.environ | {"KUBECONFIG": str(kubeconfig)}
    command = [sys.executable, "-m", *arguments]
    with (
        (project / "operator.log").open("w") as log,
        subprocess.Popen(command, cwd=project, env=env, stdout=log, stderr=log) as process,
    ):
        try:
            yield process
        finally:
            process.kill()
