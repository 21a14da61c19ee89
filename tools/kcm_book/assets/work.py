"""What the site needs to save and load a reader's work; the scripts are in ``web/work/``."""

import json
import shutil
from pathlib import Path

from kcm_book.releases import archive
from kcm_lite.notebook.downloads import archives
from kcm_lite.workbook import editions, images, transfer
from kcm_lite.workbook.cells import CHAPTERS, read_cells, stamp_of
from kcm_lite.workbook.outputs import without_outputs


def pack(book: Path, target: Path) -> None:
    """Write the notebooks of each edition into a new folder, and a list that starts with ours."""
    notebooks = {
        name: without_outputs(json.loads((book / name).read_bytes()))
        for name in map(transfer.file_name, CHAPTERS)
    }
    files = {name: transfer.encode(notebook) for name, notebook in notebooks.items()}
    files |= images.files_for(files.values(), book)
    embeddings: dict[str, str] = {}
    for notebook in notebooks.values():
        embeddings |= images.embeddings(notebook, book)
    files["embeddings.json"] = json.dumps(embeddings).encode()
    target.mkdir()
    (target / "current.zip").write_bytes(archives.zipped(files, compress=True))
    stamp = stamp_of(notebooks[transfer.file_name(1)])
    listed = [{"id": editions.edition_id(read_cells(book)), "stamp": stamp, "file": "current.zip"}]
    for edition in reversed(editions.released()):
        name = f"{edition.release}.zip"
        # Saving puts the drafts from a release into that release's notebooks.
        shutil.copyfile(archive.notebooks_of(edition.release), target / name)
        listed.append({"id": edition.id, "stamp": edition.stamp, "file": name})
    (target / "editions.json").write_text(json.dumps(listed), encoding="utf-8")
