"""Formulas on the site and in the EPUB, with and without Temml."""

import re
from io import StringIO
from urllib.parse import unquote
from xml.etree import ElementTree
from zipfile import ZipFile

import pytest
from bs4 import BeautifulSoup
from sphinx.application import Sphinx
from sphinx.util.docutils import docutils_namespace

from kcm_book.assets import npm, temml
from kcm_book.documents import manifest
from kcm_book.pages import mathml
from tests.support.programs import unavailable
from tests.support.tools import ROOT

pytestmark = pytest.mark.slow

CONFIG = {
    "extensions": ["myst_parser", mathml.__name__, manifest.__name__],
    "html_math_renderer": "kcm_mathml",
    "myst_enable_extensions": ["amsmath", "dollarmath"],
    "myst_dmath_double_inline": True,
    "version": "1",
    "copyright": "2026",
    "epub_basename": "book",
}
FORMULAS = [
    r"$$a = 1 \\ b = 2$$",
    r"$$\begin{align} a &= b \\ c &= d \end{align}$$",
    r"$$\begin{array}{lr} 1 & 2 \end{array}$$",
    r"\begin{equation} a \tag{A} \end{equation}",
    r"$\texttt{a} \textbf{b} \color{red} c$",
    r"$\texttt{max_surge} = \textbf{25%} \mbox{ of } \text{a\_b}_1$",
    r"In a paragraph: $$a \tag{B}$$",
    "```{math}\na &= \\texttt{b}\n\nc &= d\n```",
    r"$\newcommand{\R}{r} \newcommand{\pods}[1]{P_#1}$",
    r"$\pods{\R}$",
]


@pytest.fixture
def with_temml():
    if not temml.fetch(ROOT / "_build"):
        unavailable("npm cannot download Temml")


def build(root, *paragraphs, builder="html", downloads=ROOT / "_build"):
    """Return the page and the warnings."""
    (root / "index.md").write_text("\n\n".join(["# Page", *paragraphs]), encoding="utf-8")
    warnings = StringIO()
    config = CONFIG | {"kcm_build_folder": str(downloads)}
    with docutils_namespace():
        app = Sphinx(root, None, root / "out", root / "trees", builder, config, None, warnings)
        app.build()
    (page,) = root.glob("out/index.*html")
    return BeautifulSoup(page.read_bytes(), "html.parser"), warnings.getvalue()


def test_common_tex_is_converted(tmp_path, with_temml):
    page, warnings = build(tmp_path, *FORMULAS)
    assert warnings == ""
    formulas = page.select("math")
    assert len(formulas) == len(FORMULAS)
    assert len(formulas[0].select("mtr")) == 2
    assert formulas[-1].get_text() == "Pr"
    assert [tag.get_text() for tag in page.select(".tml-tag, .tml-eqn, .eqno")] == ["(A)", "(B)"]
    assert not page.select("p div")
    assert page.select('link[href*="temml.css"]')


def test_a_reference_leads_to_the_equation_with_its_number(tmp_path):
    page, _ = build(tmp_path, "$$a$$ (first)", "$$b$$ (second)", "See {eq}`second`.")
    link = page.find("a", string="(2)")
    assert page.select_one(link["href"]).get_text(strip=True) == "b(2)"


def test_only_a_mistake_between_dollars_fails_the_build(tmp_path, with_temml, capsys):
    bare = r"\begin{align} \unknown \end{align}"
    page, warnings = build(tmp_path, r"$a<b \mistake$", r"$\eqref{a}$", bare)
    assert page.code.get_text() == r"a<b \mistake"
    assert "mistake" in warnings and "{eq}`name`" in warnings
    assert "unknown" not in warnings and "unknown" in capsys.readouterr().out


def test_a_book_with_formulas_builds_without_npm(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(npm, "fetch", lambda package, build: None)
    page, warnings = build(tmp_path, r"$\frac{a}{b}$", *FORMULAS, downloads=tmp_path)
    assert warnings == ""
    assert page.mfrac and not page.select('link[href*="temml.css"]')
    assert "Temml is not available" in capsys.readouterr().out


def test_the_epub_declares_its_formulas_and_has_their_font(tmp_path, with_temml):
    build(tmp_path, "$a$", builder="epub")
    with ZipFile(tmp_path / "out/book.epub") as archive:
        assert archive.read("content.opf").count(b'properties="mathml"') == 1
        assert "_static/Temml.woff2" in archive.namelist()


def test_the_style_sheet_has_only_valid_urls(tmp_path, with_temml):
    temml.write_styles(temml.fetch(ROOT / "_build"), tmp_path)
    sheet = (tmp_path / temml.STYLES).read_text(encoding="utf-8")
    urls = [url for _, url in re.findall(r"""url\((["'])(.*?)\1\)""", sheet)]
    assert [url for url in urls if re.search(r"[\s<>{}|^]", url)] == []
    image = next(url for url in urls if url.startswith("data:")).partition(",")[2]
    line = ElementTree.fromstring(unquote(image)).find("{*}line")
    assert (line.get("x2"), line.get("marker-end")) == ("100%", "url(#a)")
