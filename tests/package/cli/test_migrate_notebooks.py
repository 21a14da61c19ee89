"""``kcm-lite migrate-notebooks`` changes only outdated code, and loses no file."""

import errno
import json
import os
import sys
from pathlib import Path

import pytest

from kcm_lite.cli import main
from tests.compat.second_part import unpack
from tests.support.commands import run_unprivileged
from tests.support.saved_work import add_cell, text_of, written
from tests.support.tools import ROOT

OLD = "from kcm_lite.client._log import log_sync  # 你好"
NEW = "from kcm_lite.client.log import log_sync  # 你好"


def content(code):
    cells = [
        {"cell_type": "markdown", "source": [OLD]},
        {"source": [code], "cell_type": "code", "outputs": [{"text": [OLD]}]},
    ]
    return json.dumps({"cells": cells, "metadata": {"a": 1}}, indent=1, ensure_ascii=False) + "\n"


def write(path, code=OLD):
    path.parent.mkdir(exist_ok=True)
    path.write_text(content(code), encoding="utf-8")
    return path


def files_in(folder):
    files = (path for path in folder.rglob("*") if path.is_file())
    return {path.relative_to(folder).as_posix(): path.read_text("utf-8") for path in files}


def test_a_folder_is_migrated_once(tmp_path, capsys):
    write(tmp_path / "part/old.ipynb")
    write(tmp_path / "new.ipynb", NEW)
    write(tmp_path / ".ipynb_checkpoints/old.ipynb")
    expected = files_in(tmp_path) | {"part/old.ipynb": content(NEW)}
    expected["part/old.ipynb.bak"] = content(OLD)
    for summary in "1. Already up to date: 1.", "0. Already up to date: 2.":
        assert main(["migrate-notebooks", str(tmp_path)]) == 0
        assert capsys.readouterr().out.endswith(f"Notebooks migrated: {summary}\n")
        assert files_in(tmp_path) == expected


def test_an_earlier_copy_is_kept(tmp_path):
    for code in OLD, f"{OLD}!":
        assert main(["migrate-notebooks", str(write(tmp_path / "a.ipynb", code))]) == 0
    assert files_in(tmp_path) == {
        "a.ipynb": content(f"{NEW}!"),
        "a.ipynb.bak": content(OLD),
        "a.ipynb.bak2": content(f"{OLD}!"),
    }


