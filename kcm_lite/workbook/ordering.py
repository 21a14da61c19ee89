"""Order a module's statements so that its file reads from top to bottom.

The lessons might define ``sync``, then ``LIMIT``, and then a ``helper`` that a later version of
``sync`` calls. The file has ``LIMIT``, ``helper`` and ``sync``: the constants come first, then the
classes, and each definition follows those that it mentions.

A reader's module follows the order of the book's file instead, so that a small edit makes a small
difference. A statement that they add stays beside its neighbor in the cell.

The module must still do the same when it is imported. So nothing moves past a statement that may
run the package's code or change its objects, such as ``SUPPORTED.add("suspend")``. Between two such
barriers, statements also keep their order if one binds a name that the other binds or evaluates.
"""

import ast
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import lru_cache
from itertools import groupby

Function = ast.FunctionDef | ast.AsyncFunctionDef
Assignment = ast.Assign | ast.AnnAssign | ast.TypeAlias
REFLECTION = frozenset({"globals", "locals", "vars", "dir", "eval", "exec", "sys", "inspect"})
"""A statement that evaluates one of these can reach any definition without naming it."""


@dataclass(frozen=True)
class _Facts:
    """What the order needs to know about a statement.

    Attributes:
        node: Its syntax tree.
        name: The name that it defines, which is empty unless that is all that it does.
        mentions: All names that it reads, in the order of the text.
        evaluates: Those that it needs when the module is imported.
        in_calls: Those that are part of a call or a decorator at that time.
        in_lookups: Those whose attributes or items it reads at that time.
        bases: Those that a class inherits from.
    """

    node: ast.stmt
    name: str
    mentions: tuple[str, ...]
    evaluates: frozenset[str]
    in_calls: frozenset[str]
    in_lookups: frozenset[str]
    bases: frozenset[str]

    @property
    def is_assignment(self) -> bool:
        return isinstance(self.node, Assignment)


def run_at_load(node: ast.AST) -> Iterator[ast.AST]:
    """Yield the parts of a statement that run when its module is imported."""
    yield node
    if isinstance(node, ast.TypeAlias | ast.type_param):  # Python evaluates them on demand
        return
    for child in ast.iter_child_nodes(node):
        if not (isinstance(node, Function) and isinstance(child, ast.stmt)):
            yield from run_at_load(child)


@lru_cache(maxsize=500)
def reading_order(
    texts: tuple[str, ...], package_names: frozenset[str], model: tuple[str, ...] | None
) -> tuple[int, ...]:
    """Return the positions of a module's statements, in the order in which to write them.

    Args:
        texts: The statements in the order in which they run, without the imports.
        package_names: The names that the module defines, or imports from its own package.
        model: For an edited module, the names in the order of the book's file.
    """
    facts = [_facts_of(text) for text in texts]
    order: list[int] = []
    movable: list[int] = []
    plain_classes: set[str] = set()  # inheriting from these runs no code
    objects: set[str] = set()  # even an operator on these can run the package's code
    for position, statement in enumerate(facts):
        uses_object = bool(statement.evaluates & objects)
        if uses_object or not _is_movable(statement, package_names, plain_classes):
            order += [*_reordered(movable, facts, model), position]
            movable = []
            if statement.is_assignment:
                objects.add(statement.name)
            continue
        movable.append(position)
        if isinstance(statement.node, ast.ClassDef) and "__init_subclass__" not in texts[position]:
            plain_classes.add(statement.name)
    return (*order, *_reordered(movable, facts, model))


def _is_movable(statement: _Facts, package_names: frozenset[str], plain: Collection[str]) -> bool:
    may_run = statement.in_calls | statement.in_lookups | statement.bases.difference(plain)
    if may_run & package_names or statement.evaluates & REFLECTION:
        return False
    return bool(statement.name)


