"""Build a wheel of the reader's package."""

from __future__ import annotations

import ast
import hashlib
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

import kcm_lite
from kcm_lite.notebook.downloads import archives, delivery
from kcm_lite.notebook.package import imports, loading
from kcm_lite.util.files import write_file
from kcm_lite.workbook import editions
from kcm_lite.workbook.cells import FOLDER, OPERATOR_CHAPTERS, Cell, CellError
from kcm_lite.workbook.modules import Import, assemble, defined_names

COMMAND = "my-manager"
HEADER = "# Built from the chapters of kcm-lite, with your edits.\n"
LICENSES = ("LICENSE", "NOTICE")
METADATA = """\
Metadata-Version: 2.4
Name: {name}
Version: {version}
Summary: A small Kubernetes controller manager, built from the chapters of kcm-lite
License-Expression: Apache-2.0
License-File: LICENSE
License-File: NOTICE
Requires-Python: >=3.11
Requires-Dist: aiohttp>=3.12
Requires-Dist: PyYAML>=6
"""
SCRIPTS = f"[console_scripts]\n{COMMAND} = {loading.NAME}.__main__:main\n"


def build(
    cells: Sequence[Cell],
    directory: Path,
    warn: Callable[[str], None] = print,
    book: Sequence[Cell] = (),
) -> Path:
    """Write the wheel and return its path. The same code gives the same bytes.

    ``book`` has the cells without the reader's edits, which are the current edition by default.

    Raises:
        Exception: The package does not load without the operator, or `delivery.check` fails.
    """
    cells = [cell for cell in cells if cell.chapter not in OPERATOR_CHAPTERS]
    check_imports(cells)
    with loading.loaded(cells, files=None):  # to check it
        files = package_files(cells)
    delivery.check(book or editions.current().cells, cells, warn)
    # pip skips a version that is already installed. The letter stops it from reading a number.
    code = b"\0".join(name.encode() + b"\0" + text for name, text in files.items())
    version = f"{kcm_lite.__version__}+h{hashlib.sha256(code).hexdigest()[:8]}"
    info = {
        **licenses(),
        "METADATA": METADATA.format(name=COMMAND, version=version).encode(),
        "entry_points.txt": SCRIPTS.encode(),
    }
    directory.mkdir(parents=True, exist_ok=True)
    path = directory / archives.wheel_name(loading.NAME, version)
    content = archives.wheel_files(loading.NAME, version, files, info)
    write_file(path, archives.zipped(content, compress=False))
    return path


def check_imports(cells: Sequence[Cell]) -> None:
    """Loading the package misses an import that is in a function, or that a browser cannot run."""
    modules = assemble(cells)
    in_init = modules["__init__"].statements if "__init__" in modules else []
    known = set(modules).union(*(defined_names(statement.node) for statement in in_init))
    for statement in (s for module in modules.values() for s in module.statements if s.imports):
        for node in _unguarded_imports(statement.node):
            for name in imports.own_modules(node):
                if name not in known:
                    raise CellError(
                        f"{statement.cell.filename}, line {node.lineno}: the wheel has no "
                        f"{name}.py, so this import would fail. Remove it, or use "
                        "download_project(), which also has the operator and its toolkit."
                    )


def _unguarded_imports(node: ast.AST) -> Iterator[Import]:
    """Yield the imports, apart from those that may be meant to fail or never to run."""
    if isinstance(node, Import):
        yield node
    elif not isinstance(node, ast.Try | ast.If):
        for child in ast.iter_child_nodes(node):
            yield from _unguarded_imports(child)


def package_files(cells: Sequence[Cell]) -> dict[str, bytes]:
    """Return the files of the package."""
    modules = sorted(assemble(cells).items())
    files = {f"{name}.py": HEADER + module.source() for name, module in modules}
    files.setdefault("__init__.py", HEADER)
    files["py.typed"] = ""
    return {f"{loading.NAME}/{name}": text.encode() for name, text in files.items()}


def licenses() -> dict[str, bytes]:
    """Return the license files of a ``.dist-info`` folder."""
    return {f"licenses/{name}": license_text(name).encode() for name in LICENSES}


def license_text(name: str) -> str:
    """Return one of `LICENSES`, from a checkout, the site's archive or the installed package."""
    if (path := FOLDER.parent / name).exists():
        return path.read_text(encoding="utf-8")
    from importlib.metadata import distribution

    return distribution("kcm-lite").read_text(f"licenses/{name}") or ""
