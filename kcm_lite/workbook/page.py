"""The open chapter: its notebook as it was last saved, plus the cells that have run since.

Suppose that the file has the cells A, B and C. The reader edits B and runs it, and then runs a new
cell D. The page is now A, B with the edit, D and C, and the reader is told that the place of D is
an assumption. The next save replaces all of that with the cells in the file.

A request has to be matched with its cell. JupyterLab sends the cell's ID. Otherwise, the cell is
the saved one with the same text. VS Code also sends a handle, which from then on identifies the
cell after an edit. Anything else is an assumption, which `Page.run` returns for the reader.
"""

from collections.abc import Collection
from dataclasses import dataclass, replace
from itertools import count

from kcm_lite.workbook.cells import Cell, CellError
from kcm_lite.workbook.modules import names_in
from kcm_lite.workbook.recognition import Notebook
from kcm_lite.workbook.shapes import shape


@dataclass(frozen=True)
class UnsavedEdit:
    """A cell that has run with another text than the saved one, and the ID of the cell above it."""

    id: str
    source: str
    below: str


class Page:
    """The code cells of the open chapter.

    Attributes:
        saved: The notebook, as it was last saved.
        cells: Its cells, with the text that ran since. Each change makes a new list.
        position: The ID of the cell that ran last, among those that have a place.
        plain: The new plain cells that ran since, which only the reader's saved work needs.
    """

    def __init__(self, chapter: int, saved: Notebook) -> None:
        self.chapter, self.saved, self.cells = chapter, saved, list(saved.cells)
        self.position = ""
        self.plain: dict[str, UnsavedEdit] = {}
        self._has_real_ids = self._has_assumed = False
        self._handles: dict[str, str] = {}
        # A cell keeps such an ID if it goes into a saved file, which the reader can load again.
        new_ids = (f"unsaved-{chapter}-{number}" for number in count(1))
        self._new_ids = (each for each in new_ids if each not in _ids(self.cells))

    def follow(self, saved: Notebook) -> bool:
        """Start again from the file if it has been saved, and return whether it has."""
        before, self.saved = self.saved, saved
        if saved == before:
            return False
        # A handle may belong to a copy.
        if self._has_assumed or _ids(saved.cells) != _ids(before.cells):
            self._handles, self._has_assumed = {}, False
        self.plain = {}
        self.revert()
        return True

    def revert(self) -> None:
        """Give up the edits that have run since the last save."""
        self._change_cells(list(self.saved.cells))

    def delete(self, ids: Collection[str]) -> list[Cell]:
        """Drop deleted cells that were never saved, and return the exported ones that remain."""
        ids = [self._id_of(each) for each in ids]
        gone = set(ids).difference(_ids(self.saved.cells))
        self.plain = {key: edit for key, edit in self.plain.items() if key not in gone}
        self._change_cells([cell for cell in self.cells if cell.id not in gone])
        return [cell for cell in self.cells if cell.id in ids and cell.module]

    def notice(self, client_id: str) -> None:
        """Learn from a request whether the front end sends the notebook's own IDs."""
        self._has_real_ids |= self._id_of(client_id) in _ids(self.saved.cells)

    def run(self, client_id: str, source: str) -> tuple[Cell, str]:
        """Record a run, and return its cell and what had to be assumed about it, if anything.

        Args:
            client_id: What the front end calls the cell, or an empty string.
            source: The text that runs.

        Raises:
            CellError: An unknown cell could belong in several places.
        """
        self.notice(client_id)
        client_id = self._id_of(client_id)
        matches = self._recognize(client_id, source)
        if not matches:
            self._has_assumed = True
            return self._run_unknown(client_id, source)
        below = [each for each in matches if self._index(each) > self._index(self.position)]
        cell = self._replace((below or matches)[0], source)
        if cell.id not in _ids(self.saved.cells):
            return cell, self._place_of(cell)
        if len(matches) > 1:
            return cell, f"runs as {cell.filename}"
        if client_id and not self._has_real_ids:
            self._handles[client_id] = cell.id
        return cell, ""

    def _id_of(self, client_id: str) -> str:
        """The file's IDs are not the book's if a tool has replaced them."""
        return self.saved.reading.ids.get(client_id, client_id)

    def _change_cells(self, cells: list[Cell]) -> None:
        """If the cell at the position is gone, move up to the nearest one that remains."""
        above, remaining = _ids(self.cells[: self._index(self.position) + 1]), _ids(cells)
        self.position = next((each for each in reversed(above) if each in remaining), "")
        self.cells = cells

    def _recognize(self, client_id: str, source: str) -> list[str]:
        """Return the IDs of the cells that a request can be, going by its ID or its exact text."""
        if client_id and self._has_real_ids:
            return [client_id] if client_id in _ids(self.cells) else []
        same = [cell.id for cell in self.saved.cells if has_text(cell, source)]
        if (known := self._handles.get(client_id, "")) in _ids(self.cells):
            # VS Code hands out the same handles in another order when it reopens a notebook.
            is_doubtful = same and known not in same and known in _ids(self.saved.cells)
            return [] if is_doubtful else [known]
        return [each for each in same if not self._is_other_cell(client_id, each)]

    def _run_unknown(self, client_id: str, source: str) -> tuple[Cell, str]:
        is_real = client_id and self._has_real_ids
        cell = Cell(self.chapter, client_id if is_real else next(self._new_ids), source)
        if not cell.module:
            self._keep_plain(client_id or source, cell)
            return cell, self._place_of(cell)
        self.plain.pop(client_id, None)  # the reader has added a directive to it
        original = self._original_of(cell)
        if original and not self._is_other_cell(client_id, original.id):
            return self._replace(original.id, source), f"runs in place of {original.filename}"
        index = self._index(original.id if original else self.position) + 1
        self.cells, self.position = [*self.cells[:index], cell, *self.cells[index:]], cell.id
        if client_id and not is_real:
            self._handles[client_id] = cell.id
        return cell, self._place_of(cell)

    def _keep_plain(self, key: str, cell: Cell) -> None:
        """Put a new plain cell below the cell that ran before it, which can be such a one too."""
        if key in self.plain:
            self.plain[key] = replace(self.plain[key], source=cell.source)
            return
        below = self.position
        for earlier in self.plain.values():
            below = earlier.id if earlier.below == below else below
        self.plain[key] = UnsavedEdit(cell.id, cell.source, below)

    def _original_of(self, cell: Cell) -> Cell | None:
        """Return the cell that defines the same names, or else the one that defines any of them."""
        names = names_in(cell)
        related = [c for c in self.cells if (c.module, c.target) == (cell.module, cell.target)]
        found = [c for c in related if cell.target or names & names_in(c)]
        found = [c for c in found if names == names_in(c)] or found
        if len(found) > 1:
            raise CellError(
                f"This cell is not in the saved {self.saved.path.name}, and could belong with "
                f"{' or '.join(c.filename for c in found)}. Save the notebook, and run it again."
            )
        return found[0] if found else None

    def _is_other_cell(self, client_id: str, cell_id: str) -> bool:
        """Return whether the front end is known to have another name for a cell."""
        return bool(client_id) and (self._has_real_ids or cell_id in self._handles.values())

    def _replace(self, cell_id: str, source: str) -> Cell:
        old = self.cells[self._index(cell_id)]
        new = replace(old, source=source)
        if old.target and not new.target:
            line = old.source.partition("\n")[0]
            raise CellError(f"This cell must start with the line {line!r}.")
        self.cells, self.position = [new if c is old else c for c in self.cells], cell_id
        return new

    def _place_of(self, cell: Cell) -> str:
        index = self._index(self.position) - (cell.id == self.position)
        return f"runs after {self.cells[index].filename}" if index >= 0 else "runs at the top"

    def _index(self, cell_id: str) -> int:
        """Return the index of a cell. The top of the page is -1."""
        return _ids(self.cells).index(cell_id) if cell_id else -1


def has_text(saved: Cell, source: str) -> bool:
    """Return whether some source code matches a saved cell, or the digest of a stand-in."""
    if is_same_text(saved.source, source):
        return True
    return bool(saved.shape) and saved.shape == shape(source)


def is_same_text(one: str, other: str) -> bool:
    """Compare the text of cells, apart from the line endings and padding that editors change."""
    return one.strip().splitlines() == other.strip().splitlines()


def _ids(cells: Collection[Cell]) -> list[str]:
    return [cell.id for cell in cells]
