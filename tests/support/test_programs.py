"""A missing program skips a test on a user's machine and fails it in CI."""

import sys

import pytest

from tests.support.programs import chromium, require

pytestmark = pytest.mark.skipif(sys.platform == "win32", reason="the fakes are shell scripts")

SKIPPED, FAILED = pytest.skip.Exception, pytest.fail.Exception


@pytest.fixture
def install(tmp_path, monkeypatch):
    """Empty PATH, and return a function that adds a fake program to it."""
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setenv("KCM_LITE_REQUIRE_PROGRAMS", "1")
    monkeypatch.delenv("KCM_LITE_CHROMIUM", raising=False)

    def add(name, output=""):
        path = tmp_path / name
        path.write_text(f"#!/bin/sh\necho '{output}'\n")
        path.chmod(0o755)
        return path

    return add


def test_a_recent_program_is_found(install):
    assert install("kubectl", "Client Version: v1.34.3") == require("kubectl")


@pytest.mark.parametrize(("required", "outcome"), [("", SKIPPED), ("1", FAILED)])
@pytest.mark.parametrize("version", [None, 'GitVersion:"v1.20.2"', "v1.9.0", "unknown flag"])
def test_a_missing_or_old_program_gives_a_hint(install, monkeypatch, version, required, outcome):
    monkeypatch.setenv("KCM_LITE_REQUIRE_PROGRAMS", required)
    if version:
        install("kubectl", version)
    with pytest.raises((SKIPPED, FAILED), match="kubernetes-client") as raised:
        require("kubectl")
    assert raised.type is outcome


def test_the_chromium_setting_takes_precedence_over_path(install, monkeypatch):
    assert install("google-chrome") == chromium()
    other = install("another browser")
    monkeypatch.setenv("KCM_LITE_CHROMIUM", str(other))
    assert chromium() == other
    other.unlink()
    with pytest.raises(FAILED, match="not an executable"):
        chromium()
