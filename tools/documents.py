"""Build the first part as a PDF or an EPUB, from the outputs that are saved in its notebooks."""

import argparse
import shutil
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from kcm_book.documents import epub
from kcm_book.page_lists import ROOT
from kcm_book.pages import downloads
from kcm_lite.workbook.cells import NOTEBOOKS, CellError, read_cells
from kcm_lite.workbook.modules import assemble

GET_BROWSER = (
    "On Debian, run: apt install chromium\nElsewhere, get Chrome from https://www.google.com/chrome"
)


def build_pdf(folder: Path) -> bytes:
    """Return the PDF. Only this format needs a browser and the development requirements."""
    from playwright.sync_api import Error

    from kcm_book.documents import pdf
    from kcm_book.export.figure_images import NO_BROWSER, find_browser

    browser = find_browser()
    if browser is None:
        sys.exit(f"The PDF needs Chromium or Chrome. {NO_BROWSER}.\n{GET_BROWSER}")
    try:
        return pdf.print_pages(epub.build(ROOT, folder).parent / "book", browser)
    except Error as error:
        sys.exit(
            f"{browser} could not print the PDF: {error.message.splitlines()[0]}\n"
            "To use another browser, set KCM_LITE_CHROMIUM to its path. "
            "A snap can read the book only if it is in your home directory."
        )


def main(argv: list[str] | None = None) -> None:
    """Write the file to the folder from which the next build of the site takes it."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("format", choices=downloads.FILES)
    kind = parser.parse_args(argv).format
    try:  # Sphinx would turn these errors into a traceback
        assemble(read_cells(ROOT / "book"))
    except (CellError, SyntaxError) as error:
        sys.exit(str(error))
    for notebook in sorted(ROOT.glob("book/[0-9]*_*.ipynb")):
        if notebook.stem not in NOTEBOOKS:
            remedy = "If it is a new chapter, run: make export"
            print(f"Warning: {notebook} is left out. {remedy}", file=sys.stderr)
    path = ROOT / "_build" / downloads.FOLDER / downloads.FILES[kind]
    path.parent.mkdir(parents=True, exist_ok=True)
    # A snap of Chromium cannot read the system's temporary folder, because it has its own.
    with TemporaryDirectory(dir=path.parent) as folder:
        if kind == "pdf":
            content = build_pdf(Path(folder))
        else:
            content = epub.build(ROOT, Path(folder)).read_bytes()
        path.write_bytes(content)
        shutil.copyfile(Path(folder, epub.SOURCES), downloads.record_of(path))
    print(f"Wrote {path.relative_to(ROOT)}. The next build of the site links to it.")


if __name__ == "__main__":
    main()
