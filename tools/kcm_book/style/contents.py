"""Every page is in the table of contents, and readers' links and drafts still find theirs."""

import re
from collections.abc import Iterator
from fnmatch import fnmatch
from itertools import pairwise

from kcm_book.page_lists import HOUSE_PAGES
from kcm_book.pages.part_two import is_editable
from kcm_book.redirects import FILE, read_redirects
from kcm_book.releases import archive
from kcm_book.style.book import Book, read_page
from kcm_lite.workbook.transfer import REPLACED


def check(book: Book) -> Iterator[str]:
    """Yield the problems."""
    sources = {
        path.relative_to(book.root).with_suffix("").as_posix(): name
        for path in sorted(book.root.glob("book/**/*"))
        if path.suffix in (".md", ".ipynb")
        if not re.search(
            rf"/(\.|dist/|{REPLACED}/)", name := path.relative_to(book.root).as_posix()
        )
    }
    released = (archive.FOLDER / "pages.txt").read_text(encoding="utf-8").split()
    for address, name in sources.items():
        # A selection of the book can omit a released page, but a new one has been forgotten.
        if address not in released and not any(fnmatch(address, entry) for entry in book.toc):
            yield f"{name}: add the line '- file: {address}' to _toc.yml, or move it out of book/"
    for entry in dict.fromkeys(book.toc):
        if book.toc.count(entry) > 1:
            yield f"_toc.yml: {entry} is listed twice; remove one of the lines"
        if not any(book.root.glob(f"{entry}.*")) and not (book.root / entry).is_file():
            yield f"_toc.yml: there is no page {entry}; correct or remove that line"
    for name in HOUSE_PAGES:
        if name not in book.pages:
            yield f"tools/house_pages.txt: there is no {name}; correct or remove that line"
    for address in released:
        if not any(book.root.glob(f"{address}.*")) and address not in book.moved:
            yield f"{FILE}: readers link to {address}; add a line with its new address"
    listed = read_redirects(book.root)
    for old, new in book.moved.items():
        place = FILE if listed.get(old) == new else "kcm_moved in _config.yml"
        if sources.get(old) in HOUSE_PAGES:
            yield f"{place}: {old} is a page again; remove its line"
        if new not in sources:
            yield f"{place}: {old} points to {new}; point it to a page that exists"
    yield from _live_cells(book, sources)
    yield from _order(book)


def _live_cells(book: Book, sources: dict[str, str]) -> Iterator[str]:
    text = (archive.FOLDER / "live_cells.txt").read_text(encoding="utf-8")
    for old, cell_id in map(str.split, text.splitlines()):
        if name := sources.get(book.moved.get(f"book/{old}", f"book/{old}")):
            page = book.pages.get(name) or read_page(book.root, name)
            if not any(
                cell.id == cell_id and is_editable(page.address, cell) for cell in page.code
            ):
                yield f"{name}: readers have drafts of {cell_id}; keep a live cell with that ID"


def _order(book: Book) -> Iterator[str]:
    house = {page.address for page in book.house_pages}
    for pattern in r"book/\d_", r"book/kubernetes/\d":
        pages = [entry for entry in book.toc if entry in house and re.match(pattern, entry)]
        for first, second in pairwise(pages):
            if first.partition("_")[0] >= second.partition("_")[0]:
                yield f"_toc.yml: {second} follows {first}; list them in the order of their numbers"
