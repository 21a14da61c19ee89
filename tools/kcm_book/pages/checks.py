"""The cells that judge a reader's code. The *My manager* panel lists those of the first part."""

import re
from collections.abc import Iterator, Sequence

from docutils import nodes
from sphinx.transforms.post_transforms import SphinxPostTransform

from kcm_lite.notebook.rules.catalog import FEATURES
from kcm_lite.workbook.cells import Cell


class DropStoredVerdicts(SphinxPostTransform):
    """Remove each exercise's stored output, which would say "Not yet" below a correct answer."""

    default_priority = 203
    formats = ("html",)

    def run(self, **kwargs: object) -> None:
        """Do so in both parts."""
        for node in list(self.document.findall(nodes.container)):
            if "cell_output" in node["classes"] and "tag_exercise" in node.parent["classes"]:
                node.parent.remove(node)


def checks_in(cells: Sequence[Cell]) -> Iterator[dict[str, str]]:
    """Yield each check's kind, its name among the verdicts, its label and the cell to work in."""
    titles = {group.name: group.title for group in FEATURES}
    above: list[Cell] = []  # the exported cells since the last plain one
    for cell in cells:
        exercise = re.search(r'^check\("[\w.]+", (\w+)\)', cell.source, re.MULTILINE)
        chapter = re.search(r"check_manager\(.*chapter=(\d+)", cell.source)
        feature = re.search(r'check_manager\(.*feature="(\w+)"', cell.source)
        if cell.target:
            yield _check("blank", cell.id, f"Blank: {cell.target}", cell)
        elif exercise:
            yield _check("exercise", cell.id, f"Exercise: {exercise[1]}", cell)
        elif chapter:
            yield _check("rules", chapter[1], "Rules", cell)
        elif feature:
            yield _check("feature", feature[1], f"Feature: {titles[feature[1]]}", above[0])
        above = [*above, cell] if cell.module else []


def gives_verdict(cell: Cell) -> bool:
    """Return whether a cell judges the reader's code, and is not an experiment that fails."""
    return bool(cell.target) or "exercise" in cell.tags or "= check_manager(" in cell.source


def _check(kind: str, name: str, label: str, cell: Cell) -> dict[str, str]:
    return {"kind": kind, "name": name, "label": label, "cell": cell.id}
