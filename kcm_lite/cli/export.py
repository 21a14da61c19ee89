"""The ``kcm-lite export`` command."""

import argparse
import os
import shlex
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from kcm_lite.cli.terminal import print_error, print_line
from kcm_lite.notebook import places
from kcm_lite.notebook.chapter.folder import Folder
from kcm_lite.notebook.downloads import distribution, download, source_project, wheel
from kcm_lite.notebook.downloads.distribution import Distribution
from kcm_lite.notebook.grading.attempt import Failure, attempt
from kcm_lite.notebook.package import loading
from kcm_lite.workbook import transfer
from kcm_lite.workbook.cells import MANAGER_CHAPTERS


def main(args: argparse.Namespace) -> int:
    """Export the manager, and return the exit code."""
    try:
        chosen = distribution.choose(args.name, args.version)
    except ValueError as error:
        return print_error(f"--{error}")
    output = args.output or Path(chosen.name if args.source else "dist")
    try:
        with TemporaryDirectory(prefix="kcm-lite-") as temporary:
            folder = _open(args.notebooks, Path(temporary))
            package = _checked_package(folder, chosen)
    except (transfer.WorkError, Failure) as error:
        return print_error(*str(error).splitlines())
    try:
        if args.source:
            source_project.write(package, output, chosen)
            print_line(f"Wrote the project to {output}. Start with its README.md.")
        else:
            path = wheel.write(package, output, chosen)
            print_line(f"Wrote the package {chosen.package} and the command {chosen.name}.")
            print("To install them, run this in a virtual environment:")
            print_line(f"  pip install {shlex.quote(str(path))}")
    except OSError as error:
        return print_error(f"{error.filename or output}: {error.strerror}")
    return 0


def _open(notebooks: Path | None, temporary: Path) -> Folder:
    """Return the folder that has the chapters, and say where they come from."""
    start = notebooks or Path()
    folders = (Folder(path.resolve()) for path in (start, start / "book") if os.path.isdir(path))
    if folder := next((each for each in folders if any(map(each.has, MANAGER_CHAPTERS))), None):
        folder.check_subfolders(MANAGER_CHAPTERS)
        lines = folder.describe(MANAGER_CHAPTERS)
    elif notebooks:
        work = transfer.read_work(notebooks, needed=MANAGER_CHAPTERS)
        work.write(temporary)
        folder = Folder(temporary)
        _, *details = folder.describe(MANAGER_CHAPTERS)
        lines = [f"Read the notebooks in {notebooks}", *work.skipped, *details]
    else:
        raise transfer.WorkError(
            f"{Path.cwd()} has no chapter; pass the folder of your notebooks, or my-work.zip"
        )
    for line in lines:
        print_line(line)
    return folder


def _checked_package(folder: Folder, chosen: Distribution) -> dict[str, bytes]:
    """Return `_package_files`, or raise a `Failure`. Both name cells as Jupyter shows them."""
    with places.naming(folder.find_cell):
        try:
            return attempt(lambda: _package_files(folder, chosen))
        except Failure as error:
            raise Failure(places.named(str(error))) from None


def _package_files(folder: Folder, chosen: Distribution) -> dict[str, bytes]:
    """Check the reader's package, list their edits, and return its files."""
    workbook = download.workbook_in(folder, MANAGER_CHAPTERS)
    workbook = download.checked(workbook, MANAGER_CHAPTERS)
    with loading.blaming(workbook):
        files = wheel.checked_files(workbook.cells, chosen, download.warn, workbook.book)
    offer_repeat = partial(download.offer_repeat_in_jupyter, folder.place_of)
    download.print_edits(workbook, folder.place_of, offer_repeat)
    return files
