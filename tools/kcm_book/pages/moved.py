"""Old addresses of pages: each leads to the page that has its text now.

``_redirects.yml`` names the book's: old page, new page, both without a suffix. An owner can add or
replace entries with ``kcm_moved`` in ``_config.yml``.
"""

from html import escape
from pathlib import Path, PurePosixPath
from posixpath import relpath

from sphinx.application import Sphinx
from sphinx.config import Config

from kcm_book.redirects import read_redirects

# A link keeps its section and an Explorer's settings; without scripts the page itself is found.
FORWARD = """<!doctype html>
<html lang="en">
<meta charset="utf-8">
<title>{title}</title>
<link rel="icon" href="{icon}">
<script>location.replace("{page}" + location.search + location.hash)</script>
<noscript><meta http-equiv="refresh" content="0; url={page}"></noscript>
<p><a href="{page}">{title}</a></p>
</html>
"""


def add_redirects(app: Sphinx, config: Config) -> None:
    """Add the book's redirects to the owner's."""
    config.kcm_moved = read_redirects(Path(app.srcdir), config.kcm_moved)


def forward(out: Path, old: str, new: str, title: str) -> None:
    """Write a page ``old`` that leads to ``new``; both are names of pages without a suffix."""
    here = PurePosixPath(old).parent
    page = relpath(f"{new}.html", here)
    icon = relpath("_static/icon.svg", here)
    path = out / f"{old}.html"
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(FORWARD.format(title=escape(title), page=page, icon=icon), encoding="utf-8")


def write_old_addresses(app: Sphinx, exception: Exception | None) -> None:
    """Write a page for every old address of this book's pages, and one at the top."""
    if exception is not None or app.builder.format != "html":
        return
    site, pages = Path(app.outdir), app.env.found_docs
    for old, new in app.config.kcm_moved.items():
        if old in pages:  # an author's own page has taken the address
            continue
        if new in pages:
            forward(site, old, new, app.env.titles[new].astext())
        else:  # an earlier build may have had more pages
            (site / f"{old}.html").unlink(missing_ok=True)
    if "index" not in pages:
        forward(site, "index", app.config.root_doc, app.config.html_title)