def _reordered(
    positions: Sequence[int], facts: Sequence[_Facts], model: Sequence[str] | None
) -> list[int]:
    if model is None:
        waiting = _preferred_order(positions, facts)
    else:
        waiting = _order_like(model, positions, facts)
    added = {each for each in positions if model is not None and facts[each].name not in model}

    def is_next(position: int) -> bool:
        if position in added and position != min(added.intersection(waiting)):
            return False  # their decorators may register them somewhere
        earlier = (facts[other] for other in waiting if other < position)
        return not any(_must_keep_order(other, facts[position]) for other in earlier)

    order = []
    while waiting:
        order.append(next(filter(is_next, waiting)))
        waiting.remove(order[-1])
    return order


def _order_like(
    model: Sequence[str], positions: Sequence[int], facts: Sequence[_Facts]
) -> list[int]:
    """New statements precede the book's next one, unless they continue a list of constants."""
    ranks: dict[int, int] = {}
    for is_new, group in groupby(positions, lambda position: facts[position].name not in model):
        members = list(group)
        if not is_new:
            ranks |= {position: model.index(facts[position].name) for position in members}
            continue
        above, first, below = members[0] - 1, members[0], members[-1] + 1
        if above in ranks and facts[above].is_assignment and facts[first].is_assignment:
            rank = ranks[above]
        else:
            rank = model.index(facts[below].name) if below in positions else len(model)
        ranks |= dict.fromkeys(members, rank)
    return sorted(positions, key=lambda position: ranks[position])


def _preferred_order(positions: Sequence[int], facts: Sequence[_Facts]) -> list[int]:
    by_name = {facts[position].name: position for position in positions}
    definitions = {name for name in by_name if not facts[by_name[name]].is_assignment}
    mentioned = {name for position in positions for name in facts[position].mentions}

    def rank(position: int) -> int:
        statement = facts[position]
        if statement.is_assignment:
            return 1 if statement.evaluates & definitions else 0
        if isinstance(statement.node, ast.ClassDef):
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
    if first.bases & second.bases:  # for ``__subclasses__()``
        return True
    # A call into a library can change what another assignment gets, as with random numbers.
    if not (first.is_assignment and second.is_assignment):
        return False
    both_call = first.in_calls and second.in_calls
    return bool(both_call or first.in_calls & second.evaluates or first.evaluates & second.in_calls)


@lru_cache(maxsize=2000)
def _facts_of(text: str) -> _Facts:
    node = ast.parse(text).body[0]
    at_load = list(run_at_load(node))
    calls: list[ast.AST] = []
    lookups: list[ast.AST] = []
    for part in at_load:
        if isinstance(part, ast.Call):
            calls.append(part)
        elif isinstance(part, ast.Attribute | ast.Subscript):
            lookups.append(part.value)
        elif isinstance(part, ast.comprehension):
            lookups.append(part.iter)
        elif isinstance(part, Function):
            calls += part.decorator_list
        elif isinstance(part, ast.ClassDef):
            calls += [*part.decorator_list, *part.keywords]  # the keywords can name a metaclass

    names = sorted(_names_read(ast.walk(node)), key=lambda name: (name.lineno, name.col_offset))
    binds_more = any(isinstance(part, ast.NamedExpr) for part in at_load)
    return _Facts(
        node,
        name="" if binds_more else defined_name(node),
        mentions=tuple(name.id for name in names),
        evaluates=frozenset(name.id for name in _names_read(at_load)),
        in_calls=_names_in(calls),
        in_lookups=_names_in(lookups),
        bases=_names_in(node.bases if isinstance(node, ast.ClassDef) else []),
    )


def _names_read(nodes: Iterable[ast.AST]) -> list[ast.Name]:
    return [node for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Load)]


def _names_in(trees: Iterable[ast.AST]) -> frozenset[str]:
    return frozenset(name.id for tree in trees for name in _names_read(ast.walk(tree)))


def defined_name(node: ast.stmt) -> str:
    """Return the name of a function, a class or a simple assignment, or else an empty string."""
    match node:
        case ast.FunctionDef() | ast.AsyncFunctionDef() | ast.ClassDef():
            return node.name
        case ast.Assign(targets=[ast.Name(name)]) | ast.AnnAssign(target=ast.Name(name)):
            return name
        case ast.TypeAlias():
            return node.name.id
    return ""
