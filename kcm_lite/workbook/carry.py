"""Find a reader's edits to one edition, and carry them to another, by cell ID.

For example, a reader has changed one line of ``connect`` in chapter 2. The book has since moved
that cell to page 7, and corrected another line. The result has the cell on page 7, with both
changes. If both had changed the same line, it would have the reader's text, as a conflict. If the
book had dropped the cell, or no longer called ``connect``, the edit would be an `Obstacle`.
"""

import ast
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import NamedTuple

from kcm_lite.workbook.cells import Cell, CellError
from kcm_lite.workbook.directives import respelled
from kcm_lite.workbook.editions import Edition
from kcm_lite.workbook.edits import lost_edits, rearranged_cells, replacements
from kcm_lite.workbook.merge import lacks_changes, merge
from kcm_lite.workbook.modules import Module, Statement, answer_in, assemble, defined_names, parse
from kcm_lite.workbook.references import Name, reachable, references
from kcm_lite.workbook.repeats import Rewrite, is_repeated
from kcm_lite.workbook.shapes import is_same_code


class Obstacle(CellError):
    """An edit does not fit another edition."""


@dataclass(frozen=True)
class Edit:
    """What a reader has done to one exported cell.

    Attributes:
        edition: The edition in which they did it.
        cell: Their version, or the edition's if they have removed it.
        base: The text from which they started, which is empty for their own cell.
        above: If they chose the cell's place, the IDs of the cells above it in its chapter.
        is_removed: Whether the cell is gone, or no longer exported.
    """

    edition: Edition
    cell: Cell
    base: str
    above: tuple[str, ...] | None = None
    is_removed: bool = False


def edits_since(
    edition: Edition, cells: Sequence[Cell], chapters: Collection[int]
) -> Iterator[Edit]:
    """Yield the differences between some chapters of an edition and the reader's cells of them."""
    original = {cell.id: cell for cell in edition.cells}
    book = [cell for cell in edition.cells if cell.chapter in chapters]
    exported = [cell for cell in cells if cell.module]
    rearranged = {cell.id for cell in rearranged_cells(book, exported)}
    for index, cell in enumerate(exported):
        above = tuple(other.id for other in exported[:index] if other.chapter == cell.chapter)
        base = original.get(cell.id)
        if not base:
            yield Edit(edition, cell, "", above)
        elif cell.id in rearranged or cell.chapter != base.chapter:
            yield Edit(edition, cell, base.source, above)
        elif not is_same_code(cell.source, base.source) and not is_unanswered(cell):
            yield Edit(edition, cell, base.source)
    for cell in book:
        if not cell.target and all(cell.id != other.id for other in exported):
            yield Edit(edition, cell, cell.source, is_removed=True)


def is_unanswered(cell: Cell) -> bool:
    """Return whether a cell is a blank that adds nothing to the package."""
    with suppress(SyntaxError, CellError):
        return bool(cell.target) and not answer_in(cell)
    return False


def carry(
    edits: Sequence[Edit], start: Sequence[Cell], target: Edition
) -> tuple[list[Cell], list[Edit]]:
    """Return some cells with the edits, and the conflicts, which lack the target's changes.

    Args:
        edits: The edits to other editions.
        start: The target's cells, with the edits that the reader has made to those.
        target: Their edition.

    Raises:
        Obstacle: An edit would be lost.
    """
    cells, conflicts = _apply(edits, start, target)
    with suppress(SyntaxError):  # loading the package reports that
        for edition in dict.fromkeys(edit.edition for edit in edits):
            related = [edit for edit in edits if edit.edition == edition]
            _check_new_names(related, cells, target)
            _check_effects(related, cells, target)
        _check_replacements(edits, cells, target)
    return cells, conflicts


class Replacement(NamedTuple):
    """A reader's definition in an ``edit``, with the book's ``old`` and ``new`` versions of it."""

    edit: Edit
    mine: Statement
    old: Statement
    new: Statement


def outdated_replacements(edits: Sequence[Edit], target: Edition) -> Iterator[Replacement]:
    """Yield each definition of the reader's that replaces one that has changed since.

    Such a copy merges without a conflict, although it may lack the book's change.
    """
    new = _definitions(assemble(target.cells))
    for edition in dict.fromkeys(edit.edition for edit in edits):
        old = _definitions(assemble(edition.cells))
        for edit in (each for each in edits if each.edition == edition):
            for mine in (each for base, each in _changed_definitions(edit) if not base):
                name = edit.cell.module, mine.name
                if name in old and name in new and not _has_same_effect(old[name], new[name]):
                    yield Replacement(edit, mine, old[name], new[name])


