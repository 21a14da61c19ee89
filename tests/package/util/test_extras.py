"""The install hints for missing extras."""

import subprocess
import sys
import tomllib

import pytest
from packaging.requirements import Requirement

from kcm_lite.util.extras import install_hint
from tests.support.tools import ROOT


@pytest.mark.parametrize("minor", [14, 15])
def test_the_hint_says_if_the_cel_extra_would_not_install_its_library(minor, monkeypatch):
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    library = Requirement(project["optional-dependencies"]["cel"][0])
    with monkeypatch.context() as patch:
        patch.setattr(sys, "version_info", (3, minor, 0))
        hint = install_hint("cel")
    assert ("with Python 3.14" in hint) != library.marker.evaluate({"python_version": f"3.{minor}"})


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
    assert missing in line and f'{extra} extra, as in pip install ".[{extra}]"' in line
