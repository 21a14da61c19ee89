"""The pages before they are built: nothing that is not there, and every part that must be."""

from __future__ import annotations

import ast
import posixpath
import re
from pathlib import Path
from typing import Any

import pytest
import yaml

from kcm_lite.manager.descriptors import TABLE
from kcm_lite.manager.purposes import PURPOSES
from tests.notebook import support
from tests.support.tools import JUPYTER_NOTICE

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[2]
BOOK = ROOT / "book"
NOTEBOOKS: dict[str, Any] = {name: support.read(name) for name in support.NOTEBOOKS}
PAGES = [
    path
    for path in sorted(BOOK.rglob("*"))
    if path.suffix in (".ipynb", ".md") and ".ipynb_checkpoints" not in path.parts
]
SECOND_PART = sorted(name for name in NOTEBOOKS if name.startswith("kubernetes/"))
CONTINUING = {*range(1, 5), *range(7, 19)}
"""The numbers of the second part's chapters whose subject the first part introduces."""


def cells(page: str, kind: str) -> list[str]:
    return [cell.source for cell in NOTEBOOKS[page].cells if cell.cell_type == kind]


def test_the_deviations_name_existing_tests() -> None:
    page = (BOOK / "reference/deviations.md").read_text(encoding="utf-8")
    paths = re.findall(r"`(tests/.*?)`", page)
    assert paths and [path for path in paths if not (ROOT / path).exists()] == []


def test_every_glossary_entry_has_a_chinese_term_and_a_link() -> None:
    """Entries are sorted, and each consists of a term, an indented definition and a blank line."""
    body = (
        (BOOK / "reference/glossary.md")
        .read_text(encoding="utf-8")
        .split(":::")[1]
        .splitlines()[1:]
    )
    terms, meanings, between = body[::3], body[1::3], body[2::3]
    assert len(terms) == len(meanings) == len(between) + 1 > 100 and not any(between)
    assert [x.lower() for x in terms] == sorted({x.lower() for x in terms})
    assert not [x for x in terms if x.startswith((" ", ":"))]
    for line in meanings:
        assert re.match(r"  [^ .:][^.]*", line) and re.match(r"[^.]*[\u4e00-\u9fff]", line), line
        assert re.search(r" See \[[^\]]+\]\([\w./]+\.(ipynb|md)\)\.$", line), line


def files(node: object) -> list[str]:
    if isinstance(node, dict):
        own = [v for k, v in node.items() if k in ("root", "file")]
        return own + [f for v in node.values() for f in files(v)]
    return [f for v in node for f in files(v)] if isinstance(node, list) else []


def test_every_page_is_in_the_table_of_contents() -> None:
    toc = files(yaml.safe_load((ROOT / "_toc.yml").read_text(encoding="utf-8")))
    pages = {page.relative_to(ROOT).with_suffix("").as_posix() for page in PAGES}
    assert set(toc) == pages
    assert len(toc) == len(set(toc))


def test_an_old_address_leads_to_a_page_and_is_none() -> None:
    config = yaml.safe_load((ROOT / "_config.yml").read_text(encoding="utf-8"))
    toc = files(yaml.safe_load((ROOT / "_toc.yml").read_text(encoding="utf-8")))
    moved = config["sphinx"]["config"]["kcm_moved"]
    assert moved and set(moved.values()) <= set(toc) and not set(moved) & set(toc)
    released = (ROOT / "tests/compat/released_pages.txt").read_text(encoding="utf-8").split()
    assert released and set(released) <= {*toc, *moved}, "add the old address to kcm_moved"


def markdown(page: Path) -> str:
    if page.suffix == ".md":
        return page.read_text(encoding="utf-8")
    return "\n".join(cells(page.relative_to(BOOK).with_suffix("").as_posix(), "markdown"))


def test_no_two_pages_have_the_same_title() -> None:
    """Search results and links show only the title. The API reference is ranked last."""
    pages = [page for page in PAGES if page.parent.name != "api"]
    titles = [re.findall(r"^# (?:\d\. )?(.*)", markdown(page), re.MULTILINE)[0] for page in pages]
    assert sorted(titles) == sorted(set(titles))


@pytest.mark.parametrize(
    "page", [p for p in PAGES if p.suffix == ".md"], ids=lambda page: page.name
)
def test_a_page_that_needs_the_build_says_so_in_jupyterlab(page: Path) -> None:
    text = markdown(page)
    needs_build = re.search(r"^(```|:::)\{|\{\w+\}`|<!-- generate:", text, re.MULTILINE)
    assert bool(needs_build) == ('\n\n<p class="kcm-jupyter">' in text)


def test_pages_link_only_to_files_that_exist() -> None:
    """The site would also resolve a link without its suffix, but JupyterLab would not."""
    prose = {p: re.sub(r"```.*?```|`[^`]*`", "", markdown(p), flags=re.DOTALL) for p in PAGES}
    links = [(p, link) for p in PAGES for link in re.findall(r"\]\(([\w./-]+)[#)]", prose[p])]
    assert len(links) > len(PAGES)
    assert not [(page.name, link) for page, link in links if not (page.parent / link).exists()]


@pytest.mark.parametrize("page", [p for p in PAGES if p.stem != "index"], ids=lambda p: p.name)
def test_a_file_name_is_taken_from_the_title(page: Path) -> None:
    title = re.findall(r"^# (.*)", markdown(page), re.MULTILINE)[0]
    words = iter(re.findall(r"\w+", title.lower()))
    assert all(word in words for word in re.sub(r"^\d+[a-z]?_", "", page.stem).split("_")), title


