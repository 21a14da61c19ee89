"""Order a module's statements so that its file reads from top to bottom.

The lessons might define ``sync``, then ``LIMIT``, then a ``helper`` that a later version of ``sync``
calls. The file has ``LIMIT``, ``helper`` and ``sync``: the constants come first, then
the classes, and each definition follows those that it mentions.

A reader's module must still do the same when it is imported. Nothing moves past a statement that
may run the package's code or change its objects, such as ``SUPPORTED.add("suspend")``. Between two
of those, statements also keep their order if one binds a name that the other binds or evaluates.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import lru_cache

Function = ast.FunctionDef | ast.AsyncFunctionDef


@dataclass(frozen=True)
class _Facts:
    """What the order needs to know about a statement.

    Attributes:
        name: The name that it defines, which is empty unless that is all that it does.
        is_assignment: Whether that name is not a function or a class.
        is_class: Whether it is a class.
        mentions: All names that it reads, in the order of the text.
        evaluates: Those that it needs when the module is imported.
        passes: Those that are part of a call or a decorator at that time.
        is_subclass: Whether it is a class whose base may record it in ``__init_subclass__``.
    """

    name: str
    is_assignment: bool
    is_class: bool
    mentions: tuple[str, ...]
    evaluates: frozenset[str]
    passes: frozenset[str]
    is_subclass: bool


def run_at_load(node: ast.AST) -> Iterator[ast.AST]:
    """Yield the parts of a statement that run when its module is imported."""
    yield node
    for child in ast.iter_child_nodes(node):
        if not (isinstance(node, Function) and isinstance(child, ast.stmt)):
            yield from run_at_load(child)


@lru_cache(maxsize=500)
def reading_order(texts: tuple[str, ...], package_names: frozenset[str]) -> tuple[int, ...]:
    """Return the positions of a module's statements, in the order in which to write them.

    Args:
        texts: The statements in the order in which they run, without the imports.
        package_names: The names that the module defines, or imports from its own package.
    """
    facts = [_facts_of(text, package_names) for text in texts]
    order: list[int] = []
    movable: list[int] = []
    for position, statement in enumerate(facts):
        if statement.name and not statement.passes & package_names:
            movable.append(position)
        else:
            order += [*_reordered(movable, facts), position]
            movable = []
    return (*order, *_reordered(movable, facts))


def _reordered(positions: Sequence[int], facts: Sequence[_Facts]) -> list[int]:
    waiting = _preferred_order(positions, facts)
    order = []
    while waiting:
        for position in waiting:
            earlier = [facts[other] for other in waiting if other < position]
            if not any(_must_keep_order(other, facts[position]) for other in earlier):
                break
        waiting.remove(position)
        order.append(position)
    return order


def _preferred_order(positions: Sequence[int], facts: Sequence[_Facts]) -> list[int]:
    by_name = {facts[position].name: position for position in positions}
    definitions = {facts[p].name for p in positions if not facts[p].is_assignment}
    mentioned = {name for position in positions for name in facts[position].mentions}

    def rank(position: int) -> int:
        statement = facts[position]
        if statement.is_assignment:
            return 1 if statement.evaluates & definitions else 0
        if statement.is_class:
            return 2
        # Starting from the main functions puts their steps in the order in which they run.
        return 4 if statement.name in mentioned else 3

    order: list[int] = []
    visited = set()

    def visit(position: int) -> None:
        if position not in visited:
            visited.add(position)
            for name in facts[position].mentions:
                if name in by_name:
                    visit(by_name[name])
            order.append(position)

    for position in sorted(positions, key=rank):
        visit(position)
    return order


def _must_keep_order(first: _Facts, second: _Facts) -> bool:
    if first.name in (second.name, *second.evaluates) or second.name in first.evaluates:
        return True
    if first.is_subclass and (second.is_subclass or second.is_assignment) and second.evaluates:
        return True
    # A call into a library can change what the next one returns, as with random numbers.
    return bool(first.is_assignment and second.is_assignment and first.passes and second.passes)


@lru_cache(maxsize=2000)
def _facts_of(text: str, package_names: frozenset[str]) -> _Facts:
    node = ast.parse(text).body[0]
    at_load = list(run_at_load(node))
    calls: list[ast.AST] = [part for part in at_load if isinstance(part, ast.Call)]
    for part in at_load:
        if isinstance(part, Function | ast.ClassDef):
            calls += part.decorator_list
        if isinstance(part, ast.ClassDef):
            calls += part.keywords  # a metaclass

    names = sorted(_names_read(ast.walk(node)), key=lambda name: (name.lineno, name.col_offset))
    bases = {ast.unparse(base) for base in getattr(node, "bases", ())}
    binds_more = any(isinstance(part, ast.NamedExpr) for part in at_load)
    return _Facts(
        name="" if binds_more else _defined_name(node),
        is_assignment=not isinstance(node, Function | ast.ClassDef),
        is_class=isinstance(node, ast.ClassDef),
        mentions=tuple(name.id for name in names),
        evaluates=frozenset(name.id for name in _names_read(at_load)),
        passes=frozenset(name.id for call in calls for name in _names_read(ast.walk(call))),
        is_subclass=bool(bases & package_names),
    )


def _names_read(nodes: Iterable[ast.AST]) -> list[ast.Name]:
    return [node for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Load)]


def _defined_name(node: ast.stmt) -> str:
    match node:
        case ast.FunctionDef() | ast.AsyncFunctionDef() | ast.ClassDef():
            return node.name
        case ast.Assign(targets=[ast.Name(name)]) | ast.AnnAssign(target=ast.Name(name)):
            return name
    return ""
