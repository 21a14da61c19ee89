"""What particular pages must say. The rules for all pages are in kcm_book/style/."""

import re
from pathlib import Path
from typing import Any

import pytest
import yaml

from kcm_lite.manager.descriptors import TABLE
from kcm_lite.manager.purposes import PURPOSES
from tests.support import notebooks

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[2]
BOOK = ROOT / "book"
NOTEBOOKS: dict[str, Any] = {name: notebooks.read(name) for name in notebooks.NOTEBOOKS}
SECOND_PART = sorted(name for name in NOTEBOOKS if name.startswith("kubernetes/"))
CONTINUING = {*range(1, 5), *range(7, 19)}
"""The numbers of the second part's chapters whose subject the first part introduces."""


def cells(page: str, kind: str) -> list[str]:
    return [cell.source for cell in NOTEBOOKS[page].cells if cell.cell_type == kind]


def test_the_deviations_name_existing_tests() -> None:
    page = (BOOK / "reference/deviations.md").read_text(encoding="utf-8")
    paths = re.findall(r"`(tests/.*?)`", page)
    assert paths and [path for path in paths if not (ROOT / path).exists()] == []


@pytest.mark.parametrize("page", notebooks.MAIN_CHAPTERS)
def test_a_main_chapter_says_where_a_real_cluster_shows_it(page: str) -> None:
    (text,) = [cell for cell in cells(page, "markdown") if "## In Kubernetes" in cell]
    assert "$ kubectl " in text


@pytest.mark.parametrize("page", [p for p in SECOND_PART if int(p[11:13]) in CONTINUING])
def test_a_chapter_that_continues_the_first_part_opens_with_the_small_manager(page: str) -> None:
    visible = [
        cell.source
        for cell in NOTEBOOKS[page].cells
        if cell.cell_type == "code" and not cell.metadata.get("jupyter", {}).get("source_hidden")
    ]
    first = next(cell for cell in visible if "enable_live_cells" not in cell)
    assert "both_managers(" in first or "kcm_lite.mini" in first


def test_every_controller_has_its_line() -> None:
    assert list(PURPOSES) == [line.split()[0] for line in TABLE]
    assert all(text.endswith(".") for text in PURPOSES.values())


def test_the_landing_page_starts_with_the_first_chapter() -> None:
    toc = yaml.safe_load((ROOT / "_toc.yml").read_text(encoding="utf-8"))
    (start,) = re.findall(r"\[\**Start\b[^]]*\]\((\w+)\.ipynb\)", cells("index", "markdown")[0])
    assert f"book/{start}" == toc["parts"][0]["chapters"][0]["file"]
