"""Find what an expression refers to, from assignments, annotations and the book's usual names.

Take ``controller.queue.add`` in a function without annotations. The package usually annotates a
parameter ``controller`` as ``Controller``, so it is an instance of that class. ``__init__`` has
``self.queue = RetryQueue()``, which makes another instance. That class inherits ``add``.
"""

import ast
import builtins
from collections.abc import Iterator
from dataclasses import dataclass

from kcm_book.in_pyodide.analysis import libraries
from kcm_book.in_pyodide.analysis.context import Context
from kcm_book.in_pyodide.analysis.libraries import Loaded
from kcm_book.in_pyodide.analysis.repair import statements_in
from kcm_book.in_pyodide.analysis.scopes import Binding, Function, Scope, class_members
from kcm_lite.workbook import aliases
from kcm_lite.workbook.modules import Definition

BUILTINS = Loaded("builtins", builtins)
PACKAGE = Scope()
"""Stands for ``my_manager``, whose members are its modules and its aliases."""
HOMES = {name: home for home, names in aliases.NAMES.items() for name in names}
LITERALS: dict[type[ast.expr], type] = {
    ast.Dict: dict,
    ast.DictComp: dict,
    ast.List: list,
    ast.ListComp: list,
    ast.Set: set,
    ast.SetComp: set,
    ast.Tuple: tuple,
    ast.JoinedStr: str,
}
MAX_STEPS = 100
"""Ends the search in imports, aliases or base classes that form a cycle."""

type Symbol = Binding | Loaded | Scope


@dataclass(frozen=True)
class Instance:
    """An object of a class. A collection also has its items, or its keys and values."""

    of: Binding | Loaded
    items: tuple[Instance | None, ...] = ()


type Value = Symbol | Instance | None