def test_bad_input_does_not_stop_the_other_notebooks(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("empty").mkdir()
    Path("list.ipynb").write_text("[]")
    write(tmp_path / "a.ipynb")
    messages = {
        "absent.ipynb": "no such file",
        "empty": "has no notebook",
        "list.ipynb": "is not a notebook",
        "my-work.zip": "loading migrates it",
    }
    assert main(["migrate-notebooks", *messages, "a.ipynb"]) == 2
    errors = capsys.readouterr().err.splitlines()
    for line, (name, message) in zip(errors, messages.items(), strict=True):
        assert name in line and message in line
    assert files_in(tmp_path) == {
        "list.ipynb": "[]",
        "a.ipynb": content(NEW),
        "a.ipynb.bak": content(OLD),
    }


def test_a_full_disk_leaves_the_notebook_as_it_was(tmp_path, monkeypatch, capsys):
    path = write(tmp_path / "a.ipynb")
    write_bytes = Path.write_bytes

    def fill_up(file, data):
        if file.suffix == ".bak":
            return write_bytes(file, data)
        write_bytes(file, data[:10])
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(Path, "write_bytes", fill_up)
    assert main(["migrate-notebooks", str(path)]) == 2
    assert "no space left" in capsys.readouterr().err
    assert files_in(tmp_path) == {"a.ipynb": content(OLD), "a.ipynb.bak": content(OLD)}


def test_an_import_without_a_replacement_is_named(tmp_path, capsys):
    write(tmp_path / "a.ipynb", "from kcm_lite.sim._loader import inputs")
    write(tmp_path / "b.ipynb", "import kcm_lite\nprint(kcm_lite.Cluster._private)")
    assert main(["migrate-notebooks", str(tmp_path)]) == 2
    output, errors = capsys.readouterr()
    assert "a.ipynb, cell 2: kcm_lite.sim._loader does not exist" in errors
    assert "b.ipynb" not in errors
    assert output == "Notebooks migrated: 0. Already up to date: 1.\n"


def test_the_copy_of_an_original_is_not_migrated(tmp_path):
    assert main(["migrate-notebooks", str(write(tmp_path / "a.ipynb.bak2"))]) == 2
    assert files_in(tmp_path) == {"a.ipynb.bak2": content(OLD)}


@pytest.mark.parametrize(
    ("code", "name"),
    [
        ("from kcm_lite.api import core, _custom", "api._custom"),
        ("import os, kcm_lite.viz.counters as c", "viz.counters"),
        ("from kcm_lite.viz.counters import a, b", "viz.counters"),
        ("from kcm_lite import (\n    Cluster,\n    absent,\n)", "absent"),
        ("from kcm_lite.clock import absent", "clock.absent"),
        ("%matplotlib inline\n!ls\ndef f():\n    from kcm_lite.absent import *", "absent"),
        ("%%timeit\nimport kcm_lite.absent", "absent"),
        ("from kcm_lite.absent import (\n    a,\n)\nunfinished(", "absent"),
        ("if wanted:\n    import kcm_lite.absent", "absent"),
        ("try:\n    import kcm_lite.absent\nexcept ValueError:\n    pass", "absent"),
    ],
)
def test_each_import_is_looked_up(code, name, tmp_path, capsys):
    assert main(["migrate-notebooks", str(write(tmp_path / "a.ipynb", code))]) == 2
    output, errors = capsys.readouterr()
    (error,) = errors.splitlines()
    assert f"a.ipynb, cell 2: kcm_lite.{name} does not exist" in error
    assert output == ""


@pytest.mark.parametrize(
    "code",
    [
        "from kcm_lite import Cluster, __version__, api\nfrom kcm_lite.api import *",
        "from kcm_lite.api import Pod, core\nfrom kcm_lite.workbook.moves import _TABLE",
        "import kcm_lite_plugin.absent\nfrom .kcm_lite import absent",
        'text = """\nimport kcm_lite._absent\n"""  # import kcm_lite.absent',
        "try:\n    import kcm_lite._a\nexcept (OSError, ImportError):\n    import kcm_lite._b",
        "try:\n    import kcm_lite._absent\nexcept:\n    pass",
        "with suppress(ModuleNotFoundError):\n    import kcm_lite._absent",
        "%%script false --no-raise-error\nimport kcm_lite._absent",
        "%%markdown\nWe used to write:\n\n    import kcm_lite._absent",
        pytest.param("+".join("1" * 5000), id="too deep to parse"),
        "if TYPE_CHECKING:\n    import kcm_lite._absent",
        "if kcm_lite.__version__ < '0.16':\n    import kcm_lite._absent",
    ],
)
def test_an_import_that_works_or_is_guarded_is_up_to_date(code, tmp_path, capsys):
    assert main(["migrate-notebooks", str(write(tmp_path / "a.ipynb", code))]) == 0
    assert capsys.readouterr() == ("Notebooks migrated: 0. Already up to date: 1.\n", "")


def test_a_module_that_needs_a_missing_extra_exists(tmp_path, monkeypatch):
    monkeypatch.delitem(sys.modules, "kcm_lite.serve.http.handler", raising=False)
    monkeypatch.setitem(sys.modules, "aiohttp", None)
    path = write(tmp_path / "a.ipynb", "from kcm_lite.serve.http.handler import HOST")
    assert main(["migrate-notebooks", str(path)]) == 0


def test_a_module_that_a_notebook_exports_exists(tmp_path):
    uses = "from kcm_lite.reconcile import _mine\nfrom kcm_lite.reconcile._mine import MINE"
    write(tmp_path / "a.ipynb", uses)
    assert main(["migrate-notebooks", str(tmp_path)]) == 2
    write(tmp_path / "b.ipynb", "#| export reconcile._mine\nMINE = 1")
    assert main(["migrate-notebooks", str(tmp_path)]) == 0


@pytest.mark.slow
def test_an_unreadable_subfolder_is_named_unless_it_is_a_hidden_or_system_folder(tmp_path):
    path = write(tmp_path / "a.ipynb")
    for name in "locked", ".hidden", "lost+found":
        (tmp_path / name).mkdir(mode=0)
    done = run_unprivileged("migrate-notebooks", ".", cwd=tmp_path)
    assert (done.returncode, done.stderr) == (2, "kcm-lite: open ./locked: permission denied\n")
    assert path.read_text("utf-8") == content(NEW)


def test_the_notebook_and_its_copy_keep_the_owner_and_the_permissions(tmp_path):
    path = write(tmp_path / "a.ipynb")
    # Only root can give a file away. Other users can choose among their groups.
    owner = (1234, 5678) if os.geteuid() == 0 else (os.geteuid(), max(os.getgroups(), default=-1))
    os.chown(path, *owner)
    path.chmod(0o640)
    before = path.stat()
    assert main(["migrate-notebooks", str(path)]) == 0
    for after in path.stat(), (tmp_path / "a.ipynb.bak").stat():
        assert (after.st_uid, after.st_gid) == (before.st_uid, before.st_gid)
        assert after.st_mode == before.st_mode


def test_an_old_field_in_a_readers_cell_is_named_and_stays(tmp_path, capsys):
    name = "kubernetes/28_fault_injection.ipynb"
    path = unpack(ROOT / "releases/0.17.0-91c55b3e/second_part.zip", tmp_path, name) / name
    mine = "df.broken.sum(), df.broken.size, 'shop:1.0.more'"
    written(path, add_cell(json.loads(path.read_bytes()), 1, "mine", mine, "code"))
    unrelated = write(tmp_path / "billing.ipynb", mine)
    assert main(["migrate-notebooks", str(path), str(unrelated)]) == 0
    assert capsys.readouterr().out.splitlines()[1:] == [
        f"{path}, cell 2: .broken was not changed. If it is a field of the result of healing, "
        "rename it to .violations.",
        "Notebooks migrated: 1. Already up to date: 1.",
    ]
    notebook = json.loads(path.read_bytes())
    assert text_of(notebook, "mine") == mine
    assert "report(fault).violations" in text_of(notebook, "88d33909")
