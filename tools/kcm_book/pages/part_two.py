"""Say which cells outside the first part have a Run button, and where the others run."""

from docutils import nodes
from sphinx.transforms.post_transforms import SphinxPostTransform

from kcm_book.page_lists import LESSONS
from kcm_book.pages import part_one
from kcm_lite.workbook.cells import Cell
from kcm_lite.workbook.directives import EXPORT

READ_ONLY = "to edit it, use Binder or <code>make lab</code>"
WIDGET = f"its controls work here, with the book's code; {READ_ONLY}"


def is_lesson(docname: str) -> bool:
    """Return whether a page's examples run as those of the first part do."""
    return f"{docname}.ipynb" in LESSONS


def is_editable(docname: str, cell: Cell) -> bool:
    """Return whether the reader can edit and run a cell in its page."""
    if is_lesson(docname) and not EXPORT.match(cell.source):
        return part_one.is_runnable(cell)
    return "live" in cell.tags


class MarkKernelCells(SphinxPostTransform):
    """Say on each cell that has no Run button where it can be edited."""

    default_priority = 211  # after myst-nb folds cells, and `ExportBadge` marks exported ones
    formats = ("html",)

    def run(self, **kwargs: object) -> None:
        """Do so if the document is a lesson."""
        if not is_lesson(self.env.docname):
            return
        for cell in list(self.document.findall(nodes.container)):
            if "tag_needs-kernel" in cell["classes"]:
                outputs = (raw.astext() for raw in cell.findall(nodes.raw))
                is_widget = any('class="kcm-explorer"' in html for html in outputs)
                cell.insert(0, part_one.badge(WIDGET if is_widget else part_one.NEEDS_KERNEL))
            elif "kcm-exported" in cell["classes"] and "tag_live" not in cell["classes"]:
                note = f'<p class="kcm-export kcm-read-only d-print-none">{READ_ONLY}</p>'
                cell += nodes.raw(text=note, format="html")
