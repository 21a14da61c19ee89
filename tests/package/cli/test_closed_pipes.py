"""A command finishes its work and keeps its exit status if nobody reads its output."""

import json
import os
import shutil

import pytest

from kcm_lite.cli import main
from kcm_lite.workbook.cells import book_notebook
from tests.support.commands import run_command


@pytest.fixture
def closed_pipe():
    reader, writer = os.pipe()
    os.close(reader)
    yield writer
    os.close(writer)


@pytest.mark.slow
@pytest.mark.parametrize("unbuffered", ["", "1"])
@pytest.mark.parametrize(("more", "status"), [([], 0), (["absent.ipynb"], 2)])
def test_every_notebook_is_migrated(tmp_path, closed_pipe, unbuffered, more, status):
    paths = [tmp_path / f"{number}.ipynb" for number in range(3)]
    cell = {"cell_type": "code", "source": "import kcm_lite.client._log"}
    for path in paths:
        path.write_text(json.dumps({"cells": [cell]}))
    options = {"stdout": closed_pipe, "stderr": closed_pipe, "cwd": tmp_path}
    environment = os.environ | {"PYTHONUNBUFFERED": unbuffered}
    done = run_command("migrate-notebooks", *paths, *more, env=environment, **options)
    assert done.returncode == status
    assert all("kcm_lite.client.log" in path.read_text() for path in paths)


@pytest.mark.slow
def test_the_wheel_is_written(tmp_path, closed_pipe):
    shutil.copy(book_notebook(4), tmp_path)
    done = run_command("export", cwd=tmp_path, stdout=closed_pipe)
    assert (done.returncode, done.stderr) == (0, "")
    assert list(tmp_path.glob("dist/*.whl"))


@pytest.mark.slow
def test_a_failing_manager_fails(tmp_path, closed_pipe):
    notebook = json.loads(book_notebook(6).read_bytes())
    source = "#| export mini.manager\nasync def run(*args, **options):\n    raise ValueError"
    notebook["cells"].append({"cell_type": "code", "id": "mine", "source": source})
    (tmp_path / book_notebook(6).name).write_text(json.dumps(notebook))
    done = run_command("check-manager", tmp_path, stdout=closed_pipe)
    assert (done.returncode, done.stderr) == (1, "")


def test_a_report_can_go_to_a_closed_pipe_by_its_path(closed_pipe):
    assert main(["simulate", "example:web", "--json", f"/dev/fd/{closed_pipe}"]) == 0


def test_help_is_no_error(closed_pipe):
    done = run_command("--help", stdout=closed_pipe)
    assert (done.returncode, done.stderr) == (0, "")


def test_a_full_disk_is_still_an_error():
    with open("/dev/full", "w") as full:
        done = run_command("examples", stdout=full)
    assert done.returncode == 2
    assert done.stderr == "kcm-lite: standard output: No space left on device\n"
