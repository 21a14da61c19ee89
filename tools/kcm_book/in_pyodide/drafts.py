"""Give the browser's drafts to the rules for editions; `in_chapter` imports this module.

The site has only the current pages, so a run always merges. Each draft has the text from which it
started, and the stamp of its edition.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace

from kcm_lite.notebook.updates import merging
from kcm_lite.workbook import editions
from kcm_lite.workbook.carry import Edit, Obstacle, is_unanswered
from kcm_lite.workbook.cells import CHAPTERS, Cell
from kcm_lite.workbook.editions import Edition
from kcm_lite.workbook.edits import header, with_drafts
from kcm_lite.workbook.merge import merge
from kcm_lite.workbook.workbook import Workbook

WITHOUT_STAMPS = ("1", "2", "3")
"""The formats whose drafts have no stamp."""
REMEDY = (
    "To move on, choose Reset in that cell, and repeat your edit on the current text. My manager "
    "keeps the edit under Edits, where you can also set it aside if the book has dropped the cell."
)


class Drafts:
    """The reader's drafts.

    Args:
        book: The book's cells.
        texts: The text of each draft, by cell ID.
        bases: The texts from which they started. The default is the book's.
        stamps: Their stamps. The default is the current edition.
    """

    def __init__(
        self,
        book: Sequence[Cell],
        texts: Mapping[str, str],
        bases: Mapping[str, str | None],
        stamps: Mapping[str, str | int | None],
    ) -> None:
        self._current = Edition(editions.edition_id(book), book)
        self._cells = {cell.id: cell for cell in book}
        self._texts = texts
        self._bases = {cell_id: base for cell_id, base in bases.items() if base is not None}
        self._old = {i: stamp for i, stamp in stamps.items() if stamp != self._current.id}
        self._edits: list[Edit] = []
        for stamp in dict.fromkeys(self._old.values()):
            self._edits += self._edits_with(stamp)
        ids = {edit.cell.id for edit in self._edits}
        self._edits += [
            self._edit(self._current, cell)
            for cell in book
            if cell.module and cell.id in texts and cell.id not in ids
        ]
        self._edits = [edit for edit in self._edits if not is_unanswered(edit.cell)]
        self._work = merging.Work(self._current, self._cells_of, self._edits, REMEDY)

    def for_run(self, cell: Cell) -> Workbook:
        """Return the workbook for a cell; see `merging.for_run`."""
        return merging.for_run(self._work, self._current, cell.chapter, "download" in cell.tags)

    def for_download(self, chapters: Sequence[int], own_edition: bool = False) -> Workbook:
        """Return the workbook for a download; see `merging.for_download`."""
        return merging.for_download(self._work, chapters, own_edition)

    def merged(self) -> dict[str, dict[str, str]]:
        """Return the drafts to store as current ones.

        Those of the package wait until all of them fit, so that their own edition stays whole.
        Those for another toolkit keep their edition, so that the reader can still download it.
        """
        ids = set(self._examples())
        with suppress(Obstacle):
            last = max((edit.cell.chapter for edit in self._edits), default=CHAPTERS[0])
            staying = merging.edits_for_another_toolkit(self._work, CHAPTERS[:last])
            if any(edit.edition != self._current and edit not in staying for edit in self._edits):
                merging.merged(self._work, self._current, CHAPTERS[:last])
            ids = set(self._texts) & set(self._cells)
            ids -= {edit.cell.id for edit in staying}
        found = {}
        for cell_id in sorted(ids):
            base = _editable(self._cells[cell_id])
            is_old = cell_id in self._old or self._bases.get(cell_id, base) != base
            if is_old and (code := self._merge(self._cells[cell_id])):
                found[cell_id] = {"code": code, "base": base, "edition": self._current.id}
        return found

    def in_current_edition(self) -> tuple[dict[str, str], set[str]]:
        """Return the texts that fit the current edition, and the IDs of the other drafts."""
        merged = {cell_id: draft["code"] for cell_id, draft in self.merged().items()}
        outdated = set(self._old) - set(merged)
        texts = {cell_id: text for cell_id, text in self._texts.items() if cell_id not in outdated}
        return texts | merged, outdated

    def _merge(self, cell: Cell) -> str | None:
        text = _editable(cell)
        base, code = self._bases.get(cell.id, text), self._texts[cell.id]
        return code if base.rstrip() == text.rstrip() else merge(base, code, text)

    def _examples(self) -> dict[str, str]:
        cells = (c for c in self._current.cells if c.id in self._texts and not c.module)
        return {cell.id: self._merge(cell) or self._texts[cell.id] for cell in cells}

    def _cells_of(self, edition: Edition) -> list[Cell]:
        own = {edit.cell.id for edit in self._edits if edit.edition == edition}
        texts = {cell_id: text for cell_id, text in self._texts.items() if cell_id in own}
        # If its edition is a guess, a draft may have started from another text.
        for cell in (cell for cell in edition.cells if cell.id in own):
            texts[cell.id] = self._merge(cell) or texts[cell.id]
        return with_drafts(edition.cells, texts | self._examples())

    def _edits_with(self, stamp: str | int | None) -> list[Edit]:
        """Return the edits to exported cells among the drafts that have one stamp."""
        stamps = [str(stamp)] if stamp else WITHOUT_STAMPS
        named = [edition for each in stamps for edition in editions.with_stamp(each)]
        known = {c.id: c for e in (*editions.released(), self._current) for c in e.cells}
        cells = [cell for cell in known.values() if cell.module and cell.id in self._old]
        cells = [cell for cell in cells if self._old[cell.id] == stamp]
        # The site is also published between releases, so a stamp can be unknown.
        edition = editions.closest(named or editions.released(), with_drafts(cells, self._bases))
        if (
            edition == self._current
        ):  # equal, but only this object has the cells that export nothing
            edition = self._current
        edits = []
        for cell in cells:
            # Drafts without a stamp can be from several editions, so the closest may lack a cell.
            choices = edition, self._current, *reversed(editions.released())
            pairs = ((each, own) for each in choices for own in each.cells if own.id == cell.id)
            edits.append(self._edit(*next(pairs)))
        return edits

    def _edit(self, edition: Edition, cell: Cell) -> Edit:
        # Messages link to the page on which the reader finds the cell now.
        cell = replace(cell, chapter=self._cells.get(cell.id, cell).chapter)
        base = header(cell) + self._bases.get(cell.id, _editable(cell))
        return Edit(edition, with_drafts([cell], self._texts)[0], base)


def _editable(cell: Cell) -> str:
    return cell.source[len(header(cell)) :]
