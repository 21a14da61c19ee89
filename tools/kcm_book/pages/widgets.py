"""Say where a widget runs, because its controls need a kernel and the site has none."""

from pathlib import Path

from docutils import nodes
from myst_nb.core.render import WIDGET_VIEW_MIMETYPE
from sphinx.transforms.post_transforms import SphinxPostTransform

from kcm_book.pages import part_one, part_two, repository
from kcm_book.progress import report

VIEW = f'<script type="{WIDGET_VIEW_MIMETYPE}">'
NOTE = "This widget runs in Jupyter, but not in this page. "


class ExplainWidgets(SphinxPostTransform):
    """Replace the widgets of a cell with one note, which has the notebook's launch links."""

    default_priority = 212
    formats = ("html",)

    def run(self, **kwargs: object) -> None:
        """Do so for every code cell of the document."""
        for cell in list(self.document.findall(nodes.container)):
            if cell.get("nb_element") != "cell_code":
                continue
            views = [raw for raw in cell.findall(nodes.raw) if raw.astext().startswith(VIEW)]
            if views:
                self._explain(cell, views[0])
            for view in views:
                view.parent.remove(view)

    def _explain(self, cell: nodes.container, view: nodes.raw) -> None:
        path = Path(self.env.doc2path(self.env.docname, base=False)).as_posix()
        if "needs-kernel" not in cell["cell_metadata"].get("tags", ()):
            report(
                f"Warning: {path}, cell {cell['cell_index'] + 1}: ipywidgets do not run on the "
                "site, so the page links to the notebook. To accept that, tag the cell "
                "needs-kernel. For controls that work there, see Figures in AUTHORING.md."
            )
        elif self.env.docname in part_one.PAGES or part_two.is_lesson(self.env.docname):
            return  # the cell's badge says where it runs
        links = repository.launch_links(path, self.config.kcm_repository)
        view.parent.insert(view.parent.index(view), nodes.paragraph("", NOTE, links))
