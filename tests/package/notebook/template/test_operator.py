"""The downloaded operator runs in pods, with its own manifests, next to kube-controller-manager."""

import json
import re
import shlex
import sys
from functools import partial

import pytest
import yaml

from kcm_lite.notebook.downloads import project
from kcm_lite.workbook.cells import read_cells
from tests.support import operator
from tests.support.node import python_volumes, real_node
from tests.support.project import shell, unpack
from tests.support.small_chapters import edition

pytestmark = pytest.mark.slow

WAIT, GENERATION = "--timeout=5m", "--output=jsonpath={.metadata.generation}"
UNKNOWN_VERSION = '\nAPI_VERSIONS["Website"] = f"{GROUP}/v2"\n'
eventually = partial(operator.eventually, timeout=300, interval=0.5)


@pytest.fixture
def node(tmp_path_factory):
    with real_node(tmp_path_factory.mktemp("node")) as node:
        yield node


def build(cells, scratch, edition=None):
    """Return a project, whose folder "image" has what the Dockerfile installs."""
    folder = unpack(project.build(cells, scratch, edition=edition), scratch)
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
    search_path = {"name": "PATH", "value": f"{image}/bin:/bin"}
    pod["containers"][0] |= {"image": "busybox:1", "volumeMounts": mounts, "env": [search_path]}
    path.write_text(json.dumps(deployment))
    return folder


@pytest.mark.full
def test_the_operator_replaces_the_released_one_and_survives_the_loss_of_its_pods(node, tmp_path):
    folder = build(read_cells(), tmp_path / "new")
    released = build(edition("ad94f52").cells, tmp_path / "released", edition("ad94f52"))
    own = partial(node.kubectl, "--namespace=my-operator")

    def holder(namespace="my-operator", name="my-operator"):
        query = "--ignore-not-found", "--output=jsonpath={.spec.holderIdentity}"
        return node.kubectl("get", f"lease/{name}", f"--namespace={namespace}", *query)

    def leader_other_than(*pods):
        return eventually(lambda: (pod := holder().partition("_")[0]) not in pods and pod)

    def pod_names():
        return set(re.findall(r"pod/(\S+)", own("get", "pods", "--output=name")))

    def deployed():
        own("rollout", "status", "deployment/my-operator", WAIT)
        return eventually(lambda: len(names := pod_names()) == 2 and names)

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
    node.kubectl("apply", "-f", released / "manifests")
    old = deployed()
    node.kubectl("apply", "-f", folder / "example.yaml")
    publish("first")
    before = node.kubectl("get", "deployment/blog", GENERATION)

    node.kubectl("apply", "-f", folder / "manifests")
    pods = deployed()
    first = leader_other_than(*old)
    (second,) = pods - {first}
    eventually(lambda: f"Standing by, because {first}" in own("logs", second))
    metrics = "wget", "-qO-", "http://127.0.0.1:8080/metrics"
    eventually(lambda: 'result="success"' in own("exec", first, "--", *metrics))
    assert node.kubectl("get", "deployment/blog", GENERATION) == before

    # This version starts, but could never do its work, so it must not replace the running one.
    (website,) = folder.glob("image/lib/*/site-packages/my_manager/website.py")
    working = website.read_text()
    website.write_text(working + UNKNOWN_VERSION)
    own("rollout", "restart", "deployment/my-operator")
    (broken,) = eventually(lambda: pod_names() - pods)
    restarts = "--output=jsonpath={.status.containerStatuses[0].restartCount}"
    eventually(lambda: own("get", f"pod/{broken}", restarts) not in ("", "0"))
    assert pod_names() == {*pods, broken} and leader_other_than() == first
    own("rollout", "undo", "deployment/my-operator")
    assert deployed() == pods
    website.write_text(working)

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
