"""Tell a reader in Jupyter which version of an edited definition is downloaded, and what to paste.

The kernel cannot change a notebook that is open in an editor, so the reader does.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from html import escape

from kcm_lite._workbook.cells import Cell
from kcm_lite._workbook.later_versions import Repetition, repeat
from kcm_lite._workbook.modules import Statement

SavedPlace = Callable[[Cell], str]
"""Returns the name of the reader's notebook that has a cell, or an empty string if none has."""


def offer_paste(
    book: Sequence[Cell],
    cells: Sequence[Cell],
    edited: Cell,
    earlier: Collection[str],
    place_of: SavedPlace,
) -> None:
    """Show how to bring a cell's edits to the download. The arguments are those of `repeat`."""
    repetition = repeat(book, cells, edited, earlier)
    for cell in dict.fromkeys(version.cell for version in repetition.lacking):
        versions = [version for version in repetition.lacking if version.cell == cell]
        names = ", ".join(version.name for version in versions)
        print(f"Your edit to {names} is not in the download, which has {cell.filename}.")
        if notebook := place_of(cell):
            _show_remedy(repetition, versions, notebook)
        else:
            print("Copy the book's current notebook for that chapter into this folder first.")


def _show_remedy(repetition: Repetition, versions: Sequence[Statement], notebook: str) -> None:
    from IPython.display import display

    cell = versions[0].cell
    kind = "your answer for" if cell.target else "the last version of"
    print(f"That is {kind} {cell.target or versions[0].name} in {notebook}.")
    if text := repetition.texts.get(cell):
        print("To repeat your edit, paste the text below over that whole cell, run it, and save.")
        # It is folded because it is long, and can be the solution of a blank.
        code = f'<pre style="user-select: all">{escape(text)}</pre>'
        html = (
            f"<details><summary>Text to paste (a click selects all of it)</summary>{code}</details>"
        )
        display({"text/html": html, "text/plain": text}, raw=True)
    else:
        print("Your edit cannot be merged into that cell, so make this change there by hand:")
        print(*(each.lines for each in repetition.by_hand if each.version in versions), sep="\n")
