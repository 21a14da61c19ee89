"""Fill a feature's cell in Jupyter. The site has a button for that."""

import re

from kcm_lite.notebook import places
from kcm_lite.notebook.chapter import kernel
from kcm_lite.viz.jupyter import current_shell
from kcm_lite.workbook import editions
from kcm_lite.workbook.cells import SHIPPED_CHAPTERS
from kcm_lite.workbook.edits import header
from kcm_lite.workbook.starters import functions_to_replace, starter


def start_from_my_code(feature: str) -> None:
    """Fill a feature's cell with your current versions of the functions that it replaces.

    Write this call in place of the whole text of that cell, and run it. In any other cell, or
    outside JupyterLab, it prints the text instead.

    Args:
        feature: ``events``, ``suspend``, ``proportional`` or ``indexed``.

    Raises:
        RuntimeError: The notebook *Run your manager* is not open in Jupyter.
        ValueError: The feature does not exist, or replaces no function.
    """
    chapter = kernel.opened
    shell = current_shell()
    if shell is None or chapter is None or chapter.page.chapter != SHIPPED_CHAPTERS:
        raise RuntimeError(
            "call this in 7_run_your_manager.ipynb, after its first cell has run; on the site, "
            "choose Start from my code below the feature's cell"
        )
    cells = {
        cell.id.removeprefix("feature-"): cell
        for cell in editions.current().cells
        if functions_to_replace(cell)
    }
    if feature not in cells:
        raise ValueError(f"feature: got {feature!r}; choose from {', '.join(cells)}")
    cell = cells[feature]
    text = header(cell) + starter(cell, chapter.folder.for_run(chapter.page, cell.id).cells)
    running = chapter.place.cell
    has_only_the_call = re.fullmatch(r"start_from_my_code\([^()]*\)", running.source.strip())
    if running.id == cell.id and has_only_the_call:
        shell.set_next_input(text, replace=True)
        chapter.page.run(cell.id, text)  # or the page would have the call until the next run
    else:
        print(places.named(f"Copy this into {cell.filename}:"), text, sep="\n\n")
