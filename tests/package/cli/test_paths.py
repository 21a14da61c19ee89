"""Every command expands ``~`` in its paths, and reports a file error in one line, with the path."""

import json
import os
import resource
import shutil
from functools import partial
from pathlib import Path

import pytest

from kcm_lite.cli import main, parser
from kcm_lite.sim.manifests.examples import FOLDER
from kcm_lite.sim.manifests.files import read_files
from kcm_lite.workbook.cells import book_notebook
from tests.support.commands import run_command, run_unprivileged
from tests.support.saved_work import zipped

INPUTS = [
    "simulate {}",
    "serve {}",
    "check-manager {}",
    "export {}",
    "check-notebooks {}",
    "migrate-notebooks {}",
]
OPTIONS = [
    "simulate example:web --apply={}",
    "simulate example:web --apply example:web --accept={}",
    "simulate example:web --scenario={}",
    "simulate example:web --json={}",
    "simulate example:web --html={}",
    "simulate example:web --markdown={}",
    "serve --scenario={}",
    "serve --kubeconfig={}",
    "examples --write={}",
    "check-notebooks . --csv={}",
]


@pytest.fixture(autouse=True)
def in_temporary_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize("command", [*INPUTS, *OPTIONS, "export --output={}"])
def test_only_a_leading_tilde_is_the_home_folder(command, monkeypatch):
    monkeypatch.setenv("HOME", "/home/me")
    for path, expected in {"~/x": "/home/me/x", "a/~/x": "a/~/x", "~$x": "~$x"}.items():
        assert f"'{expected}'" in repr(parser().parse_args(command.format(path).split()))


@pytest.mark.parametrize("path", ["x" * 300, "loop"], ids=["long name", "link loop"])
@pytest.mark.parametrize("command", [*INPUTS, *OPTIONS])
def test_an_unusable_path_is_named(command, path, capsys):
    Path("loop").symlink_to("loop")
    assert main(command.format(path).split()) == 2
    (line,) = capsys.readouterr().err.splitlines()
    assert path in line


@pytest.mark.slow
@pytest.mark.parametrize("command", INPUTS)
def test_an_unreadable_folder_is_named(command):
    Path("locked").mkdir(mode=0)
    done = run_unprivileged(*command.format("locked").split())
    (line,) = done.stderr.splitlines()
    assert done.returncode == 2
    assert "locked" in line and "permission denied" in line.lower()
    assert "kustomization" not in line  # the folder has no such file


@pytest.mark.slow
@pytest.mark.parametrize("paths", [["class"], ["class/ada", "class/bo"]])
def test_a_students_unreadable_folder_does_not_stop_the_others(paths):
    Path("class/ada").mkdir(parents=True)
    shutil.copy(book_notebook(4), "class/ada")
    Path("class/bo").mkdir(mode=0)
    Path("class/lost+found").mkdir(mode=0)  # as at the top of a volume
    done = run_unprivileged("check-notebooks", *paths)
    assert done.returncode == 1
    assert "class/bo: Permission denied" in done.stdout and "wrote nothing" in done.stdout
    assert "lost+found" not in done.stdout


def test_a_link_to_a_folder_is_followed_unless_it_is_a_loop():
    for name in "app", "common":
        Path(name).mkdir()
    shutil.copy(FOLDER / "web.yaml", "common")
    Path("app/base").symlink_to("../common")
    Path("common/back").symlink_to("../app")
    documents, skipped = read_files(["app"])
    assert len(documents) == len(read_files(["common/web.yaml"])[0])
    assert [item.path for item in skipped] == ["app/base/back"]


@pytest.mark.slow
@pytest.mark.parametrize(
    "command", ["export work.zip", "check-notebooks work.zip", "check-notebooks .", "serve"]
)
def test_a_full_temporary_folder_is_named(command, tmp_path):
    if "work.zip" in command:
        zipped(Path("work.zip"), {"4_job.ipynb": book_notebook(4).read_bytes()})
    else:
        shutil.copy(book_notebook(4), ".")
    (temporary := tmp_path / ".temporary").mkdir()
    done = run_command(
        *command.split(),
        env=os.environ | {"TMPDIR": str(temporary), "PYTHONDONTWRITEBYTECODE": "1"},
        preexec_fn=partial(resource.setrlimit, resource.RLIMIT_FSIZE, (100, 100)),
    )
    assert done.returncode == 2
    assert done.stderr.splitlines()[-1] == f"kcm-lite: {temporary}: File too large"


@pytest.fixture
def read_only(tmp_path):
    """A folder that cannot be changed, with a writable file, a pipe and a link to another file."""
    (folder := tmp_path / "read-only").mkdir()
    (folder / "file").touch()
    (folder / "link").symlink_to(tmp_path / "elsewhere")
    os.mkfifo(folder / "pipe")
    folder.chmod(0o555)
    yield folder
    folder.chmod(0o755)


@pytest.mark.slow
@pytest.mark.parametrize("command", ["simulate example:web --json", "check-notebooks . --csv"])
def test_a_read_only_folder_is_rejected_before_the_run(command, read_only):
    done = run_unprivileged(*command.split(), read_only / "file")
    (line,) = done.stderr.splitlines()
    assert (done.returncode, done.stdout) == (2, "")
    assert f"the folder {read_only} is not writable" in line


@pytest.mark.slow
def test_a_device_a_pipe_and_a_link_need_no_writable_folder(read_only):
    outputs = ["--html", os.devnull, "--json", read_only / "link", "--markdown", read_only / "pipe"]
    with open(os.open(read_only / "pipe", os.O_RDONLY | os.O_NONBLOCK), "rb") as pipe:
        assert run_unprivileged("simulate", "example:web", *outputs).returncode == 0
        assert pipe.read().startswith(b"<!--kcm-lite-->")
    assert json.loads(Path("elsewhere").read_bytes())["ok"]


@pytest.mark.slow
def test_an_existing_kubeconfig_needs_no_writable_folder(read_only):
    # The server checks its kubeconfig before it reads the manifests.
    done = run_unprivileged("serve", "absent.yaml", "--kubeconfig", read_only / "file")
    assert done.stderr == "kcm-lite: absent.yaml: No such file or directory\n"
