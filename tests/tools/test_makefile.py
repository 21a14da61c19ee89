"""Which Python `make` chooses, and what it leaves alone."""

import os
import shlex
import shutil
import subprocess
import sys

import pytest

from tests.support.programs import unavailable
from tests.support.tools import ROOT

pytestmark = pytest.mark.slow

AS_VERSION = """\
import runpy, sys
sys.executable, version, *sys.argv = sys.argv[1:]
sys.version_info = (3, int(version), 0)
if sys.argv[0] == "-c":
    exec(sys.argv[1])
elif sys.argv[0] == "-m" or sys.argv[0].endswith("install.py"):
    print(f"3.{version} runs", *sys.argv)
else:
    runpy.run_path(sys.argv[0], run_name="__main__")
"""


@pytest.fixture
def clone(tmp_path):
    if not shutil.which("make"):
        unavailable("make is not on PATH")
    clone = tmp_path / "my clone"
    (clone / "tools").mkdir(parents=True)
    for name in "Makefile", "tools/check_python.py", ".python-version":
        shutil.copy(ROOT / name, clone / name)
    for name in "requirements.txt", "pyproject.toml", "setup.py":
        (clone / name).touch()
    return clone


def add_python(path, minor, in_clone=None):
    """Write a program that acts as Python 3.MINOR. Like pyenv's, it can differ in the clone."""
    start = shlex.join([sys.executable, "-I", "-S", "-c", AS_VERSION])
    path.parent.mkdir(parents=True, exist_ok=True)
    script = "#!/bin/sh\n"
    if in_clone:
        add_python(real := path.parent / "my versions" / path.name, minor)
        script += f'[ -e .python-version ] || exec "{real}" "$@"\n'
    path.write_text(f'{script}exec {start} "$0" {in_clone or minor} "$@"\n')
    path.chmod(0o755)


def make(clone, *words):
    programs = clone.with_name("bin")
    for name in "python", "python3", "python3.14", "python3.15":
        if not (programs / name).exists():  # it hides the machine's own
            add_python(programs / name, 11)
    environment = {"PATH": f"{programs}{os.pathsep}{os.environ['PATH']}"}
    return subprocess.run(
        ["make", *words], cwd=clone, env=environment, capture_output=True, text=True
    )


@pytest.mark.parametrize(
    ("pythons", "options", "chosen"),
    [
        ({"python3": [15], "python3.14": [14]}, [], 14),
        ({"python3": [15], "python3.14": [14]}, ["PYTHON=python3"], 15),
        ({"python3.15": [15]}, [], 15),
        ({"python3": [15, 11]}, [], 15),
        ({"python3.15": [15, 11]}, ["PYTHON=python3.15"], 15),
    ],
)
def test_make_finds_a_python_that_is_new_enough(clone, pythons, options, chosen):
    for name, versions in pythons.items():
        add_python(clone.with_name("bin") / name, *versions)
    assert f"3.{chosen} runs -m venv .venv" in make(clone, ".venv/pyvenv.cfg", *options).stdout


def test_an_old_python_creates_nothing(clone):
    done = make(clone, "lab")
    assert done.returncode and "runs" not in done.stdout
    assert "require Python 3.14 or later" in done.stderr and "python.org" in done.stderr


def test_an_old_environment_stops_before_pip(clone):
    add_python(clone / ".venv/bin/python", 11)
    (clone / ".venv/pyvenv.cfg").touch()
    done = make(clone, "lab")
    assert done.returncode and "runs" not in done.stdout
    assert "\n  rm -rf .venv\n" in done.stderr


@pytest.mark.parametrize("target", ["clean", "clean-all"])
def test_cleaning_keeps_a_readers_exports(clone, target):
    for name in "dist", "_build":
        (clone / name).mkdir()
    assert make(clone, target).returncode == 0
    assert (clone / "dist").exists() and not (clone / "_build").exists()
