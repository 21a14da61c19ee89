"""``kcm-lite serve`` as a command: its kubeconfig, signals, request limits and root CA."""

import asyncio
import json
import os
import shlex
import signal
import ssl
import subprocess
import sys
import tempfile
import time
import urllib.request
from pathlib import Path

import pytest
import yaml

from kcm_lite.api.core import ConfigMap
from kcm_lite.cli import parser
from kcm_lite.cli.serve import controllers_of, serve
from kcm_lite.client.kubeconfig import read_access
from kcm_lite.serve.command import begin
from kcm_lite.serve.kubeconfig import kubeconfig, write_private
from kcm_lite.sim.input.check import BadInput
from kcm_lite.sim.scenario.parse import Scenario
from kcm_lite.testing.served import served
from tests.support.programs import require

OURS = kubeconfig("https://127.0.0.1:1", b"ca", "old-token")


def start_and_stop(*words, while_serving=lambda path: None):
    """Serve, interrupt at the first line of output, and return the exported path."""
    paths = []

    def say(line):
        if line.startswith("Serving"):
            signal.raise_signal(signal.SIGINT)
        elif line.startswith("export"):
            _, assignment = shlex.split(line)
            paths.append(Path(assignment.removeprefix("KUBECONFIG=")))
            while_serving(paths[0])

    try:
        serve(parser().parse_args(["serve", *words]), say)
    except KeyboardInterrupt:
        pytest.fail("the signal handlers were not installed yet")
    return paths[0]


def with_another(section):
    config = yaml.safe_load(OURS)
    config[section].append({**config[section][0], "name": "production"})
    return yaml.safe_dump(config)


NOT_OURS = {
    **{section: with_another(section) for section in ("clusters", "users", "contexts")},
    "name": OURS.replace("kcm-lite", "kind"),
    "server": OURS.replace("127.0.0.1", "example.com"),
    "credentials": OURS.replace("token:", "client-key-data:"),
    "comment": OURS + "# token: mine\n",
    "second document": OURS + "---\nkind: Pod\n",
    "manifest": '{"apiVersion": "v1", "kind": "Pod"}',
    "not YAML": "{[\0",
}


@pytest.mark.parametrize("content", NOT_OURS.values(), ids=NOT_OURS)
def test_other_files_are_not_overwritten(content, tmp_path):
    (tmp_path / "mine").write_text(content)
    (tmp_path / "link").symlink_to("mine")
    for name in ("mine", "link"):
        with pytest.raises(BadInput, match=f"{name}: --kubeconfig would overwrite"):
            start_and_stop(f"--kubeconfig={tmp_path / name}")
    assert (tmp_path / "mine").read_text() == content


@pytest.mark.parametrize("content", ["", OURS], ids=["empty", "ours"])
def test_empty_files_and_our_kubeconfig_are_replaced(content, tmp_path):
    path = tmp_path / "it's my $config"
    path.write_text(content)
    assert start_and_stop(f"--kubeconfig={path}") == path
    assert read_access(path).token != "old-token"
    assert path.stat().st_mode & 0o777 == 0o600


def test_our_kubeconfig_is_replaced_after_kubectl_has_rewritten_it(tmp_path):
    path = tmp_path / "config"
    path.write_text(OURS)
    for edit in ("set-context --current --namespace=web", "rename-context kcm-lite simulated"):
        command = [require("kubectl"), f"--kubeconfig={path}", "config", *edit.split()]
        subprocess.run(command, check=True)
    start_and_stop(f"--kubeconfig={path}")
    assert read_access(path).token != "old-token"


@pytest.mark.parametrize("name", ["config", "link"])
def test_a_new_kubeconfig_is_complete_and_private_as_soon_as_it_exists(tmp_path, name):
    (tmp_path / "link").symlink_to("config")
    path, observed = tmp_path / name, set()

    def observe(*_):
        if path.exists():
            observed.add((path.read_text(), path.stat().st_mode & 0o777))

    sys.setprofile(observe)  # before and after every call
    try:
        write_private(path, OURS)
    finally:
        sys.setprofile(None)
    assert observed == {(OURS, 0o600)}
    assert sorted(os.listdir(tmp_path)) == ["config", "link"]


