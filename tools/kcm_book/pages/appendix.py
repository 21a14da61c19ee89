"""Fold the rest of a section on the site, from a marker that JupyterLab does not show."""

import re
from html import escape

from docutils import nodes
from sphinx.transforms.post_transforms import SphinxPostTransform

MARKER = re.compile(r"<!-- fold: (?P<label>.+) -->")


class FoldAppendix(SphinxPostTransform):
    """Put everything after the marker, including subsections, into one closed fold."""

    default_priority = 214
    formats = ("html",)

    def run(self, **kwargs: object) -> None:
        """Do so for each marker in the document."""
        for raw in list(self.document.findall(nodes.raw)):
            if marker := MARKER.fullmatch(raw.astext().strip()):
                start = (
                    f'<details class="kcm-appendix"><summary>{escape(marker["label"])}</summary>'
                )
                raw.parent.append(nodes.raw(text="</details>", format="html"))
                raw.replace_self(nodes.raw(text=start, format="html"))
