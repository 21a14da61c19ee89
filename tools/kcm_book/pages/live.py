"""The pages that run Python in the reader's browser: the form for a manifest, and live cells.

The site serves everything itself, and a page loads it only when its reader asks. Where the files
are not available the book is built without, and the page leads to the command line instead.
"""

import json
import posixpath
from html import escape
from pathlib import Path
from typing import Any

from docutils import nodes
from sphinx.application import Sphinx
from sphinx.environment import BuildEnvironment
from sphinx.transforms.post_transforms import SphinxPostTransform
from sphinx.util.docutils import SphinxDirective

from kcm_book.assets import chapters, versions
from kcm_book.assets.runtime import FOLDER, collect
from kcm_book.pages import finished_files, part_one, part_two
from kcm_book.pages.folding import EXPORT
from kcm_lite.notebook.calls import page as calls_page
from kcm_lite.notebook.downloads import library
from kcm_lite.workbook.cells import Cell

HERE = Path(__file__).parent

PAGES = "kcm_live"
"""The key under which Sphinx remembers which `SCRIPTS` a page needs."""
SCRIPTS = {
    "kcm-paste": ["kcm_paste.js"],
    "tag_live": ["live/editor.js", "live/work.js", "kcm_cells.js"],
    "home": ["live/work.js"],
    "chapter": part_one.SCRIPTS,
}
"""The scripts for the form and for live cells, by CSS class, and those for the first part."""
WITHOUT = (
    "This copy of the site was built without Python for the browser. The command line does the "
    "same: save the manifest as shop.yaml and run the command below."
)


class PasteManifest(SphinxDirective):
    """A field for a manifest, with questions about it; the content is the example in it."""

    has_content = True

    def run(self) -> list[nodes.Node]:
        """Return the example; `ShowForm` puts the form around it."""
        text = "\n".join(self.content)
        example = nodes.literal_block(text, text, language="yaml")
        return [nodes.container("", example, classes=["kcm-paste"])]


def remember(app: Sphinx, doctree: nodes.document) -> None:
    """Remember whether a page has the form or a cell to run."""
    classes = {name for node in doctree.findall(nodes.container) for name in node["classes"]}
    if any(_is_editable(app.env.docname, node) for node in _code_cells(doctree)):
        classes.add("tag_live")
    if app.env.docname in part_one.PAGES:
        app.env.metadata[app.env.docname][PAGES] = ["chapter"]
    elif part_one.is_home(app.env):
        app.env.metadata[app.env.docname][PAGES] = ["home"]
    elif kinds := [name for name in SCRIPTS if name in classes]:
        app.env.metadata[app.env.docname][PAGES] = kinds


def _code_cells(doctree: nodes.document) -> list[nodes.container]:
    """Return the cells whose code the page shows."""
    cells = [n for n in doctree.findall(nodes.container) if n.get("nb_element") == "cell_code"]
    return [cell for cell in cells if cell.next_node(_is_input)]


def _is_input(node: nodes.Node) -> bool:
    return isinstance(node, nodes.container) and "cell_input" in node["classes"]


def _is_editable(docname: str, cell: nodes.container) -> bool:
    source = next(cell.findall(nodes.literal_block)).astext()
    tags = tuple(cell["cell_metadata"].get("tags", ()))
    return part_two.is_editable(docname, Cell(0, "", source, tags))


def prepare(app: Sphinx, env: BuildEnvironment) -> list[str]:
    """Collect the files if a page needs them; return these pages, which show whether it worked."""
    pages = [name for name, about in env.metadata.items() if PAGES in about]
    site = Path(app.outdir)
    if pages and app.builder.format == "html" and collect(site.parent, site):
        if part_one.cells_of(Path(app.srcdir)):
            chapters.pack(Path(app.srcdir, "book"), site / FOLDER / "chapters.zip")
        finished_files.write_data(Path(app.srcdir), site / FOLDER)
        (site / FOLDER / "calls.html").write_text(calls_page.html(None), encoding="utf-8")
        (site / FOLDER / "library.whl").write_bytes(library.build())
        versions.of_live_files.cache_clear()
    return pages


def is_there(app: Sphinx) -> bool:
    """Whether the site has the files."""
    return Path(app.outdir, FOLDER).exists()


