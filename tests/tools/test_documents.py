"""The PDF and the EPUB have everything that the first part's notebooks have saved."""

import base64
import re
import shutil
from io import BytesIO
from xml.etree import ElementTree
from zipfile import ZipFile

import nbformat
import pytest
from bs4 import BeautifulSoup
from markdown_it import MarkdownIt
from nbformat.v4 import new_code_cell, new_notebook, new_output
from playwright.sync_api import Error
from pypdf import PdfReader

import kcm_lite
from kcm_book.documents import chapters, epub, pdf
from kcm_book.export import figure_images
from kcm_book.pages import downloads, part_one
from kcm_lite.workbook.cells import NOTEBOOKS, code_of
from tests.support.documents import letters
from tests.support.programs import chromium
from tests.support.saved_work import book_images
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
            elif "text/plain" in data and len(data) > 1:
                continue  # the document shows the other format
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


def test_the_epub_has_every_drawing(built):
    with ZipFile(built) as archive:
        packed = {archive.read(name) for name in archive.namelist()}
    assert [path for path, content in book_images().items() if content not in packed] == []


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
        ({"text/html": "<b>Two</b> pods", "text/plain": "Report(2)"}, "<b>Two</b> pods"),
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


def test_chrome_is_found_among_the_applications_of_macos(monkeypatch, tmp_path):
    chrome = "/Applications/Google Chrome.app/Contents/MacOS/Google Chrome"
    monkeypatch.delenv("KCM_LITE_CHROMIUM", raising=False)
    monkeypatch.setenv("HOME", str(tmp_path))
    for path in (chrome, f"{tmp_path}{chrome}"):
        monkeypatch.setattr(shutil, "which", {path: path}.get)
        assert figure_images.find_browser() == path


@pytest.fixture
def short_book(tmp_path, monkeypatch):
    """A book whose documents have one short chapter, with an image and three links."""
    (tmp_path / "book").mkdir()
    shutil.copy(ROOT / "_config.yml", tmp_path)
    for name in ("index", *NOTEBOOKS):
        shutil.copy(ROOT / f"book/{name}.ipynb", tmp_path / "book")
    for name in ("listed.md", "matched.md", "omitted.md"):
        (tmp_path / "book" / name).write_text("# Page")
    (tmp_path / "book/a.svg").write_text('<svg xmlns="http://www.w3.org/2000/svg"/>')
    toc = "format: jb-book\nroot: book/index\nchapters: [file: book/listed.md, glob: book/mat*]"
    (tmp_path / "_toc.yml").write_text(toc)
    page = "# Title\n\n![A](a.svg) [a](listed.md) [b](matched.md) [c](omitted.md)"
    monkeypatch.setattr(chapters, "markdown_of", lambda path, cells: page)
    monkeypatch.setattr(part_one, "PAGES", part_one.PAGES[:1])
    monkeypatch.setattr(documents, "ROOT", tmp_path)
    return tmp_path


def test_a_document_links_only_to_the_pages_of_a_selection(short_book, monkeypatch):
    monkeypatch.setenv("KCM_LITE_SITE", "https://example.com")
    with ZipFile(epub.build(short_book, short_book / "_build")) as archive:
        page = archive.read(f"book/{NOTEBOOKS[0]}.xhtml").decode()
    assert re.findall(r"example.com/book/(\w+)", page) == ["listed", "matched"]
    assert "<em>c</em>" in page


def test_a_document_is_outdated_only_by_its_own_sources(short_book):
    documents.main(["epub"])
    document = short_book / "_build/documents/kcm-lite.epub"
    (short_book / "book/listed.md").write_text("# Changed")
    assert downloads.why_outdated(document, short_book) is None
    for name in (f"book/{NOTEBOOKS[0]}.ipynb", "book/a.svg", "_toc.yml"):
        (short_book / name).write_text("changed")
        assert name in downloads.why_outdated(document, short_book)


def test_the_browser_reads_from_the_build_folder_and_its_error_is_short(short_book, monkeypatch):
    def print_pages(folder, program):
        assert folder.is_relative_to(short_book / "_build")
        raise Error("access denied\nCall log")

    monkeypatch.setattr(figure_images, "find_browser", lambda: "chromium")
    monkeypatch.setattr(pdf, "print_pages", print_pages)
    with pytest.raises(SystemExit, match="access denied\nTo use another browser"):
        documents.main(["pdf"])
