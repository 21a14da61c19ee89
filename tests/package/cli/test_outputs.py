"""``simulate --json`` and ``--html`` overwrite only their own reports."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from kcm_lite.api.codec.yaml import dump
from kcm_lite.cli import main
from tests.support.manifests import pod

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("pod.yaml").write_text(dump(pod()))


def simulate(*words):
    return main(["simulate", "pod.yaml", "--until=1", *words])


@pytest.mark.parametrize("flag", ["--json", "--html"])
@pytest.mark.parametrize(
    "content",
    [
        dump(pod()).encode(),
        json.dumps(pod()).encode(),
        b'{"version": 1, "id": "a-scenario", "objects": [], "expect": []}',
        b"<!doctype html><title>Notes on kcm-lite</title>",
        b"{\xff\x00",
    ],
    ids=["yaml", "json", "scenario", "html", "binary"],
)
def test_other_files_are_not_overwritten(flag, content, capsys):
    Path("mine").write_bytes(content)
    Path("link").symlink_to("mine")
    Path("indirect").symlink_to("missing/../mine")
    for name in ("mine", "link", "indirect"):
        assert simulate(flag, name) == 2
        out, err = capsys.readouterr()
        assert not out and f"{name}: {flag} would overwrite" in err and "another path" in err
    assert Path("mine").read_bytes() == content


@pytest.mark.parametrize("flag", ["--json", "--html"])
def test_empty_files_and_reports_are_replaced(flag):
    Path("out").touch(0o600)
    Path("link").symlink_to("out")
    Path(".out.part").write_text("mine")
    assert simulate(flag, "out") == 0
    first = Path("out").read_bytes()
    assert simulate(flag, "link", "--seed=7") == 0
    assert Path("out").read_bytes() != first and Path("link").is_symlink()
    assert Path("out").stat().st_mode & 0o777 == 0o600
    assert Path(".out.part").read_text() == "mine"


def test_a_report_from_before_the_version_key_is_replaced():
    lists = {key: [] for key in ("verdicts", "timeline", "expect", "objects")}
    Path("out").write_text(json.dumps({"scenario": "default", "ok": True, **lists}))
    assert simulate("--json=out") == 0


def test_two_spellings_of_one_target_are_rejected(capsys):
    Path("link").symlink_to("out")
    for other in ("./out", "link"):
        assert simulate("--json=out", f"--html={other}") == 2
        assert "cannot both write to" in capsys.readouterr().err
    assert not Path("out").exists()


def test_a_report_in_the_input_directory_is_skipped(capsys):
    runs = [(main(["simulate", ".", "--json=out.json"]), capsys.readouterr()) for _ in range(2)]
    assert runs[0] == runs[1] and runs[0][0] == 0


def test_devices_and_pipes_are_written_to():
    assert simulate("--json", os.devnull) == 0
    reading, writing = os.pipe()
    assert simulate("--nodes=1", f"--json=/dev/fd/{writing}") == 0
    os.close(writing)
    with open(reading) as pipe:
        assert json.load(pipe)["ok"]


@pytest.mark.parametrize("stream", ["stdout", "stderr"])
def test_a_redirected_standard_stream_is_appended_to(stream):
    Path("log").write_text("earlier\n")
    command = [sys.executable, "-m", "kcm_lite", "simulate", "pod.yaml", f"--json=/dev/{stream}"]
    with open("log", "a") as log:
        subprocess.run(command, check=True, **{stream: log})
    earlier, report = Path("log").read_text().split("\n", 1)
    assert earlier == "earlier" and json.loads(report)["ok"]
