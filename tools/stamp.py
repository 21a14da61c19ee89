"""Stamp the first part's notebooks with their edition, and write it to ``current.json``.

It also adds the IDs of their plain cells to ``examples.json``.

python tools/stamp.py          # part of make export
python tools/stamp.py --check  # part of make lint
"""

from __future__ import annotations

import argparse
import json
import re
import sys
from pathlib import Path

from kcm_lite._workbook import editions
from kcm_lite._workbook.cells import CHAPTERS, FOLDER, CellError, find_notebook, read_notebook
from kcm_lite._workbook.editions import Edition

GENERATED_ID = re.compile(r"[-0-9a-f]{8,}")
"""An editor has made up such an ID, so the cell is one that a reader has added to their clone."""


def encode(edition: Edition, previous: Edition | None = None) -> str:
    """Return the text of an edition's file, with a line for each cell so that git can merge it."""
    sources = {cell.id: cell.source for cell in previous.cells} if previous else {}
    cells = [
        json.dumps([c.chapter, c.id, c.tags, None if sources.get(c.id) == c.source else c.source])
        for c in edition.cells
    ]
    parts = ['"cells": [\n' + ",\n".join(cells) + "\n]"]
    if edition.release:
        texts = previous.files if previous else {}
        files = {path: None if texts.get(path) == t else t for path, t in edition.files.items()}
        about = [f'"{key}": {json.dumps(getattr(edition, key))}' for key in ("release", "stamp")]
        parts = [*about, '"warning": ""', *parts, f'"files": {json.dumps(files, indent=0)}']
    return "{\n" + ",\n".join(parts) + "\n}\n"


def outdated_files(folder: Path, current: Path) -> dict[Path, str]:
    """Return the new text of each file that needs one.

    Raises:
        CellError: A notebook is damaged, or the notebooks are from several editions.
    """
    notebooks = [read_notebook(find_notebook(folder, chapter), chapter) for chapter in CHAPTERS]
    stamps = [notebook.stamp for notebook in notebooks]
    usual = max(stamps, key=stamps.count)
    for notebook in notebooks:
        if notebook.stamp != usual:  # a new stamp would hide which of its lines are edits
            raise CellError(
                f"{notebook.path} has the edition {notebook.stamp!r}, but the other notebooks have "
                f"{usual!r}. Move it to another folder, and restore the book's version with git."
            )
    cells = [cell for notebook in notebooks for cell in notebook.cells if cell.module]
    edition = Edition(editions.edition_id(cells), cells)
    files = {}
    if not current.exists() or current.read_text(encoding="utf-8") != encode(edition):
        files[current] = encode(edition)
    examples = current.with_name(editions.EXAMPLES.name)
    listed = set(json.loads(examples.read_bytes())) if examples.exists() else set()
    plain = {cell.id for notebook in notebooks for cell in notebook.cells if not cell.module}
    if new := {cell_id for cell_id in plain - listed if not GENERATED_ID.fullmatch(cell_id)}:
        files[examples] = f"{json.dumps(sorted(listed | new), indent=0)}\n"
    for notebook in notebooks if usual != edition.id else ():
        content = json.loads(notebook.path.read_bytes())
        content["metadata"]["kcm_lite"] = {"edition": edition.id}
        text = json.dumps(content, indent=1, sort_keys=True, ensure_ascii=False)  # as Jupyter does
        files[notebook.path] = f"{text}\n"
    return files


def main() -> int:
    """Write or check the files, and return the exit status."""
    parser = argparse.ArgumentParser(description="Stamp the first part with its edition.")
    parser.add_argument("--check", action="store_true", help="only report outdated files")
    check = parser.parse_args().check
    try:
        files = outdated_files(FOLDER, editions.CURRENT)
    except CellError as error:
        print(error, file=sys.stderr)
        return 1
    for path, text in files.items():
        if check:
            print(f"{path} has an outdated edition; run make export", file=sys.stderr)
        else:
            path.write_text(text, encoding="utf-8", newline="\n")
    return int(check and bool(files))


if __name__ == "__main__":
    sys.exit(main())
