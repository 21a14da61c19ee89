"""The real node gives pods what they have in any other cluster."""

import json
import sys

import pytest

from tests.support.manifests import pod_with
from tests.support.node import python_volumes

pytestmark = pytest.mark.slow

WHO_AM_I = """
import json, os, pathlib, ssl, urllib.request

account = pathlib.Path("/var/run/secrets/kubernetes.io/serviceaccount")
server = "https://{KUBERNETES_SERVICE_HOST}:{KUBERNETES_SERVICE_PORT}".format_map(os.environ)
token = (account / "token").read_text()
request = urllib.request.Request(
    f"{server}/apis/authentication.k8s.io/v1/selfsubjectreviews",
    data=b"{}",
    headers={"Authorization": f"Bearer {token}", "Content-Type": "application/json"},
)
context = ssl.create_default_context(cafile=account / "ca.crt")
with urllib.request.urlopen(request, context=context) as response:
    print(json.load(response)["status"]["userInfo"]["username"])
"""


def test_python_in_a_pod_reaches_the_api_server_as_its_service_account(node):
    volumes, mounts = python_volumes(sys.prefix)
    container = {
        "image": "busybox:1",
        "volumeMounts": mounts,
        "securityContext": {"runAsUser": 65534, "readOnlyRootFilesystem": True},
    }
    node.kubectl("create", "-f", "-", stdin=json.dumps(pod_with(container, volumes=volumes)))
    node.kubectl("wait", "pod/p", "--for=condition=Ready", "--timeout=5m")
    user = node.kubectl("exec", "p", "--", sys.executable, "-c", WHO_AM_I)
    assert user == "system:serviceaccount:default:default\n"