class ShowForm(SphinxPostTransform):
    """Put the form in place of the example, or say why there is none."""

    default_priority = 211
    formats = ("html",)

    def run(self, **kwargs: object) -> None:
        """Do so for the whole document."""
        for node in [*self.document.findall(nodes.container)]:
            if "kcm-paste" not in node["classes"]:
                continue
            if is_there(self.app):
                form = (HERE / "paste.html").read_text(encoding="utf-8")
                html = form.replace("{example}", escape(node.astext()))
                node.replace_self(nodes.raw(text=html, format="html"))
            else:
                node.append(nodes.paragraph("", WITHOUT))


class MarkLiveCells(SphinxPostTransform):
    """Add the element below a cell's code that ``kcm_cells.js`` fills with controls.

    A lesson's other cells get a hidden one, because its examples use their definitions too.
    """

    default_priority = 205  # after myst-nb folds cells, before the badge replaces the export line
    formats = ("html",)

    def run(self, **kwargs: object) -> None:
        """Give the element the cell's id, its export line, and the page's old addresses."""
        docname = self.env.docname
        if "tag_live" not in self.env.metadata[docname].get(PAGES, ()):
            return
        ids = _cell_ids(Path(self.env.doc2path(docname)))
        moved = self.config.kcm_moved
        folder = posixpath.dirname(docname)
        earlier = [posixpath.relpath(old, folder) for old in moved if moved[old] == docname]
        cells = _code_cells(self.document)
        invitations = _invitations(cells)
        for cell in cells:
            cell_id = ids.get(cell["cell_index"], str(cell["cell_index"]))
            block = next(cell.findall(nodes.literal_block))
            export = EXPORT.match(block.astext())
            header = export[0] if export else ""
            data = f'data-id="{escape(cell_id)}" data-header="{escape(header)}"'
            classes, place = "kcm-live-cell", block.parent
            if part_two.is_lesson(docname):
                cell["ids"].append(f"cell-{cell_id}")
                data += " data-lesson"
                if cell not in invitations:
                    classes += " kcm-compact"
                if cell.get("hide_mode") == "input":
                    place = cell[0]  # outside the fold, so that the result stays visible
            if _is_editable(docname, cell):
                data += f' class="{classes}" data-earlier="{escape(json.dumps(earlier))}"'
            elif part_two.is_lesson(docname):
                data += " hidden"
            else:
                continue
            html = nodes.raw(text=f"<div {data}></div>", format="html")
            place.parent.insert(place.parent.index(place) + 1, html)


def _invitations(cells: list[nodes.container]) -> list[nodes.container]:
    """Return the exercises, and for each experiment the live cell whose edit it measures."""
    found = [cell for cell in cells if "tag_exercise" in cell["classes"]]
    live = []
    for cell in cells:
        if "tag_live" in cell["classes"]:
            live.append(cell)
        elif "tag_experiment" in cell["classes"]:
            found += live[-1:]
    return found


def _cell_ids(path: Path) -> dict[int, str]:
    """Return the IDs, which myst-nb drops, by index. Markdown and old notebooks have none."""
    cells = json.loads(path.read_bytes())["cells"] if path.suffix == ".ipynb" else []
    return {index: cell["id"] for index, cell in enumerate(cells) if "id" in cell}


def add_script(
    app: Sphinx, pagename: str, templatename: str, context: dict[str, Any], doctree: object
) -> None:
    """Give script and style to the pages that run Python."""
    if PAGES in app.env.metadata.get(pagename, {}) and is_there(app):
        scripts = [name for kind in app.env.metadata[pagename][PAGES] for name in SCRIPTS[kind]]
        version: dict[str, Any] = {"data-live-version": versions.of_live_files(Path(app.outdir))}
        app.add_js_file("kcm_live.js", loading_method="defer", **version)
        for script in scripts:
            app.add_js_file(script, loading_method="defer")
        app.add_css_file("kcm_live.css")
        app.add_css_file("kcm_work.css")


def setup(app: Sphinx) -> None:
    """Register all this with Sphinx."""
    app.add_directive("paste-manifest", PasteManifest)
    app.add_post_transform(ShowForm)
    app.add_post_transform(MarkLiveCells)
    app.connect("doctree-read", remember)
    app.connect("env-updated", prepare)
    app.connect("html-page-context", add_script)
