"""Run a downloaded operator against a real API server, with only its own permissions."""

import os
import subprocess
import sys
import time
from contextlib import contextmanager

import yaml


def eventually(condition, timeout=120, interval=0.05):
    """Return the first result of a function that is true."""
    deadline = time.monotonic() + timeout
    while not (result := condition()):
        assert time.monotonic() < deadline
        time.sleep(interval)
    return result


def install(api, project, extra_rules=()):
    """Create the CRD and the RBAC rules, and return a kubeconfig for the ServiceAccount."""
    roles = []
    deployment = yaml.safe_load((project / "manifests/3-deployment.yaml").read_text())
    if "kind: Namespace" not in (project / "manifests/2-rbac.yaml").read_text():
        metadata = {"name": deployment["metadata"]["namespace"]}
        api.create({"apiVersion": "v1", "kind": "Namespace", "metadata": metadata}, "")
    for name in ("1-crd", "2-rbac"):
        for obj in yaml.safe_load_all((project / f"manifests/{name}.yaml").read_text()):
            if obj["kind"] == "ClusterRole":
                obj["rules"] += extra_rules
            path = api.create(obj, obj["metadata"].get("namespace", ""))
            if "rules" in obj:
                roles.append(obj)
            if obj["kind"] == "ServiceAccount":
                token = api.request("POST", f"{path}/token", {}).json()["status"]["token"]
    for role in roles:
        wait_until_granted(api.using(token), role)
    config = yaml.safe_load(api.kubeconfig.read_text())
    config["users"][0]["user"] = {"token": token}
    (kubeconfig := project / "operator.kubeconfig").write_text(yaml.safe_dump(config))
    return kubeconfig


def wait_until_granted(account, role):
    """Wait until the authorizer, which reads from a cache, has observed a role and its binding."""
    path = "/apis/authorization.k8s.io/v1/selfsubjectrulesreviews"
    review = {"spec": {"namespace": role["metadata"].get("namespace", "default")}}

    def is_granted(_):
        response = account.request("POST", path, review)
        rules = response.json()["status"]["resourceRules"] if response.status == 201 else []
        return role["rules"][0] in rules

    account.wait_for("/version", is_granted)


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
