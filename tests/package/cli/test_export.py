"""``kcm-lite export``, and the names and versions that it shares with ``download_manager``."""

import os
import re
import subprocess
import sys
import zipfile
from datetime import UTC, datetime
from importlib.metadata import distribution as installed
from importlib.metadata import packages_distributions
from pathlib import Path
from unittest.mock import Mock

import pytest
from packaging.requirements import Requirement
from packaging.version import Version

import kcm_lite
from kcm_lite import cli
from kcm_lite.notebook import download_manager
from kcm_lite.notebook.downloads import distribution, library
from kcm_lite.workbook.cells import FOLDER
from kcm_lite.workbook.transfer import file_name
from tests.support.saved_work import chapter, written, zipped

pytestmark = pytest.mark.slow

EDITED = "<chapter 3, section “Create and delete pods”, cell with "


@pytest.fixture
def export(tmp_path, monkeypatch, capsys):
    """Run the command in an empty folder, and return its status and its output."""

    def run(*words):
        status = cli.main(["export", *map(str, words)])
        return status, "".join(capsys.readouterr())

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(library, "build", bytes)
    return run


def notebooks(line="MINE = 7", folder="work"):
    Path(folder).mkdir(exist_ok=True)
    written(Path(folder, file_name(3)), chapter(3, "new-pod", text=f"\n{line}"))
    return folder


def python(*words, cwd=None, path=()):
    env = os.environ | {"PYTHONPATH": os.pathsep.join(map(str, path))}
    run = subprocess.run([sys.executable, *words], cwd=cwd, env=env, capture_output=True, text=True)
    return run.stdout + run.stderr


def test_a_folder_a_zip_file_and_a_download_give_the_same_wheel(export, monkeypatch):
    zipped(Path("my-work.zip"), {"my-work/3.ipynb": Path(notebooks(), file_name(3)).read_bytes()})
    wheels = []
    for source in "work", "my-work.zip":
        status, output = export(source, "--name=acme-manager", "--version=1.2", "--output=a b")
        assert (
            status == 0 and f"Edited cells in the package:\n  {EDITED}MINE> in pods.py\n" in output
        )
        (path,) = Path("a b").iterdir()
        assert output.splitlines()[0].endswith(source) and f"pip install '{path}'" in output
        wheels.append(path.read_bytes())
        path.unlink()
    monkeypatch.chdir("work")
    path = download_manager(name="acme-manager", version="1.2")
    assert wheels == [path.read_bytes()] * 2
    assert path.name == "acme_manager-1.2-py3-none-any.whl"
    scripts = zipfile.Path(path, "acme_manager-1.2.dist-info/entry_points.txt").read_text()
    assert "acme-manager = acme_manager.__main__:main" in scripts


@pytest.mark.parametrize("folder", [".", "book"])
def test_the_default_is_the_working_directory_or_its_book(export, folder):
    status, output = export()
    assert status == 2 and "has no chapter; pass the folder" in output
    notebooks(folder=folder)
    status, output = export()
    assert status == 0 and EDITED in output and len(list(Path("dist").glob("my_manager-*"))) == 1


SIDE_BY_SIDE = """
from kcm_lite import Sandbox, WaitError, workload
import kcm_lite.mini.manager, kcm_lite.mini.options
import blue.manager, blue.options, green.manager, green.options
print(blue.pods.MINE, green.pods.MINE)
for package in kcm_lite.mini, blue, green:
    sandbox = Sandbox().start(package.manager.run, package.options.new_config())
    sandbox.apply(workload("Deployment", "web", image="app:1"))
    sandbox.wait("deployment/web")
    sandbox.apply(workload("Deployment", "web", image="app:INVALID:TAG"))
    try:
        sandbox.wait("deployment/web")
    except WaitError as error:
        print(type(error).__name__, sandbox.now)
"""


def test_two_exports_work_side_by_side_and_like_the_books_package(export):
    for number, name in enumerate(["blue", "green"]):
        assert export(notebooks(f"MINE = {number}"), "--name", name)[0] == 0
    edits, *outcomes = python("-c", SIDE_BY_SIDE, path=Path("dist").iterdir()).splitlines()
    assert edits == "0 1" and outcomes == outcomes[:1] * 3


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("def broken(:", "SyntaxError"),
        ("MINE = 1 / 0", "ZeroDivisionError"),
        ("open('missing')", "FileNotFoundError"),
        ("raise SystemExit(0)", "SystemExit"),
        ("while True: pass", "endless loop"),
        ("def mine(): return typo", "'typo' is not defined"),
        ("def mine():\n    import my_manager.job", "Use a relative import"),
        ("def mine():\n    from acme import thing", "would hide the library acme"),
    ],
)
def test_broken_code_names_its_cell_and_gives_no_file(export, line, message):
    for flags in [[], ["--source"]][: 1 if "while" in line else 2]:
        status, output = export(notebooks(line), "--name=acme", *flags)
        assert status == 2 and EDITED in output and message in output
        assert os.listdir() == ["work"]


def test_the_default_name_allows_an_import_by_that_name(export):
    assert export(notebooks("def mine():\n    import my_manager.job"))[0] == 0


