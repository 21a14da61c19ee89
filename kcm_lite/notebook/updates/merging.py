"""The two rules for a reader whose work is from another edition of the book.

1. A notebook runs on its own edition, so its text stays true.
2. A download, or a newer chapter, gets the reader's edits by a merge. The result counts only if no
   edit is lost, it passes a `trial`, and its operator is no worse in the `lifecycle`. Otherwise,
   the download is the reader's own edition, and the chapter stops.

For example, a reader has put a comment on the signature of ``parse_flags``, which has since gained
a parameter. The merge keeps their cell, so the current ``new_config`` fails in the trial. Their
chapters still run, and their download has the ``new_config`` that fits their cell.
"""

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace

from kcm_lite.notebook.package import toolkit
from kcm_lite.notebook.updates import lease_guard, lifecycle, trial
from kcm_lite.workbook.carry import Edit, Obstacle, carry, outdated_replacements, stale_copies
from kcm_lite.workbook.cells import (
    MANAGER_CHAPTERS,
    OPERATOR_CHAPTERS,
    SHIPPED_CHAPTERS,
    Cell,
    chapters_up_to,
)
from kcm_lite.workbook.editions import Edition, released
from kcm_lite.workbook.modules import names_in
from kcm_lite.workbook.workbook import Workbook


@dataclass
class Work:
    """A reader's notebooks, or their drafts on the site.

    Attributes:
        current: The book's edition.
        cells_of: Returns an edition's cells, with the edits that were made to that edition.
        edits: The edits to all editions. It can be empty if all of them are to the current one.
        remedy: How to bring an edit to the current edition by hand.
        warnings: What had to be assumed about the editions.
    """

    current: Edition
    cells_of: Callable[[Edition], list[Cell]]
    edits: Sequence[Edit]
    remedy: str
    warnings: list[str] = field(default_factory=list)


def for_run(work: Work, edition: Edition, chapter: int, is_download: bool = False) -> Workbook:
    """Return the workbook for a cell in a chapter of some edition.

    Raises:
        Obstacle: The chapter is a current one, and an edit that it needs does not fit.
    """
    workbook = _merged_for_run(work, edition, chapter, is_download)
    return workbook.only(MANAGER_CHAPTERS) if chapter > max(OPERATOR_CHAPTERS) else workbook


def _merged_for_run(work: Work, edition: Edition, chapter: int, is_download: bool) -> Workbook:
    chapters = chapters_up_to(max(chapter, SHIPPED_CHAPTERS))
    try:
        try:
            workbook = merged(work, edition, chapters)
        except Obstacle:  # an edit to a later chapter must not stop this one
            workbook = merged(work, edition, chapters_up_to(chapter))
    except Obstacle as obstacle:
        if is_download:  # the cell needs only the project's names, and `for_download` does the rest
            names = [edit for edit in work.edits if edit.cell.module == "names"]
            return merged(replace(work, edits=names), edition, chapters_up_to(chapter))
        if edition == work.current:
            raise Obstacle(
                "This chapter stops, because your edits to an earlier edition of the book do not "
                f"fit the current edition. {obstacle}\n{work.remedy} Until then, a download has "
                "your earlier edition, with your edits."
            ) from None
        book = list(edition.cells)
        warning = (
            "this notebook runs without your edits to other editions of the book, because they "
            f"do not fit its own edition. {obstacle}"
        )
        return Workbook(work.cells_of(edition), book, [*work.warnings, warning], edition)
    places = {cell.id: cell for cell in workbook.cells}
    for edit in _foreign_edits(work, edition, chapters):
        moved = places.get(edit.cell.id, edit.cell)
        if edit.cell.chapter <= chapter <= moved.chapter and edit.cell.chapter < moved.chapter:
            workbook.warnings.append(
                f"the book has moved {edit.cell.filename}, so your edit to it applies only from "
                f"{moved.filename} on."
            )
    if edition == work.current and not is_download:  # a download prints its own warnings
        workbook.warnings += _toolkit_warnings(work, chapters)
    return workbook


