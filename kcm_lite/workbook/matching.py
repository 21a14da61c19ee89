"""Pair a notebook's cells with the entries of an outline, starting with the strongest evidence.

That is a cell's ID, then a blank's directive, and then an unedited cell's shape. An edited cell is
known by the names that it defines, its words and its neighbors. Any other cell is the reader's own.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from itertools import accumulate

from kcm_lite.workbook.cells import Json
from kcm_lite.workbook.outlines import Entry, describe


class Matching:
    """The pairs for one notebook. Cells are known by their index.

    Attributes:
        found: The entry of each cell that is the book's.
        has_ids: Whether the notebook still has the book's IDs.
        ties: The cells that fit one entry equally well, by its ID.
    """

    def __init__(self, outline: Sequence[Entry], cells: Sequence[Json]) -> None:
        self.found: dict[int, Entry] = {}
        self.ties: dict[str, list[int]] = {}
        self._outline = outline
        self._count = len(cells)
        self._missing = {entry.id: entry for entry in outline}
        for index, cell in enumerate(cells):
            if entry := self._missing.pop(cell.get("id", ""), None):
                self.found[index] = entry
        self.has_ids = 2 * len(self.found) > min(len(outline), len(cells))
        if not self._missing:
            return
        self._free = {i: describe(cell) for i, cell in enumerate(cells) if i not in self.found}
        self._pair_blanks()
        self._pair_unedited()  # cutting and pasting can give a cell a new ID
        if self.found and not self.has_ids:
            self._pair_edited()

    def _pair(self, index: int, entry: Entry) -> None:
        if index in self._free and entry.id in self._missing:
            self.found[index] = self._missing.pop(entry.id)
            del self._free[index]

    def _pair_blanks(self) -> None:
        for entry in [each for each in self._missing.values() if each.target]:
            copies = {c.shape: i for i, c in self._free.items() if c.target == entry.target}
            if answers := sorted(i for shape, i in copies.items() if shape != entry.shape):
                self._choose(answers, entry)

    def _pair_unedited(self) -> None:
        pairs: dict[str, list[tuple[int, Entry]]] = defaultdict(list)
        for entry in self._missing.values():
            pairs[entry.shape] += [
                (i, entry) for i, c in self._free.items() if c.shape == entry.shape
            ]
        for same in pairs.values():
            if len(same) == 1:
                self._pair(*same[0])
        self._find_neighbors()
        for same in pairs.values():
            for pair in sorted(same, key=lambda pair: -self._shared_neighbors(*pair)):
                self._pair(*pair)

    def _pair_edited(self) -> None:
        self._find_neighbors()
        unedited = {entry.shape for entry in self._outline}
        candidates: dict[tuple[float, str], list[int]] = defaultdict(list)
        for index, cell in self._free.items():
            for entry in self._missing.values():
                if cell.shape in unedited and not entry.is_empty:
                    continue  # it is a copy of another cell
                if score := _likeness(cell, entry, self._shared_neighbors(index, entry)):
                    candidates[score, entry.id].append(index)
        for (_, cell_id), indexes in sorted(candidates.items(), reverse=True):
            free = [index for index in indexes if index in self._free]
            if free and cell_id in self._missing:
                self._choose(free, self._missing[cell_id])

    def _choose(self, indexes: list[int], entry: Entry) -> None:
        """Of equally likely cells, the package runs the last. Plain ones stay the reader's own."""
        differ = len({self._free[index].shape for index in indexes}) > 1
        if differ and (entry.module or "exercise" in entry.tags):
            self.ties[entry.id] = indexes
        if entry.module or not differ:
            self._pair(indexes[-1], entry)
        else:
            del self._missing[entry.id]
            for index in indexes:
                del self._free[index]

    def _find_neighbors(self) -> None:
        ids = [entry.id for entry in self._outline]
        paired = {i: cell_id for i, cell_id in enumerate(ids) if cell_id not in self._missing}
        self._in_book = dict(zip(ids, _neighbors(paired, len(ids)), strict=True))
        self._in_file = _neighbors({i: entry.id for i, entry in self.found.items()}, self._count)

    def _shared_neighbors(self, index: int, entry: Entry) -> int:
        sides = zip(self._in_file[index], self._in_book[entry.id], strict=True)
        return sum(one == other for one, other in sides)


def _neighbors(paired: Mapping[int, str], count: int) -> list[tuple[str, str]]:
    """Return the IDs of the nearest paired cells above and below each position."""

    def nearer(last: str, each: str) -> str:
        return each or last

    ids = [paired.get(index, "") for index in range(count)]
    above = accumulate(ids, nearer)
    below = list(accumulate(reversed(ids), nearer))
    return list(zip(above, reversed(below), strict=True))


def _likeness(cell: Entry, entry: Entry, neighbors: int) -> float:
    """Rate a cell as an edit of an entry. Without enough evidence, the result is 0."""
    has_directive = (cell.module, cell.target) == (entry.module, entry.target)
    has_lost_it = not cell.module and neighbors > 0
    if cell.cell_type != entry.cell_type or not (has_directive or has_lost_it):
        return 0
    names = _share(entry.names, cell.names)
    words = _share(entry.words, cell.words)
    if neighbors == 2 and (entry.is_empty or cell.module):
        is_likely = True
    elif neighbors:
        is_likely = names > 0 or (has_directive and words >= 0.5)
    else:
        is_likely = names == 1 or (words > 0.8 and len(entry.words) > 3)
    return 2 * has_directive + names + 2 * words + neighbors / 2 if is_likely else 0


def _share(wanted: Sequence[str], present: Sequence[str]) -> float:
    return len(set(wanted).intersection(present)) / max(len(wanted), 1)