class Inference:
    """Answers one question about a cell. ``None`` always means that something is unknown."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._steps = 0
        self._evaluating: set[ast.AST] = set()

    def symbol(self, node: ast.expr, scope: Scope) -> Symbol | None:
        """Return the definition of a name or an attribute."""
        match node:
            case ast.Name(name):
                return self._follow(scope.visible().get(name)) or libraries.member(BUILTINS, name)
            case ast.Attribute(owner, name):
                return self.member(self.value(owner, scope), name)
        return None

    def value(self, node: ast.expr | None, scope: Scope) -> Value:
        """Return what an expression evaluates to."""
        match node:
            case None:
                return None
            case ast.Name("self") if scope.owner:
                return Instance(scope.owner)
            case ast.Name(name):
                return self._value_of(self.symbol(node, scope)) or self._guess(name, scope)
            case ast.Attribute():
                return self._value_of(self.symbol(node, scope))
            case ast.Await(inner) | ast.NamedExpr(_, inner) | ast.Subscript(inner, ast.Slice()):
                return self.value(inner, scope)
            case ast.BoolOp(_, [first, *_, second]) | ast.IfExp(_, first, second):
                return self.value(first, scope) or self.value(second, scope)
            case ast.Subscript(collection):
                return _item(self.value(collection, scope), -1)
            case ast.Starred(collection):
                return _item(self.value(collection, scope), 0)
            case ast.Call(function):
                return self._result(function, scope)
            case ast.Constant(constant) if constant is not None:
                return _builtin(type(constant))
        return _builtin(LITERALS[type(node)]) if type(node) in LITERALS else None

    def members(self, value: Value) -> dict[str, Binding | None]:
        """Return the names of a value's attributes, with their bindings if they have source."""
        found: dict[str, Binding | None] = {}
        if value is PACKAGE:
            offered = [name for name in HOMES if self.member(PACKAGE, name)]
            return dict.fromkeys([*self._context.module_names(), *offered])
        for namespace in self._namespaces(value):
            if isinstance(namespace, Loaded):
                found = dict.fromkeys(dir(namespace.value)) | found
            else:
                found = {**namespace, **found}
        return found

    def member(self, value: Value, name: str) -> Symbol | None:
        """Return the definition of one attribute."""
        if value is PACKAGE:
            home = self._context.module(HOMES.get(name, "__init__"))
            return self._context.module(name) or self.member(home, name)
        for namespace in self._namespaces(value):
            if isinstance(namespace, Loaded):
                if found := libraries.member(namespace, name):
                    return found
            elif name in namespace:
                return self._follow(namespace[name])
        return None

    def imported(self, path: str) -> Symbol | None:
        """Return what a dotted path imports. It starts with a dot inside the package."""
        first, *names = path.removesuffix(".").split(".")
        found: Symbol | None = PACKAGE if first in ("", "my_manager") else libraries.module(first)
        for name in names:
            found = self.member(found, name)
        return found

    def _follow(self, binding: Binding | None) -> Symbol | None:
        self._steps += 1
        if self._steps > MAX_STEPS:
            return None
        return self.imported(binding.imported) if binding and binding.imported else binding

    def _namespaces(self, value: Value) -> Iterator[Loaded | dict[str, Binding]]:
        """Yield the places that have a value's attributes, in the order of lookup."""
        match value:
            case Instance(owner):
                yield from self._namespaces(owner)
            case Loaded():
                yield value
            case Scope():
                yield value.names
            case Binding(node=ast.ClassDef() as node):
                yield class_members(value, node)
                for base in node.bases:
                    yield from self._namespaces(self.symbol(base, value.scope))

    def _value_of(self, symbol: Symbol | None) -> Value:
        if not isinstance(symbol, Binding) or isinstance(symbol.node, Definition):
            return symbol
        if symbol.node in self._evaluating:  # as in pod = pod.copy()
            return None
        self._evaluating.add(symbol.node)
        declared = self._instance(symbol.annotation, symbol.scope)
        value = declared or self.value(symbol.value, symbol.scope)
        self._evaluating.remove(symbol.node)
        return value

    def _guess(self, name: str, scope: Scope) -> Instance | None:
        return self._instance(self._context.usual_annotation(name), scope)

    def _result(self, function: ast.expr, scope: Scope) -> Value:
        match function:
            case ast.Attribute(collection, "get" | "pop" | "values" as method):
                if item := _item(self.value(collection, scope), -1):
                    return _builtin(list, item) if method == "values" else item
        called = self._value_of(self.symbol(function, scope))
        if isinstance(called, Binding) and isinstance(called.node, Function):
            return self._instance(called.node.returns, called.scope)
        return _instance_of(called)

    def _instance(self, annotation: ast.expr | None, scope: Scope) -> Instance | None:
        """Return an object of the type that an annotation names."""
        match annotation:
            case ast.Constant(str(text)):
                match statements_in(text):
                    case [ast.Expr(quoted)]:
                        return self._instance(quoted, scope)
            case ast.BinOp(left, ast.BitOr(), right):
                return self._instance(left, scope) or self._instance(right, scope)
            case ast.Subscript(generic, inner):
                if found := self._instance(generic, scope):
                    parts = inner.elts if isinstance(inner, ast.Tuple) else [inner]
                    return Instance(found.of, tuple(self._instance(part, scope) for part in parts))
            case ast.Name() | ast.Attribute():
                symbol = self.symbol(annotation, scope)
                symbol = symbol or self.symbol(annotation, self._context.examples)  # not imported
                if isinstance(symbol, Binding) and symbol.value:  # an alias, such as Object
                    return self._instance(symbol.value, symbol.scope)
                return _instance_of(symbol)
        return None


def _instance_of(value: Value) -> Instance | None:
    match value:
        case Binding(node=ast.ClassDef()) | Loaded(value=type()) if value.name != "Any":
            return Instance(value)
    return None


def _builtin(kind: type, *items: Instance) -> Instance:
    return Instance(Loaded(kind.__name__, kind), items)


def _item(collection: Value, index: int) -> Instance | None:
    if isinstance(collection, Instance) and collection.items:
        return collection.items[index]
    return None