def for_download(work: Work, chapters: Sequence[int], own_edition: bool = False) -> Workbook:
    """Return the workbook for a download of some chapters.

    With ``own_edition``, it is the earlier edition that the reader has edited.

    Raises:
        Obstacle: No edition can take all of the edits.
    """
    if own_edition:
        if own := _own_editions(work, chapters):
            return lease_guard.guarded(merged(work, own[0], chapters))
        raise Obstacle(
            "You have no edits to an earlier edition of the book that has an operator. "
            "Remove own_edition=True."
        )
    try:
        workbook = merged(work, work.current, chapters)
    except Obstacle as error:
        obstacle = error
    else:
        workbook.warnings += _toolkit_warnings(work, chapters)
        return workbook
    for edition in _own_editions(work, chapters):
        with suppress(Obstacle):
            workbook = lease_guard.guarded(merged(work, edition, chapters))
            workbook.warnings.append(
                "this download is your earlier edition of the book, with your edits, because "
                f"they do not fit the current edition. {obstacle}\n{work.remedy}"
            )
            return workbook
    raise Obstacle(
        "No earlier edition of the book can make this download with all of your edits, and they "
        f"do not fit the current edition. {obstacle}\n{work.remedy}"
    )


def _own_editions(work: Work, chapters: Sequence[int]) -> list[Edition]:
    """Return the edited editions that can make a download, with those of the operator first."""
    edits = _foreign_edits(work, work.current, chapters)
    edited = {edit.edition for edit in edits}
    of_operator = {edit.edition for edit in _operator_edits(edits)}
    usable = [each for each in reversed(released()) if each.files or not _has_operator(chapters)]
    return sorted((e for e in usable if e in edited), key=lambda each: each not in of_operator)


def edits_for_another_toolkit(work: Work, chapters: Sequence[int]) -> list[Edit]:
    """Return the edits to the operator whose edition does not have the current toolkit."""
    return [
        edit
        for edit in _operator_edits(_foreign_edits(work, work.current, chapters))
        if toolkit.sources(toolkit.folder_of(edit.edition)) != toolkit.sources()
    ]


def _toolkit_warnings(work: Work, chapters: Sequence[int]) -> list[str]:
    if not _has_operator(chapters) or not (edits := edits_for_another_toolkit(work, chapters)):
        return []
    names = ", ".join(edit.cell.filename for edit in edits)
    return [
        f"the operator's toolkit has changed since you edited {names}. A short trial cannot cover "
        'every edit, so test your operator, and see the book\'s guide "Upgrade kcm-lite". To get '
        "your earlier edition instead, without the toolkit's fixes, call "
        f"download_project(own_edition=True).\n{work.remedy}"
    ]


def merged(work: Work, target: Edition, chapters: Sequence[int]) -> Workbook:
    """Return an edition with the reader's edits to some chapters.

    Raises:
        Obstacle: An edit would be lost, the package fails the trial, or the operator is worse.
    """
    start, edits = work.cells_of(target), _foreign_edits(work, target, chapters)
    if not edits:
        return Workbook(start, list(target.cells), list(work.warnings), target)

    def failure(some: Sequence[Edit], cells: Sequence[Cell]) -> str:
        needed = [*chapters_up_to(SHIPPED_CHAPTERS), *chapters]
        tried = _exported(carry(some, cells, target)[0], needed)
        return trial.failure(tried, toolkit.folder_of(target))

    cells, conflicts = carry(edits, start, target)
    # A mistake in the target's own notebooks is an ordinary error, so first try without those.
    if (error := failure(edits, target.cells)) and failure(edits, start):
        named = [edit for edit in edits if edit.cell.filename in error]
        needed = (e for e in edits if not failure([o for o in edits if o != e], target.cells))
        names = ", ".join(edit.cell.filename for edit in list(needed) or named or edits)
        raise Obstacle(f"With your edit to {names}, the package fails there:\n{error.rstrip()}")
    if _has_operator(chapters):
        worse = _regression(work, target, carry(edits, target.cells, target)[0], chapters)
        if worse and _regression(work, target, cells, chapters):
            raise Obstacle(worse)
    kept = [(edit, edit.cell) for edit in conflicts]
    kept += [(each.edit, each.old.cell) for each in outdated_replacements(edits, target)]
    for edit, outdated in kept:
        if SHIPPED_CHAPTERS in chapters and trial.cannot_vouch_for(outdated, target.cells):
            raise Obstacle(
                f"In {edit.cell.filename}, you have replaced code that the book has changed too, "
                "and the code for a real cluster may need that change."
            )
    warnings = [
        f"{edit.cell.filename} lacks the book's changes to it, because you have edited the same "
        f"lines. {work.remedy}{_moved_definitions(edit, target)}"
        for edit in conflicts
    ]
    if target == work.current:
        warnings += _copy_warnings(work, edits)
    return Workbook(cells, list(target.cells), [*work.warnings, *warnings], target)


