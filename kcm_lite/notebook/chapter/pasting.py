"""Tell a reader in Jupyter which version of an edited definition is downloaded, and what to paste.

The kernel cannot change a notebook that is open in an editor, so the reader does.
"""

from collections.abc import Callable, Collection, Sequence
from html import escape

from kcm_lite.notebook.chapter.folder import Folder
from kcm_lite.workbook.cells import Cell, source_of
from kcm_lite.workbook.edits import edited_cells
from kcm_lite.workbook.later_versions import Repetition, repeat
from kcm_lite.workbook.modules import Statement


def offer_paste(
    book: Sequence[Cell],
    cells: Sequence[Cell],
    edited: Cell,
    earlier: Collection[str],
    folder: Folder,
    is_in_folder: Callable[[Cell], bool],
) -> None:
    """Show how to bring a cell's edits to the download. The first arguments are `repeat`'s."""
    repetition = repeat(book, cells, edited, earlier)
    for cell in dict.fromkeys(version.cell for version in repetition.lacking):
        versions = [version for version in repetition.lacking if version.cell == cell]
        names = ", ".join(version.name for version in versions)
        goal = "repeat your edit"
        if all(version in repetition.doubtful for version in versions):
            print(f"You have also edited the {names} that is downloaded.")
            goal = ""
        elif all(version in repetition.outdated for version in versions):
            print(f"The download still has your earlier edit to {names}.")
            goal = "update that edit" if edited_cells(book, [edited]) else "remove that edit"
        else:
            certain = [version.name for version in versions if version not in repetition.doubtful]
            print(f"Your edit to {', '.join(certain)} is not in the download.")
        kind = "your answer for" if cell.target else "the last version of"
        print(f"The download has {kind} {cell.target or names} in {folder.place_of(cell)}.")
        if not is_in_folder(cell):
            print("Copy the book's current notebook for that chapter into this folder first.")
            continue
        if line := _unique_line(versions[0], folder):
            print(f"To find that cell, search for: {line}")
        _show_remedy(repetition, versions, goal)


def _unique_line(version: Statement, folder: Folder) -> str:
    """Return a line that no other cell of the notebook has. The versions share their first."""
    cells = folder.read(version.cell.chapter).reading.cells
    others = "\n".join(source_of(cell) for cell in cells if cell["id"] != version.cell.id)
    lines = (line.strip() for line in f"{version.text}\n{version.cell.source}".split("\n"))
    return next((line for line in lines if line not in others), "")


def _show_remedy(repetition: Repetition, versions: Sequence[Statement], goal: str) -> None:
    """Without a goal, the reader may have nothing left to do."""
    lines = "\n".join(each.lines for each in repetition.by_hand if each.version in versions)
    if text := repetition.texts.get(versions[0].cell):
        print(f"To {goal}, paste the text below over that whole cell, run it, and save.")
        # It is folded because it is long, and can be the solution of a blank.
        _show_folded("Text to paste (a click selects all of it)", text)
    elif goal:
        print(f"To {goal}, make this change there by hand:", lines, sep="\n")
    else:
        _show_folded("Your lines from this cell, to compare with that version", lines)


def _show_folded(summary: str, text: str) -> None:
    from IPython.display import display

    code = f'<pre style="-webkit-user-select: all; user-select: all">{escape(text)}</pre>'
    html = f"<details><summary>{summary}</summary>{code}</details>"
    display({"text/html": html, "text/plain": text}, raw=True)
