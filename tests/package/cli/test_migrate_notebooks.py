"""``kcm-lite migrate-notebooks`` changes only outdated code, and loses no file."""

import errno
import json
from pathlib import Path

from kcm_lite.cli import main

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
