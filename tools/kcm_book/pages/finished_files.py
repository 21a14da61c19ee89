"""End a chapter of the first part with the files that it has changed, as they stand at its end."""

import json
from pathlib import Path

from docutils import nodes
from sphinx.transforms.post_transforms import SphinxPostTransform

from kcm_book.in_pyodide.analysis import listing
from kcm_book.pages import part_one
from kcm_lite.workbook.modules import assemble

MARKER = "<!-- finished-files -->"
"""An HTML comment, so that JupyterLab shows nothing in its place."""
INTRODUCTION = (
    "<p>Here are the finished files of this page, "
    '<span class="kcm-with-edits">without your edits</span>:</p>'
)
"""Where scripts run, ``web/files`` adds the edits, and changes these words."""


class ShowFinishedFiles(SphinxPostTransform):
    """Replace the marker with one folded listing for each file."""

    default_priority = 213  # after the transforms that look for the code of cells
    formats = ("html",)

    def run(self, **kwargs: object) -> None:
        """Do so if the document is a chapter, and not an author's copy of one."""
        if self.env.docname not in part_one.PAGES:
            return
        for raw in list(self.document.findall(nodes.raw)):
            if raw.astext().strip() == MARKER:
                chapter = part_one.PAGES.index(self.env.docname) + 1
                raw.replace_self(_listings(Path(self.env.srcdir), chapter))


def write_data(source: Path, folder: Path) -> None:
    """Write each chapter's files for ``web/files``, so that only edits need Python."""
    cells = part_one.cells_of(source)
    for chapter in {cell.chapter for cell in cells}:
        files = listing.files([cell for cell in cells if cell.chapter <= chapter], {})
        (folder / f"files-{chapter}.json").write_text(json.dumps(files), encoding="utf-8")


def _listings(source: Path, chapter: int) -> nodes.container:
    cells = [cell for cell in part_one.cells_of(source) if cell.chapter <= chapter]
    modules = assemble(cells)
    changed = assemble(cell for cell in cells if cell.chapter == chapter)
    introduction = nodes.raw(text=INTRODUCTION, format="html")
    listings = nodes.container("", introduction, classes=["kcm-files"])
    for name in changed:
        text = modules[name].source().rstrip("\n")
        label = f"<code>{name}.py</code> · {len(text.splitlines())} lines"
        start = f'<details data-module="{name}"><summary>{label}</summary>'
        listings += nodes.raw(text=start, format="html")
        listings += nodes.literal_block(text, text, language="python")
        listings += nodes.raw(text="</details>", format="html")
    return listings