@pytest.mark.parametrize(
    "flag",
    [
        *(f"--name={name}" for name in ["", "Acme", "1st", "a--b", "a.b", "../a", "a\n", "a" * 64]),
        *(f"--name={name}" for name in ["kubectl", "kcm_lite", "class", "queue", "test", "tests"]),
        *(f"--version={version}" for version in ["", "v1", "1-2", "1.", "1+a+b", "\u0661", "1\n"]),
    ],
)
def test_a_bad_name_or_version_is_rejected(export, flag):
    status, output = export(notebooks(), flag)
    option, value = flag.split("=")
    assert status == 2 and output.startswith(f"kcm-lite: {option}: got {value!r}; ")


@pytest.mark.parametrize("version", ["1", "0.1.0", "2.0rc1", "1.0.post1.dev2", "1.0+git.abc1"])
def test_a_usual_name_and_version_are_accepted(version):
    chosen = distribution.choose("k8s_manager-2", version)
    assert (chosen.package, chosen.version) == ("k8s_manager_2", str(Version(version)))


def test_no_dependency_can_be_hidden():
    requirements, names = list(map(Requirement, ["kcm-lite[serve,viz]", "pytest"])), set()
    for requirement in requirements:  # the list grows during the loop
        names.add((package := installed(requirement.name)).name)
        extras = [{"extra": extra} for extra in ["", *requirement.extras]]
        for each in map(Requirement, package.requires or []):
            if each not in requirements and (
                not each.marker or any(map(each.marker.evaluate, extras))
            ):
                requirements.append(each)
    modules = {key for key, owners in packages_distributions().items() if names & set(owners)}
    assert "yarl" in modules
    for name in sorted(names | modules):
        with pytest.raises(ValueError, match="name: got"):
            distribution.choose(name.lower())


def test_a_later_default_version_sorts_higher_and_is_not_local(monkeypatch):
    times = [(2026, 9, 30, 23, 59, 59), (2026, 10, 1), (2026, 10, 1, 9, 5), (2026, 10, 1, 10)]
    clock = Mock(**{"now.side_effect": [datetime(*each, tzinfo=UTC) for each in times]})
    monkeypatch.setattr(distribution, "datetime", clock)
    monkeypatch.setattr(kcm_lite, "__version__", "0.15.3+edit.abc")
    texts = [distribution.choose().version for _ in times]
    assert texts == [Version(text).public for text in sorted(set(texts), key=Version)]
    clock.now.assert_called_with(UTC)


def test_a_project_overwrites_nothing(export):
    Path("acme").mkdir()
    Path("acme/README.md").write_text("mine")
    status, output = export(notebooks(), "--source", "--name=acme")
    assert status == 2 and "README.md: this file exists" in output
    assert os.listdir("acme") == ["README.md"] and Path("acme/README.md").read_text() == "mine"

    Path("acme/README.md").rename("acme/wheels")  # a file in place of the last folder
    assert export("work", "--source", "--name=acme")[0] == 2
    assert [path.name for path in Path("acme").rglob("*") if path.is_file()] == ["wheels"]


@pytest.mark.parametrize("command", [["check"], ["format", "--check"]])
def test_a_new_project_passes_ruff(export, command):
    assert export(str(FOLDER), "--source", "--output=project")[0] == 0
    subprocess.run([sys.executable, "-m", "ruff", *command], cwd="project", check=True)


def test_a_project_has_the_managers_tests_and_can_accept_a_broken_rule(export):
    assert export(notebooks(), "--source", "--name=acme-manager", "--output=project")[0] == 0
    folder = Path("project")
    texts = [path.read_text() for path in folder.rglob("*") if path.is_file()]
    assert not any("my_manager" in text or "my-operator" in text for text in texts)
    assert (folder / "wheels" / library.NAME).exists()
    assert not (folder / "acme_manager/website.py").exists()

    def outcome():
        output = python("-m", "pytest", "-q", "-k", "job.backs_off", cwd=folder)
        return re.findall(r"\b1 (passed|failed|xfailed)\b", output) or output

    tests = folder / "tests/test_manager.py"
    assert outcome() == ["passed"]
    with (folder / "acme_manager/job.py").open("a") as file:
        file.write("BACKOFF_BASE = 0\n")
    assert outcome() == ["failed"]
    tests.write_text(tests.read_text().replace("ED = {}", 'ED = {"job.backs_off": "mine"}'))
    assert outcome() == ["xfailed"]


def test_the_guides_git_commands_merge_an_export_despite_ignored_files(export, monkeypatch):
    guide = (FOLDER / "guides/upgrade.md").read_text(encoding="utf-8")
    (commands,) = re.findall(r"(?s)```sh\nkcm-lite export .*?\n(.*?)```", guide)
    for folder, line in ("project", "MINE = 1"), ("new-export", "MINE = 2"):
        assert export(notebooks(line), "--source", "--output", folder)[0] == 0
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", os.devnull)
    script = f"""
        git init && git config user.name Test && git config user.email test@example.com
        echo wheels/ > .git/info/exclude
        git add . && git commit -m Export && git branch exports
        touch mine.py && git add . && git commit -m Edit && touch .env
        {commands}"""
    subprocess.run(["sh", "-c", script], cwd="project", check=True)
    files = subprocess.check_output(["git", "ls-files"], cwd="project", text=True).split()
    assert "mine.py" in files and ".env" not in files
    assert any(name.startswith("wheels/") for name in files)
    assert "MINE = 2" in Path("project/my_manager/pods.py").read_text(encoding="utf-8")
