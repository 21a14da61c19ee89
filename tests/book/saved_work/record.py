"""Save a reader's work with the site's scripts, and again after continuing it in Jupyter's way.

python -m tests.book.saved_work.record PREFIX  # make release runs this in a copy of the release
"""

import contextlib
import shutil
import sys
import tempfile
from pathlib import Path

from kcm_lite.notebook import download_work, load_work
from kcm_lite.workbook import transfer
from tests.book.saved_work.site import started_site
from tests.support.released_work import IN_JUPYTER, ON_THE_SITE
from tests.support.saved_work import CELLS, chapter, draft, written, zipped


def record(prefix, folder):
    with started_site(folder / "site") as site:
        for cell_id, text in ON_THE_SITE.items():
            site.write(cell_id, draft(cell_id, f"\n# {text}"))
        site.write("your-rolling-update", draft("your-rolling-update", "\n    while True: pass"))
        site.set_reset("your-rolling-update", True)
        files = {f"my-work/{name}": text for name, text in site.files()["files"].items()}
    load_work(zipped(Path(f"{prefix}-site.zip"), files))
    for cell_id, text in IN_JUPYTER.items():
        number = CELLS[cell_id].chapter
        notebook = chapter(number, cell_id, text=f"\n# {text}", folder=folder)
        written(folder / transfer.file_name(number), notebook)
    shutil.copy(download_work(), f"{prefix}-jupyter.zip")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch, contextlib.chdir(scratch):
        record(sys.argv[1], Path(scratch))
