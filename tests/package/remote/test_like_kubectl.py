"""kubectl and our client send the same credentials for a kubeconfig, or both reject it."""

import asyncio
import json
import os
import subprocess
import sys
import threading
from base64 import b64encode
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from kcm_lite.client.kubeconfig import BadKubeconfig, read_access
from kcm_lite.manager.pki import self_signed, server_tls_context
from kcm_lite.remote.requests import Call
from kcm_lite.remote.transport import HttpTransport
from tests.support.programs import require
from tests.support.remote import V1, config, plugin
from tests.support.tools import ROOT

pytestmark = pytest.mark.slow

CHAIN, KEY = self_signed("localhost", ["127.0.0.1"], datetime.now(UTC), elliptic=True)
CA = {"certificate-authority": "ca.pem"}
CERTIFICATE = {"client-certificate": "ca.pem", "client-key": "key.pem"}
# The token contains what the plugin was told.
PLUGIN = f"""#!{sys.executable}
import json, os, sys
info = json.loads(os.environ["KUBERNETES_EXEC_INFO"])
status = {{"token": json.dumps(info, sort_keys=True), **dict.fromkeys(sys.argv[1:], "x")}}
print(json.dumps({{"kind": "ExecCredential", "apiVersion": info["apiVersion"], "status": status}}))
"""
YAML_PLUGIN = f"""#!/bin/sh
echo 'apiVersion: {V1}
kind: ExecCredential
status: {{token: t, expirationTimestamp: 2100-01-01T00:00:00Z}}'
"""
EXEC = {"command": "./plugin", "apiVersion": V1, "interactiveMode": "IfAvailable"}
EXTENSION = {"name": "client.authentication.k8s.io/exec", "extension": {"audience": "a"}}
TOKEN = {"token": "t"}

ACCEPTED = {
    "token and exec": ({**TOKEN, "exec": EXEC}, CA),
    "token file and exec": ({"tokenFile": "token", "exec": EXEC}, CA),
    "certificate and exec": ({**CERTIFICATE, "exec": EXEC}, CA),
    "token and token file": ({**TOKEN, "tokenFile": "token"}, CA),
    "token and missing token file": ({**TOKEN, "tokenFile": "missing"}, CA),
    "token and empty token file": ({**TOKEN, "tokenFile": "empty"}, CA),
    "plugin prints YAML": ({"exec": EXEC | {"command": "./yaml"}}, CA),
    "no compression": (TOKEN, CA | {"disable-compression": True}),
    "relative plugin": ({"exec": EXEC}, CA),
    "beta plugin": ({"exec": {"command": "./plugin", "apiVersion": f"{V1}beta1"}}, CA),
    "cluster info": ({"exec": EXEC | {"provideClusterInfo": True}}, CA),
    "extension": ({"exec": EXEC | {"provideClusterInfo": True}}, CA | {"extensions": [EXTENSION]}),
    "extra keys": ({**TOKEN, "as": "a", "as-user-extra": {"a.io/b %\u00e9!": ["1", "2"]}}, CA),
    "comment in CA": (TOKEN, {"certificate-authority": "commented.pem"}),
    "key without certificate": ({**TOKEN, "client-key": "key.pem"}, CA),
    "insecure": (TOKEN, {"insecure-skip-tls-verify": True}),
    "http with token": ({**TOKEN, "as": "a"}, {"server": "http://"}),
    "http with exec": ({"exec": EXEC}, {"server": "http://"}),
    "no scheme": (TOKEN, {"server": "", **CA}),
}
REJECTED = {
    "CA and insecure": (TOKEN, CA | {"insecure-skip-tls-verify": True}),
    "CA twice": (TOKEN, CA | {"certificate-authority-data": b64encode(CHAIN).decode()}),
    "CA without certificates": (TOKEN, {"certificate-authority": "token"}),
    "certificate without key": ({"client-certificate": "ca.pem"}, CA),
    "token and password": ({**TOKEN, "username": "u", "password": "p"}, CA),
    "empty token file": ({"tokenFile": "empty"}, CA),
    "plugin prints nothing": ({"exec": EXEC | {"command": "true"}}, CA),
    "groups without user": ({**TOKEN, "as-groups": ["g"]}, CA),
    "proxy scheme": (TOKEN, CA | {"proxy-url": "ftp://127.0.0.1"}),
    "plugin version": ({"exec": EXEC | {"apiVersion": f"{V1}alpha1"}}, CA),
    "plugin mode": ({"exec": EXEC | {"interactiveMode": "Sometimes"}}, CA),
    "plugin needs terminal": ({"exec": EXEC | {"interactiveMode": "Always"}}, CA),
    "plugin returns only a key": ({"exec": EXEC | {"args": ["clientKeyData"]}}, CA),
}


