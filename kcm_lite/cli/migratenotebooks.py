"""The ``kcm-lite migrate-notebooks`` command."""

import argparse
import json
import os
import re
import shutil
from collections.abc import Iterator
from itertools import count
from pathlib import Path

from kcm_lite.cli.imports import exported_modules, missing_imports
from kcm_lite.cli.terminal import print_error, print_line
from kcm_lite.util.files import check_writable, copy_owner, os_error, write_file
from kcm_lite.workbook import transfer
from kcm_lite.workbook.moves import FIELD_FUNCTION, FIELDS, migrated, old_fields
from kcm_lite.workbook.saves import saved_content


def main(args: argparse.Namespace) -> int:
    """Migrate each notebook, even if another one fails, and return the exit code."""
    code = current = changed = 0
    results: list[tuple[Path, bool, dict[int, str]]] = []
    for argument in args.paths:
        unreadable: list[OSError] = []
        paths = list(_notebooks_in(argument, unreadable)) if os.path.isdir(argument) else [argument]
        for problem in unreadable:
            code = print_error(os_error(problem))
        if not paths and not unreadable:
            code = print_error(f"{argument} has no notebook; pass a folder with .ipynb files")
        for path in paths:
            try:
                copy, cells = _migrate(path)
            except OSError as error:
                code = print_error(os_error(error))
            except transfer.WorkError as error:
                code = print_error(str(error))
            else:
                results.append((path, copy is not None, cells))
                if copy:
                    changed += 1
                    print_line(f"Migrated {path}. The original is {copy.name}.")
    exported = exported_modules(source for _, _, cells in results for source in cells.values())
    for path, is_changed, cells in results:
        missing = [(n, name) for n in cells for name in missing_imports(cells[n], exported)]
        for number, name in missing:
            code = print_error(
                f"{path}, cell {number}: {name} does not exist, and has no known "
                "replacement; look up what you need in the API reference"
            )
        doubts = _doubtful_fields(cells)
        for number, name in doubts:
            print_line(
                f"{path}, cell {number}: .{name} was not changed. If it is a field of the result "
                f"of {FIELD_FUNCTION}, rename it to .{FIELDS[name]}."
            )
        if not (is_changed or missing or doubts):
            current += 1
    if changed or current:
        print_line(f"Notebooks migrated: {changed}. Already up to date: {current}.")
    return code


def _doubtful_fields(cells: dict[int, str]) -> list[tuple[int, str]]:
    """Return the old names that remain. Only the reader knows whether they are fields."""
    if not any(f"{FIELD_FUNCTION}(" in source for source in cells.values()):
        return []
    return sorted({(n, token.string) for n in cells for token in old_fields(cells[n])})


def _notebooks_in(folder: Path, errors: list[OSError]) -> Iterator[Path]:
    """Skip checkpoints, environments and other folders that have only copies."""
    for parent, folders, files in os.walk(folder, onerror=errors.append):
        visible = (name for name in folders if not name.startswith("."))
        folders[:] = sorted(set(visible) - transfer.IGNORED)
        names = (name for name in files if name.endswith(".ipynb") and not name.startswith("."))
        yield from (Path(parent, name) for name in sorted(names))


def _migrate(path: Path) -> tuple[Path | None, dict[int, str]]:
    """Rewrite an outdated notebook. Return its backup, and its code cells by number."""
    if re.fullmatch(r"\.bak\d*", path.suffix):
        raise transfer.WorkError(f"{path} is the copy of an original, so it was not changed")
    if path.suffix == ".zip":
        raise transfer.WorkError(
            f"{path} is a ZIP file; unpack it first. A file from Save my work needs no command, "
            "because loading migrates it"
        )
    content = saved_content(path)
    if transfer.decode(content) is None:
        raise transfer.WorkError(f"{path} is damaged or is not a notebook, so it was not changed")
    notebook = json.loads(content)
    result = migrated(notebook)
    cells = {
        number: "".join(cell["source"])
        for number, cell in enumerate(result["cells"], 1)
        if cell["cell_type"] == "code"
    }
    if result == notebook:
        return None, cells
    check_writable(str(path))
    copy = _keep_copy(path, content)
    write_file(path, json.dumps(result, indent=1, ensure_ascii=False) + "\n")
    return copy, cells


def _keep_copy(path: Path, content: bytes) -> Path:
    """The copy must not end in .ipynb, or an export would find each of its cells twice."""
    names = (f"{path.name}.bak{number if number > 1 else ''}" for number in count(1))
    copy = next(each for each in map(path.with_name, names) if not os.path.lexists(each))
    write_file(copy, content)
    shutil.copystat(path, copy)
    copy_owner(path, copy)
    return copy
