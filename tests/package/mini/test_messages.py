"""The whole text of the small manager's errors, because a user acts on it."""

import asyncio
import json
import sys
from pathlib import Path

import pytest

from kcm_lite.mini.connection import choose_proxy, describe_failure, read_context
from kcm_lite.mini.login import Login, UnsupportedLoginError

CONTEXT = {"current-context": "a", "contexts": [{"name": "a", "context": {"cluster": "b"}}]}
PROGRAM = {"apiVersion": "client.authentication.k8s.io/v1", "command": sys.executable}


def message_of(function, *arguments):
    with pytest.raises((ValueError, OSError, UnsupportedLoginError)) as raised:
        function(*arguments)
    return str(raised.value)


@pytest.mark.parametrize(
    ("kubeconfig", "message"),
    [
        ([], "it is invalid YAML or has the wrong structure"),
        ({}, "'current-context' is missing; check the current context"),
        ({"current-context": ""}, "current-context is empty; set it to the name of a context"),
        (CONTEXT, "cluster 'b' is missing from clusters; add it"),
    ],
)
def test_a_malformed_kubeconfig(tmp_path, kubeconfig, message):
    (tmp_path / "config").write_text(json.dumps(kubeconfig))
    assert message_of(read_context, tmp_path / "config") == message


def test_a_proxys_password_is_left_out():
    error = OSError("no tunnel through http://me:secret@proxy.test")
    assert describe_failure(error) == "no tunnel through http://proxy.test"
    message = message_of(choose_proxy, {"proxy-url": "socks5://me:secret@proxy.test"}, "https://a")
    assert message == "proxy-url must be an http:// or https:// URL, and not SOCKS"


def test_an_incomplete_login_program():
    message = message_of(Login, {"exec": {}}, Path())
    assert message == "exec needs apiVersion, command and a valid env"


@pytest.mark.parametrize(
    ("code", "problem"),
    [
        ("raise SystemExit(3)", "exited with status 3"),
        ("print('status: {}')", "printed no valid token"),
        (
            "print('status: {clientCertificateData: a}')",
            "printed a certificate, which is not supported; use a token",
        ),
    ],
)
def test_a_login_that_fails(code, problem):
    login = Login({"exec": PROGRAM | {"args": ["-c", code]}}, Path())
    assert message_of(asyncio.run, login.get_token()) == f"{sys.executable} {problem}"


def test_a_missing_login_program():
    login = Login({"exec": PROGRAM | {"command": "no-such-login"}}, Path())
    message = message_of(asyncio.run, login.get_token())
    assert message == "the login program no-such-login was not found. Install it, or correct exec."
