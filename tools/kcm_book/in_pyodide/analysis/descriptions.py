"""Describe a definition by its signature, its docstring and its place."""

import ast
import re
import textwrap
from typing import Any

from kcm_book.in_pyodide.analysis import libraries
from kcm_book.in_pyodide.analysis.inference import Inference, Instance, Symbol, Value
from kcm_book.in_pyodide.analysis.libraries import Loaded
from kcm_book.in_pyodide.analysis.scopes import Binding, Function, Scope
from kcm_lite.workbook.modules import Definition

MAX_LINES = 14  # of a docstring
MAX_VALUE = 160  # characters


def describe(symbol: Symbol, value: Value, inference: Inference) -> dict[str, Any]:
    """Return what the editor shows about a name that has this definition and this value."""
    if isinstance(symbol, Scope):
        return {
            "signature": f"my_manager.{symbol.module}".rstrip("."),
            "doc": "",
            "place": {"module": symbol.module} if symbol.module else None,
        }
    if isinstance(symbol, Loaded):
        doc = _shortened(libraries.docstring(symbol))
        return {"signature": libraries.signature(symbol), "doc": doc, "place": None}
    documented = value.of if isinstance(value, Instance) else value
    doc = ""
    if isinstance(documented, Binding) and isinstance(documented.node, Definition):
        doc = _shortened(ast.get_docstring(documented.node) or "")
    return {"signature": _signature(symbol, value, inference), "doc": doc, "place": _place(symbol)}


def detail(binding: Binding | None) -> str:
    """Return the names of a function's parameters, for the list of completions."""
    if not binding or not isinstance(binding.node, Function):
        return ""
    arguments = binding.node.args
    names = [each.arg for each in arguments.posonlyargs + arguments.args if each.arg != "self"]
    if arguments.vararg or arguments.kwonlyargs or arguments.kwarg:
        names.append("…")
    return f"({', '.join(names)})"


def _signature(binding: Binding, value: Value, inference: Inference) -> str:
    node = binding.node
    if isinstance(node, Function):
        prefix = "async " if isinstance(node, ast.AsyncFunctionDef) else ""
        returns = f" -> {ast.unparse(node.returns)}" if node.returns else ""
        return f"{prefix}{node.name}({_parameters(node)}){returns}"
    if isinstance(node, ast.ClassDef):
        constructor = inference.member(binding, "__init__")
        if isinstance(constructor, Binding) and isinstance(constructor.node, Function):
            return f"class {node.name}({_parameters(constructor.node)})"
        return f"class {node.name}"
    if binding.annotation:
        return f"{binding.name}: {ast.unparse(binding.annotation)}"
    if binding.value and not isinstance(binding.value, ast.Starred | ast.Name):
        return textwrap.shorten(f"{binding.name} = {ast.unparse(binding.value)}", MAX_VALUE)
    return f"{binding.name}: {value.of.name}" if isinstance(value, Instance) else binding.name


def _parameters(function: Function) -> str:
    return re.sub(r"^self(, |$)", "", ast.unparse(function.args))


def _shortened(doc: str) -> str:
    lines = doc.split("\n")
    return doc if len(lines) <= MAX_LINES else "\n".join([*lines[:MAX_LINES], "…"])


def _place(binding: Binding) -> dict[str, Any]:
    owner = binding.scope.owner
    place = {
        "module": binding.scope.module,
        "name": f"{owner.name}.{binding.name}" if owner else binding.name,
        "line": binding.node.lineno,
    }
    if binding.cell:
        place |= {"cell": binding.cell.id, "chapter": binding.cell.chapter}
    return place
