"""Upstream's controller manager and scheduler can replace those of a served cluster."""

import subprocess
from contextlib import ExitStack

import pytest

from kcm_lite.testing.served import served
from tests.fidelity.apiserver.client import Client
from tests.support.manifests import deployment, job
from tests.support.programs import require

pytestmark = pytest.mark.slow

PODS = "/api/v1/namespaces/default/pods"


def test_upstream_runs_and_collects_workloads(tmp_path):
    programs = [require("kube-controller-manager"), require("kube-scheduler")]
    with served(controllers="-*", disable="scheduler") as cluster, ExitStack() as stack:
        for program in programs:
            log = stack.enter_context((tmp_path / f"{program.name}.log").open("wb"))
            flags = [f"--kubeconfig={cluster.kubeconfig}", "--secure-port=0"]
            if program.name == "kube-controller-manager":
                flags += [
                    "--use-service-account-credentials",
                    f"--flex-volume-plugin-dir={tmp_path}",
                ]
            process = subprocess.Popen([program, *flags], stdout=log, stderr=log)
            stack.enter_context(process)
            stack.callback(process.kill)
        api = Client(cluster.kubeconfig)
        web, batch = api.create(deployment(2)), api.create(job())
        api.wait_for(web, lambda r: r.json().get("status", {}).get("availableReplicas") == 2)
        api.wait_for(batch, lambda r: r.json().get("status", {}).get("completionTime"))
        for path in (web, batch):
            api.request("DELETE", f"{path}?propagationPolicy=Background")
        api.wait_for(PODS, lambda r: not r.json()["items"])
        assert cluster.denied_requests() == []
