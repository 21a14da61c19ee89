"""Each image exists, and a chapter's images can travel with its notebook."""

import posixpath
from collections.abc import Iterator
from urllib.parse import unquote, urlsplit

from bs4 import BeautifulSoup
from markdown_it import MarkdownIt

from kcm_book.page_lists import CHAPTERS
from kcm_book.style.book import Book
from kcm_lite.workbook import images


def check(book: Book) -> Iterator[str]:
    """Yield each problem."""
    for page in book.pages.values():
        for text in page.texts:
            paths = images.paths_in(text)
            for path in paths:
                if not (page.path.parent / path).is_file():
                    yield f"{page.name}: the image {path} is missing. Add it, or correct the path."
            if page.name in CHAPTERS:
                packed = {path for path in paths if images.can_travel(path)}
                for path in sorted(_shown_in(text) - packed):
                    yield (
                        f"{page.name}: the downloads would lack the image {path}. Use an SVG, PNG "
                        "or JPEG file in book/images, and write ![DESCRIPTION](images/FILE)."
                    )


def _shown_in(markdown: str) -> set[str]:
    """Return the files that a text shows in any syntax."""
    page = BeautifulSoup(MarkdownIt().render(markdown), "html.parser")
    addresses = [str(image["src"]) for image in page.select("img[src]")]
    return {posixpath.normpath(unquote(each)) for each in addresses if not urlsplit(each).scheme}
