"""A program can import what the user docs import."""

import json
import re

import pytest

from kcm_lite.notebook.package import loading
from kcm_lite.workbook.cells import read_cells, source_of, tags_of
from tests.support.tools import ROOT

pytestmark = pytest.mark.slow

PAGES = [
    ROOT / "README.md",
    *sorted(ROOT.glob("book/**/*.md")),
    *sorted(ROOT.glob("book/**/*.ipynb")),
]
IMPORT = re.compile(
    r"""\bfrom\ (?:kcm_lite|my_manager)[\w.]*\ import\ (?: \([^)]*\) | \w+ (?:,\ \w+)* )
    | (?<!\w\ )\bimport\ kcm_lite[\w.]*\w""",
    re.VERBOSE,
)


def text_of(page):
    text = page.read_text(encoding="utf-8")
    if page.suffix == ".md":
        return text
    cells = json.loads(text)["cells"]
    return "\n".join(source_of(cell) for cell in cells if "remove-cell" not in tags_of(cell))


def failures(statements):
    found = []
    for statement in statements:
        try:
            exec(statement, {})
        except ImportError:
            found.append(statement)
    return found


def test_every_import_in_the_docs_resolves():
    statements = {each for page in PAGES for each in IMPORT.findall(text_of(page))}
    assert len(statements) > 300
    with loading.loaded([cell for cell in read_cells() if cell.module]):
        assert failures(sorted(statements)) == []


def test_a_missing_module_or_name_is_noticed():
    text = "`import kcm_lite.gone`\n>>> from kcm_lite import (\n Cluster,\n Gone,\n)\n"
    assert len(failures(IMPORT.findall(f"{text}import kcm_lite.api"))) == 2