def test_a_pipe_keeps_its_permissions(tmp_path):
    os.mkfifo(path := tmp_path / "pipe")
    path.chmod(0o666)
    with open(os.open(path, os.O_RDONLY | os.O_NONBLOCK)) as pipe:
        write_private(path, OURS)
        assert pipe.read() == OURS
    assert path.stat().st_mode & 0o777 == 0o666


def test_the_temporary_kubeconfig_is_removed_unless_the_user_added_to_it(tmp_path, monkeypatch):
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    assert start_and_stop(while_serving=read_access).is_relative_to(tmp_path)
    assert not any(tmp_path.iterdir())
    assert start_and_stop(while_serving=lambda path: path.write_text(NOT_OURS["users"])).exists()


@pytest.fixture(scope="module")
def cluster():
    with served() as running:
        yield running


@pytest.mark.slow
def test_no_unix_event_loop_is_needed(monkeypatch):
    unsupported = asyncio.AbstractEventLoop.add_signal_handler
    monkeypatch.setattr(asyncio.SelectorEventLoop, "add_signal_handler", unsupported)
    start_and_stop()
    program = (
        "import asyncio, sys, kcm_lite.cli; del asyncio.SelectorEventLoop.add_signal_handler; "
        "sys.exit(kcm_lite.cli.main(['controller-manager', *sys.argv[1:]]))"
    )
    with served(controllers="-*") as empty:
        flags = [f"--kubeconfig={empty.kubeconfig}", "--secure-port=0", "--controllers=job"]
        subprocess.run([sys.executable, "-c", program, *flags, "--until=0.1"], check=True)


def call(cluster, method, path, body=None, ca=None, **headers):
    access = read_access(cluster.kubeconfig)
    media_type = "application/merge-patch+json" if method == "PATCH" else "application/json"
    headers |= {"Authorization": f"Bearer {access.token}", "Content-Type": media_type}
    data = body and json.dumps(body).encode()
    request = urllib.request.Request(f"{access.server}/api/v1/{path}", data, headers, method=method)
    context = ssl.create_default_context(cadata=ca or access.authority.decode())
    with urllib.request.urlopen(request, context=context) as response:
        return json.load(response)


@pytest.mark.slow
def test_long_request_lines_and_headers_are_accepted(cluster):
    long = "a" * 1_000_000
    assert call(cluster, "GET", f"nodes?unused={long}")["items"]
    assert call(cluster, "GET", "nodes", Unused=long)["items"]


@pytest.mark.slow
def test_the_root_ca_is_published_and_restored(cluster):
    def published(namespace):
        for _ in range(1000):
            for item in call(cluster, "GET", f"namespaces/{namespace}/configmaps")["items"]:
                if "CERTIFICATE" in item["data"]["ca.crt"]:
                    return item["data"]["ca.crt"]
            time.sleep(0.02)
        pytest.fail(f"no root CA in {namespace}")

    ca = published("default")
    new = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "new"}}
    call(cluster, "POST", "namespaces", new, ca=ca)
    assert published("kube-system") == published("new") == ca
    for method, body in (("DELETE", None), ("PATCH", {"data": {"ca.crt": "wrong"}})):
        call(cluster, method, "namespaces/new/configmaps/kube-root-ca.crt", body)
        assert published("new") == ca


@pytest.mark.slow
@pytest.mark.parametrize(("flag", "count"), [("*", 1), ("*,-root-ca-cert-publisher", 0), ("-*", 0)])
def test_the_root_ca_publisher_obeys_the_controllers_flag(flag, count):
    simulated = begin(Scenario("default"), controllers_of(flag), root_ca=b"ca")
    simulated.run_for(1)
    assert len(simulated.objects(ConfigMap)) == count
    simulated.close()
