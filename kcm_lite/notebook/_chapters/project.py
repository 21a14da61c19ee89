"""Build the reader's operator project: their package, its manifests, and the template's files."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from pathlib import Path

from kcm_lite._workbook.cells import Cell, CellError
from kcm_lite._workbook.modules import assemble, imported_from
from kcm_lite.api._codec.yaml import ManifestError, load_documents
from kcm_lite.notebook._chapters import archives, library, names, package, wheel

TEMPLATE = Path(__file__).with_name("template")
"""Its files have the extra suffix ``.txt``, so that they do not count as our own code."""
MANIFESTS = {
    "CRD": "manifests/1-crd.yaml",
    "RBAC": "manifests/2-rbac.yaml",
    "DEPLOYMENT": "manifests/3-deployment.yaml",
    "EXAMPLE": "example.yaml",
}
"""The file for each manifest in ``manifests.py``. kubectl applies a folder in this order."""
HIDDEN = {"gitignore": ".gitignore"}


def build(
    cells: Sequence[Cell],
    directory: Path,
    warn: Callable[[str], None] = print,
    **chosen: str | None,
) -> Path:
    """Write the project as a ZIP file, and return its path.

    Args:
        cells: The cells of all chapters.
        directory: Where to write the file.
        warn: Receives each warning.
        chosen: The ``name``, ``group`` and ``namespace``, if they differ from those in the cells.

    Raises:
        Exception: The package does not load (see `package.load`), or a manifest or name is bad.
    """
    cells = names.renamed(cells, chosen)
    with package.loaded(cells):
        constants, manifests = package.namespace_of("names"), package.namespace_of("manifests")
    values = {key: constants.get(constant, "") for key, constant in names.CONSTANTS.items()}
    for argument, value in values.items():
        names.check(argument, value)
    files = wheel.package_files(cells) | _manifests(manifests)
    if imported_from(assemble(cells), "manifests"):
        warn("your code imports manifests.py, which will not follow edits to the YAML files.")
    else:
        del files[f"{package.NAME}/manifests.py"]
    for warning in names.outdated_mentions(files, values):
        warn(warning)
    for path in sorted(TEMPLATE.rglob("*.txt")):
        name = path.relative_to(TEMPLATE).with_suffix("").as_posix()
        text = path.read_text(encoding="utf-8").replace("KCM_LITE_WHEEL", library.NAME)
        files[HIDDEN.get(name, name)] = constants["with_names"](text).encode()
    files |= {name: wheel.license_text(name).encode() for name in wheel.LICENSES}
    files[f"wheels/{library.NAME}"] = library.build()
    directory.mkdir(parents=True, exist_ok=True)
    path = directory / f"{values['name']}.zip"
    content = {f"{path.stem}/{name}": data for name, data in sorted(files.items())}
    path.write_bytes(archives.zipped(content, compress=True))
    return path


def _manifests(module: dict[str, object]) -> dict[str, bytes]:
    """Return a file for each manifest. Those that the reader has added come after the book's."""
    texts = {k: v for k, v in module.items() if k.isupper() and isinstance(v, str)}
    if missing := [name for name in MANIFESTS if name not in texts]:
        raise CellError(
            f"manifests.py has no string named {missing[0]}, so the project would lack "
            f"{MANIFESTS[missing[0]]}. Define it in a cell of the last page, or reset that cell."
        )
    return {
        MANIFESTS.get(name, f"manifests/{name.lower()}.yaml"): text.encode()
        for name, text in texts.items()
        if _is_manifest(name, text)
    }


def _is_manifest(name: str, text: str) -> bool:
    """Tell a manifest from another string, such as an image, and reject a broken manifest."""
    problem = "has a document without an apiVersion or a kind"
    try:
        documents = load_documents(text, name)
    except ManifestError as error:
        documents, problem = [], f"is not a valid manifest ({error})"
    if documents and all({"apiVersion", "kind"} <= each.raw.keys() for each in documents):
        if not (placeholder := re.search(r"<(operator|group|namespace)>", text)):
            return True
        problem = f"has the placeholder {placeholder[0]}, but does not call with_names"
    elif name not in MANIFESTS and not re.search(r"^(apiVersion|kind):", text, re.MULTILINE):
        return False
    raise CellError(f"{name} in manifests.py {problem}. Correct its cell, or reset it.")
