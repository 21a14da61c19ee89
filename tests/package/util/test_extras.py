"""The install hints for missing extras."""

import json
import shlex
import subprocess
import sys
import tomllib
from importlib import metadata

import pytest
from packaging.requirements import Requirement

from kcm_lite.util import extras
from kcm_lite.util.extras import install_hint
from tests.support.tools import ROOT

GIT = {"vcs_info": {"vcs": "git", "commit_id": "abc"}}


@pytest.fixture
def hint_for(tmp_path, monkeypatch):
    """Return the hint of an installation with the given direct_url.json."""
    monkeypatch.setattr(extras, "__file__", str(tmp_path / "kcm_lite" / "util/extras.py"))
    monkeypatch.setattr(metadata, "distribution", lambda _: metadata.Distribution.at(tmp_path))
    monkeypatch.setattr(sys, "prefix", str(tmp_path))

    def hint(record):
        (tmp_path / "direct_url.json").write_text(json.dumps(record))
        return install_hint("serve")

    return hint


def test_a_checkout_is_named():
    assert shlex.split(install_hint("viz")) == ["pip", "install", "-e", f"{ROOT}[viz]"]


@pytest.mark.parametrize(
    ("record", "source"),
    [
        ({"url": "https://me:secret@example.com/k.zip"}, "https://example.com/k.zip"),
        ({"url": "https://secret@example.com/k", **GIT}, "git+https://example.com/k@abc"),
        ({"url": "ssh://git@example.com/k", **GIT}, "git+ssh://git@example.com/k@abc"),
    ],
)
def test_a_url_is_named_without_credentials(hint_for, record, source):
    assert hint_for(record) == f'pip install "kcm-lite[serve] @ {source}"'


@pytest.mark.parametrize(
    ("installer", "receipt", "command"),
    [
        ("pip", "env/pyvenv.cfg", "pip install {}"),
        ("uv", "env/pyvenv.cfg", "uv pip install {}"),
        ("uv", "tools/kcm-lite/uv-receipt.toml", "uv tool install {}"),
        ("uv", "archive-v0/abc/pyvenv.cfg", "uvx --from {} kcm-lite"),
        ("pip", "venvs/kcm-lite/pipx_metadata.json", "pipx install --force {}"),
    ],
)
def test_the_installer_is_named(hint_for, tmp_path, monkeypatch, installer, receipt, command):
    (tmp_path / "INSTALLER").write_text(f"{installer}\n")
    (tmp_path / receipt).parent.mkdir(parents=True)
    (tmp_path / receipt).touch()
    monkeypatch.setattr(sys, "prefix", str((tmp_path / receipt).parent))
    url = "https://example.com/k.zip"
    assert hint_for({"url": url}) == command.format(f'"kcm-lite[serve] @ {url}"')


@pytest.mark.parametrize("minor", [14, 15])
def test_the_hint_says_if_the_cel_extra_would_not_install_its_library(minor, monkeypatch):
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    library = Requirement(project["optional-dependencies"]["cel"][0])
    install_hint("cel")  # its imports need the real version
    with monkeypatch.context() as patch:
        patch.setattr(sys, "version_info", (3, minor, 0))
        hint = install_hint("cel")
    assert ("with Python 3.14" in hint) != library.marker.evaluate({"python_version": f"3.{minor}"})


def test_a_local_repository_has_a_host_because_pip_23_needs_one(hint_for, tmp_path):
    source = f"git+file://localhost{tmp_path}@abc"
    assert hint_for({"url": tmp_path.as_uri(), **GIT}).endswith(f' @ {source}"')


def test_a_local_file_is_named_and_quoted(hint_for, tmp_path):
    (wheel := tmp_path / "my $files.whl").touch()
    assert hint_for({"url": wheel.as_uri()}) == f"pip install '{wheel}[serve]'"


@pytest.mark.parametrize(
    "record", [None, {}, {"url": "file:///gone.whl"}, {"url": "https://example.com/k?token=secret"}]
)
def test_an_unusable_source_falls_back_to_a_checkout(hint_for, record):
    assert hint_for(record) == 'pip install ".[serve]" in a checkout of kcm-lite'


@pytest.mark.slow
@pytest.mark.parametrize(
    ("missing", "command", "extra"),
    [
        ("aiohttp", "serve", "serve"),
        ("cryptography", "serve", "serve"),
        ("aiohttp", "controller-manager --secure-port=0 --master=127.0.0.1:0", "remote"),
        ("cryptography", "controller-manager --cluster=example:web", "tls"),
    ],
)
def test_a_missing_package_gives_the_hint(missing, command, extra):
    program = f"import sys; sys.modules[{missing!r}] = None; import kcm_lite.cli as c; c.main()"
    words = [sys.executable, "-c", program, *command.split()]
    (line,) = subprocess.run(words, capture_output=True, text=True, timeout=60).stderr.splitlines()
    assert install_hint(extra) in line
