"""Say which of the book's cells each cell of a reader's notebook is. No file changes.

For example, black has reformatted a notebook with one answer, nbstripout has renumbered its IDs,
and nb-clean has removed its tags and its stamp. Its `Reading` has the book's IDs, tags and stamp
again, with the text that is in the file, and only the blank counts as edited.
"""

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from functools import cached_property, partial
from pathlib import Path

from kcm_lite.workbook import editions
from kcm_lite.workbook.cells import (
    NO_STAMP,
    Cell,
    Json,
    code_of,
    parse_notebook,
    reporting_damage,
    source_of,
    stamp_of,
    tags_of,
)
from kcm_lite.workbook.directives import LOOKS_LIKE_DIRECTIVE
from kcm_lite.workbook.editions import Edition
from kcm_lite.workbook.matching import Matching
from kcm_lite.workbook.outlines import Entry, outline
from kcm_lite.workbook.saves import read_after_save
from kcm_lite.workbook.shapes import shape


@dataclass(frozen=True, eq=False)
class Reading:
    """A chapter whose cells are recognized.

    Attributes:
        original: The notebook as it is in the file.
        cells: All of its cells in the same order, with unique IDs and the book's tags.
        candidates: The editions that fit it best.
        doubts: A warning for each of the book's cells that could be several of these.
    """

    chapter: int
    original: Json
    cells: list[Json]
    candidates: list[Edition]
    doubts: list[str]

    @cached_property
    def code(self) -> tuple[Cell, ...]:
        """The code cells."""
        return tuple(code_of({"cells": self.cells}, self.chapter))

    @cached_property
    def ids(self) -> dict[str, str]:
        """The ID of each cell, by the one that it has in the file, which JupyterLab sends."""
        pairs = list(zip(self.original["cells"], self.cells, strict=True))
        return {old["id"]: new["id"] for old, new in reversed(pairs) if old.get("id")}

    @cached_property
    def edition(self) -> Edition:
        """The edition from which the notebook has started."""
        exported = [cell for cell in self.code if cell.module]
        return editions.closest(self.candidates, exported, [self.chapter])

    @cached_property
    def outline(self) -> list[Entry]:
        """The book's cells in that edition."""
        return outline(self.edition, self.chapter)

    @cached_property
    def edited(self) -> list[str]:
        """The IDs of the cells that the reader has added, or changed in more than their layout."""
        entries = list(self.outline)
        if not self.edition.release:  # in a clone, make export puts answers into the outline
            entries += [e for e in outline(editions.released()[-1], self.chapter) if not e.module]
        known = {(entry.id, entry.shape) for entry in entries}
        return [cell["id"] for cell in self.cells if (cell["id"], shape_of(cell)) not in known]

    def restored(self) -> Json:
        """Return the notebook with these cells and its edition's stamp."""
        metadata = dict(self.original.get("metadata", {}))
        if stamp_of(self.original) == NO_STAMP != self.edition.stamp:
            metadata["kcm_lite"] = {"edition": self.edition.stamp}
        # Earlier formats do not allow IDs.
        return self.original | {"cells": self.cells, "metadata": metadata, "nbformat_minor": 5}


@dataclass(frozen=True)
class Notebook:
    """A chapter's file, whose stamp names its edition. Two are equal unless it was saved since."""

    path: Path = field(compare=False)
    saved_at: int
    stamp: str
    cells: tuple[Cell, ...]
    reading: Reading = field(compare=False, repr=False)


_last_read: dict[int, tuple[object, Reading]] = {}
"""A kernel reads all chapters before each cell, and comparing a file is faster than hashing it."""


def read_notebook(path: Path, chapter: int) -> Notebook:
    """Read a chapter from a file.

    Raises:
        CellError: The notebook is damaged or missing.
    """
    current = editions.current()  # a kernel can outlive git pull
    with reporting_damage(path):
        return read_after_save(path, partial(_read_once, path, chapter, current))


def _read_once(path: Path, chapter: int, current: Edition) -> Notebook:
    saved_at = path.stat().st_mtime_ns
    content = path.read_bytes()
    if path.stat().st_mtime_ns != saved_at:
        raise ValueError("it has changed while it was read")
    key = content, current.id, current.stamp
    last = _last_read.get(chapter)
    reading = last[1] if last and last[0] == key else recognize(parse_notebook(content), chapter)
    _last_read[chapter] = key, reading
    return Notebook(path, saved_at, stamp_of(reading.original), reading.code, reading)