def test_chapters_are_numbered_in_reading_order() -> None:
    toc = files(yaml.safe_load((ROOT / "_toc.yml").read_text(encoding="utf-8")))
    for folder in ("book", "book/kubernetes"):
        names = [posixpath.basename(f) for f in toc[1:] if posixpath.dirname(f) == folder]
        numbers = [name.split("_")[0] for name in names]
        assert numbers == sorted(set(numbers))


@pytest.mark.parametrize("page", support.MAIN_CHAPTERS)
def test_a_main_chapter_says_where_a_real_cluster_shows_it(page: str) -> None:
    (text,) = [cell for cell in cells(page, "markdown") if "## In Kubernetes" in cell]
    assert "$ kubectl " in text


@pytest.mark.parametrize("page", [p for p in SECOND_PART if int(p[11:13]) in CONTINUING])
def test_a_chapter_that_continues_the_first_part_opens_with_the_small_manager(page: str) -> None:
    """The build runs the cell, so its assertion keeps the comparison true."""
    visible = [
        cell.source
        for cell in NOTEBOOKS[page].cells
        if cell.cell_type == "code" and not cell.metadata.get("jupyter", {}).get("source_hidden")
    ]
    first = next(cell for cell in visible if "enable_live_cells" not in cell)
    assert "both_managers(" in first or "kcm_lite.mini" in first
    assert "\nassert " in first or "expect_error(" in first


def test_every_controller_has_its_line() -> None:
    assert list(PURPOSES) == [line.split()[0] for line in TABLE]
    assert all(text.endswith(".") for text in PURPOSES.values())


@pytest.mark.parametrize("page", NOTEBOOKS)
def test_a_page_opens_itself_and_says_how_long_it_takes(page: str) -> None:
    opening = f"\n<!-- launch-links -->\n\n{JUPYTER_NOTICE}"
    texts = [f"\n{text}\n\n" for text in cells(page, "markdown")]
    link = re.match(r'<a href="(.*?)">save your work</a>.</p>', "".join(texts).split(opening)[1])
    assert ((ROOT / "book" / page).parent / link[1]).is_file()
    if page == "index":  # its animation may come first, and it takes no time to read
        assert opening in "".join(texts[:2])
    else:
        assert opening in texts[0]
        assert re.search(r"\d+ minutes", texts[0])


def test_the_landing_page_starts_with_the_first_chapter() -> None:
    toc = yaml.safe_load((ROOT / "_toc.yml").read_text(encoding="utf-8"))
    (start,) = re.findall(r"\[\**Start\b[^]]*\]\((\w+)\.ipynb\)", cells("index", "markdown")[0])
    assert f"book/{start}" == toc["parts"][0]["chapters"][0]["file"]


@pytest.mark.parametrize("page", sorted(NOTEBOOKS.keys() - {"index"}))
def test_a_chapter_needs_only_what_comes_before_it(page: str) -> None:
    toc = [f.removeprefix("book/") for f in files(yaml.safe_load((ROOT / "_toc.yml").read_text()))]
    first = cells(page, "markdown")[0]
    prerequisites = re.search(r"Prerequisites:(.*?)(?:\.\s|;|$)", first, re.DOTALL)
    assert prerequisites or page not in SECOND_PART
    for link in re.findall(r"\]\(([\w./]+)\.ipynb", prerequisites[1] if prerequisites else ""):
        target = posixpath.normpath(posixpath.join(posixpath.dirname(page), link))
        assert toc.index(target) < toc.index(page), f"{page} needs {target}, which comes later"


@pytest.mark.parametrize("page", NOTEBOOKS)
def test_no_cell_echoes_a_docstring(page: str) -> None:
    """A notebook shows the value of a cell's last line: the string below a constant, too."""
    for source in cells(page, "code"):
        last = [None, *ast.parse(source).body][-1]
        assert not (isinstance(last, ast.Expr) and isinstance(last.value, ast.Constant)), source


@pytest.mark.parametrize("page", NOTEBOOKS)
def test_each_figure_states_its_finding(page: str) -> None:
    calls = [
        node
        for source in cells(page, "code")
        for node in ast.walk(ast.parse(source))
        if isinstance(node, ast.Call)
        and isinstance(node.func, ast.Name)
        and node.func.id in ("captioned", "Explorer")
    ]
    for call in calls:
        named = [keyword.value for keyword in call.keywords if keyword.arg == "caption"]
        value = (named or call.args[1:])[0]
        if isinstance(value, ast.Lambda | ast.Name):  # it follows the controls
            continue
        caption = ast.unparse(value)
        assert re.search(r"""\w+ .*\.['"]$""", caption), f"no sentence: {caption}"


@pytest.mark.parametrize("page", NOTEBOOKS)
def test_no_line_of_a_figure_is_nearly_black(page: str) -> None:
    """On a dark page it would vanish; dark text in a light box may stay."""
    for source in cells(page, "code"):
        code = re.sub(r"""font["']?[=:] ?\{[^}]*\}""", "", source)
        assert not re.search(r"""["'](black|#000|#000000|#333|#333333|#444|#444444)["']""", code)


@pytest.mark.parametrize("page", NOTEBOOKS)
def test_a_dollar_is_a_formula_or_code(page: str) -> None:
    """Two dollars in a line of prose make a formula of what stands between them."""
    for text in cells(page, "markdown"):
        prose = re.sub(r"```.*?```|`[^`]*`", "", text, flags=re.DOTALL)
        for formula in re.findall(r"\$([^$]*)\$", prose):
            assert not re.search(r"[a-z]{3,} [a-z]{2,}", formula), formula
        assert prose.count("$") % 2 == 0
