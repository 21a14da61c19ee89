"""Build a wheel of the reader's package."""

from __future__ import annotations

import hashlib
from collections.abc import Sequence
from pathlib import Path

import kcm_lite
from kcm_lite._workbook.cells import FOLDER, SHIPPED_CHAPTERS, Cell
from kcm_lite._workbook.modules import assemble
from kcm_lite.notebook._chapters import archives, package

COMMAND = "my-manager"
HEADER = "# Built from the chapters of kcm-lite, with your edits.\n"
LICENSES = ("LICENSE", "NOTICE")
METADATA = """\
Metadata-Version: 2.4
Name: {name}
Version: {version}
Summary: A small Kubernetes controller manager, built from the chapters of kcm-lite
License-Expression: Apache-2.0
License-File: LICENSE
License-File: NOTICE
Requires-Python: >=3.11
Requires-Dist: aiohttp>=3.12
Requires-Dist: PyYAML>=6
"""
SCRIPTS = f"[console_scripts]\n{COMMAND} = {package.NAME}.__main__:main\n"


def build(cells: Sequence[Cell], directory: Path) -> Path:
    """Write the wheel and return its path. The same code gives the same bytes.

    Raises:
        Exception: The package does not load; see `package.load`.
    """
    cells = [cell for cell in cells if cell.chapter <= SHIPPED_CHAPTERS]
    with package.loaded(cells):  # to check it
        files = package_files(cells)
    # pip skips a version that is already installed. The letter stops it from reading a number.
    code = b"\0".join(name.encode() + b"\0" + text for name, text in files.items())
    version = f"{kcm_lite.__version__}+h{hashlib.sha256(code).hexdigest()[:8]}"
    info = {
        **licenses(),
        "METADATA": METADATA.format(name=COMMAND, version=version).encode(),
        "entry_points.txt": SCRIPTS.encode(),
    }
    directory.mkdir(parents=True, exist_ok=True)
    path = directory / archives.wheel_name(package.NAME, version)
    content = archives.wheel_files(package.NAME, version, files, info)
    path.write_bytes(archives.zipped(content, compress=False))
    return path


def package_files(cells: Sequence[Cell]) -> dict[str, bytes]:
    """Return the files of the package."""
    modules = sorted(assemble(cells).items())
    files = {f"{name}.py": HEADER + module.source() for name, module in modules}
    files.setdefault("__init__.py", HEADER)
    files["py.typed"] = ""
    return {f"{package.NAME}/{name}": text.encode() for name, text in files.items()}


def licenses() -> dict[str, bytes]:
    """Return the license files of a ``.dist-info`` folder."""
    return {f"licenses/{name}": license_text(name).encode() for name in LICENSES}


def license_text(name: str) -> str:
    """Return one of `LICENSES`, from a checkout, the site's archive or the installed package."""
    if (path := FOLDER.parent / name).exists():
        return path.read_text(encoding="utf-8")
    from importlib.metadata import distribution

    return distribution("kcm-lite").read_text(f"licenses/{name}") or ""
