"""Load saved work into the reader's folder of notebooks, and say what has changed."""

import os
import shutil
import sys
import tempfile
from collections.abc import Iterable, Mapping
from contextlib import ExitStack
from html import escape
from itertools import count
from pathlib import Path
from typing import Any

from kcm_lite.notebook import places
from kcm_lite.notebook.chapter import blanks
from kcm_lite.notebook.chapter.folder import Folder
from kcm_lite.notebook.downloads import download, restoring
from kcm_lite.util.files import replacing, write_file
from kcm_lite.viz.jupyter import current_shell
from kcm_lite.workbook import images, loading, transfer
from kcm_lite.workbook.cells import CHAPTERS, FOLDER, Cell
from kcm_lite.workbook.recognition import missing_lines, recognize
from kcm_lite.workbook.saves import saved_content
from kcm_lite.workbook.transfer import REPLACED, UNUSED_ANSWERS, SavedWork, WorkError

RELOAD = (
    "If one of these notebooks is open, choose File > Reload Notebook from Disk there.\n"
    "In a File Changed dialog, choose Reload from Disk (Revert in an older JupyterLab),\n"
    "because Overwrite would undo the load.\n"
    "Both discard any edit that you had not saved, so copy such an edit first."
)
BUTTON_LIMIT = "For a file over 10 MB, drag it into the file browser, and call load_work(path)."
"""Jupyter Server drops a larger message from a widget."""


def load_work(path: str | os.PathLike[str] | None = None) -> None:
    """Load saved chapters into this notebook's folder. None of their code runs.

    Save your open notebooks first. A cell that is unedited in the file never replaces an edit. Each
    notebook that changes is copied to the folder ``replaced-notebooks``. Your other notebooks in
    the file are restored too, under another name if that is needed to replace nothing.

    Args:
        path: The ZIP file from `download_work` or from *Save my work*, a project, a folder or one
            notebook, which can be your own. Without a path, a button lets you choose a file.

    Raises:
        ValueError: The file is damaged, is over 50 MB unpacked, is from a later release, has no
            work, or has two versions of a chapter. Or the folder is read-only. Nothing has changed.
    """
    if sys.platform == "emscripten":
        raise WorkError("load_work is for Jupyter. On the site, choose My manager, and then Load.")
    folder = download.reader_folder()
    if path is not None:
        print(load(transfer.read_work(Path(path).expanduser(), with_extras=True), folder))
    elif current_shell() is None:
        raise WorkError('The button needs Jupyter. Pass a path, as in load_work("my-work.zip").')
    else:
        _show_button(folder)


def load(work: SavedWork, folder: Folder) -> str:
    """Write the notebooks that have something new, and return a report."""
    lines = []
    files: dict[Path, bytes | None] = {}
    readings = list(work.readings())
    for loaded in readings:
        chapter = loaded.chapter
        path = folder.find(chapter) or folder.path / transfer.file_name(chapter)
        existing = transfer.decode(saved_content(path)) if path.exists() else None
        edited = loaded.edited
        for warning in *loaded.doubts, *missing_lines(loaded.edition, loaded.code):
            lines.append(f"Warning: {warning}")
        for blank in loaded.code:
            if blank.target and blank.id in edited:
                choice = folder.path / UNUSED_ANSWERS / f"{blank.target}.txt"
                answer = work.unused_answers.get(blank.target)
                if answer != (choice.read_bytes() if choice.exists() else None):
                    files[choice] = answer
                    version = "the book's version" if answer else "your version"
                    lines.append(f"Your package now uses {version} of {blank.target}.")
        notebook = loaded.restored()
        left_out: list[str] = []
        if existing:
            if not loading.is_edited(loaded):
                continue
            notebook, left_out = loading.combine(loaded, recognize(existing, chapter))
            if transfer.texts_of(notebook) == transfer.texts_of(existing):
                continue
        files[path] = transfer.encode(notebook)
        lines.append(f"Loaded {path.name}. Edited cells:{_listed(chapter, edited) or ' none'}")
        if left_out:
            lines.append(f"  The copy has your earlier text of:{_listed(chapter, left_out)}")
    lines += [f"Warning: {warning}" for warning in loading.conflict_in(readings)]
    lines += work.skipped
    copies = _replace(files, folder.path) if files else None
    lines = [places.named(line, folder.find_cell) for line in lines] + _add_images(folder)
    if copies:
        lines.append(f"The replaced files have a copy in {copies}")
    if files:
        lines.append(RELOAD)
    restored = restoring.restore(work.extras, folder.path)
    if not files and not restored:
        lines.append(f"Nothing has changed, because {folder.path} has every edit.")
    return "\n".join(lines + restored)


def _listed(chapter: int, cell_ids: Iterable[str]) -> str:
    return "".join(f"\n    {Cell(chapter, cell_id, '').filename}" for cell_id in cell_ids)


def _add_images(folder: Folder) -> list[str]:
    """Copy the book's images that the folder's chapters lack, and return any warning."""
    try:
        notebooks = [path.read_bytes() for path in map(folder.find, CHAPTERS) if path]
        for name, content in images.files_for(notebooks, FOLDER).items():
            path = folder.path / name
            if not path.exists():
                path.parent.mkdir(parents=True, exist_ok=True)
                write_file(path, content)
    except OSError as error:  # the notebooks are already loaded
        return [f"Warning: some images are missing ({error}). Correct that, and load again."]
    return []


def _replace(files: Mapping[Path, bytes | None], folder: Path) -> Path | None:
    """Write or remove files, and return the new folder with their earlier versions, if any."""
    for each in folder, *(path.resolve().parent for path in files if path.exists()):
        if not os.access(each, os.W_OK):
            raise WorkError(
                f"The folder {each} is not writable. Change its permissions, or copy your "
                "notebooks to another folder, and load the file there."
            )
    numbered = (folder / REPLACED / str(number) for number in count(1))
    copies = next(path for path in numbered if not path.exists())
    # Everything that needs disk space comes first, so that a full disk changes no notebook.
    for path in filter(Path.exists, files):
        copy = copies / path.relative_to(folder)
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(path, copy)
    with ExitStack() as replacements:
        for path, content in files.items():
            if content is not None:
                path.parent.mkdir(exist_ok=True)
                replacements.enter_context(replacing(path)).write_bytes(content)
    for path, content in files.items():
        if content is None:
            path.unlink()
    return copies if copies.exists() else None


def _show_button(folder: Folder) -> None:
    import ipywidgets
    from IPython.display import display

    button = ipywidgets.FileUpload(
        accept=".zip,.ipynb", description="Load my work", layout={"width": "12rem"}
    )
    report = ipywidgets.HTML(BUTTON_LIMIT)

    def uploaded(change: Any) -> None:
        for file in change["new"]:
            with tempfile.TemporaryDirectory() as scratch:
                path = Path(scratch, Path(file["name"]).name)
                try:
                    path.write_bytes(file["content"])
                    text = load(transfer.read_work(path, with_extras=True), folder)
                except (WorkError, OSError) as error:
                    text = f"Nothing was loaded. {error}"
            style = "line-height: 1.4; white-space: pre-wrap"
            report.value = f'<pre style="{style}">{escape(text)}</pre>'
        button.value = ()  # or choosing the same file again would change nothing

    button.observe(uploaded, "value")
    box = ipywidgets.Box([button, report], layout={"flex_flow": "column"})
    display(box._repr_mimebundle_() | {"text/plain": blanks.RUN_AGAIN}, raw=True)
