"""Let a Markdown link name a cell of the first part, as in ``3_replicaset.ipynb#cell-id=ID``.

That is JupyterLab's form, so the same link works there. On the site, it opens a code cell, or the
first drawing of a Markdown cell.
"""

import json
import re
from pathlib import Path

from docutils import nodes
from sphinx.application import Sphinx

from kcm_book.pages.part_one import PAGES
from kcm_lite.workbook.cells import source_of

DRAWING = re.compile(r"\]\(images/([\w-]+)\.svg\)")


def _add_targets(app: Sphinx, doctree: nodes.document) -> None:
    """Add the cells to the headings that MyST accepts as the target of a link."""
    page = app.env.docname
    if page not in PAGES:
        return
    targets = app.env.metadata[page].setdefault("myst_slugs", {})
    images = {Path(image["uri"]).stem: image for image in doctree.findall(nodes.image)}
    for cell in json.loads(Path(app.env.doc2path(page)).read_bytes())["cells"]:
        anchor = f"cell-{cell['id']}"  # MarkChapter gives a code cell this one
        if cell["cell_type"] != "code":
            drawings = [name for name in DRAWING.findall(source_of(cell)) if name in images]
            if not drawings:
                continue
            images[drawings[0]].parent["ids"].append(anchor)
        targets[f"cell-id={cell['id']}"] = (0, anchor, cell["id"])


def setup(app: Sphinx) -> None:
    """Register the listener."""
    app.connect("doctree-read", _add_targets)  # after `images` has made the figures
