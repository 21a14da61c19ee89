"""The manager's flags and the HTTP client accept the kubeconfigs that kubectl accepts."""

import subprocess
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from kcm_lite.client.kubeconfig import BadKubeconfig, Kubeconfig, read_access
from kcm_lite.manager.files import server_address
from kcm_lite.manager.validation import InvalidOptions
from tests.support.programs import require

pytestmark = pytest.mark.slow

BASE = """\
apiVersion: v1
kind: Config
current-context: a
contexts: [{name: a, context: {cluster: c, user: u}}]
clusters: [{name: c, cluster: {server: "http://HOST"}}]
users: [{name: u, user: {token: secret}}]
"""

ACCEPTED = {
    "second document": BASE + "---\na: 1\n",
    "unknown field": BASE + "a: 1\n",
    "no kind": BASE.replace("apiVersion: v1\nkind: Config\n", ""),
    "no scheme": BASE.replace("http://", ""),
    "unknown user": BASE.replace("name: u", "name: v"),
    "null user": BASE.replace("{token: secret}", "null"),
    "null provider": BASE.replace("token: secret", "auth-provider: null"),
    "null entry": BASE.replace("contexts: [", "contexts: [null, "),
    "wrapped base64": BASE.replace("server", r'certificate-authority-data: "YWJj\nYWJj", server'),
}

REJECTED = {
    "other kind": BASE.replace("Config", "Pod"),
    "other version": BASE.replace("v1", "v2"),
    "unknown context": BASE.replace("name: a", "name: b"),
    "duplicate name": BASE.replace("users: [", "users: [{name: u}, "),
    "numeric entry": BASE.replace("contexts: [", "contexts: [3, "),
    "numeric server": BASE.replace('"http://HOST"', "5"),
    "numeric token": BASE.replace("secret", "5"),
    "string for exec": BASE.replace("token", "exec"),
    "quoted false": BASE.replace("server", 'insecure-skip-tls-verify: "false", server'),
}


class EchoAuthorization(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(self.headers.get("Authorization", "anonymous").encode())


@pytest.fixture(scope="module")
def url():
    with HTTPServer(("127.0.0.1", 0), EchoAuthorization) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


@pytest.fixture
def write(tmp_path, url):
    def write(text, encoding="utf-8"):
        path = tmp_path / "config"
        path.write_text(text.replace("HOST", url.removeprefix("http://")), encoding)
        return path

    return write


@pytest.fixture
def kubectl(tmp_path, url):
    def kubectl(path, *flags):
        command = [require("kubectl"), f"--kubeconfig={path}", "get", "--raw=/", *flags]
        env = {"HOME": str(tmp_path), "KUBERNETES_MASTER": url}  # instead of localhost:8080
        return subprocess.run(command, env=env, capture_output=True, text=True, timeout=60)

    return kubectl


@pytest.mark.parametrize("case", ACCEPTED)
def test_what_kubectl_accepts_is_accepted(case, write, url, kubectl):
    path = write(ACCEPTED[case])
    assert read_access(path).server == server_address("", str(path)) == url
    assert kubectl(path).returncode == 0


@pytest.mark.parametrize("case", REJECTED)
def test_what_kubectl_rejects_is_rejected(case, write, kubectl):
    path = write(REJECTED[case])
    with pytest.raises(BadKubeconfig):
        read_access(path)
    with pytest.raises(InvalidOptions, match="error loading config file"):
        server_address("", str(path))
    assert kubectl(path).returncode == 1


def test_a_file_from_powershell_is_accepted(write, url, kubectl):
    path = write(BASE, "utf-16")
    assert read_access(path).server == url
    assert kubectl(path).returncode == 0


def test_a_server_without_a_scheme_gets_no_credentials(write, url, kubectl):
    path = write(ACCEPTED["no scheme"])
    assert read_access(path).token == Kubeconfig(path, server=url).access().token == ""
    assert Kubeconfig(path, server=url.replace("http", "https")).access().token == "secret"
    assert kubectl(path).stdout == "anonymous"


@pytest.mark.parametrize("removed", ["current-context: a", "name: c,", "http://HOST", BASE])
def test_a_file_without_a_server_needs_an_override(removed, write, url, kubectl):
    path = write(BASE.replace(removed, ""))
    with pytest.raises(InvalidOptions):
        server_address("", str(path))
    assert server_address(url, str(path)) == Kubeconfig(path, server=url).access().server == url
    assert kubectl(path, f"--server={url}").returncode == 0


def test_a_relative_plugin_is_not_looked_up_on_path(write, tmp_path, monkeypatch):
    plugin = "exec: {command: ./plugin, apiVersion: client.authentication.k8s.io/v1}"
    write(BASE.replace("token: secret", plugin).replace("http:", "https:"))
    monkeypatch.chdir(tmp_path)
    assert read_access("config").plugin.command == (str(tmp_path / "plugin"),)
