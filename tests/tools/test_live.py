"""Python in the reader's browser: its files from sources that the test makes, and cells."""

import asyncio
import json
import logging
import shutil
import subprocess
import zipfile
from pathlib import Path
from typing import Any

import pytest
from sphinx.errors import ExtensionError

from kcm_book.assets import bundle, node, npm, runtime
from kcm_book.in_pyodide import in_cell
from tests.support.tools import NPM_PACKAGES, build_book, code, lay_book, text

pytestmark = pytest.mark.slow

INDEX = "# The start\n\n```{paste-manifest}\nkind: <Deployment>\n```\n\n[A page](page.ipynb)\n"


@pytest.fixture
def said(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    lines: list[str] = []
    monkeypatch.setattr(runtime, "report", lines.append)
    return lines


@pytest.fixture
def sources(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> list[list[str]]:
    """A Pyodide of empty files, a pip that writes a wheel, a Node; returns how they were called."""
    pyodide = tmp_path / "pyodide"
    pyodide.mkdir()
    for name in (*runtime.RUNTIME, "console.html"):
        (pyodide / name).write_text(name, encoding="utf-8")
    with zipfile.ZipFile(pyodide / "python_stdlib.zip", "w") as stdlib:
        for name in ("encodings/cp437.py", "encodings/cp1252.py", "http/__init__.py"):
            stdlib.writestr(name, "")
    monkeypatch.setattr(npm, "fetch", lambda package, build: pyodide)
    monkeypatch.setattr(bundle, "install", lambda build: tmp_path)
    monkeypatch.setattr(bundle, "write", lambda packages, target: None)
    calls: list[list[str]] = []

    def run_node(*words: str) -> subprocess.CompletedProcess[str]:
        calls.append([*words])
        *_, source, target = words
        Path(target).write_bytes(Path(source).read_bytes())
        with zipfile.ZipFile(target, "a") as archive:
            archive.writestr("compiled", "")
        return subprocess.CompletedProcess(words, 0)

    monkeypatch.setattr(node, "run", run_node)

    def pip(command: list[str], **options: Any) -> subprocess.CompletedProcess[str]:
        calls.append(command)
        folder = Path(next(word for word in command if word.startswith("--dest="))[7:])
        folder.mkdir(parents=True, exist_ok=True)
        with zipfile.ZipFile(folder / "msgspec-cp314.whl", "w") as wheel:
            wheel.writestr("msgspec/__init__.py", "")
        return subprocess.CompletedProcess(command, 0, "", "")

    monkeypatch.setattr(subprocess, "run", pip)
    return calls


def test_the_site_gets_the_runtime_and_the_archives(
    tmp_path: Path, sources: list[list[str]], said: list[str]
) -> None:
    site = tmp_path / "html"
    assert runtime.collect(tmp_path, site) and runtime.collect(tmp_path, site)
    assert len(sources) == 3  # a wheel, and two archives to compile; the second time all is there
    folder = site / runtime.FOLDER
    stdlib = zipfile.ZipFile(folder / "python_stdlib.zip").namelist()
    assert stdlib == ["encodings/cp437.py", "compiled"]
    archives = {"packages.zip", "more_packages.zip", "more_stdlib.zip", "sources.zip", "zones.zip"}
    others = {"contents.json", "editions.zip", "outlines.zip"}
    assert {path.name for path in folder.iterdir()} == {*runtime.RUNTIME, *archives, *others}
    modules = json.loads((folder / "contents.json").read_bytes())["modules"]
    assert modules["more_stdlib.zip"] == ["encodings.cp1252", "http"]
    assert "kcm_lite.cli" in modules["more_packages.zip"]
    assert "kcm_lite/cli/__init__.py" in zipfile.ZipFile(folder / "more_packages.zip").namelist()
    assert "kcm_lite/cli/__init__.py" in zipfile.ZipFile(folder / "sources.zip").namelist()
    assert "tzdata/zoneinfo/Europe/Berlin" in zipfile.ZipFile(folder / "zones.zip").namelist()
    names = zipfile.ZipFile(folder / "packages.zip").namelist()
    assert "kcm_lite/cli/__init__.py" not in names
    needed = {
        "kcm_lite/sim/__init__.py",
        "kcm_lite/examples/web.yaml",
        "msgspec/__init__.py",
        "kcm_book/in_pyodide/in_page.py",
        "kcm_book/in_pyodide/analysis/questions.py",
    }
    assert {*needed, "yaml/__init__.py"} <= {*names}
    assert not [name for name in names if "__pycache__" in name or name.startswith("yaml/_yaml")]
    assert said == []


def test_what_cannot_be_compiled_stays_as_it_is(
    tmp_path: Path, sources: list[list[str]], said: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(node, "run", lambda *_: subprocess.CompletedProcess([], 1))
    assert runtime.collect(tmp_path, tmp_path / "html")
    stdlib = tmp_path / "html" / runtime.FOLDER / "python_stdlib.zip"
    assert zipfile.ZipFile(stdlib).namelist() == ["encodings/cp437.py"]
    assert said == ["Python for the browser is not compiled: node exited with 1"] * 2


def test_without_the_wheel_the_site_has_nothing_and_one_line_says_why(
    tmp_path: Path, sources: list[list[str]], said: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    site = tmp_path / "html"
    (site / runtime.FOLDER).mkdir(parents=True)  # of an earlier build
    failed = subprocess.CompletedProcess([], 1, "", "WARNING: retrying\nERROR: no such wheel\n")
    monkeypatch.setattr(subprocess, "run", lambda *_, **__: failed)
    assert not runtime.collect(tmp_path, site)
    assert not (site / runtime.FOLDER).exists()
    assert said == ["msgspec for the browser is not available: ERROR: no such wheel"]


def test_without_the_runtime_nothing_else_is_fetched(
    tmp_path: Path, sources: list[list[str]], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(npm, "fetch", lambda package, build: None)
    assert not runtime.collect(tmp_path, tmp_path / "html")
    assert sources == []
    monkeypatch.setenv(runtime.REQUIRED, "1")
    with pytest.raises(ExtensionError, match="cells could not run"):
        runtime.collect(tmp_path, tmp_path / "html")


def test_a_book_without_the_files_leads_to_the_command_line(tmp_path: Path) -> None:
    """The build passes, and the page shows the example as text."""
    root = lay_book(tmp_path, [text("t1", "# A page"), code("c1", "print(1)", "live")], INDEX)
    shutil.rmtree(root / NPM_PACKAGES)
    done = build_book(root, npm_config_offline="true", npm_config_cache=str(tmp_path / "empty"))
    assert done.returncode == 0, done.stderr
    assert "pyodide is not available" in done.stdout
    page = (root / "_build/html/book/index.html").read_text(encoding="utf-8")
    assert "was built without Python for the browser" in page and "&lt;Deployment&gt;" in page
    assert "<form" not in page.partition("<article")[2].partition("</article>")[0]
    assert "kcm_live.js" not in page


def run_cell(source, exported=""):
    """Return a cell's printed text and its traceback."""
    items = []
    finished = asyncio.run(in_cell.run(source, exported, lambda s: items.append(json.loads(s))))
    printed, error = ("".join(item.get(key, "") for item in items) for key in ("text", "traceback"))
    assert finished == (not error)
    return printed, error


@pytest.mark.parametrize(
    ("source", "printed"),
    [
        ("", ""),
        ("print(1);", "1\n"),
        ("(1 +\n 2);  # hidden\n\n", ""),
        ("1; 'é;'  # shown;", "'é;'\n"),
        ("display({'a': 1}, None);", "{'a': 1}\nNone\n"),
        ("import sys\nsys.stdout.encoding, sys.stdout.writable()", "('UTF-8', True)\n"),
        ("print(1, end='')\n'a'", "1'a'\n"),
        ("import asyncio\nx = await asyncio.sleep(0, 3)\nawait asyncio.sleep(0, x)", "3\n"),
        ("def f(x: int): ...\nf.__annotations__['x'] is int", "True\n"),
        ("import typing\nclass A: x: 'A'\ntyping.get_type_hints(A)['x'] is A", "True\n"),
    ],
)
def test_a_cell_runs_as_in_jupyter(source, printed):
    assert run_cell(source) == (printed, "")


@pytest.mark.parametrize("line", ["1 / 0", "def f(:", "raise SystemExit(1)"])
def test_a_traceback_has_only_the_readers_frames(line):
    _, error = run_cell(f"x = 1\n\n{line}")
    assert error.count("File ") == 1 and 'File "<cell>", line 3' in error and line in error


@pytest.mark.parametrize("setup", ["pass", "logging.basicConfig()"])
def test_every_run_shows_its_log_messages(setup, monkeypatch):
    monkeypatch.setattr(logging.root, "handlers", [])
    source = f"import logging\n{setup}\nlogging.warning('in my sync')"
    assert [run_cell(source) for _ in range(2)] == [("WARNING:root:in my sync\n", "")] * 2
    printed, _ = run_cell("from kcm_lite.sim.input.notes import log_note\nlog_note('assumed')")
    assert printed == "WARNING:kcm_lite.sim:assumed\n"


@pytest.mark.parametrize("source", ["%time 1", "%%time\n1", "x = 1\n!ls", "len?", "1 %"])
def test_ipython_syntax_says_where_it_runs(source):
    assert ("needs Jupyter" in run_cell(source)[1]) == (source != "1 %")


def test_a_run_keeps_no_names_from_the_previous_one():
    run_cell("x = 1")
    assert "NameError" in run_cell("x")[1]


def test_a_long_output_keeps_its_start_its_end_and_the_error():
    printed, error = run_cell("for n in range(20_000): print(n)\n1 / 0")
    assert printed.startswith("0\n1\n") and printed.endswith("\n19999\n")
    assert printed.count("truncated") == 1 and len(printed) < in_cell.HEAD + in_cell.TAIL + 100
    assert "ZeroDivisionError" in error


def test_the_number_of_plots_is_limited():
    items = []
    output = in_cell.Output(items.append)
    for _ in range(50):
        output.plot({}, "")
    assert len(items) == in_cell.MAX_PLOTS + 1 and "Only the first" in items[-1]
