"""Which code is folded on the site, and how each fold is labelled.

Plotting code is folded unless the cell is tagged ``open`` or ``live``. An exported cell is never
folded: it is either part of the lesson, or in the closed section at the end of its page. The label
says what is inside and how long it is. Downloaded notebooks are not changed.
"""

import ast
import re

from kcm_lite.workbook import directives

EXPORT = directives.EXPORT_HEADER
DRAWING = {"captioned", "Explorer", "explore"}
"""A cell that ends with a call to one of these is plotting code."""
OPEN = {"open", "live"}
COMMENT = re.compile(r"#[ \t]+(?P<text>\S.*)")

Definition = ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef


def summary(code: str, tags: list[str] | tuple[str, ...] = ()) -> str:
    """Return the label of a cell's fold, or an empty string if its code is not folded."""
    if EXPORT.match(code) or any(tag in OPEN or tag.startswith("remove") for tag in tags):
        return ""
    hidden = any(tag.startswith("hide") or tag == "widget" for tag in tags)
    tree = _parsed(code)
    if not (hidden or _draws(tree)):
        return ""
    size = sum(1 for line in code.splitlines() if line.strip())
    if "solution" in tags:
        label = "Solution"  # its comment or its names could give the answer away
    elif comment := COMMENT.match(code):
        label = comment["text"].replace("`", "").rstrip(". ")
    else:
        label = _content(tree)
    return f"{label} · {size} {'line' if size == 1 else 'lines'}"


def _parsed(code: str) -> list[ast.stmt]:
    flags = ast.PyCF_ONLY_AST | ast.PyCF_ALLOW_TOP_LEVEL_AWAIT
    try:
        tree = compile(code, "cell", "exec", flags)
    except SyntaxError:  # a cell magic
        return []
    assert isinstance(tree, ast.Module)
    return tree.body


def _draws(body: list[ast.stmt]) -> bool:
    last = body[-1] if body else None
    if not isinstance(last, ast.Expr) or not isinstance(last.value, ast.Call):
        return False
    return isinstance(last.value.func, ast.Name) and last.value.func.id in DRAWING


def _content(body: list[ast.stmt]) -> str:
    """Say what a cell has: the first thing that it defines with what that does, or its purpose."""
    if _draws(body):
        return "Plotting code"
    every = [node for node in body if isinstance(node, Definition)]
    found = [node for node in every if not node.name.startswith("_")] or every
    if found:
        names = ", ".join(node.name for node in found)
        text = (ast.get_docstring(found[0]) or "").partition("\n")[0].replace("`", "")
        return f"{names}: {text.rstrip('.')}" if len(found) == 1 and text else names
    only_imports = all(isinstance(node, ast.Import | ast.ImportFrom | ast.Expr) for node in body)
    return "Imports" if only_imports and len(body) > 1 else "Code"
