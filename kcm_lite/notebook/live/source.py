"""Split source code into top-level statements, and find the names that each defines and uses."""

import ast
import builtins
import copy
import dis
from collections.abc import Container, Iterable, Iterator
from dataclasses import dataclass
from functools import cached_property
from types import CodeType

Function = ast.FunctionDef | ast.AsyncFunctionDef
Import = ast.Import | ast.ImportFrom
type DottedName = tuple[str, ...]


@dataclass(frozen=True)
class Uses:
    """The names that some code reads and calls immediately, and those that its functions read."""

    read: set[DottedName]
    called: set[DottedName]
    deferred: set[DottedName]

    @classmethod
    def of(cls, node: ast.AST) -> Uses:
        uses = cls(set(), set(), set())
        uses._visit(node)
        return uses

    def _visit(self, node: ast.AST) -> None:
        children: Iterable[ast.AST | None] = ast.iter_child_nodes(node)
        decorators = getattr(node, "decorator_list", [])
        self.called.update(_dotted_names(decorators))
        if isinstance(node, Function | ast.Lambda):
            for part in node.body if isinstance(node.body, list) else [node.body]:
                self.deferred.update(_dotted_names(ast.walk(part)))
            children = [*decorators, *node.args.defaults, *node.args.kw_defaults]
        elif isinstance(node, ast.AnnAssign):
            children = [node.value]
        elif isinstance(node, ast.TypeAlias | ast.type_param):  # Python evaluates them on demand
            children = []
        elif isinstance(node, ast.Call):
            self.called.update(_dotted_names([node.func]))
        self.read.update(_dotted_names([node]))
        for child in filter(None, children):
            self._visit(child)


@dataclass(frozen=True, eq=False)
class Statement:
    """A top-level statement of a module or of a cell."""

    node: ast.stmt
    filename: str

    @cached_property
    def fingerprint(self) -> str:
        """Equal for statements that differ only in formatting and comments."""
        return ast.dump(self.node)

    @cached_property
    def names(self) -> tuple[str, ...]:
        """The global names that the statement binds."""
        return tuple(dict.fromkeys(_bound_names(self.node)))

    @cached_property
    def uses(self) -> Uses:
        return Uses.of(self.node)

    @cached_property
    def mentions(self) -> frozenset[str]:
        """Every name and attribute through which the statement can depend on a global."""
        if isinstance(self.node, Import):
            return frozenset([self.node.names[0].name, *self.names])
        return frozenset(part for dotted in self.uses.read | self.uses.deferred for part in dotted)

    @property
    def is_import(self) -> bool:
        return isinstance(self.node, Import)

    @property
    def is_definition(self) -> bool:
        """Whether the statement only binds names, so that it is safe to run again."""
        kinds = Function | ast.ClassDef | ast.Assign | ast.AnnAssign | ast.TypeAlias
        return isinstance(self.node, kinds) and bool(self.names)

    @property
    def methods(self) -> list[str]:
        """The attribute names of the methods, if this is a class."""
        if not isinstance(self.node, ast.ClassDef):
            return []
        prefix = "_" + self.node.name.lstrip("_")
        names = (item.name for item in self.node.body if isinstance(item, Function))
        return [prefix + n if n.startswith("__") and not n.endswith("__") else n for n in names]

    @cached_property
    def layout(self) -> ast.AST:
        """The parts of a class that are fixed at its creation: everything except method code."""
        layout = copy.copy(self.node)
        if isinstance(layout, ast.ClassDef):
            layout.body = [n for n in layout.body if not (isinstance(n, Function) or _is_string(n))]
            # Dataclasses and structs generate code that depends on which special methods exist.
            layout.body += [ast.Expr(ast.Constant(n)) for n in self.methods if n.endswith("__")]
        return layout


def parse(source: str, filename: str) -> tuple[Statement, ...]:
    """Return the statements that have an effect, with one statement for each imported name."""
    nodes: list[ast.stmt] = []
    for node in ast.parse(source, filename).body:
        if isinstance(node, ast.ImportFrom) and node.module == "__future__":
            continue  # the module decides how a cell is compiled
        if isinstance(node, Import):
            # The exporter merges imports, so only single names compare equal with the module's.
            for alias in node.names:
                single = copy.copy(node)
                single.names = [alias]
                nodes.append(single)
        elif not (_is_string(node) or _is_for_type_checkers(node)):
            nodes.append(node)
    return tuple(Statement(node, filename) for node in nodes)


def undefined_globals(code: CodeType, defined: Container[str]) -> Iterator[tuple[str, int]]:
    """Yield name and line of each global that a function would fail to find when it is called."""
    for instruction in dis.get_instructions(code):
        name = instruction.argval
        if instruction.opname == "LOAD_GLOBAL" and not (name in defined or hasattr(builtins, name)):
            line = instruction.positions.lineno if instruction.positions else None
            yield name, line or code.co_firstlineno
    for constant in code.co_consts:
        if isinstance(constant, CodeType) and not _describes_types(constant):
            yield from undefined_globals(constant, defined)


def _describes_types(code: CodeType) -> bool:
    """Whether code computes annotations, the value of a ``type`` statement, or a bound."""
    return code.co_name == "__annotate__" or code.co_varnames[:1] == (".format",)


def _bound_names(node: ast.AST) -> Iterator[str]:
    if isinstance(node, Function | ast.ClassDef):
        yield node.name
    elif isinstance(node, ast.alias):
        yield node.asname or node.name.partition(".")[0]
    elif isinstance(node, ast.Name) and not isinstance(node.ctx, ast.Load):
        yield node.id
    elif not isinstance(node, ast.comprehension | ast.Lambda):
        for child in ast.iter_child_nodes(node):
            yield from _bound_names(child)


def _dotted_names(nodes: Iterable[ast.AST]) -> Iterator[DottedName]:
    for node in nodes:
        attributes: DottedName = ()
        while isinstance(node, ast.Attribute):
            attributes = (node.attr, *attributes)
            node = node.value
        if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Load):
            yield (node.id, *attributes)


def _is_string(node: ast.stmt) -> bool:
    return isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)


def _is_for_type_checkers(node: ast.stmt) -> bool:
    return (
        isinstance(node, ast.If)
        and ast.unparse(node.test) in ("TYPE_CHECKING", "typing.TYPE_CHECKING")
        and not node.orelse
    )
