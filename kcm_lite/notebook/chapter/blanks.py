"""Check the reader's answer in a blank, and let them switch to the book's version in JupyterLab."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import reduce
from html import escape
from pathlib import Path

from kcm_lite.notebook.answers import Feedback, evaluate
from kcm_lite.notebook.package import loading
from kcm_lite.util.files import write_file
from kcm_lite.workbook.cells import Cell
from kcm_lite.workbook.edits import header
from kcm_lite.workbook.modules import answer_in
from kcm_lite.workbook.transfer import UNUSED_ANSWERS, is_unused

RUN_AGAIN = "To see the controls, choose Run All Cells in the Run menu."
WITHOUT_KERNEL = f"""<style>
.jp-OutputArea-output.jupyter-widgets:not(:has(*)) {{ font-size: 0 }}
.jp-OutputArea-output.jupyter-widgets:not(:has(*))::after {{
  content: "{RUN_AGAIN}"; font-size: var(--jp-ui-font-size1)
}}
</style>"""
"""In a saved notebook, JupyterLab shows an error for each widget of an earlier kernel."""
_verdicts: dict[str, bool] = {}
"""Whether each answer has passed its last check, by its text."""


def check_answer(blank: Cell) -> Feedback:
    """Check the answer in the package that was loaded last."""
    name, *method = blank.target.split(".")
    function = reduce(getattr, method, loading.namespace_of(blank.module)[name])
    return evaluate(f"mini.{blank.target}", function)


def report(blank: Cell) -> bool:
    """Say which version the package has, and return whether that is a correct answer."""
    if not answer_in(blank):
        print("Replace `raise NotImplementedError` with your code, and run this cell.")
        print("Until then, your package has the book's version.")
        return False
    (feedback := check_answer(blank)).show()
    _verdicts[blank.source.strip()] = feedback.passed
    advice = "" if feedback.passed else " Correct it, or use the book's version."
    print(f"Your package now runs this code.{advice}")
    return feedback.passed


def failed_answers(cells: Sequence[Cell]) -> list[str]:
    """Return a warning for each wrong answer, because an experiment with it can look fine."""
    return [
        f"This runs your {cell.target}, which has failed the check in {cell.filename}."
        for cell in cells
        if _verdicts.get(cell.source.strip()) is False
    ]


def check_answers(cells: Sequence[Cell], files: Path) -> Iterator[str]:
    """Check each answer in a new copy of the finished package, and yield a warning if it fails."""
    for blank in cells:
        if blank.target and answer_in(blank):
            with loading.loaded(cells, files):
                passed = check_answer(blank).passed
            if not passed:
                yield f"your {blank.target} fails the check in {blank.filename}."


def without_unused_answers(cells: Sequence[Cell], folder: Path) -> list[Cell]:
    """Empty the blanks whose answers the reader has set aside. A changed answer counts again."""
    return [replace(c, source=header(c)) if _is_set_aside(c, folder) else c for c in cells]


def show_in_jupyter(blank: Cell, book_version: Cell, folder: Path) -> None:
    """Show the feedback, and a button that switches between the two versions."""
    import ipywidgets
    from IPython.display import HTML, display

    button, text = ipywidgets.Button(layout={"width": "16rem"}), ipywidgets.HTML()
    path = _path(blank, folder)
    code = f"<pre style='line-height: 1.3'>{escape(book_version.source)}</pre>"

    def show(is_book: bool) -> None:
        labels = "Show the book's version", "Hide the book's version"
        if answer_in(blank):
            labels = "Use the book's version", "Use my version"
        button.description = labels[is_book]
        text.value = f"The cells that you run from now on use this code:{code}" if is_book else ""

    def switch(_: object) -> None:
        if text.value:
            path.unlink(missing_ok=True)
        elif answer_in(blank):
            path.parent.mkdir(exist_ok=True)
            write_file(path, blank.source.strip())
        show(not text.value)

    if not _is_set_aside(blank, folder):
        report(blank)
    show(_is_set_aside(blank, folder))
    button.on_click(switch)
    box = ipywidgets.Box([button, text], layout={"flex_flow": "column"})
    # A saved notebook that Jupyter does not trust shows the plain text.
    display(box._repr_mimebundle_() | {"text/plain": RUN_AGAIN}, raw=True)
    display(HTML(WITHOUT_KERNEL))


def _path(blank: Cell, folder: Path) -> Path:
    return folder / UNUSED_ANSWERS / f"{blank.target}.txt"


def _is_set_aside(cell: Cell, folder: Path) -> bool:
    if not cell.target:
        return False
    path = _path(cell, folder)
    return path.exists() and is_unused(cell.source, path.read_bytes())