def recognize(notebook: Json, chapter: int) -> Reading:
    """Recognize the cells of a valid notebook."""
    candidates = _likely_editions(notebook, chapter)
    matching = Matching(outline(candidates[-1], chapter), notebook["cells"])
    # Another tool's IDs can mean other cells in the next file, and repeat in each chapter.
    keeps_ids = matching.has_ids or not matching.found
    taken = {entry.id for entry in matching.found.values()}
    copies = Counter[str]()
    cells = []
    for index, cell in enumerate(notebook["cells"]):
        metadata = dict(cell.get("metadata", {}))
        if entry := matching.found.get(index):
            cell_id = entry.id
            if entry.tags:
                metadata["tags"] = list(dict.fromkeys([*entry.tags, *tags_of(cell)]))
        else:
            cell_id = name = (keeps_ids and cell.get("id")) or f"own-{chapter}-{shape_of(cell)}"
            while cell_id in taken:  # some editors copy a cell together with its ID
                copies[name] += 1
                cell_id = f"{name}-copy-{copies[name]}".removesuffix("-1")
            taken.add(cell_id)
        cells.append(cell | {"id": cell_id, "metadata": metadata})
    doubts = [
        f"{Cell(chapter, cell_id, '').filename} has lost its ID, and could be cell "
        f"{' or '.join(str(index + 1) for index in indexes)} of that notebook, counted from the "
        "top. Keep your code in one of them."
        for cell_id, indexes in matching.ties.items()
    ]
    return Reading(chapter, notebook, cells, candidates, doubts)


def _likely_editions(notebook: Json, chapter: int) -> list[Edition]:
    """Of the editions that the stamp allows, return those with the most cells in the notebook."""
    stamp = stamp_of(notebook)
    current = editions.current()
    allowed = [current] if stamp == current.stamp else editions.with_stamp(stamp)
    # An author can add a chapter to a release before it is recorded, and so under its stamp.
    allowed = [e for e in allowed if not e.release or e.cells[-1].chapter >= chapter]
    if not allowed or stamp == NO_STAMP:  # some tools remove a notebook's metadata
        allowed = [*editions.released(), current]
    if len(allowed) == 1:
        return allowed
    shapes = {shape_of(cell) for cell in notebook["cells"]}
    ids = {cell.get("id") for cell in notebook["cells"]}
    scores = [
        sum((entry.shape in shapes) + (entry.id in ids) for entry in outline(edition, chapter))
        for edition in allowed
    ]
    best = [each for each, score in zip(allowed, scores, strict=True) if score == max(scores)]
    return best if any(scores) else allowed[-1:]


def editions_of(readings: Sequence[Reading]) -> dict[int, Edition]:
    """Return the edition of each chapter. One that fits several follows those with its stamp."""
    found = {}
    for reading in readings:
        group = [each for each in readings if stamp_of(each.original) == stamp_of(reading.original)]
        votes = Counter(edition.release for each in group for edition in each.candidates)
        cells = [cell for each in group for cell in each.code if cell.module]
        most = max(votes[edition.release] for edition in reading.candidates)
        likely = [edition for edition in reading.candidates if votes[edition.release] == most]
        found[reading.chapter] = editions.closest(likely, cells, [each.chapter for each in group])
    return found


def shape_of(cell: Json) -> str:
    """Return the shape of a notebook's cell."""
    return shape(source_of(cell), cell["cell_type"])


def has_invented_id(cell_id: str) -> bool:
    """Return whether `recognize` or a ``Page`` has named a cell, because its file did not."""
    return cell_id.startswith(("own-", "unsaved-"))


def missing_lines(edition: Edition, cells: Iterable[Cell]) -> list[str]:
    """Return a warning for each blank whose directive the reader has overwritten."""
    return [
        f"{cell.filename} does not count as an answer, because it must start with the line "
        f"{edition.blanks[cell.id].source.splitlines()[0]!r}."
        for cell in cells
        if cell.id in edition.blanks and not cell.target and cell.source.strip()
        if cell.module
        or not LOOKS_LIKE_DIRECTIVE.search(cell.source)  # that is an error of its own
    ]
