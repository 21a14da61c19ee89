"""Run a test module whose own kubeconfig points to a decoy server."""

import json
import os
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from textwrap import dedent

import pytest

from kcm_lite.serve.kubeconfig import kubeconfig

HELPERS = """
import asyncio, os, subprocess, sys
import pytest

SERVED, DECOY = 3, 0  # node counts

def nodes(api_client=None):
    from kubernetes import client
    api = client.CoreV1Api(api_client)
    assert "127.0.0.1" in api.api_client.configuration.host  # never the default, localhost:80
    return len(api.list_node().items)

def blocked():
    return pytest.raises(Exception, match="kcm_served")

def kubectl():
    command = ["kubectl", "get", "--raw=/api/v1/nodes"]
    return subprocess.run(command, capture_output=True, text=True)
"""


class Decoy(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"  # so that clients keep their connections open

    def do_GET(self):
        self.server.requests.append(self.path)
        body = json.dumps({"apiVersion": "v1", "kind": "NodeList", "items": []}).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


@pytest.fixture
def run(tmp_path):
    """Run a test module, which must pass, and return how many requests the decoy received."""
    with ThreadingHTTPServer(("127.0.0.1", 0), Decoy) as decoy:
        decoy.requests = []
        threading.Thread(target=decoy.serve_forever, args=(0.01,)).start()
        url = f"http://127.0.0.1:{decoy.server_port}"
        (tmp_path / ".kube").mkdir()
        (tmp_path / ".kube" / "config").write_text(kubeconfig(url, b"", "token"))
        environment = {
            "HOME": str(tmp_path),
            "PATH": os.environ["PATH"],
            "PYTHONPATH": os.pathsep.join([str(Path(__file__).parents[3]), *sys.path]),
            "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
            "HELM_KUBEAPISERVER": url,
            "KUBERNETES_SERVICE_HOST": "127.0.0.1",
            "KUBERNETES_SERVICE_PORT": str(decoy.server_port),
        }

        def run_module(source):
            (tmp_path / "test_it.py").write_text(HELPERS + dedent(source))
            command = [sys.executable, "-m", "pytest", "-pkcm_lite.testing.plugin", "--tb=short"]
            subprocess.run(command, cwd=tmp_path, env=environment, check=True, timeout=300)
            return len(decoy.requests)

        yield run_module
        decoy.shutdown()
