"""The downloaded operator runs in pods, with its own manifests, next to kube-controller-manager."""

import json
import re
import shlex
import sys
import time
from functools import partial

import pytest
import yaml

from kcm_lite._workbook.cells import read_cells
from kcm_lite.notebook._chapters import project
from tests.support.node import python_volumes
from tests.support.project import shell, unpack

pytestmark = pytest.mark.slow

WAIT = "--timeout=5m"


@pytest.fixture(scope="module")
def folder(node, tmp_path_factory):
    """The project, with a folder in place of its image, which has what the Dockerfile installs."""
    scratch = tmp_path_factory.mktemp("project")
    folder = unpack(project.build(read_cells(), scratch), scratch)
    image = folder / "image"
    (image / "source").mkdir(parents=True)
    script = [f"python3 -m venv {image}", f"PATH={image}/bin:$PATH"]
    for instruction, *words in map(shlex.split, (folder / "Dockerfile").read_text().splitlines()):
        if instruction == "COPY":
            script.append(f"cp -r {' '.join(words[:-1])} {image}/source/{words[-1]}")
        elif instruction == "RUN":
            script.append(f"(cd {image}/source && {' '.join(words)})")
    shell("\n".join([*script, f"chmod -R a+rX {image}"]), folder)

    path = folder / "manifests/3-deployment.yaml"
    deployment = yaml.safe_load(path.read_text())
    pod = deployment["spec"]["template"]["spec"]
    pod["volumes"], mounts = python_volumes(image, sys._base_executable)
    search_path = {"name": "PATH", "value": f"{image}/bin"}
    pod["containers"][0] |= {"image": "busybox:1", "volumeMounts": mounts, "env": [search_path]}
    path.write_text(json.dumps(deployment))
    return folder


def eventually(condition):
    deadline = time.monotonic() + 300
    while not (result := condition()):
        assert time.monotonic() < deadline
        time.sleep(0.5)
    return result


def test_the_operator_serves_a_website_and_survives_the_loss_of_its_pods(node, folder):
    own = partial(node.kubectl, "--namespace=my-operator")

    def holder(namespace="my-operator", name="my-operator"):
        query = "--ignore-not-found", "--output=jsonpath={.spec.holderIdentity}"
        return node.kubectl("get", f"lease/{name}", f"--namespace={namespace}", *query)

    def leader_other_than(*pods):
        return eventually(lambda: (pod := holder().partition("_")[0]) not in pods and pod)

    def publish(text):
        spec = {"image": "busybox:1", "pages": {"index.html": text}}
        node.kubectl("patch", "website/blog", "--type=merge", "-p", json.dumps({"spec": spec}))
        node.kubectl("wait", "website/blog", "--for=condition=Ready", WAIT)
        pods = json.loads(node.kubectl("get", "pods", "--output=json"))["items"]
        pod = next(p["metadata"] for p in pods if "deletionTimestamp" not in p["metadata"])
        assert (
            node.kubectl("exec", pod["name"], "--", "cat", "/usr/share/nginx/html/index.html")
            == text
        )

    manager = holder("kube-system", "kube-controller-manager")
    node.kubectl("apply", "-f", folder / "manifests")
    own("rollout", "status", "deployment/my-operator", WAIT)
    first = leader_other_than()
    (second,) = set(re.findall(r"pod/(\S+)", own("get", "pods", "--output=name"))) - {first}
    eventually(lambda: f"Standing by, because {first}" in own("logs", second))
    node.kubectl("apply", "-f", folder / "example.yaml")
    publish("first")

    # The finalizer keeps the pod, so that we can read how it ended. The cordon keeps its
    # replacement from running, so that only the standby can take over.
    node.kubectl("cordon", "node")
    own("patch", f"pod/{first}", "-p", '{"metadata": {"finalizers": ["example.com/keep"]}}')
    own("delete", f"pod/{first}", "--wait=false")
    assert leader_other_than(first) == second
    exit_code = "--output=jsonpath={.status.containerStatuses[0].state.terminated.exitCode}"
    assert eventually(lambda: own("get", f"pod/{first}", exit_code)) == "0"
    node.kubectl("uncordon", "node")
    publish("second")
    log = own("logs", second)
    assert "Became the leader" in log and not re.search("forbidden|Traceback", log), log

    own("delete", f"pod/{second}")
    leader_other_than(first, second)
    own("get", "configmap/default.blog")
    node.kubectl("delete", "website/blog", WAIT)
    assert not own("get", "configmap/default.blog", "--ignore-not-found")
    node.kubectl("wait", "deployment/blog", "--for=delete", WAIT)
    assert holder("kube-system", "kube-controller-manager") == manager != ""
