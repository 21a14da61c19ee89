"""The scripts that install the pins and regenerate them."""

import shutil
import subprocess
import sys

import pytest
from packaging.requirements import Requirement

from kcm_book.assets import pin_plotly
from tests.support.tools import ROOT
from tools import install, pins


def pinned(*files, **machine):
    machine.setdefault("python_version", "3.14")
    lines = (line for file in files for line in (ROOT / file).read_text("utf-8").splitlines())
    found = (line.partition("#")[0].strip() for line in lines if not line.startswith(("#", "-")))
    used = [
        pin for pin in map(Requirement, found) if not pin.marker or pin.marker.evaluate(machine)
    ]
    by_name = {pins.normalized(pin.name): f"{pin.name}{pin.specifier}" for pin in used}
    assert len(by_name) == len(used)
    return by_name


def test_only_a_mac_gets_the_older_versions():
    file = "requirements.txt"
    linux = pinned(file, sys_platform="linux", platform_machine="x86_64")
    older = {name: f"{name}=={version}" for name, (version, *_) in pins.OLDER.items()}
    mac = pinned(file, sys_platform="darwin", platform_machine="arm64")
    assert mac == linux | {"google-re2": older["google-re2"]} != linux
    assert pinned(file, sys_platform="darwin", platform_machine="x86_64") == linux | older != mac
    text = (ROOT / file).read_text("utf-8")
    assert pins.rewritten(text, linux) == text, "to add a package, run: make pins ADD=NAME"


def test_python_3_15_gets_the_same_pins_except_those_without_a_wheel():
    files = "requirements.txt", "requirements-dev.txt"
    usual = pinned(*files, sys_platform="linux")
    new = pinned(*files, sys_platform="darwin", platform_machine="arm64", python_version="3.15")
    del usual["cel-expr-python"]
    assert new == usual


@pytest.mark.parametrize("file", pins.FILES)
def test_rewriting_a_file_keeps_its_markers(file):
    text = (ROOT / file).read_text("utf-8")
    assert pins.rewritten(text, pins.listed_in(file)) == text


@pytest.mark.parametrize(
    ("wanted", "files"),
    [
        (pins.BINDER, ["binder/requirements.txt"]),
        (pins.BOOK, ["requirements.txt"]),
        (pins.DEV, ["requirements.txt", "requirements-dev.txt"]),
    ],
)
def test_the_pins_satisfy_the_lists_from_which_they_are_made(wanted, files):
    versions = {name: pin.partition("==")[2] for name, pin in pinned(*files).items()}
    limits = [name + limit for name, (limit, _) in pins.LIMITS.items() if name in versions]
    for requirement in map(Requirement, [*wanted, *limits]):
        if not requirement.marker or requirement.marker.evaluate({"python_version": "3.14"}):
            assert versions[pins.normalized(requirement.name)] in requirement.specifier


def test_a_rewritten_file_keeps_its_heading_and_explains_a_limit():
    new = {"jupyter-book": "jupyter-book==1.1", "b": "B==2"}
    assert pins.rewritten("# Why\n-r other.txt\n-e .\na==1\n", new).splitlines() == [
        *("# Why", "-r other.txt", "-e .", "B==2"),
        "jupyter-book==1.1  # version 2 is another program",
    ]


@pytest.mark.parametrize("status", [0, 1])
def test_a_newer_python_gets_wheels_or_else_advice(status, monkeypatch, capsys):
    commands = []
    with monkeypatch.context() as patch:
        patch.setattr(subprocess, "call", lambda command: commands.append(command) or status)
        patch.setattr(sys, "version_info", (3, 16, 0))
        assert install.main(str(ROOT / "requirements.txt")) == status
    assert commands[0][-3:] == ["--only-binary=:all:", "-r", str(ROOT / "requirements.txt")]
    assert ("make book PYTHON=python3.14" in capsys.readouterr().err) == bool(status)


def test_the_script_follows_plotly_and_keeps_a_known_checksum(monkeypatch):
    monkeypatch.setattr(pin_plotly, "version_in_wheel", lambda requirement: requirement[-1])
    monkeypatch.setattr(pin_plotly, "checksum", {"js@1": "replaced", "js@2": "new"}.get)
    pin = {"name": "js", "version": "1", "integrity": "old"}
    assert pin_plotly.updated(pin, "plotly==1") == pin
    assert pin_plotly.updated(pin, "plotly==2") == pin | {"version": "2", "integrity": "new"}
    with pytest.raises(SystemExit, match="npm cannot find js@3"):
        pin_plotly.updated(pin, "plotly==3")


def test_an_added_package_reaches_binder_and_survives_an_update(tmp_path, monkeypatch):
    def resolve(requirements, constraints):
        known = pins.by_name(pin for pin in constraints if "==" in pin)
        return {name: known.get(name, f"{name}==1") for name in pins.by_name(requirements)}

    (tmp_path / "binder").mkdir()
    for name in pins.FILES:
        shutil.copy(ROOT / name, tmp_path / name)
    monkeypatch.setattr(pins, "ROOT", tmp_path)
    monkeypatch.setattr(pins, "resolve", resolve)
    book, binder, dev = map(pins.listed_in, pins.FILES)
    pins.add(["charts[svg]>=1"])
    pins.add(["mypy"])
    new = {"charts": "charts==1", "mypy": dev.pop("mypy")}
    assert list(map(pins.listed_in, pins.FILES)) == [book | new, binder | new, dev]

    (tmp_path / "plotly.json").write_text("{}")
    monkeypatch.setattr(pin_plotly, "PIN", tmp_path / "plotly.json")
    monkeypatch.setattr(pin_plotly, "updated", lambda pin, requirement: pin)
    with monkeypatch.context() as patch:
        patch.setattr(sys, "platform", "linux")
        patch.setattr(sys, "version_info", (3, 14, 0))
        pins.update()
    assert all("charts" in pins.listed_in(name) for name in pins.FILES[:2])
