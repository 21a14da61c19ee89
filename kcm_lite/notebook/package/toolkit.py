"""The operator's toolkit: the modules of the reader's package that are files instead of cells."""

import atexit
import re
import shutil
import tempfile
from collections.abc import Sequence
from functools import cache
from pathlib import Path

from kcm_lite.util.files import write_file
from kcm_lite.workbook.cells import OPERATOR_CHAPTERS, Cell, CellError
from kcm_lite.workbook.editions import Edition

FOLDER = Path(__file__).parents[1] / "template" / "my_manager"


def folder_of(edition: Edition | None) -> Path:
    """Return an edition's toolkit. The folder above it has the other files of its project."""
    return _unpacked(edition) if edition and edition.release else FOLDER


@cache
def _unpacked(edition: Edition) -> Path:
    root = Path(tempfile.mkdtemp(prefix="kcm-lite-edition-"))
    atexit.register(shutil.rmtree, root, ignore_errors=True)
    for name, text in edition.files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        write_file(root / name, text)
    return root / FOLDER.name


def sources(folder: Path = FOLDER) -> dict[str, str]:
    """Return the text of each module, by its name."""
    return {path.stem: path.read_text(encoding="utf-8") for path in sorted(folder.glob("*.py"))}


@cache
def module_of(name: str) -> str | None:
    """Return the module that defines a name, if any."""
    definition = re.compile(rf"^((async def|def|class) {name}\b|{name}(: .*)? = )", re.MULTILINE)
    return next((module for module, text in sources().items() if definition.search(text)), None)


def check_module_names(cells: Sequence[Cell], folder: Path) -> None:
    """Raise a `CellError` if a cell would hide a module that the operator needs."""
    if all(cell.chapter not in OPERATOR_CHAPTERS for cell in cells):
        return
    for cell in cells:
        if cell.module and (folder / f"{cell.module}.py").exists():
            raise CellError(
                f"{cell.filename} exports to {cell.module}.py, which is a file of the operator's "
                "toolkit. Choose another module name. To change the toolkit, edit its file in "
                "your download."
            )
