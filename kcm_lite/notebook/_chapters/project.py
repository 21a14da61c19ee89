"""Build the reader's operator project: their package, its manifests, and the template's files."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from kcm_lite._workbook.cells import Cell, CellError
from kcm_lite.notebook._chapters import archives, library, package, wheel

NAME = "my-operator"
TEMPLATE = Path(__file__).with_name("template")
"""Its files have the extra suffix ``.txt``, so that they do not count as our own code."""
MANIFESTS = {
    "CRD": "manifests/1-crd.yaml",
    "RBAC": "manifests/2-rbac.yaml",
    "DEPLOYMENT": "manifests/3-deployment.yaml",
    "EXAMPLE": "example.yaml",
}
"""The file for each string in the module ``manifests``. kubectl applies a folder in this order."""
HIDDEN = {"gitignore": ".gitignore"}


def build(cells: Sequence[Cell], directory: Path) -> Path:
    """Write the project as a ZIP file, and return its path.

    Raises:
        Exception: The package does not load (see `package.load`), or it lacks a manifest.
    """
    files = wheel.package_files(cells)
    files |= _manifests(package.namespace_of("manifests"))
    del files[f"{package.NAME}/manifests.py"]
    for path in sorted(TEMPLATE.rglob("*.txt")):
        name = path.relative_to(TEMPLATE).with_suffix("").as_posix()
        text = path.read_text(encoding="utf-8").replace("KCM_LITE_WHEEL", library.NAME)
        files[HIDDEN.get(name, name)] = text.encode()
    files |= {name: wheel.license_text(name).encode() for name in wheel.LICENSES}
    files[f"wheels/{library.NAME}"] = library.build()
    directory.mkdir(parents=True, exist_ok=True)
    path = directory / f"{NAME}.zip"
    content = {f"{NAME}/{name}": data for name, data in sorted(files.items())}
    path.write_bytes(archives.zipped(content, compress=True))
    return path


def _manifests(module: dict[str, object]) -> dict[str, bytes]:
    """Return a file for each string. Those that the reader has added come after the book's."""
    texts = {k: v for k, v in module.items() if k.isupper() and isinstance(v, str)}
    if missing := [name for name in MANIFESTS if name not in texts]:
        raise CellError(
            f"manifests.py has no string named {missing[0]}, so the project would lack "
            f"{MANIFESTS[missing[0]]}. Define it in a cell of the last page, or reset that cell."
        )
    return {
        MANIFESTS.get(name, f"manifests/{name.lower()}.yaml"): text.encode()
        for name, text in texts.items()
    }
