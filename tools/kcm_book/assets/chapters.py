"""Pack the first part for the browser, where a cell needs the code of the chapters before it."""

import json
import zipfile
from pathlib import Path

import kcm_lite
from kcm_book.assets import work
from kcm_lite.notebook.downloads import wheel
from kcm_lite.notebook.package import toolkit
from kcm_lite.notebook.steps.show import LABEL
from kcm_lite.viz.film.beats import Beat, Run
from kcm_lite.viz.film.page import Film
from kcm_lite.workbook.cells import NOTEBOOKS, read_cells


def pack(book: Path, target: Path) -> None:
    """Write the archive that gives the browser the code cells, the toolkit and the licenses."""
    cells = read_cells(book)
    with zipfile.ZipFile(target, "w", zipfile.ZIP_DEFLATED) as archive:
        for chapter, name in enumerate(NOTEBOOKS, 1):
            content = [
                {"cell_type": "code", "id": c.id, "source": c.source, "metadata": {"tags": c.tags}}
                for c in cells
                if c.chapter == chapter
            ]
            archive.writestr(f"kcm_lite/chapters/{name}.ipynb", json.dumps({"cells": content}))
        folder = toolkit.FOLDER.relative_to(Path(kcm_lite.__file__).parents[1]).as_posix()
        for name, text in toolkit.sources().items():  # the other archives have compiled modules
            archive.writestr(f"{folder}/{name}.py", text)
        for name in wheel.LICENSES:
            archive.writestr(f"kcm_lite/{name}", wheel.license_text(name))
    work.pack(book, target.with_name("notebooks"))
    # After a run, the page fills this player with the data of the reader's steps.
    player = Film([Run("steps", "", [], [Beat(0)])], "manager", LABEL)
    target.with_name("steps.html").write_text(player._repr_html_(), encoding="utf-8")
