"""The face of the package: what ``import kcm_lite`` gives and costs, and what ships with it."""

import ast
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

import kcm_lite
from kcm_lite.cli import main
from kcm_lite.sim.manifests import examples

ROOT = Path(__file__).parents[2]


def python(program: str, *flags: str) -> str:
    words = [sys.executable, *flags, "-c", program]
    return subprocess.run(words, capture_output=True, text=True, check=True).stdout


def test_every_name_is_there_and_listed() -> None:
    listed = python("import kcm_lite; print(*dir(kcm_lite))").split()
    for name in kcm_lite.__all__:
        assert getattr(kcm_lite, name) is not None
        assert name in listed
    assert len(kcm_lite.__all__) >= 15


def test_type_checkers_see_the_same_names() -> None:
    stub = Path(kcm_lite.__file__).with_suffix(".pyi").read_text(encoding="utf-8")
    imports = [node for node in ast.parse(stub).body if isinstance(node, ast.ImportFrom)]
    seen = {alias.asname for node in imports for alias in node.names}
    assert {*seen, "__version__"} == {*kcm_lite.__all__, "mini"}
    assert "mini" not in kcm_lite.__all__  # a star import would load it


def test_the_small_manager_needs_no_import_of_its_own() -> None:
    assert python("import kcm_lite; print(kcm_lite.mini.Controller.__name__)") == "Controller\n"


def test_an_unknown_name_is_an_error() -> None:
    with pytest.raises(AttributeError, match="module 'kcm_lite' has no attribute 'Nonsense'"):
        kcm_lite.Nonsense  # type: ignore[attr-defined]  # noqa: B018


def test_an_import_loads_nothing_but_the_package_itself() -> None:
    allowed = "import collections.abc, importlib.machinery, os, re, sys, types, warnings"
    program = f"{allowed}; sys.path.insert(0, {str(ROOT)!r}); old = {{*sys.modules}}"
    loaded = python(f"{program}; import kcm_lite; print(*{{*sys.modules}} - old)", "-I", "-S")
    assert {*loaded.split()} == {"kcm_lite", "kcm_lite.util", "kcm_lite.util.exports"}


def test_the_first_name_loads_only_what_it_needs() -> None:
    loaded = python("import sys; from kcm_lite import WorkQueue; print(*sys.modules)").split()
    assert "kcm_lite.client.workqueue" in loaded
    rooms = {name.split(".")[1] for name in loaded if name.startswith("kcm_lite.")}
    assert not rooms & {"apiserver", "controllers", "manager", "sim", "viz"}
    assert not {"yaml", "pandas", "plotly"} & {*loaded}


@pytest.mark.slow
def test_the_package_runs_from_a_zip_file(tmp_path) -> None:
    archive = shutil.make_archive(tmp_path / "library", "zip", ROOT, "kcm_lite")
    program = f"""\
import sys; sys.path.insert(0, {archive!r})
import kcm_lite
with kcm_lite.Cluster() as cluster:
    cluster.apply(kcm_lite.workload("Deployment", "web", replicas=2))
    cluster.wait("deployment/web")
    print(cluster.created("pods"), kcm_lite.__file__)"""
    assert python(program, "-I").startswith(f"2 {archive}")


def test_the_package_is_the_command() -> None:
    done = subprocess.run(
        [sys.executable, "-m", "kcm_lite"], capture_output=True, text=True, check=True
    )
    for word in ("simulate", "controller-manager", "examples"):
        assert f"\n    {word} " in done.stdout or f"\n    {word}\n" in done.stdout
    commands = [line.split() for line in done.stdout.splitlines() if "  kcm-lite sim" in line]
    assert len(commands) == 3


def test_the_commands_to_try_work_anywhere(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    with pytest.raises(SystemExit):
        main([])
    shown = capsys.readouterr().out.splitlines()
    for command in [line.split()[1:] for line in shown if line.startswith("  kcm-lite sim")]:
        assert main(command) == 0
        assert capsys.readouterr().out


def test_examples_are_listed_with_what_they_are_about(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["examples"]) == 0
    lines = capsys.readouterr().out.splitlines()
    names = sorted(path.stem for path in (ROOT / "examples").glob("*.yaml"))
    assert [line.split()[0] for line in lines] == [f"example:{name}" for name in names]
    assert all(len(line.split()) > 3 for line in lines)


def files_in(folder: Path) -> dict[str, bytes]:
    return {
        path.relative_to(folder).as_posix(): path.read_bytes()
        for path in folder.rglob("*")
        if path.is_file() and "cache" not in str(path.relative_to(folder))
    }


def test_examples_are_written_once(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    folder = tmp_path / "new" / "folder"
    assert main(["examples", "--write", str(folder)]) == 0
    assert files_in(folder) == files_in(ROOT / "examples")
    assert "fleet/controller.py" in files_in(folder)
    for name in files_in(folder).keys() - {"web.yaml"}:
        (folder / name).unlink()
    assert main(["examples", "--write", str(folder)]) == 2
    assert "web.yaml: the file already exists; no files were written" in capsys.readouterr().err
    assert list(files_in(folder)) == ["web.yaml"]


def test_an_unknown_example_is_refused_with_the_names_there_are(
    capsys: pytest.CaptureFixture[str],
) -> None:
    assert main(["simulate", "example:nonsense"]) == 2
    said = capsys.readouterr().err
    assert 'example:nonsense: unknown example "nonsense"' in said
    assert ", ".join(examples.names()) in said
