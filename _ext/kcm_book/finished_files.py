"""End a chapter of the first part with the files that it has changed, as they stand at its end."""

from __future__ import annotations

from pathlib import Path

from docutils import nodes
from sphinx.transforms.post_transforms import SphinxPostTransform

from kcm_book import part_one
from kcm_lite._workbook.modules import assemble

MARKER = "<!-- finished-files -->"
"""An HTML comment, so that JupyterLab shows nothing in its place."""
INTRODUCTION = "Here are the finished files of this page, without your edits:"


class ShowFinishedFiles(SphinxPostTransform):
    """Replace the marker with one folded listing for each file."""

    default_priority = 213  # after the transforms that look for the code of cells
    formats = ("html",)

    def run(self, **kwargs: object) -> None:
        """Do so if the document has the marker."""
        for raw in list(self.document.findall(nodes.raw)):
            if raw.astext().strip() == MARKER:
                chapter = part_one.PAGES.index(self.env.docname) + 1
                raw.replace_self(_listings(Path(self.env.srcdir), chapter))


def _listings(source: Path, chapter: int) -> nodes.container:
    cells = [cell for cell in part_one.cells_of(source) if cell.chapter <= chapter]
    modules = assemble(cells)
    changed = assemble(cell for cell in cells if cell.chapter == chapter)
    listings = nodes.container("", nodes.paragraph("", INTRODUCTION), classes=["kcm-files"])
    for name in changed:
        text = modules[name].source().rstrip("\n")
        label = f"<code>{name}.py</code> · {len(text.splitlines())} lines"
        listings += nodes.raw(text=f"<details><summary>{label}</summary>", format="html")
        listings += nodes.literal_block(text, text, language="python")
        listings += nodes.raw(text="</details>", format="html")
    return listings
