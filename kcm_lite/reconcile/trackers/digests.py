"""Decide whether an edit changes code, or only comments, docstrings and formatting.

The trackers and the book's cache share this rule. It reads the syntax tree itself, because the
result of ``ast.dump`` depends on the Python version.
"""

import ast
from hashlib import sha256


def file_digest(source: bytes) -> str:
    """Return a digest that changes with any edit, except for a conversion of line endings."""
    return sha256(source.replace(b"\r\n", b"\n")).hexdigest()[:16]


def code_digest(source: bytes) -> str:
    """Return a digest of the code alone, or of the whole source if it has a syntax error."""
    try:
        return file_digest(canonical(ast.parse(source)).encode())
    except SyntaxError:
        return file_digest(source)


def canonical(node: object) -> str:
    """Return a syntax tree without its docstrings, as the same string on every Python version."""
    match node:
        case ast.Constant() | ast.MatchSingleton():
            return f"Constant({node.value!a})"  # repr would depend on the Unicode version
        case ast.JoinedStr():
            return f"f{''.join(map(_part_of_f_string, node.values))!a}"
        case ast.AST():
            # Newer versions add fields, which are empty unless the code uses the new syntax.
            fields = sorted((name, canonical(v)) for name, v in ast.iter_fields(node) if v)
            return f"{type(node).__name__}({','.join(f'{n}={v}' for n, v in fields if v != '[]')})"
        case list():
            return f"[{','.join(canonical(item) for item in node if not _does_nothing(item))}]"
    return ascii(node)


def _part_of_f_string(node: ast.expr) -> str:
    """Return a string to concatenate, because versions split the literal parts differently."""
    if isinstance(node, ast.Constant):
        return str(node.value).replace("{", "{{")
    return f"{{{canonical(node)}}}"


def _does_nothing(node: object) -> bool:
    """Whether a statement is a docstring, or a placeholder for a body that has no docstring."""
    if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):
        return isinstance(node.value.value, str) or node.value.value is ...
    return isinstance(node, ast.Pass)
