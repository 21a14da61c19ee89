"""Each selection by path finds its files. Most would select nothing, in silence, after a move."""

import re
import tomllib

import pytest

from kcm_book.documents import epub
from kcm_book.execution import inputs
from kcm_book.export import fresh_outputs
from tests import conftest
from tests.fidelity.__main__ import INPUTS
from tests.support import branches
from tests.support.quick import NO_QUICK_TESTS
from tests.support.tools import ROOT
from tools import mutate, trackers

SETTINGS = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["tool"]


def found_in(name, pattern):
    return re.findall(pattern, (ROOT / name).read_text(encoding="utf-8"), re.MULTILINE)


def mirrored():
    patterns = " ".join(trackers.MIRRORED.values()).split()
    return [f"kcm_lite/{pattern}.py" for pattern in patterns]


def modules_in(name):
    modules = found_in(name, r"-[mp] (tests\.[\w.]+)")
    return [f"{module.replace('.', '/')}*" for module in modules]


SELECTIONS = {
    "the tests that run last": [f"tests/{name}/test_*.py" for name in conftest.RUN_LAST],
    "the tests that coverage measures": [f"{name}test_*.py" for name in branches.MEASURED],
    "the code that coverage measures": SETTINGS["coverage"]["run"]["source_dirs"],
    "the mutants and their tests": [path for pair in mutate.SUBJECTS.values() for path in pair],
    "mypy": [*SETTINGS["mypy"]["files"], *SETTINGS["mypy"]["mypy_path"]],
    "TypeScript": found_in("tools/javascript/tsconfig.json", r'"\.\./\.\./(?!\.venv)(.+)"'),
    "the digest of the build": [*inputs.TOOLS, *inputs.IN_PACKAGE, inputs.MINI, inputs.RULES],
    "the digest of saved outputs": fresh_outputs.TOOLS,
    "the digest of the documents": epub.SETTINGS,
    "the digest of make fidelity": INPUTS,
    "the digests of the trackers": mirrored(),
    "the plugins and commands of make": modules_in("Makefile"),
    "the files of make": found_in("Makefile", r"\b(?:tests|tools)/[\w/.*]+"),
    "the tests of CI": found_in(".ci/run", r"\btests/[\w/.]+\w"),
    "the installation check": found_in(".ci/check-installs", r"\btests/[\w/.]+\w"),
    "the generated files": found_in(".gitattributes", r"^(\S+) -?linguist-generated"),
}


@pytest.mark.parametrize("name", SELECTIONS)
def test_every_path_of_a_selection_exists(name):
    patterns = SELECTIONS[name]
    assert patterns
    assert [pattern for pattern in patterns if not any(ROOT.glob(pattern))] == []


def test_every_subpackage_has_quick_tests():
    """``make test`` skips a file that is marked as slow, so a folder could lose all its tests."""
    names = [path.parent.name for path in ROOT.glob("kcm_lite/[a-z]*/__init__.py")]
    assert names
    for name in names:
        sources = [path.read_bytes() for path in ROOT.glob(f"tests/package/{name}/**/test_*.py")]
        assert not all(NO_QUICK_TESTS.search(source) for source in sources), name
