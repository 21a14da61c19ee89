"""The text from which a feature starts: the reader's versions of the functions that it replaces."""

import re
from collections.abc import Sequence

from kcm_lite.workbook.cells import Cell, CellError
from kcm_lite.workbook.edits import header
from kcm_lite.workbook.modules import assemble

INSTRUCTION = re.compile(r"# Replace (?P<names>[\w, ]+) here\..*")
"""All that the book's cell for such a feature has below its directive."""


def functions_to_replace(feature: Cell) -> list[str]:
    """Return the names in the instruction of one of the book's cells. Most cells have none."""
    instruction = INSTRUCTION.fullmatch(feature.source[len(header(feature)) :])
    return re.split(", | and ", instruction["names"]) if instruction and feature.module else []


def starter(feature: Cell, cells: Sequence[Cell]) -> str:
    """Return the text for a feature's cell, without its directive.

    Args:
        feature: The book's version of that cell.
        cells: The reader's cells, of which only those above it count.

    Raises:
        CellError: The reader has deleted that cell, or renamed one of the functions.
        SyntaxError: An earlier cell of the same module is invalid.
    """
    ids = [cell.id for cell in cells]
    if feature.id not in ids:
        raise CellError(f"{feature.filename} is missing. Restore it, and save the notebook.")
    above = [cell for cell in cells[: ids.index(feature.id)] if cell.module == feature.module]
    texts = {
        statement.name: module.text_of(statement)
        for module in assemble(above).values()
        for statement in module.body
    }
    parts = []
    for name in functions_to_replace(feature):
        if name not in texts:
            raise CellError(
                f"Your {feature.module}.py has no {name}. Copy the function that has taken its "
                "place into this cell."
            )
        parts.append(texts[name])
    return "\n\n\n".join(parts)
