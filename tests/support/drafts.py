"""Edits to the book's cells, as the texts of the site's editors."""

from kcm_lite.workbook.edits import header
from tests.support.blanks import BOOK
from tests.support.definitions import replaced

TEXTS = {cell.id: cell.source[len(header(cell)) :] for cell in BOOK}
LOGGED = "def logged(function):\n    function.is_logged = True\n    return function\n"


def changed(cell_id, old, new):
    return {cell_id: replaced(TEXTS[cell_id], old, new)}


def extended(cell_id, text, above=""):
    return {cell_id: f"{above}{TEXTS[cell_id]}\n\n\n{text}"}
