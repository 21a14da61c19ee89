"""The repository can be installed and built as the documentation describes."""

import json
import re
import runpy
import subprocess
import sys
import tomllib
from importlib import metadata

import pytest
from packaging.requirements import Requirement
from packaging.specifiers import SpecifierSet
from packaging.utils import canonicalize_name

from tests.support.notebooks import NOTEBOOKS, read
from tests.support.tools import ROOT
from tools.pins import OLDER, OWN_LIST, listed_in

PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]

# Listed explicitly, because a ZIP download has no Git index and a checkout may hold other files.
DIRECTORIES = [
    ".ci",
    ".github",
    "benchmarks",
    "binder",
    "book",
    "examples",
    "kcm_lite",
    "tools",
]

NAME = r"(?<![\w/.=-])kcm[-_]lite"
INSTALLER = r"\b(?:pip[3x]?\s+(?:install|run)|uvx?|poetry|pdm|\w*dependencies)\b"
BARE_NAME = re.compile(
    rf"""
    {NAME}\[[^]]+\](?!\s*@)  # with extras, unless a URL follows
    | {INSTALLER} (?:(?!\ in\ )[^`;&|\#\n])*? {NAME} (?![\w/.[-]|\s*@)  # later in the same command
    """,
    re.VERBOSE,
)


def paths(directories):
    found = [path for path in ROOT.iterdir() if path.is_file()]
    found += [path for name in directories for path in (ROOT / name).rglob("*")]
    return [path for path in found if not {"__pycache__", ".ipynb_checkpoints"} & {*path.parts}]


def lines(path):
    text = path.read_text(encoding="utf-8", errors="replace")
    if path.suffix == ".ipynb":
        text = "\n".join("".join(cell["source"]) for cell in json.loads(text)["cells"])
    return text.replace("\\\n", " ").splitlines()


@pytest.mark.parametrize(
    ("hint", "bare"),
    [
        ("pip install kcm-lite pytest", True),
        ("%pip install -q pytest kcm_lite==0.1", True),
        ('pip install "kcm-lite[serve]"', True),
        ('"kcm-lite[remote,viz]",', True),
        ("additional_dependencies: [kcm-lite, pytest]", True),
        ("uvx kcm-lite simulate", True),
        ('pip install ".[serve]" in a checkout of kcm-lite', False),
        ('pip install "../kcm-lite[serve]"', False),
        ("pip install kcm_lite-0.1.0-py3-none-any.whl", False),
        ('pip install "kcm-lite[serve] @ git+https://example.com/kcm-lite"', False),
        ("pip install . && kcm-lite examples", False),
    ],
)
def test_the_scan_recognizes_installs_by_name(hint, bare):
    assert bool(BARE_NAME.search(hint)) is bare


@pytest.mark.slow
def test_nothing_installs_the_project_by_name():
    """The project is not on PyPI, so its name could resolve to someone else's package."""
    found = [
        f"{path.relative_to(ROOT)}: {line.strip()}"
        for path in paths(DIRECTORIES)
        if path.is_file()
        for line in lines(path)
        if BARE_NAME.search(line)
    ]
    assert found == []


def test_there_are_no_symlinks():
    """ZIP downloads and Git on Windows turn them into text files."""
    assert [path for path in paths([*DIRECTORIES, "releases", "tests"]) if path.is_symlink()] == []


def test_the_dev_extra_includes_the_other_extras():
    extras = PROJECT["optional-dependencies"]
    assert {requirement for extra in extras.values() for requirement in extra} == {*extras["dev"]}


def test_pytest_without_the_development_requirements_says_what_to_install():
    script = "import pytest, sys; sys.modules['hypothesis'] = None; sys.exit(pytest.main())"
    command = [sys.executable, "-c", script, "--disable-plugin-autoload", "--collect-only"]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    assert result.returncode and "pip install -r requirements-dev.txt" in result.stderr
    assert "Traceback" not in result.stderr


def pins(name):
    entries = filter(None, (line.partition("#")[0].strip() for line in lines(ROOT / name)))
    pinned = (Requirement(entry) for entry in entries if entry != "-e .")
    return {canonicalize_name(pin.name): pin.specifier for pin in pinned}


@pytest.mark.slow
def test_binder_installs_what_the_notebooks_need_with_the_same_pins_as_the_book():
    cells = [cell for name in NOTEBOOKS for cell in read(name).cells if cell.cell_type == "code"]
    imported = re.findall(r"^(?:from|import) (\w+)", "\n".join(c.source for c in cells), re.M)
    providers, extras = metadata.packages_distributions(), PROJECT["optional-dependencies"]
    pending = [
        *(name for module in {*imported} - {"kcm_lite"} for name in providers.get(module, ())),
        *(*PROJECT["dependencies"], *extras["serve"], *extras["remote"], *extras["viz"]),
        *("ipykernel", "nbformat"),  # plotly shows no figure without nbformat
        *("ruff", "setuptools"),  # for the export
    ]
    needed = set()
    while pending:
        requirement = Requirement(pending.pop())
        name = canonicalize_name(requirement.name)
        applies = not requirement.marker or requirement.marker.evaluate({"extra": ""})
        if applies and name not in needed:
            needed.add(name)
            pending += metadata.requires(name) or ()
    book, binder = pins("requirements.txt"), pins("binder/requirements.txt")
    assert binder.items() <= book.items()
    own = listed_in(OWN_LIST)  # these can have extras, or be resolved on another system
    assert own.keys() <= binder.keys(), "run: make pins ADD=NAME"
    if (sys.platform, sys.version_info[:2]) == ("linux", (3, 14)) and not own:  # as in make pins
        assert binder.keys() == needed, "to add a package, run: make pins ADD=NAME"


@pytest.mark.parametrize("minor", range(9, 17))
def test_make_accepts_the_python_versions_of_the_package(minor, monkeypatch):
    script = str(ROOT / "tools/check_python.py")
    with monkeypatch.context() as patch:
        patch.setattr(sys, "version_info", (3, minor, 1))
        patch.setattr(sys, "argv", [script])
        if f"3.{minor}" in SpecifierSet(PROJECT["requires-python"]):
            runpy.run_path(script)
        else:
            with pytest.raises(SystemExit, match="PYTHON="):
                runpy.run_path(script)


@pytest.mark.parametrize("extra", ["serve", "cel", "re2", "dev"])
def test_macos_14_gets_the_pinned_release_of_re2(extra):
    mac = {"sys_platform": "darwin", "python_version": "3.14"}
    allowed = SpecifierSet()
    for entry in map(Requirement, PROJECT["optional-dependencies"][extra]):
        if entry.name == "google-re2" and (not entry.marker or entry.marker.evaluate(mac)):
            allowed &= entry.specifier
    assert OLDER["google-re2"][0] in allowed
    assert "1.1.20261208" not in allowed  # the first release without wheels for macOS 14


def test_no_test_imports_another_test_file():
    """Shared builders and helpers belong in tests/support."""
    files = (ROOT / "tests").rglob("*.py")
    imports = ((path, line) for path in files for line in lines(path))
    found = [
        f"{path.name}: {line}"
        for path, line in imports
        if (module := re.match(r"from tests\S*\.(test_\w+)", line)) and module[1] != path.stem
    ]
    assert found == []
