"""A cell's shape is a digest of what no formatter changes: its syntax tree and its comments.

Line breaks, quotation marks and the order of adjacent imports do not count. Shapes are stored, so
they must be the same in each version of Python, which `ast.dump` is not.
"""

import ast
import hashlib
import re
import warnings
from functools import lru_cache
from itertools import groupby

STRING_OR_COMMENT = re.compile(r"""("{3}|'{3}|"|')(?:\\.|[^\\])*?\1|#([^\n]*)""", re.DOTALL)


def is_same_code(one: str, other: str) -> bool:
    """Return whether two texts differ at most in their layout."""
    return one == other or shape(one) == shape(other)


@lru_cache(maxsize=4000)
def shape(source: str, cell_type: str = "code") -> str:
    """Return the shape of a cell's text."""
    content = _code(source) if cell_type == "code" else source.split()
    return hashlib.sha256(ascii([cell_type, content]).encode()).hexdigest()[:10]


def _code(source: str) -> object:
    try:
        with warnings.catch_warnings(action="ignore"):  # running the cell shows them
            tree = _tree(ast.parse(source))
    except SyntaxError, ValueError, RecursionError, MemoryError:
        return [line.rstrip() for line in source.splitlines() if line.strip()]
    comments = [text for quote, text in STRING_OR_COMMENT.findall(source) if not quote]
    return tree, ["".join(text.split()) for text in comments]


def _tree(node: object) -> object:
    match node:
        case ast.Name(value):
            return value
        case ast.Constant():
            return ascii(node.value)
        case ast.Expr(ast.Constant(str(docstring))):
            return docstring.split()
        case ast.JoinedStr(parts):  # some versions add empty parts
            return "f", [_tree(part) for part in parts if getattr(part, "value", None) != ""]
        case ast.AST():  # later versions add fields, which are empty
            return type(node).__name__, {k: _tree(v) for k, v in ast.iter_fields(node) if v}
        case list():
            runs = groupby(node, lambda each: isinstance(each, ast.Import | ast.ImportFrom))
            return [
                sorted({name for each in run for name in _imported(each)})
                if are_imports
                else [_tree(each) for each in run]
                for are_imports, run in runs
            ]
    return node


def _imported(node: ast.Import | ast.ImportFrom) -> list[str]:
    origin = (node.level, node.module) if isinstance(node, ast.ImportFrom) else ()
    return [f"{origin} {alias.name} {alias.asname}" for alias in node.names]