class Echo(BaseHTTPRequestHandler):
    """Responds with the request's credentials, and whether it accepts compression."""

    def do_GET(self):
        headers = [(name.lower(), value) for name, value in self.headers.items()]
        credentials = [h for h in headers if h[0].startswith(("authorization", "impersonate"))]
        compression = "Accept-Encoding" in self.headers
        body = json.dumps({"headers": sorted(credentials), "compression": compression}).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


@pytest.fixture(scope="module")
def ports():
    plain, secure = (ThreadingHTTPServer(("127.0.0.1", 0), Echo) for _ in range(2))
    secure.socket = server_tls_context(CHAIN, KEY).wrap_socket(secure.socket, server_side=True)
    for server in (plain, secure):
        threading.Thread(target=server.serve_forever, daemon=True).start()
    yield plain.server_port, secure.server_port
    for server in (plain, secure):
        server.shutdown()
        server.server_close()


async def send(path):
    try:
        async with HttpTransport(read_access(path)) as transport:
            return await transport.ask(Call("GET", "/echo", {}))
    except BadKubeconfig, OSError:
        return None


@pytest.mark.parametrize("name", [*ACCEPTED, *REJECTED])
def test_a_kubeconfig_means_the_same(name, ports, tmp_path):
    user, cluster = (ACCEPTED | REJECTED)[name]
    files = {"ca.pem": CHAIN, "key.pem": KEY, "token": b"file\n", "plugin": PLUGIN.encode()}
    files |= {"empty": b"", "yaml": YAML_PLUGIN.encode()}
    for file, data in (files | {"commented.pem": "# F\u0151 CA\n".encode() + CHAIN}).items():
        (tmp_path / file).write_bytes(data)
    for plugin_file in ("plugin", "yaml"):
        (tmp_path / plugin_file).chmod(0o700)
    scheme = cluster.get("server", "https://")
    server = f"{scheme}127.0.0.1:{ports[scheme == 'https://']}"
    path = config(tmp_path, user, cluster | {"server": server})
    command = [require("kubectl"), f"--kubeconfig={path}", f"--cache-dir={tmp_path}"]
    done = subprocess.run(
        [*command, "get", "--raw=/echo"], capture_output=True, stdin=subprocess.DEVNULL, check=False
    )
    assert (done.returncode == 0) == (name in ACCEPTED), done.stderr
    assert asyncio.run(send(path)) == (json.loads(done.stdout) if name in ACCEPTED else None)


def test_a_login_prompt_is_shown_and_outlasts_a_request_timeout(tmp_path, capsys):
    program = f"""
import json, os, sys, time
print("enter code 1234", file=sys.stderr, flush=True)
while not os.path.exists({str(tmp_path / "done")!r}):
    time.sleep(0.02)
print(json.dumps({{"kind": "ExecCredential", "apiVersion": {V1!r}, "status": {{"token": "t"}}}}))
"""
    credentials = plugin(tmp_path, program)

    async def log_in():
        request = asyncio.create_task(credentials.get())
        async with asyncio.timeout(60):
            while "enter code" not in capsys.readouterr().err:
                await asyncio.sleep(0.02)
        request.cancel()
        await asyncio.wait([request])
        (tmp_path / "done").touch()
        return await credentials.get()

    assert asyncio.run(log_in()).authorization == "Bearer t"
    assert "enter code" not in capsys.readouterr().err  # the plugin ran only once


@pytest.mark.skipif(sys.platform == "win32", reason="needs a pseudo-terminal")
@pytest.mark.parametrize(("mode", "reply"), [("Always", "True 1234"), ("Never", "False")])
def test_a_plugin_can_read_from_the_terminal(tmp_path, mode, reply):
    program = """
import json, os, sys
spec = json.loads(os.environ["KUBERNETES_EXEC_INFO"])["spec"]
sys.exit(f"{spec['interactive']} {sys.stdin.readline()}".strip() + "!")
"""
    keyboard, terminal = os.openpty()
    os.write(keyboard, b"1234\n")
    code = (
        "import asyncio, pathlib; from tests.support.remote import plugin; "
        f"asyncio.run(plugin(pathlib.Path({str(tmp_path)!r}), {program!r}, "
        f"interactiveMode={mode!r}).get())"
    )
    try:
        done = subprocess.run(
            [sys.executable, "-c", code], stdin=terminal, capture_output=True, cwd=ROOT, check=False
        )
    finally:
        os.close(keyboard)
        os.close(terminal)
    assert done.stderr.decode().startswith(f"{reply}!\n")
