"""Each cell of the book that has a Run button can run in the browser.

There, a cell has few libraries and no IPython, and runs without the experiments above it.
"""

import ast
import dis
import re
import sys
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache
from types import CodeType

from kcm_book.in_pyodide.examples import prerequisites
from kcm_book.page_lists import ROOT
from kcm_book.pages.part_one import is_runnable
from kcm_book.style.book import tree_of
from kcm_lite.notebook.live.source import undefined_globals
from kcm_lite.notebook.package.loading import HTTP_SIDE
from kcm_lite.workbook.cells import Cell
from kcm_lite.workbook.modules import Definition, Import, defined_names

IN_BROWSER = {*sys.stdlib_module_names, "kcm_lite", "msgspec", "my_manager", "yaml"}
FROM_IPYTHON = {"display", "get_ipython"}
MAGIC = re.compile(r"^\s*(\w+ = )?[%!]|\w\?+$", re.MULTILINE)
ADD_TAG = "add the tag needs-kernel, so that the site only shows its output"


def problems(cells: Sequence[Cell]) -> Iterator[tuple[Cell, str]]:
    """Yield each problem with its cell, given the cells of all chapters, or of one lesson."""
    in_package: set[str] = set()
    variables: dict[tuple[int, str], Cell] = {}
    for position, cell in enumerate(cells):
        tree = tree_of(cell)
        if cell.module:
            in_package = in_package.union(*map(defined_names, tree.body))
            yield from ((cell, problem) for problem in _exported(cell))
            continue
        if is_runnable(cell) and not tree.body and MAGIC.search(re.sub("#.*", "", cell.source)):
            yield cell, f"IPython's syntax does not work on the site; {ADD_TAG}"
        if is_runnable(cell) and tree.body:
            program = _program(cells, position)
            missing = _names(program)[1] - in_package
            for name in sorted({*_libraries(program), *(missing & FROM_IPYTHON)}):
                yield cell, f"it needs {name}, which does not run on the site; {ADD_TAG}"
            for name in sorted(missing):
                if source := variables.get((cell.chapter, name)):
                    problem = (
                        f"it needs the variable {name} from {source.id}, but on the site, cells "
                        "share only imports, functions, classes and upper-case constants; create "
                        f"{name} in this cell or in a function that both cells call, or {ADD_TAG}"
                    )
                    yield cell, problem
        if not tree.body:  # the site takes nothing from a cell with IPython's syntax
            tree = tree_of(replace(cell, source=re.sub(r"(?m)^[%!].*", "", cell.source)))
        variables |= {(cell.chapter, name): cell for name in _names(tree)[0]}


def _exported(cell: Cell) -> Iterator[str]:
    imports: list[ast.stmt] = [node for node in tree_of(cell).body if isinstance(node, Import)]
    for name in sorted(set(_libraries(ast.Module(imports, [])))):
        if name == "aiohttp" and cell.module in HTTP_SIDE:
            continue  # the site skips these modules
        yield (
            f"{name} does not run on the site, so no later cell could load {cell.module}.py; "
            "import it in the function that needs it"
        )


def _program(cells: Sequence[Cell], position: int) -> ast.Module:
    """Return what the site runs for a cell, without the definitions that the cell replaces."""
    own = tree_of(cells[position])
    replaced = _names(own)[0]
    above = [
        node
        for _, node in prerequisites(cells, cells, position)
        if not (isinstance(node, Import | Definition) and defined_names(node) <= replaced)
    ]
    return ast.Module([*above, *own.body], [])


def _libraries(node: ast.AST) -> Iterator[str]:
    """Yield the libraries that some code needs, and that the browser lacks."""
    modules = []
    match node:
        case ast.Try(handlers=handlers) if any(map(_catches_import_error, handlers)):
            return
        case ast.Import(aliases):
            modules = [alias.name for alias in aliases]
        case ast.ImportFrom(str(module), aliases, level=0):
            modules = [module, *(f"{module}.{alias.name}" for alias in aliases)]
        case ast.Call(ast.Name("to_pandas") | ast.Attribute(attr="to_pandas")):
            modules = ["pandas"]
        case ast.Call(ast.Name("captioned" | "Explorer")):
            modules = ["plotly"]
    for module in modules:
        yield from _needed_by_figures(module)
    yield from sorted({module.partition(".")[0] for module in modules} - IN_BROWSER)
    for child in ast.iter_child_nodes(node):
        yield from _libraries(child)


@cache
def _needed_by_figures(module: str) -> set[str]:
    """Return what the browser lacks to import a module, if that is a part of ``kcm_lite.viz``."""
    path = ROOT / f"{module.replace('.', '/')}.py"
    if not module.startswith("kcm_lite.viz.") or not path.is_file():
        return set()
    imports = [node for node in ast.parse(path.read_bytes()).body if isinstance(node, Import)]
    return {name for node in imports for name in _libraries(node)}


def _catches_import_error(handler: ast.ExceptHandler) -> bool:
    caught = ast.unparse(handler.type) if handler.type else "ImportError"
    return "ImportError" in caught or "ModuleNotFoundError" in caught


def _names(tree: ast.Module) -> tuple[set[str], set[str]]:
    """Return the global names that some code assigns, and those that it expects to exist."""
    assigned = {n for node in ast.walk(tree) if isinstance(node, ast.Global) for n in node.names}
    expected: set[str] = set()
    try:
        code = compile(tree, "", "exec", ast.PyCF_ALLOW_TOP_LEVEL_AWAIT, dont_inherit=True)
    except SyntaxError:  # ruff reports it
        return assigned, expected
    for instruction in dis.get_instructions(code):
        if instruction.opname in ("STORE_NAME", "STORE_GLOBAL"):
            assigned.add(instruction.argval)
        elif instruction.opname == "LOAD_NAME" and instruction.argval not in assigned:
            expected.add(instruction.argval)
    for body in (each for each in code.co_consts if isinstance(each, CodeType)):
        expected |= _read_by_class(body) - assigned
    return assigned, expected | {name for name, _ in undefined_globals(code, assigned)}


def _read_by_class(body: CodeType) -> set[str]:
    """Return the global names that a class reads when it is created, as in an annotation."""
    names = [(each.opname, each.argval) for each in dis.get_instructions(body)]
    own = {name for operation, name in names if operation == "STORE_NAME"}
    return {name for operation, name in names if operation == "LOAD_NAME"} - own
