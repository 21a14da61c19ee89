"""Find the imports from ``kcm_lite`` that would fail in a notebook, without running its cells."""

import ast
import re
import warnings
from collections.abc import Collection, Iterable, Iterator
from contextlib import suppress
from importlib import import_module

from kcm_lite.notebook.grading import magics
from kcm_lite.workbook.directives import EXPORT_HEADER

_IMPORT_ERROR = re.compile(r"\b(ImportError|ModuleNotFoundError|Exception|BaseException)\b")
_AVAILABILITY_TEST = re.compile(r"TYPE_CHECKING|version|find_spec|hasattr", re.IGNORECASE)


def exported_modules(sources: Iterable[str]) -> set[str]:
    """Return the modules to which some cells export. A cell can create one, or add names to it."""
    headers = filter(None, map(EXPORT_HEADER.match, sources))
    return {f"kcm_lite.{header['module']}" for header in headers}


def missing_imports(source: str, exported: Collection[str]) -> list[str]:
    """Return the dotted paths that a cell imports without a guard, and that do not exist."""
    missing = []
    for module, name in _imports(_parse(source)):
        path = f"{module}.{name}" if name else module
        if not _is_ours(module) or module in exported or path in exported:
            continue
        if _is_missing(module):
            missing.append(module)
        elif _is_missing(module, name):
            missing.append(path)
    return list(dict.fromkeys(missing))


def _parse(source: str) -> ast.Module:
    """Parse a cell. Of a draft that is not valid Python, keep the lines that are."""
    with warnings.catch_warnings(action="ignore"):  # such as for an invalid escape sequence
        with suppress(SyntaxError, ValueError, RecursionError):
            try:
                # The grader skips %%timeit, but the notebook runs its imports.
                return magics.parse(source.replace("%%timeit", "%%time"), "cell")
            except magics.Skipped:
                return ast.Module([], [])
        body = []
        for line in source.splitlines():
            with suppress(SyntaxError, ValueError, RecursionError):
                body += ast.parse(re.sub(r"import \(.*", "import *", line.strip())).body
    return ast.Module(body, [])


def _imports(node: ast.AST) -> Iterator[tuple[str, str]]:
    """Yield the module of each unguarded import, and the name that it takes from there, if any."""
    if isinstance(node, ast.Import):
        yield from ((alias.name, "") for alias in node.names)
    elif isinstance(node, ast.ImportFrom) and node.module and not node.level:
        yield from ((node.module, alias.name.strip("*")) for alias in node.names)
    elif not isinstance(node, ast.expr) and not _is_guard(node):
        for child in ast.iter_child_nodes(node):
            yield from _imports(child)


def _is_guard(node: ast.AST) -> bool:
    """Return whether a statement expects that an import can fail, or tests for that first."""
    if isinstance(node, ast.Try):
        caught = (handler.type for handler in node.handlers)
        return any(each is None or _IMPORT_ERROR.search(ast.unparse(each)) for each in caught)
    if isinstance(node, ast.With):  # suppress(ImportError), or pytest.raises(ImportError)
        return any(_IMPORT_ERROR.search(ast.unparse(item)) for item in node.items)
    return isinstance(node, ast.If) and bool(_AVAILABILITY_TEST.search(ast.unparse(node.test)))


def _is_missing(module: str, name: str = "") -> bool:
    try:
        found = import_module(module)
        if name and not hasattr(found, name):
            import_module(f"{module}.{name}")
    except ImportError as error:
        return _is_ours(error.name or "")  # otherwise, the module needs an extra
    return False


def _is_ours(module: str) -> bool:
    return module.partition(".")[0] == "kcm_lite"
