"""Remember which notebooks' saved outputs are up to date, so that ``make export`` can skip them.

A notebook's fingerprint covers its code cells with their outputs, and the code and data that it
can use. As in the book's cache, a comment or docstring elsewhere counts only if the notebook reads
source files. For example, a docstring in chapter 4 does not run chapter 5, but a constant does.
Players quote the source too, but their saved text does not.
"""

from __future__ import annotations

import json
from contextlib import suppress
from pathlib import Path

import nbformat
from kcm_book.cache import FIRST_PART, read_inputs, shown_sources

from kcm_lite._workbook.cells import read_cells
from kcm_lite.reconcile._incremental.digests import code_digest, file_digest

TOOLS = ("requirements.txt", "tools/outputs.py", "_ext/kcm_book/*.py")


def inputs_of(root: Path) -> dict[str, bytes]:
    """Return everything that the saved outputs depend on. The name of code ends with ``.py``."""
    inputs = read_inputs(root)
    # These two change with any docstring, so the cells themselves take their place.
    del inputs[FIRST_PART], inputs["kcm_lite/_editions/current.json"]
    for cell in read_cells(root / "book"):
        if cell.module:
            inputs[f"{cell.filename} {cell.module}.py"] = cell.source.encode()
    for pattern in TOOLS:
        inputs |= {str(path): path.read_bytes() for path in sorted(root.glob(pattern))}
    return inputs


class FreshOutputs:
    """The fingerprints that the notebooks had when their outputs were last saved.

    Args:
        file: Keeps them between runs. If it is missing or damaged, no notebook is up to date.
        inputs: The result of `inputs_of`.
    """

    def __init__(self, file: Path, inputs: dict[str, bytes]) -> None:
        stored = {}
        with suppress(OSError, ValueError):
            stored = json.loads(file.read_bytes())
        self._file = file
        self._fingerprints: dict[str, str] = stored.get("notebooks", {})
        self._texts = {name: file_digest(content) for name, content in inputs.items()}
        # Parsing every module would take seconds, so the digest of each text's code is kept too.
        self._parsed = {
            digest: stored.get("parsed", {}).get(digest) or code_digest(inputs[name])
            for name, digest in self._texts.items()
            if name.endswith(".py")
        }
        self._code = {name: self._parsed.get(text, text) for name, text in self._texts.items()}

    def __contains__(self, path: Path) -> bool:
        return self._fingerprints.get(str(path)) == self._fingerprint(path)

    def add(self, path: Path) -> None:
        """Record that a notebook's saved outputs are up to date."""
        self._fingerprints[str(path)] = self._fingerprint(path)
        self._file.parent.mkdir(parents=True, exist_ok=True)
        content = {"notebooks": self._fingerprints, "parsed": self._parsed}
        self._file.write_text(json.dumps(content), encoding="utf-8")

    def _fingerprint(self, path: Path) -> str:
        notebook = nbformat.read(path, as_version=4)
        cells = [cell for cell in notebook.cells if cell.cell_type == "code"]
        reads_source = "" in shown_sources(path, notebook)
        inputs = self._texts if reads_source else self._code
        return file_digest(json.dumps([cells, inputs]).encode())