def _copy_warnings(work: Work, edits: Sequence[Edit]) -> list[str]:
    return [
        f"your own {copy.mine.name} in {copy.edit.cell.filename} lacks the book's later changes. "
        f"Start again from the current version in chapter {copy.new.cell.chapter}.\n{work.remedy}"
        for copy in stale_copies(edits, work.current)
        if not copy.edit.cell.id.startswith("feature-")  # its task is to replace the book's code
    ]


def _moved_definitions(edit: Edit, target: Edition) -> str:
    """Say where an edition has the definitions that have left an edited cell."""
    exported = [cell for cell in target.cells if cell.module == edit.cell.module]
    homes = {name: cell for cell in exported for name in names_in(cell)}
    staying = {name for cell in exported if cell.id == edit.cell.id for name in names_in(cell)}
    moved: dict[Cell, list[str]] = {}
    # A definition that only the reader has put there, as in a feature's cell, has not moved.
    had = names_in(replace(edit.cell, source=edit.base))
    for name in sorted(names_in(edit.cell) & had & homes.keys() - staying):
        moved.setdefault(homes[name], []).append(name)
    return "".join(
        f" Make an edit to {', '.join(names)} in {cell.filename} instead."
        for cell, names in moved.items()
    )


def _regression(work: Work, target: Edition, cells: Sequence[Cell], chapters: Sequence[int]) -> str:
    """Describe a step that merged cells fail, but that the reader's own operator passes."""

    def problems(edition: Edition, cells: Sequence[Cell]) -> dict[str, str]:
        return lifecycle.problems(_exported(cells, chapters), toolkit.folder_of(edition))

    edits = _operator_edits(_foreign_edits(work, target, chapters))
    for own in dict.fromkeys(edit.edition for edit in edits):
        for step, problem in problems(target, cells).items():
            if problem and problems(own, work.cells_of(own)).get(step) == "":
                names = ", ".join(edit.cell.filename for edit in edits if edit.edition == own)
                return (
                    f"With your edit to {names}, the operator does worse there. "
                    f"After a trial {step}, {problem}"
                )
    return ""


def _exported(cells: Sequence[Cell], chapters: Sequence[int]) -> tuple[Cell, ...]:
    return tuple(cell for cell in cells if cell.module and cell.chapter in chapters)


def _has_operator(chapters: Sequence[int]) -> bool:
    return any(chapter in OPERATOR_CHAPTERS for chapter in chapters)


def _operator_edits(edits: Sequence[Edit]) -> list[Edit]:
    return [edit for edit in edits if edit.cell.chapter in OPERATOR_CHAPTERS]


def _foreign_edits(work: Work, target: Edition, chapters: Sequence[int]) -> list[Edit]:
    """Return the edits to other editions, if either edition has their cell in some chapters."""
    reached = {cell.id for cell in target.cells if cell.chapter in chapters}
    return [
        edit
        for edit in work.edits
        if edit.edition != target and (edit.cell.chapter in chapters or edit.cell.id in reached)
    ]
