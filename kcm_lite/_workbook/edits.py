"""Apply a reader's edits to the book's cells, and find the edits that the package loses."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from difflib import SequenceMatcher
from textwrap import dedent

from kcm_lite._workbook.cells import Cell
from kcm_lite._workbook.merge import merge
from kcm_lite._workbook.modules import (
    Statement,
    assemble,
    imported_from,
    names_in,
    parse,
    replaced_by_answer,
)
from kcm_lite._workbook.repeats import Edit, is_repeated
from kcm_lite._workbook.shapes import is_same_code


def header(cell: Cell) -> str:
    """Return an exported cell's directive and the blank lines after it, which the site hides."""
    match = re.match(r".*\n*", cell.source)
    return match[0].removesuffix("\n") + "\n" if match and cell.module else ""


def with_drafts(cells: Iterable[Cell], drafts: Mapping[str, str]) -> list[Cell]:
    """Return the cells with the text of the site's editors, which is given by cell ID."""
    return [replace(c, source=header(c) + drafts[c.id]) if c.id in drafts else c for c in cells]


def replacements(cells: Iterable[Cell]) -> list[tuple[Statement, Statement]]:
    """Return each definition that a later cell replaces, together with its replacement."""
    modules = assemble(cells).values()
    return [(old, new) for module in modules for new, old in module.replaced.items()]


def edited_cells(book: Iterable[Cell], cells: Iterable[Cell]) -> list[Cell]:
    """Return the exported cells that are new or differ from the book's."""
    original = {cell.id: cell.source for cell in book}
    return [c for c in cells if c.module and not is_same_code(c.source, original.get(c.id, ""))]


def rearranged_cells(book: Iterable[Cell], cells: Iterable[Cell]) -> list[Cell]:
    """Return the book's exported cells that the reader has moved, or no longer exports."""
    original = [cell for cell in book if cell.module]
    ids = [cell.id for cell in original], [cell.id for cell in cells if cell.module]
    changes = SequenceMatcher(None, *ids, autojunk=False).get_opcodes()
    return [
        cell for tag, start, end, *_ in changes if tag != "equal" for cell in original[start:end]
    ]


def lost_edits(book: Sequence[Cell], cells: Sequence[Cell]) -> list[tuple[Statement, Statement]]:
    """Return the `replacements` and the answers that discard an edit."""
    original = {cell.id: parse(cell) for cell in book if cell.module}

    def bases(statement: Statement) -> list[Statement]:
        return [s for s in original.get(statement.cell.id, ()) if s.name == statement.name]

    def is_edited(statement: Statement) -> bool:
        return not any(is_same_code(base.text, statement.text) for base in bases(statement))

    def hides_edit(owner: Statement, answer: Statement) -> bool:
        text = replaced_by_answer(owner, answer)
        if any(text in s.text for statements in original.values() for s in statements):
            return False
        texts = (replaced_by_answer(base, answer) for base in bases(owner))
        return not any(is_same_code(dedent(each), dedent(text)) for each in texts)

    def has_edit(later: Statement, old: Statement) -> bool:
        for base in bases(old):
            if merge(base.text, old.text, later.text) == later.text:
                return True
            # After *Start from my code*, the later version is a copy that the book does not have.
            for later_base in bases(later) or [base]:
                if is_repeated(Edit(base.text, old.text), Edit(later_base.text, later.text)):
                    return True
        return False

    successors = dict(replacements(cells))
    lost = []
    for old, new in successors.items():
        final = new
        while final in successors:
            final = successors[final]
        if is_edited(old) and not has_edit(new, old) and not has_edit(final, old):
            lost.append((old, new))
    return lost + [
        (owner, answer)
        for module in assemble(cells).values()
        for owner in module.body
        if (answer := module.answers.get(owner.name)) and hides_edit(owner, answer)
    ]


def reverted_definitions(book: Sequence[Cell], cells: Sequence[Cell]) -> list[str]:
    """Return a warning for each replacement that was renamed or removed, but still has callers."""
    modules, ids = assemble(cells), [cell.id for cell in cells]
    used = set[str]().union(*(s.uses for module in modules.values() for s in module.statements))
    return [
        f"{new.cell.filename} no longer defines {new.name}, so its callers now use the earlier "
        f"version from {actual.cell.filename}. Restore the name, or change the callers too."
        for _, new in replacements(book)
        if new.cell.id in ids and new.name in used and new.cell.module in modules
        for actual in modules[new.cell.module].body
        if actual.name == new.name and actual.cell.id in ids[: ids.index(new.cell.id)]
    ]


def misplaced_definitions(book: Sequence[Cell], cells: Sequence[Cell]) -> list[str]:
    """Return a warning for each replacement that is in the wrong module, where nothing uses it."""
    modules = assemble(cells)
    original = {(cell.module, name) for cell in book if cell.module for name in names_in(cell)}
    homes = {
        statement.name: statement.cell
        for name, module in modules.items()
        for statement in module.body
        if (name, statement.name) in original
    }
    warnings = []
    for name, module in modules.items():
        for statement in module.body:
            home = homes.get(statement.name)
            if not home or (name, statement.name) in original:
                continue
            others = (other.uses for other in module.statements if other is not statement)
            if statement.name not in imported_from(modules, name).union(*others):
                warnings.append(
                    f"{statement.cell.filename} adds {statement.name} to {name}.py, where nothing "
                    f"uses it. The package still uses the one in {home.module}.py, so make your "
                    f"change in {home.filename}."
                )
    return warnings


def unused_definitions(book: Sequence[Cell], cells: Sequence[Cell]) -> list[str]:
    """Return the warnings about code that seems to replace a definition, but does not."""
    return reverted_definitions(book, cells) + misplaced_definitions(book, cells)
