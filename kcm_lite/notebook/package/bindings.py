"""Make a plain cell's code report each time that it binds one of the package's names.

Python has no hook for an assignment to a global variable, so the cell is rewritten before it runs::

    for BACKOFF_BASE in (1, 10, 30):
        after_binding(None, ["BACKOFF_BASE"])  # added
        keep_failing()

Code that reaches the variables as a dictionary, such as ``globals()[name] = 1``, does not spell out
the name. From the first such cell on, every call and every assignment to an item reports too. That
costs a few microseconds each, which is why other notebooks do without it. A form that cannot change
the variables, such as ``vars(sandbox)`` or ``table.eval(...)``, does not count.

Some code cannot be rewritten, such as a file under ``%run -i``. A name that has changed without a
report is therefore an error, at the end of the cell's statement that ran that code.
"""

import ast
import builtins
import copy
import sys
from collections.abc import Collection, Iterable, Sequence
from typing import Any, Protocol

from kcm_lite.notebook.live.kernel import call_of

FUNCTIONS = {"globals", "locals", "vars", "exec", "eval"}
ATTRIBUTES = {"__main__", "__globals__", "f_globals", "user_ns"}
"""With `FUNCTIONS` and IPython's ``push``, the ways to reach the variables as a dictionary."""
HARMLESS = set(dir(builtins)) - {"exec", "eval", "setattr", "delattr"}
"""A call of one of these binds no variable, except through a function that reports it."""
MAGICS = ("run_line_magic", "run_cell_magic")


class Listener(Protocol):
    """The part of `workspace.Workspace` that rewritten code calls."""

    known_names: set[str]
    is_dynamic: bool

    def apply_changes(self, names: Iterable[str] | None = None) -> None: ...
    def reject_changes(self) -> None: ...
    def warn_of_local(self, name: str) -> None: ...


listener: Listener | None = None
"""It is missing in another process to which the reader has sent a function."""


def rewritten(tree: ast.Module, workspace: Listener) -> ast.Module:
    """Return a plain cell's code with the reports. A last expression keeps its value."""
    global listener
    listener = workspace
    workspace.is_dynamic = workspace.is_dynamic or _is_dynamic(tree)
    reporter, body = _Reporter(workspace.known_names, workspace.is_dynamic), []
    for node in tree.body:
        has_call = any(isinstance(part, ast.Call) for part in ast.walk(node))
        body += reporter.statements([node])
        if has_call and isinstance(last := body[-1], ast.Expr):
            last.value = _call("after_statement()", node, last.value)
        elif has_call:
            body.append(_statement("after_statement()", node))
    return ast.Module(body, [])


def reporting_globals(node: ast.stmt, names: Collection[str]) -> ast.stmt:
    """Return a copy of an exported statement that reports when it binds some global variables."""
    return _Reporter(names, is_dynamic=False).statements([copy.deepcopy(node)])[0]


def after_binding[T](value: T, names: list[str] | None) -> T:
    """Apply some names, or all that have changed, and pass on the value of an expression."""
    __tracebackhide__ = True
    if listener:
        listener.apply_changes(names)
        for name in names or ():  # %%timeit turns its cell into a function
            if name.isupper() and name in sys._getframe(1).f_code.co_varnames:
                listener.warn_of_local(name)
    return value


def after_statement[T](value: T) -> T:
    """Reject the names that have changed without a report, and pass on a value."""
    __tracebackhide__ = True
    if listener:
        listener.reject_changes()
    return value


def warn_of_locals[T](value: T, names: list[str]) -> T:
    """Say that some constants have no effect, because they are not global, and pass on a value."""
    for name in names:
        if listener:
            listener.warn_of_local(name)
    return value


def for_exec(source: Any) -> Any:
    """Rewrite the text for ``exec``, like a cell."""
    if not (listener and isinstance(source, str)):
        return source
    tree = ast.parse(source, "<string>")
    tree.body = _Reporter(listener.known_names, is_dynamic=True).statements(tree.body)
    return compile(tree, "<string>", "exec", dont_inherit=True)


