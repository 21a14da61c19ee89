"""Check the manager in a folder of saved notebooks. ``make check`` runs this module."""

from __future__ import annotations

import argparse
import importlib
import sys
from collections.abc import Sequence
from pathlib import Path

from kcm_lite._workbook.cells import CHAPTERS, NOTEBOOKS, SHIPPED_CHAPTERS
from kcm_lite.notebook._chapters import blanks, package, toolkit
from kcm_lite.notebook._chapters.folder import Folder
from kcm_lite.notebook._rules.check import check_manager
from kcm_lite.notebook._rules.watchdog import watchdog


def load(folder: Folder) -> None:
    """Load the manager without the operator, whose mistakes are not the subject."""
    print(*folder.describe(SHIPPED_CHAPTERS), "", sep="\n")
    blanks.folder = folder.path
    workbook = folder.for_download(None, SHIPPED_CHAPTERS)
    for warning in workbook.warnings:
        print(f"Warning: {warning}")
    count = sum(cell.chapter <= SHIPPED_CHAPTERS for cell in workbook.cells)
    cells = workbook.exported(count - 1)
    with watchdog(lambda: None):
        package.load(cells, toolkit.folder_of(workbook.edition))


def main(arguments: Sequence[str] | None = None) -> int:
    """Return 0 if the six chapters pass, 1 if a rule fails, and 2 if there is nothing to check."""
    parser = argparse.ArgumentParser("make check", description="Check a reader's manager.")
    parser.add_argument("folder", metavar="NOTEBOOKS", type=Path, help="the saved notebooks")
    folder = Folder(parser.parse_args(arguments).folder.expanduser().resolve())
    if not any(map(folder.find, CHAPTERS[:SHIPPED_CHAPTERS])):
        remedy = f"pass the folder that has {NOTEBOOKS[0]}.ipynb"
        print(f"NOTEBOOKS: {folder.path} has no chapter; {remedy}", file=sys.stderr)
        return 2
    try:
        load(folder)
        run = importlib.import_module(f"{package.NAME}.manager").run
        new_config = importlib.import_module(f"{package.NAME}.options").new_config
    except (Exception, SystemExit) as error:
        print(f"The package does not load.\n{package.describe(error)}", end="", file=sys.stderr)
        return 2
    return 0 if check_manager(run, new_config).passed else 1


if __name__ == "__main__":
    sys.exit(main())
