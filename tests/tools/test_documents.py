"""The PDF and the EPUB have everything that the first part's notebooks have saved."""

import base64
import re
from io import BytesIO
from xml.etree import ElementTree
from zipfile import ZipFile

import nbformat
import pytest
from bs4 import BeautifulSoup
from kcm_book.documents import chapters, epub, pdf
from markdown_it import MarkdownIt
from nbformat.v4 import new_code_cell, new_notebook, new_output
from pypdf import PdfReader

import kcm_lite
from kcm_lite._workbook.cells import NOTEBOOKS, code_of
from tests.support.documents import letters
from tests.support.programs import chromium
from tests.support.tools import ROOT
from tools import documents

pytestmark = pytest.mark.slow


def saved_in(name):
    """Return a chapter's images, and its steps, captions, answers and exported code."""
    images = []
    texts = []
    for cell in nbformat.read(ROOT / f"book/{name}.ipynb", as_version=4).cells:
        if cell.source.startswith("#| export"):
            texts.append(cell.source.partition("\n")[2])
        for answer in re.findall("<details>.*?</details>", cell.source, re.DOTALL):
            text = BeautifulSoup(MarkdownIt().render(answer), "html.parser").get_text()
            texts.append(re.sub(r"#\| export mini\.(\w+)", r"\1.py", text))
        for data in (output.data for output in cell.get("outputs", ()) if "data" in output):
            if "image/png" in data:
                images.append(base64.b64decode(data["image/png"]))
            elif "text/markdown" in data:
                texts += data["text/markdown"].split(chapters.CONTROLS)
            elif "text/html" not in data:
                texts.append(data["text/plain"])
    return images, texts


@pytest.fixture(scope="module")
def built(tmp_path_factory):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("KCM_LITE_SITE", "https://example.com/site/")
        return epub.build(ROOT, tmp_path_factory.mktemp("documents"))


def test_the_epub_has_every_image_step_and_solution(built):
    with ZipFile(built) as archive:
        for name in NOTEBOOKS:
            images, texts = saved_in(name)
            page = ElementTree.fromstring(archive.read(f"book/{name}.xhtml"))
            shown = [image.get("src").removeprefix("../") for image in page.findall(".//{*}img")]
            assert {archive.read(path) for path in shown}.issuperset(images)
            content = letters("".join(page.itertext()))
            assert [text for text in texts if letters(text) not in content] == []
            assert not re.search("RunAllCells|openchapter|Runthenotebooktomove", content)


def test_a_link_leads_into_the_epub_or_to_the_site(built):
    pages = {path: path.read_text(encoding="utf-8") for path in built.parent.rglob("*.xhtml")}
    for path, page in pages.items():
        for file, anchor in re.findall(r'<a [^>]*href="([^":#]*)(?:#([^"]*))?"', page):
            target = pages[path.parent / file] if file else page
            assert not anchor or f'id="{anchor}"' in target
    assert "https://example.com/site/book/guides/use_the_sandbox.html" in "".join(pages.values())


def test_the_pdf_has_every_image_step_and_solution(built):
    reader = PdfReader(BytesIO(pdf.print_pages(built.parent / "book", str(chromium()))))
    pages = [letters(page.extract_text()) for page in reader.pages]
    assert letters(f"Version {kcm_lite.__version__}") in pages[0]
    bookmarks = [item for item in reader.outline if not isinstance(item, list)][-len(NOTEBOOKS) :]
    starts = [reader.get_destination_page_number(bookmark) for bookmark in bookmarks]
    ends = [*starts[1:], len(pages)]
    for name, bookmark, start, end in zip(NOTEBOOKS, bookmarks, starts, ends, strict=True):
        title = letters(bookmark.title)
        assert f"{title}{start + 1}" in "".join(pages[: starts[0]]), "the table of contents"
        content = ""
        for index in range(start, end):
            footer = f"{index + 1}{title}"
            assert footer in pages[index]
            content += pages[index].replace(footer, "", 1)
        images, texts = saved_in(name)
        assert [text for text in texts if letters(text) not in content] == []
        drawn = (page.get_contents().get_data().count(b" Do\n") for page in reader.pages[start:end])
        assert sum(drawn) >= len(images)  # Markdown can have images too


@pytest.mark.parametrize(
    "saved", [[], [{"text/plain": "[Plot] Pods"}], [{"application/vnd.plotly.v1+json": {}}]]
)
def test_a_plot_without_an_image_is_reported(tmp_path, monkeypatch, saved):
    outputs = [new_output("display_data", data) for data in saved]
    notebook = new_notebook(cells=[new_code_cell("draw()", outputs=outputs)])
    nbformat.write(notebook, tmp_path / "10_cleanup.ipynb")
    warnings = []
    monkeypatch.setattr(chapters.logger, "warning", warnings.append)
    chapters.markdown_of(tmp_path / "10_cleanup.ipynb", code_of(notebook))
    assert re.search("10_cleanup.*make export", warnings[0])


@pytest.mark.parametrize(
    ("data", "expected"),
    [
        ({"image/svg+xml": "<svg/>", "text/plain": "Figure"}, "image/svg+xml;base64,PHN2Zy8+"),
        ({"text/latex": "$2^n$", "text/plain": "$2^n$"}, "\n\n$2^n$"),
        ({"text/html": '<style>#a, #b {color: red;}</style><table id="b">'}, 'style="color: red;"'),
    ],
)
def test_another_librarys_output_is_shown(tmp_path, data, expected):
    cell = new_code_cell("draw()", outputs=[new_output("display_data", data)])
    notebook = new_notebook(cells=[cell])
    nbformat.write(notebook, tmp_path / "10_cleanup.ipynb")
    assert expected in chapters.markdown_of(tmp_path / "10_cleanup.ipynb", code_of(notebook))


def test_the_pdf_says_how_to_get_a_browser(monkeypatch, tmp_path):
    monkeypatch.setenv("KCM_LITE_CHROMIUM", str(tmp_path / "missing"))
    with pytest.raises(SystemExit, match="apt install chromium"):
        documents.main(["pdf"])