class _Reporter(ast.NodeTransformer):
    """Adds the reports. In a function, only the names that are declared global need one."""

    def __init__(self, names: Collection[str], is_dynamic: bool) -> None:
        self._names, self._is_dynamic = names, is_dynamic
        self._globals = names

    def statements(self, nodes: list[ast.stmt]) -> list[ast.stmt]:
        self.generic_visit(module := ast.Module(nodes, []))
        return module.body

    def visit(self, node: ast.AST) -> Any:
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            outer, parts = self._globals, ast.walk(node)
            declared = {n for part in parts if isinstance(part, ast.Global) for n in part.names}
            self._globals = declared.intersection(self._names)
            constants = [name for name in self._constants(node, node.body) if name not in declared]
            self.generic_visit(node)
            if constants and not isinstance(node, ast.ClassDef):
                warning = _statement(f"warn_of_locals({constants!r})", node)
                node.body.insert(int(ast.get_docstring(node) is not None), warning)
            self._globals = outer
            return [node, *self._report(node, {node.name})]
        if isinstance(node, ast.ListComp | ast.SetComp | ast.DictComp | ast.GeneratorExp):
            constants = self._constants(node, [each.target for each in node.generators])
            self.generic_visit(node)
            return _call(f"warn_of_locals({constants!r})", node, node) if constants else node
        self.generic_visit(node)
        match node:
            case ast.Assign(targets=targets) | ast.Delete(targets=targets):
                return [node, *self._report_targets(node, targets)]
            case ast.AugAssign(target) | ast.AnnAssign(target) | ast.TypeAlias(target):
                return [node, *self._report_targets(node, [target])]
            case ast.Import(names=aliases) | ast.ImportFrom(names=aliases):
                return [node, *self._report(node, {a.asname or a.name for a in aliases})]
            case ast.For(target=target) | ast.AsyncFor(target=target):
                node.body[:0] = self._report_targets(node, [target])
            case ast.With(items=items) | ast.AsyncWith(items=items):
                variables = [item.optional_vars for item in items if item.optional_vars]
                node.body[:0] = self._report(node, {"*"}) if self._is_dynamic else []
                node.body[:0] = self._report_targets(node, variables)
                return [node, *(self._report(node, {"*"}) if self._is_dynamic else [])]
            case ast.match_case(pattern=pattern, guard=guard):
                captured = {getattr(part, "name", None) for part in ast.walk(pattern)}
                if names := [name for name in self._globals if name in captured]:
                    report = _call(f"after_binding({names!r})", pattern, ast.Constant(True))
                    both = ast.BoolOp(ast.And(), [report, guard]) if guard else report
                    node.guard = ast.copy_location(both, report)
            case ast.NamedExpr(target=target) if target.id in self._globals:
                return _call(f"after_binding([{target.id!r}])", node, node)
            case ast.Call() if self._is_dynamic:
                return _reporting_call(node)
        return node

    def _constants(self, scope: ast.AST, binding: Sequence[ast.AST]) -> list[str]:
        """Return the package's constants that some nodes bind, if a scope may expect an effect."""
        functions = (part.func for part in ast.walk(scope) if isinstance(part, ast.Call))
        called = {function.id for function in functions if isinstance(function, ast.Name)}
        if "patch" in ast.unparse(scope) or called <= set(dir(builtins)):
            return []
        parts = (part for node in binding for part in ast.walk(node) if isinstance(part, ast.Name))
        names = {part.id for part in parts if isinstance(part.ctx, ast.Store)}
        return sorted(name for name in names.intersection(self._names) if name.isupper())

    def _report_targets(self, node: ast.stmt, targets: list[ast.expr]) -> list[ast.stmt]:
        parts = [part for target in targets for part in ast.walk(target)]
        names = {part.id for part in parts if isinstance(part, ast.Name)}
        # `variables[name] = 1`, `module.NAME = 1` and `variables |= {...}` can all bind a name.
        is_indirect = any(isinstance(part, ast.Subscript | ast.Attribute) for part in parts)
        if self._is_dynamic and (is_indirect or isinstance(node, ast.AugAssign)):
            names = {"*"}
        return self._report(node, names)

    def _report(self, node: ast.stmt, names: set[str]) -> list[ast.stmt]:
        if "*" in names:
            return [_statement("after_binding(None)", node)]
        ours = sorted(names.intersection(self._globals))
        return [_statement(f"after_binding({ours!r})", node)] if ours else []


def _reporting_call(node: ast.Call) -> ast.expr:
    name = getattr(node.func, "id", "") or getattr(node.func, "attr", "")
    if name in MAGICS:  # it could run the package after a change, which has to be an error
        return node
    if name in HARMLESS and isinstance(node.func, ast.Name):
        return node
    if name == "exec" and isinstance(node.func, ast.Name) and node.args:
        node.args[0] = _call("for_exec()", node, node.args[0])
    return _call("after_binding(None)", node, node)


def _is_dynamic(node: ast.AST, is_local: bool = False) -> bool:
    """Return whether code can get hold of the notebook's variables, other than to read them."""
    parts: Iterable[ast.AST] = ast.iter_child_nodes(node)
    match node:
        case ast.FunctionDef() | ast.AsyncFunctionDef() | ast.Lambda():
            is_local = True
        case ast.Call(ast.Name("vars" | "locals"), arguments) if arguments or is_local:
            parts = arguments
        case ast.Call(ast.Name("exec" | "eval"), [_, ast.Dict(), *_] as arguments):
            parts = arguments
        case ast.Call(ast.Name("eval"), [ast.Constant(str(text))]):
            return any(word in text for word in (":=", *FUNCTIONS, *ATTRIBUTES))
        case ast.Subscript(ast.Call(ast.Name("globals" | "locals" | "vars"), []), key, ast.Load()):
            parts = [key]
        case ast.Compare(key, [ast.In() | ast.NotIn()], [ast.Call(ast.Name(), [], [])]):
            parts = [key]  # "table" in globals()
        case ast.Compare(ast.Name("__name__")):
            return False
        case ast.Attribute(ast.Call(ast.Name("get_ipython")), name):  # as in every magic
            return name in ("push", "user_ns")
        case ast.Attribute(ast.Name("builtins"), name):
            return name in FUNCTIONS
        case ast.Attribute(attr=name) if name in {*ATTRIBUTES, "get_ipython"}:
            return True
        case ast.Name(name, ast.Load()):
            return name in {*FUNCTIONS, "__main__", "get_ipython"}
        case ast.alias(name):
            return name in {*FUNCTIONS, "__main__"}
        case ast.Constant(str(text)):
            return text.partition(".")[0] == "__main__"
        case ast.Subscript(slice=ast.Name("__name__")):  # sys.modules[__name__]
            return True
    return any(_is_dynamic(part, is_local) for part in parts)


def _call(text: str, place: ast.stmt | ast.expr | ast.pattern, first: ast.expr) -> ast.Call:
    """Return a call of one of this module's functions, with another argument in front."""
    call = next(node for node in ast.walk(call_of(__name__, text)) if isinstance(node, ast.Call))
    ast.increment_lineno(call, place.lineno - 1)
    call.args.insert(0, first if hasattr(first, "lineno") else ast.copy_location(first, call))
    return call


def _statement(text: str, place: ast.stmt) -> ast.stmt:
    call = _call(text, place, ast.Constant(None))
    return ast.copy_location(ast.Expr(call), call)
