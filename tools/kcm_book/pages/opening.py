"""Repeat the Explorer tagged ``opening`` at the top of its page.

In the notebook it cannot come first, because its code depends on the cells above it.
"""

from docutils import nodes
from sphinx.transforms.post_transforms import SphinxPostTransform
from sphinx.util import logging

from kcm_book.pages.cells import DATA

TAG, TARGET = "opening", "kcm-opening"


class RepeatOpening(SphinxPostTransform):
    """Copy the Explorer below the first paragraph; ``kcm_book.js`` gives the copy its data."""

    default_priority = 197  # before code is folded and hidden
    formats = ("html",)

    def run(self, **kwargs: object) -> None:
        """Copy from the first cell that has the tag."""
        for cell in self.document.findall(nodes.container):
            if TAG not in cell.get("cell_metadata", {}).get("tags", ()):
                continue
            outputs = (raw.astext() for raw in cell.findall(nodes.raw))
            html = next((html for html in outputs if 'class="kcm-explorer"' in html), None)
            if html is None:
                message = f"the cell tagged {TAG!r} does not show an Explorer"
                logging.getLogger(__name__).warning(message, location=cell)
                return
            copy = nodes.raw(text=DATA.sub("", html), format="html")
            output = nodes.container("", copy, classes=["cell_output"])
            place = nodes.container("", output, ids=[TARGET], classes=["cell", TARGET])
            if "widget" in cell["cell_metadata"]["tags"]:  # the first part has not yet explained it
                place += _link_to_original(cell.parent["ids"][0])
            first = next(self.document.findall(nodes.paragraph))
            first.parent.insert(first.parent.index(first) + 1, place)
            return


def _link_to_original(section: str) -> nodes.paragraph:
    link = nodes.reference("", "The experiment below", refid=section)
    before, after = "This chapter builds the code behind this plot. ", " explains the controls."
    return nodes.paragraph("", "", nodes.Text(before), link, nodes.Text(after))
