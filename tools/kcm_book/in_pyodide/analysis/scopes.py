"""Collect the names that statements bind, each with the syntax from which its value comes."""

import ast
from collections.abc import Iterable
from dataclasses import dataclass, field

from kcm_lite.workbook.cells import Cell
from kcm_lite.workbook.modules import Definition

Function = ast.FunctionDef | ast.AsyncFunctionDef
SKIPPED = {ast.Name, ast.Attribute, ast.Constant, ast.Load, ast.Store}
"""Most nodes have these types, and hardly ever contain a binding."""


@dataclass(eq=False)
class Binding:
    """A name in the source.

    Attributes:
        name: The name.
        node: The definition, assignment, parameter or other node that binds it.
        scope: Where the names in its annotation and its value are looked up.
        cell: The cell that has the node. The toolkit's modules have none.
        annotation: Its declared type.
        value: What it is assigned. ``*pods`` stands for one item of ``pods``.
        imported: The dotted path of what it imports.
    """

    name: str
    node: ast.stmt | ast.expr | ast.arg | ast.ExceptHandler
    scope: Scope
    cell: Cell | None
    annotation: ast.expr | None = None
    value: ast.expr | None = None
    imported: str = ""


@dataclass(eq=False)
class Scope:
    """The names of a module, an example, a class or a function.

    Attributes:
        module: The name of the package's module that it belongs to, if any.
        parent: The scope that has the names which this one lacks.
        owner: The class of ``self``.
        names: Its own names.
    """

    module: str = ""
    parent: Scope | None = None
    owner: Binding | None = None
    names: dict[str, Binding] = field(default_factory=dict)

    def visible(self) -> dict[str, Binding]:
        """Return its own names and those of its parents."""
        return (self.parent.visible() if self.parent else {}) | self.names

    def add(self, nodes: Iterable[ast.AST], cell: Cell | None) -> None:
        """Bind the names in some nodes. A later binding replaces an earlier one."""
        for node in nodes:
            if type(node) in SKIPPED:
                continue
            if isinstance(node, Definition):
                self.names[node.name] = Binding(node.name, node, self, cell)
            elif isinstance(node, ast.Import | ast.ImportFrom):
                self._add_import(node, cell)
            else:
                self._add_variables(node, cell)
                # The names that an expression binds matter only in functions and examples.
                if self.parent or not isinstance(node, ast.Assign | ast.AnnAssign):
                    self.add(ast.iter_child_nodes(node), cell)

    def inside(self, node: Definition, cell: Cell | None) -> Scope:
        """Return the scope of a function or a class that this scope defines."""
        inner = Scope(self.module, self, self.owner)
        if isinstance(node, ast.ClassDef):
            inner.owner = Binding(node.name, node, self, cell)
            inner.add(node.body, cell)
        else:
            inner.add([*node.body, node.args], cell)  # a parameter's annotation says the most
        return inner

    def at(self, nodes: Iterable[ast.AST], cell: Cell, line: int, indent: int) -> Scope:
        """Return the innermost scope around a line that has this indentation."""
        blocks = (n for n in nodes if isinstance(n, ast.stmt | ast.ExceptHandler))
        above = [node for node in blocks if node.lineno <= line]
        if not above:
            return self
        node = above[-1]
        if line > (node.end_lineno or 0) and indent <= node.col_offset:
            return self
        scope = self.inside(node, cell) if isinstance(node, Definition) else self
        return scope.at(ast.iter_child_nodes(node), cell, line, indent)

    def _add_import(self, node: ast.Import | ast.ImportFrom, cell: Cell | None) -> None:
        for alias in node.names:
            name = alias.asname or alias.name.partition(".")[0]
            if isinstance(node, ast.Import):
                path = alias.name if alias.asname else name
            else:
                path = "." * node.level + ".".join(filter(None, [node.module, alias.name]))
            self.names[name] = Binding(name, node, self, cell, imported=path)

    def _add_variables(self, node: ast.AST, cell: Cell | None) -> None:
        match node:
            case ast.arg(name, annotation) | ast.ExceptHandler(annotation, str(name)):
                self.names[name] = Binding(name, node, self, cell, annotation)
            case ast.AnnAssign(target, annotation, value):
                self._assign(target, value, cell, annotation)
            case ast.Assign(targets, value):
                for each in targets:
                    self._assign(each, value, cell)
            case ast.NamedExpr(variable, value) | ast.TypeAlias(variable, _, value):
                self._assign(variable, value, cell)
            case ast.withitem(value, ast.expr() as entered):
                self._assign(entered, value, cell)
            case ast.For(item, items) | ast.AsyncFor(item, items) | ast.comprehension(item, items):
                self._assign(item, ast.Starred(items, ast.Load()), cell)

    def _assign(
        self,
        target: ast.expr,
        value: ast.expr | None,
        cell: Cell | None,
        annotation: ast.expr | None = None,
    ) -> None:
        match target:
            case ast.Name(name):
                self.names[name] = Binding(name, target, self, cell, annotation, value)
            case ast.Attribute(ast.Name("self"), name):
                binding = Binding(name, target, self, cell, annotation, value)
                self.names.setdefault(f"self.{name}", binding)
            case ast.Tuple(parts) | ast.List(parts):
                for part in parts:
                    self._assign(part, None, cell)
            case ast.Starred(rest):
                self._assign(rest, None, cell)


def class_members(owner: Binding, node: ast.ClassDef) -> dict[str, Binding]:
    """Return the names in a class's body, and the attributes that its methods give to ``self``."""
    body = owner.scope.inside(node, owner.cell)
    members = dict(body.names)
    for method in node.body:
        if isinstance(method, Function):
            for key, binding in body.inside(method, owner.cell).names.items():
                if key.startswith("self."):
                    members.setdefault(binding.name, binding)
    return members