def stale_copies(edits: Sequence[Edit], target: Edition) -> list[Replacement]:
    """Return the `outdated_replacements` that are in the package, and lack the book's change."""
    in_package = _definitions(assemble(_apply(edits, target.cells, target)[0])).values()
    places = {(each.cell.id, each.name) for each in in_package}
    return [
        copy
        for copy in outdated_replacements(edits, target)
        if (copy.edit.cell.id, copy.mine.name) in places
        and lacks_changes(copy.old.text, copy.mine.text, copy.new.text)
    ]


def _apply(
    edits: Sequence[Edit], start: Sequence[Cell], target: Edition
) -> tuple[list[Cell], list[Edit]]:
    cells, conflicts = list(start), []
    original = {cell.id: cell.source for cell in target.cells}
    for edit in edits:
        cell = edit.cell
        if there := next((c for c in cells if c.id == cell.id and c.module), None):
            index = cells.index(there)
            book = original.get(cell.id, "")
            text = book if is_same_code(there.source, book) else there.source
            merged = None if edit.is_removed else merge(edit.base, respelled(cell.source), text)
            if not merged and text != book:
                raise Obstacle(f"You have edited {cell.filename} differently in two editions.")
            del cells[index]
            if edit.is_removed:
                continue
            if not merged and lacks_changes(edit.base, cell.source, text):
                conflicts.append(edit)
            if edit.above is None:
                cells.insert(index, replace(there, source=merged or cell.source))
                continue
            cell = replace(cell, source=merged or cell.source)
        elif edit.is_removed:
            continue
        elif edit.base and edit.above is None:
            raise Obstacle(f"You have edited {cell.filename}, which is missing there.")
        _insert(cell, edit.above or (), cells)
    return cells, conflicts


def _insert(cell: Cell, above: Collection[str], cells: list[Cell]) -> None:
    """Keep a cell in its chapter, below the same cells, unless its module now starts later."""
    places = [i for i, other in enumerate(cells) if other.id in above]
    index = max(
        (i + 1 for i in places if cells[i].chapter == cell.chapter),
        default=sum(other.chapter < cell.chapter for other in cells),
    )
    related = [i for i in places if cells[i].module == cell.module]
    if related and all(other.module != cell.module for other in cells[:index]):
        index, cell = related[-1] + 1, replace(cell, chapter=cells[related[-1]].chapter)
    cells.insert(index, cell)


def _check_replacements(edits: Sequence[Edit], cells: Sequence[Cell], target: Edition) -> None:
    """Reject an edit to a definition that was final in its edition, but is replaced here."""
    by_id = {edit.cell.id: edit for edit in edits}
    in_book = {cell.id for cell in target.cells if not cell.target}
    for old, new in lost_edits(target.cells, cells):
        if not (edit := by_id.get(old.cell.id)) or new.cell.id not in in_book:
            continue
        changed = (mine.name for _, mine in _changed_definitions(edit))
        if not edit.cell.target and old.name not in changed:
            continue  # a comment, or the book's earlier text, which a conflict has kept
        related = [other for other in edits if other.edition == edit.edition]
        own = _apply(related, edit.edition.cells, edit.edition)[0]
        not_final = [each for each, _ in replacements(own) if each.name == old.name]
        not_final += [each for each, _ in lost_edits(edit.edition.cells, own)]
        if all(each.cell.id != old.cell.id for each in not_final):
            raise Obstacle(
                f"You have edited {old.name} in {edit.cell.filename}, but "
                f"{new.cell.filename} replaces that definition there."
            )


def _check_new_names(edits: Sequence[Edit], cells: Sequence[Cell], target: Edition) -> None:
    """Reject a definition of the reader's own if the target has started to use its name."""
    edition = edits[0].edition
    before = _bindings(assemble(edition.cells))
    book = _bindings(assemble(target.cells))
    own = _definitions(assemble(_apply(edits, edition.cells, edition)[0]))
    module_of = {cell.id: cell.module for cell in cells}
    for (module, name), mine in own.items():
        key = module_of.get(mine.cell.id, module), name
        other = book.get(key)
        if not other or (module, name) in before or _has_same_effect(mine, other):
            continue
        if not _replaces_with_callers(mine, key, cells, target):
            raise Obstacle(
                f"You have added {name} in {mine.cell.filename}, but {other.cell.filename} has "
                "its own code with that name there. Give yours another name."
            )


