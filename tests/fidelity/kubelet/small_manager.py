"""The small manager runs real containers, in place of three of the upstream controllers.

Only ``make differential`` runs this file, because it needs a node of its own.
"""

import json
import sys
from concurrent.futures import ThreadPoolExecutor

from tests.fidelity.kubelet.pods import sh
from tests.support.manifests import deployment, job
from tests.support.node import real_node
from tests.support.simulate import container, pod_spec
from tests.support.tools import ROOT

WAIT = "--timeout=4m"


def test_a_rollout_and_a_job(tmp_path):
    def version(number):
        web = container(
            deployment(2, image=f"busybox:{number}"), command=sh(f"echo v{number}; sleep 600")
        )
        return json.dumps(pod_spec(web, terminationGracePeriodSeconds=1))

    batch = container(job(completions=2), image="busybox:1", command=["echo", "done"])
    manager = sys.executable, "-m", "kcm_lite.mini", "--leader-elect=false"
    # The manager exits with the node, so the pool is closed last.
    with (
        ThreadPoolExecutor() as pool,
        real_node(tmp_path, "-deployment,-replicaset,-job,*") as node,
    ):
        node.kubectl("apply", "-f", "-", stdin=version(1))
        node.kubectl("apply", "-f", "-", stdin=json.dumps(batch))
        assert not node.kubectl("get", "replicasets,pods", "--output=name")
        pool.submit(
            node.run, "env", f"PYTHONPATH={ROOT}", *manager, f"--kubeconfig={tmp_path}/kubeconfig"
        )
        node.kubectl("rollout", "status", "deployment/web", WAIT)
        assert node.kubectl("logs", "deployment/web") == "v1\n"
        old = node.kubectl("get", "pods", "--selector=app=web", "--output=name").split()
        node.kubectl("apply", "-f", "-", stdin=version(2))
        node.kubectl("rollout", "status", "deployment/web", WAIT)
        node.kubectl("wait", "--for=delete", *old, WAIT)
        assert node.kubectl("logs", "deployment/web") == "v2\n"
        node.kubectl("wait", "job/batch", "--for=condition=Complete", WAIT)
        assert node.kubectl("logs", "job/batch") == "done\n"
