"""Join the EPUB's pages, and print them with Chromium."""

import json
from io import BytesIO
from pathlib import Path
from urllib.parse import urlsplit

from bs4 import BeautifulSoup
from playwright.sync_api import sync_playwright
from pypdf import PdfReader

from kcm_lite.workbook.cells import NOTEBOOKS

ADD_PAGE_NUMBERS = """(links, numbers) => {
  for (const link of links) link.dataset.page = numbers[link.hash.slice(1)];
}"""


def print_pages(folder: Path, program: str) -> bytes:
    """Return the PDF of the pages in a folder, given the browser's path."""
    joined = folder / "joined.html"
    joined.write_text(_join(folder), encoding="utf-8")
    with sync_playwright() as playwright:
        # Hinting would space the letters for a screen's pixels.
        flags = ["--font-render-hinting=none"]
        browser = playwright.chromium.launch(executable_path=program, args=flags)
        page = browser.new_page()
        page.goto(joined.as_uri(), timeout=300_000)
        page.add_style_tag(path=Path(__file__).with_name("pdf.css"))
        # Chromium's CSS cannot refer to a link's page number, so a first print finds those.
        draft = PdfReader(BytesIO(page.pdf(prefer_css_page_size=True)))
        numbers = {
            name.removeprefix("/"): index + 1
            for name, place in draft.named_destinations.items()
            if (index := draft.get_destination_page_number(place)) is not None
        }
        page.locator(".toctree-wrapper a").evaluate_all(ADD_PAGE_NUMBERS, numbers)
        return page.pdf(prefer_css_page_size=True, outline=True, tagged=True)


def _join(folder: Path) -> str:
    document = _read(folder, "index")
    assert document.body
    for name in NOTEBOOKS:
        chapter = _read(folder, name).select("article")[0]
        chapter["style"] = f"page: chapter-{name}"
        title = json.dumps(chapter.h1.get_text() if chapter.h1 else name, ensure_ascii=False)
        footer = f"@page chapter-{name} {{ @bottom-left {{ content: {title}; }} }}"
        document.body.extend([document.new_tag("style", string=footer), chapter])
    return str(document)


def _read(folder: Path, name: str) -> BeautifulSoup:
    """Put the page's name before each anchor, because chapters have sections of the same name."""
    page = BeautifulSoup((folder / f"{name}.xhtml").read_text(encoding="utf-8"), "html.parser")
    page.select("article")[0]["id"] = ""
    for element in page.select("[id]"):
        element["id"] = f"{name}-{element['id']}"
    for link in page.select("a[href]"):
        target = urlsplit(str(link["href"]))
        if not target.scheme:
            link["href"] = f"#{Path(target.path).stem or name}-{target.fragment}"
    return page
