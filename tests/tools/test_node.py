"""The site needs Node.js 26, and nothing else does."""

import json
import subprocess

import pytest

from kcm_book.assets import node
from tests.support.programs import unavailable
from tests.support.tools import ROOT, build_book, code, lay_book, text


def lay_programs(folder, **versions):
    for name, version in versions.items():
        (folder / name).write_text(f"#!/bin/sh\necho {version}\n")
        (folder / name).chmod(0o755)


@pytest.mark.parametrize(
    ("versions", "problem"),
    [
        ({}, "node is not on PATH"),
        ({"node": "v26.0.0"}, "npm is not on PATH"),
        ({"node": "v24.19.0", "npm": "11.0.0"}, "/node is v24.19.0"),
    ],
)
def test_the_error_names_the_problem_and_the_download(versions, problem, tmp_path, monkeypatch):
    lay_programs(tmp_path, **versions)
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(SystemExit, match=f"Node.js 26 .*{problem}.\n.*https://nodejs.org"):
        node.require.__wrapped__()


@pytest.mark.parametrize("version", ["v26.0.0", "v27.1.0", "v28.0.0-nightly20270101"])
def test_a_newer_node_is_accepted(version, tmp_path, monkeypatch):
    lay_programs(tmp_path, node=version, npm="12.0.0")
    monkeypatch.setenv("PATH", str(tmp_path))
    assert node.require.__wrapped__() is None


@pytest.mark.parametrize("folder", ["tools/javascript", "tools/kcm_book/web"])
def test_both_packages_require_that_version(folder):
    package = json.loads((ROOT / folder / "package.json").read_bytes())
    lock = json.loads((ROOT / folder / "package-lock.json").read_bytes())
    assert package["engines"] == lock["packages"][""]["engines"] == {"node": f">={node.OLDEST}"}


@pytest.mark.slow
def test_without_node_the_build_stops_before_a_notebook_runs(tmp_path):
    ran = tmp_path / "ran"
    cells = [text("title", "# A page"), code("touch", f"open({str(ran)!r}, 'w').close()")]
    done = build_book(lay_book(tmp_path, cells), PATH=str(tmp_path))
    assert done.returncode and not ran.exists()
    assert "node is not on PATH" in done.stderr and "Traceback" not in done.stderr


@pytest.mark.parametrize(("target", "needs_node"), [("lab", 0), ("check", 0), ("lint-js", 1)])
def test_only_the_sites_commands_need_node(target, needs_node):
    command = ["make", "--dry-run", "--always-make", "--assume-old=.venv/pyvenv.cfg", target]
    try:
        steps = subprocess.check_output(command, cwd=ROOT, text=True)
    except FileNotFoundError:
        unavailable("make is not on PATH")
    assert steps.count("node.require()") == needs_node
    assert ("npm" in steps) == bool(needs_node)
