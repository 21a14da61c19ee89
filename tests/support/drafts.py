"""Edits to the book's cells, as the texts of the site's editors."""

from kcm_lite.workbook.edits import header
from tests.support.blanks import BOOK

TEXTS = {cell.id: cell.source[len(header(cell)) :] for cell in BOOK}
LOGGED = "def logged(function):\n    function.is_logged = True\n    return function\n"


def changed(cell_id, old, new):
    assert old in TEXTS[cell_id]
    return {cell_id: TEXTS[cell_id].replace(old, new)}


def extended(cell_id, text, above=""):
    return {cell_id: f"{above}{TEXTS[cell_id]}\n\n\n{text}"}
