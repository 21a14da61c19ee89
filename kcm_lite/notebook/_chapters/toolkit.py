"""The operator's toolkit: the modules of the reader's package that are files instead of cells."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path

from kcm_lite._workbook.cells import SHIPPED_CHAPTERS, Cell, CellError

FOLDER = Path(__file__).with_name("template") / "my_manager"


def sources() -> dict[str, str]:
    """Return the text of each module, by its name."""
    return {path.stem: path.read_text(encoding="utf-8") for path in sorted(FOLDER.glob("*.py"))}


def module_of(name: str) -> str | None:
    """Return the module that defines a name, if any."""
    definition = re.compile(rf"^((async def|def|class) {name}\b|{name}(: .*)? = )", re.MULTILINE)
    return next((module for module, text in sources().items() if definition.search(text)), None)


def check_module_names(cells: Sequence[Cell]) -> None:
    """Raise a `CellError` if a cell would hide a module that the operator needs."""
    if all(cell.chapter <= SHIPPED_CHAPTERS for cell in cells):
        return
    for cell in cells:
        if cell.module and (FOLDER / f"{cell.module}.py").exists():
            raise CellError(
                f"{cell.filename} exports to {cell.module}.py, which is a file of the operator's "
                "toolkit. Choose another module name. To change the toolkit, edit its file in "
                "your download."
            )