def _replaces_with_callers(
    mine: Statement, name: Name, cells: Sequence[Cell], target: Edition
) -> bool:
    """Return whether a reader's cell replaces a helper of the book, and everything that uses it."""
    modules = assemble(target.cells)
    callers = [each for each, used in references(modules).items() if name in used]
    book = _definitions(modules)
    after = _definitions(assemble(cells))
    return bool(callers) and all(
        each in after and after[each].cell.id == mine.cell.id != book[each].cell.id
        for each in [name, *callers]
        if each in book
    )


def _bindings(modules: dict[str, Module]) -> dict[Name, Statement]:
    """Return the statement that defines or imports each name."""
    return {
        (module_name, name): statement
        for module_name, module in modules.items()
        for statement in [*module.all_imports, *module.body]
        for name in defined_names(statement.node)
    }


def _check_effects(edits: Sequence[Edit], cells: Sequence[Cell], target: Edition) -> None:
    """Reject an edit that takes effect in its own edition, but not here.

    The text of such an edit can merge without a conflict, and the package can pass every trial.
    For example, the reader has replaced a function that the target no longer calls.

    Args:
        edits: The edits to one edition.
        cells: The target's cells, with all edits.
        target: Their edition.
    """
    edition = edits[0].edition
    own = assemble(_apply(edits, edition.cells, edition)[0])
    merged = assemble(cells)
    before, after = _definitions(own), _definitions(merged)
    book = _definitions(assemble(target.cells))

    # A definition that the book's code did not use is for other programs, or for later.
    old_uses = references(own)
    old_book = _definitions(assemble(edition.cells))
    used_by_book = set[Name]().union(*(old_uses.get(name, ()) for name in old_book))
    used_before = reachable(used_by_book, old_uses)
    uses = references(merged)
    roots = [name for name in uses if name in book or name not in used_before]
    in_use = reachable(roots, uses)

    module_of = {cell.id: cell.module for cell in cells}
    for edit in edits:
        lost = []
        for base, mine in _changed_definitions(edit):
            final = before.get((edit.cell.module, mine.name))
            if not final or final.cell.id != edit.cell.id:
                continue  # a later cell replaces it in its own edition too
            name = module_of[edit.cell.id], mine.name
            if name not in after or name not in in_use:
                lost.append(mine.name)
            elif name in book and _lacks_edit(after[name], book[name], base, mine):
                # The book may have moved the edited lines into a helper in the same cell.
                helpers = [each for each in sorted(reachable([name], uses)) if each in after]
                helpers = [each for each in helpers if after[each].cell.id == edit.cell.id]
                texts = (_text_of(helpers, each) for each in (book, after))
                if is_repeated(Rewrite(base, mine.text), Rewrite(*texts)):
                    continue
                raise Obstacle(
                    f"You have edited {mine.name} in {edit.cell.filename}, but "
                    f"{book[name].cell.filename} replaces that definition there."
                )
        if lost:
            raise Obstacle(
                f"You have edited {', '.join(lost)} in {edit.cell.filename}, but the package "
                "does not use that code there."
            )


def _definitions(modules: dict[str, Module]) -> dict[Name, Statement]:
    return {(name, each.name): each for name, module in modules.items() for each in module.body}


def _text_of(names: Sequence[Name], definitions: dict[Name, Statement]) -> str:
    return "\n".join(definitions[name].text for name in names if name in definitions)


def _changed_definitions(edit: Edit) -> Iterator[tuple[str, Statement]]:
    """Yield each definition whose code the reader has written, after the text that it had."""
    if edit.cell.target:
        return  # an answer takes the place of the book's version, wherever that is
    bases = {each.name: each for each in parse(replace(edit.cell, source=edit.base))}
    for mine in parse(edit.cell):
        base = bases.get(mine.name)
        if mine.name not in ("", "__doc__") and not (base and _has_same_effect(base, mine)):
            yield base.text if base else "", mine


def _lacks_edit(merged: Statement, book: Statement, base: str, mine: Statement) -> bool:
    """Return whether a definition is still the book's, although that does not have the edit."""
    if not _has_same_effect(merged, book) or _has_same_effect(mine, book):
        return False
    return merge(base, mine.text, book.text) != book.text


def _has_same_effect(one: Statement, other: Statement) -> bool:
    return ast.dump(one.node) == ast.dump(other.node)
