"""Kubeconfigs, and the credentials that they lead to."""

import asyncio
import json
from base64 import b64encode
from pathlib import Path
from typing import Any

import pytest

from kcm_lite.client.kubeconfig import BadKubeconfig, read_access
from kcm_lite.remote import credentials
from kcm_lite.remote.credentials import Credentials, NoCredentials
from tests.support.remote import V1, config, plugin


def test_the_current_context_counts_unless_another_is_named(tmp_path: Path) -> None:
    path = config(tmp_path, {"token": "t"})
    assert read_access(path).server == "https://one:6443"
    assert read_access(path, "there").server == "https://two:6443"
    assert "t" not in repr(read_access(path)).partition("token")[2].split(",")[0]


def test_data_and_files_say_the_same_and_files_are_beside_the_config(tmp_path: Path) -> None:
    (tmp_path / "ca.pem").write_bytes(b"authority")
    (tmp_path / "token").write_text("first\n")
    by_file = config(tmp_path, {"tokenFile": "token"}, {"certificate-authority": "ca.pem"})
    access = read_access(by_file)
    assert access.authority == b"authority"
    assert access.token_file == str(tmp_path / "token")
    data = {"certificate-authority-data": b64encode(b"authority").decode()}
    assert read_access(config(tmp_path, cluster=data)).authority == b"authority"


def test_everything_else_a_kubeconfig_may_say(tmp_path: Path) -> None:
    user = {"as": "jane", "as-groups": ["a", "b"], "username": "u", "password": "p"}
    cluster = {
        "insecure-skip-tls-verify": True,
        "tls-server-name": "api",
        "proxy-url": "http://proxy:1",
    }
    access = read_access(config(tmp_path, user, cluster))
    assert (access.verify, access.server_name, access.proxy) == (False, "api", "http://proxy:1")
    assert access.headers == (
        ("Impersonate-User", "jane"),
        ("Impersonate-Group", "a"),
        ("Impersonate-Group", "b"),
    )
    assert asyncio.run(Credentials(access).get()).authorization == "Basic dTpw"


@pytest.mark.parametrize(
    ("user", "cluster", "more", "message"),
    [
        ({}, {}, {"current-context": ""}, "current-context: this key is missing"),
        ({}, {}, {"current-context": "x"}, 'no entry named "x"; available: here, there'),
        ({}, {}, {"clusters": []}, 'clusters: no entry named "one"; available: none'),
        ({}, {"server": ""}, {}, "server: this key is missing"),
        ({}, {"certificate-authority": "none.pem"}, {}, "none.pem: No such file"),
        ({}, {"certificate-authority-data": "?"}, {}, "is not base64"),
        ({"auth-provider": {}}, {}, {}, "use exec"),
        ({"exec": {"apiVersion": V1}}, {}, {}, "exec.command: this key is missing"),
        ({"exec": {"command": "x", "apiVersion": "v0"}}, {}, {}, 'got "v0", want client.auth'),
        (
            {"exec": {"command": "x", "apiVersion": V1, "interactiveMode": "Always"}},
            {},
            {},
            "Always is not supported",
        ),
    ],
)
def test_what_is_wrong_is_named_with_file_and_place(
    tmp_path: Path,
    user: dict[str, Any],
    cluster: dict[str, Any],
    more: dict[str, Any],
    message: str,
) -> None:
    path = config(tmp_path, user, cluster, **more)
    with pytest.raises(BadKubeconfig) as error:
        read_access(path)
    assert str(error.value).startswith(str(path))
    assert message in str(error.value)


@pytest.mark.parametrize("text", ["", "a: [", "- 1", "a: 1\n---\nb: 1"])
def test_what_is_no_kubeconfig(tmp_path: Path, text: str) -> None:
    (tmp_path / "config").write_text(text)
    with pytest.raises(BadKubeconfig, match="config"):
        read_access(tmp_path / "config")
    with pytest.raises(BadKubeconfig, match="none: No such file"):
        read_access(tmp_path / "none")


def test_a_token_file_is_read_again_when_it_is_old_or_was_refused(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    token = tmp_path / "token"
    owner = Credentials(read_access(config(tmp_path, {"tokenFile": "token"})))

    async def tokens() -> list[str]:
        out = []
        for text, seconds in (("a", 0.0), ("b", 60.0), ("c", 60.0)):
            token.write_text(text)
            monkeypatch.setattr(credentials, "TOKEN_FILE_SECONDS", seconds)
            out.append((found := await owner.get()).authorization)
        token.write_text("d")
        assert owner.refused(found)
        return [*out, (await owner.get()).authorization]

    # a is good for no time at all; while b is good, c is not looked for
    assert asyncio.run(tokens()) == ["Bearer a", "Bearer b", "Bearer b", "Bearer d"]
    token.unlink()
    with pytest.raises(NoCredentials, match="token: No such file"):
        asyncio.run(Credentials(owner.access).get())


def test_a_plugin_is_told_the_cluster_and_asked_again_when_its_answer_is_old(
    tmp_path: Path,
) -> None:
    program = f"""
import json, os
about = json.loads(os.environ["KUBERNETES_EXEC_INFO"])
token = os.environ["WHO"] + " at " + about["spec"]["cluster"]["server"]
open({str(tmp_path / "runs")!r}, "a").write("x")
status = {{"token": token, "expirationTimestamp": "2001-01-01T00:00:00Z"}}
print(json.dumps({{"kind": "ExecCredential", "apiVersion": about["apiVersion"], "status": status}}))
"""
    env = [{"name": "WHO", "value": "me"}]
    owner = plugin(tmp_path, program, env=env, provideClusterInfo=True)

    async def twice() -> str:
        await owner.get()
        return (await owner.get()).authorization

    assert asyncio.run(twice()) == "Bearer me at https://one:6443/"
    assert (tmp_path / "runs").read_text() == "xx"


@pytest.mark.parametrize(
    ("program", "message"),
    [
        ("import sys; sys.exit('log in first')", "exited with status 1: log in first"),
        ("print('hello')", "invalid ExecCredential"),
        (f"print({json.dumps({'kind': 'Pod', 'apiVersion': V1})!r})", "got Pod"),
        (
            f"print({json.dumps({'kind': 'ExecCredential', 'apiVersion': V1, 'status': {}})!r})",
            "neither a token nor a certificate",
        ),
    ],
)
def test_a_plugin_that_fails_is_named_with_what_it_says(
    tmp_path: Path, program: str, message: str
) -> None:
    with pytest.raises(NoCredentials, match=f"credential plugin .*{message}"):
        asyncio.run(plugin(tmp_path, program).get())


def test_a_plugin_that_is_not_there_comes_with_its_hint(tmp_path: Path) -> None:
    owner = plugin(tmp_path, "", command="no-such-command", installHint="get it from your admin")
    with pytest.raises(NoCredentials, match="No such file or directory; get it from your admin"):
        asyncio.run(owner.get())
