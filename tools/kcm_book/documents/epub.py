"""Build the EPUB in a Sphinx project of its own, for which this module is the extension."""

import json
import os
import re
from pathlib import Path
from typing import Any

from bs4 import BeautifulSoup, Tag
from docutils import nodes
from jupyter_book.config import get_final_config  # type: ignore[import-untyped]
from sphinx.addnodes import pending_xref
from sphinx.application import Sphinx
from sphinx.util.docutils import docutils_namespace, patch_docutils
from sphinx.util.matching import patmatch
from sphinx_external_toc.api import SiteMap
from sphinx_external_toc.parsing import parse_toc_yaml

import kcm_lite
from kcm_book.documents import chapters, manifest
from kcm_book.pages import downloads, images, mathml, part_one, selection

HERE = Path(__file__).parent
TITLE_PAGE = "book/index"
SETTINGS = (
    "_config.yml",
    "_toc.yml",
    "kcm_lite/__init__.py",
    "kcm_lite/workbook/data/chapters.json",
)
"""The files with the title, the pages to link to, the version and the list of chapters."""
SOURCES = "sources.json"
"""The digests of the files that a build has read, in its folder."""
CHAPTER_LINK = re.compile(r"^(\w+)\.(?:html|ipynb)\b")
PLAIN_TOKEN = re.compile(r'<span class="[nopw]">([^<]*)</span>')
"""A name, an operator or punctuation has no color, but would still get its own tag in the PDF."""


def build(root: Path, folder: Path) -> Path:
    """Return the EPUB of the book in ``root``. Its pages are beside it, in an empty ``folder``."""
    options = {"latex_individualpages": False}  # Jupyter Book has no default for it
    site, _ = get_final_config(user_yaml=root / "_config.yml", cli_config=options)
    address = os.environ.get("KCM_LITE_SITE") or site.get("html_baseurl", "")
    identifier = nodes.make_id(f"book {site['html_title']} {kcm_lite.__version__}")
    config = {key: value for key, value in site.items() if key.startswith("myst_")} | {
        "extensions": ["myst_parser", "sphinx_design", __name__],
        "source_suffix": {".ipynb": "markdown", ".md": "markdown"},
        "root_doc": TITLE_PAGE,
        "include_patterns": [f"{page}.ipynb" for page in (TITLE_PAGE, *part_one.PAGES)],
        "exclude_patterns": [".*", "_build"],
        "project": site["html_title"],
        "author": site["author"],
        "copyright": site["copyright"],
        "version": kcm_lite.__version__,
        "templates_path": [str(HERE / "templates")],
        "html_static_path": [str(HERE / "document.css"), str(HERE.parent / "static/kcm_print.css")],
        "html_baseurl": address.rstrip("/"),
        "html_math_renderer": "kcm_mathml",
        "kcm_build_folder": str(root / "_build"),
        "pygments_style": "xcode",
        "epub_basename": "book",
        "epub_description": "Build a controller manager",
        "epub_identifier": identifier,
        "epub_uid": identifier,
        "epub_show_urls": "no",
        "epub_tocscope": "includehidden",  # the default loses the folder of the title page
        "epub_use_index": False,
    }
    notebooks = [f"{page}.ipynb" for page in part_one.PAGES]
    sources = downloads.digests(root, [*notebooks, *SETTINGS])
    with patch_docutils(), docutils_namespace():
        app = Sphinx(root, None, folder / "epub", folder / "doctrees", "epub", config, None)
        app.builder.supported_data_uri_images = False  # some e-readers show only image files
        app.build()
    for included in app.env.dependencies.values():  # such as images
        sources |= downloads.digests(root, included)
    (folder / SOURCES).write_text(json.dumps(sources), encoding="utf-8")
    return folder / "epub/book.epub"


def _read(app: Sphinx, page: str, source: list[str]) -> None:
    if page == TITLE_PAGE:
        context = {"config": app.config, "pages": part_one.PAGES}
        source[0] = app.builder.templates.render("title_page.md.jinja", context)
    else:
        cells = part_one.cells_of(Path(app.srcdir))
        source[0] = chapters.markdown_of(Path(app.env.doc2path(page)), cells)


def _link_to_site(app: Sphinx, doctree: nodes.document) -> None:
    """Link to the other pages on the site. If it lacks a page or an address, use italics."""
    contents = parse_toc_yaml(Path(app.srcdir, "_toc.yml"))
    for link in list(doctree.findall(pending_xref)):
        if link["refdomain"] == "doc" and link["reftarget"] not in part_one.PAGES:
            address = f"{app.config.html_baseurl}/{link['reftarget']}.html"
            if section := link.get("reftargetid"):
                address += f"#{nodes.make_id(section)}"
            text = link[0].children or [nodes.Text(link["reftarget"])]
            if app.config.html_baseurl and _is_listed(link["reftarget"], contents):
                link.replace_self(nodes.reference("", "", *text, refuri=address))
            else:
                link.replace_self(nodes.emphasis("", "", *text))


def _is_listed(page: str, contents: SiteMap) -> bool:
    if any(page + suffix in contents for suffix in ("", ".ipynb", ".md")):
        return True
    return any(patmatch(page, pattern) for pattern in contents.globs())


def _finish_page(
    app: Sphinx, pagename: str, templatename: str, context: dict[str, Any], doctree: object
) -> None:
    """Adapt the HTML that Sphinx does not parse. Parsing it here also makes it well-formed XML."""
    page = BeautifulSoup(context.get("body", ""), "html.parser")
    for element in page.select(".kcm-jupyter, style, script"):
        element.extract()
    for element in page.select("details, summary"):  # not every e-reader can open them
        element.attrs = {"class": f"kcm-{element.name}"}
        element.name = "div"
    for row in page.select("mrow[displaystyle], mrow[scriptlevel]"):
        row.name = "mstyle"  # an EPUB has MathML 3, in which a row cannot have these attributes
    for table in page.select("table[border]"):
        del table["border"]
    for link in page.select("a[href]"):
        link["href"] = CHAPTER_LINK.sub(r"\1.xhtml", str(link["href"]))
    for block in page.select(".highlight pre"):
        _split_lines(block)
    context["body"] = str(page)


def _split_lines(block: Tag) -> None:
    """Give each line its own element, as ``kcm_lines.js`` does on the site."""
    html = block.decode_contents().replace("\n</span>", "</span>\n")
    html = PLAIN_TOKEN.sub(r"\1", html)
    lines = []
    for line in html.removesuffix("\n").split("\n"):
        text = re.sub("<.*?>", "", line)
        indent = len(text) - len(text.lstrip())
        classes = "kcm-line kcm-changed" if '<span class="hll">' in line else "kcm-line"
        if text.endswith((":", "(", "[", "{", '"""')):
            classes += " kcm-opens-block"
        lines.append(f'<span class="{classes}" style="--kcm-indent: {indent}ch">{line}\n</span>')
    block.replace_with(BeautifulSoup(f"<pre>{''.join(lines)}</pre>", "html.parser"))


def setup(app: Sphinx) -> None:
    """Register the listeners."""
    manifest.setup(app)
    mathml.setup(app)
    app.connect("source-read", _read)
    app.connect("doctree-read", _link_to_site)
    images.setup(app)
    selection.setup(app)
    app.connect("html-page-context", _finish_page)
