"""The ``kcm-lite migrate-notebooks`` command."""

from __future__ import annotations

import argparse
import json
import os
import re
import shutil
from collections.abc import Iterator
from itertools import count
from pathlib import Path

from kcm_lite.cli.terminal import print_error, print_line
from kcm_lite.util.files import check_writable, os_error, write_file
from kcm_lite.workbook import transfer
from kcm_lite.workbook.moves import migrated, missing_paths
from kcm_lite.workbook.saves import saved_content


def main(args: argparse.Namespace) -> int:
    """Migrate each notebook, even if another one fails, and return the exit code."""
    code = current = changed = 0
    for argument in args.paths:
        paths = list(_notebooks_in(argument)) if argument.is_dir() else [argument]
        if not paths:
            code = print_error(f"{argument} has no notebook; pass a folder with .ipynb files")
        for path in paths:
            try:
                copy, missing = _migrate(path)
            except OSError as error:
                code = print_error(os_error(error))
            except transfer.WorkError as error:
                code = print_error(str(error))
            else:
                if copy:
                    changed += 1
                    print_line(f"Migrated {path}. The original is {copy.name}.")
                for number, name in missing:
                    code = print_error(
                        f"{path}, cell {number}: {name} does not exist, and has no known "
                        "replacement; look up what you need in the API reference"
                    )
                if not copy and not missing:
                    current += 1
    if changed or current:
        print_line(f"Notebooks migrated: {changed}. Already up to date: {current}.")
    return code


def _notebooks_in(folder: Path) -> Iterator[Path]:
    """Skip checkpoints, environments and other folders that have only copies."""
    for parent, folders, files in os.walk(folder):
        visible = (name for name in folders if not name.startswith("."))
        folders[:] = sorted(set(visible) - transfer.IGNORED)
        names = (name for name in files if name.endswith(".ipynb") and not name.startswith("."))
        yield from (Path(parent, name) for name in sorted(names))


def _migrate(path: Path) -> tuple[Path | None, list[tuple[int, str]]]:
    """Rewrite an outdated notebook. Return its backup, and the imports that remain broken."""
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
    missing = missing_paths(result)
    if result == notebook:
        return None, missing
    check_writable(str(path))
    copy = _keep_copy(path, content)
    write_file(path, json.dumps(result, indent=1, ensure_ascii=False) + "\n")
    return copy, missing


def _keep_copy(path: Path, content: bytes) -> Path:
    """The copy must not end in .ipynb, or an export would find each of its cells twice."""
    names = (f"{path.name}.bak{number if number > 1 else ''}" for number in count(1))
    copy = next(each for each in map(path.with_name, names) if not os.path.lexists(each))
    write_file(copy, content)
    shutil.copystat(path, copy)
    return copy
