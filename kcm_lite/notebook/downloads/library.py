"""A wheel of kcm-lite itself, which a reader's downloads need because it is not on PyPI.

Readers pass it on, so it has no notebook: in a clone, those are theirs. A chapter that is opened
elsewhere gets the earlier chapters' code from ``workbook/data/``.
"""

from collections.abc import Iterable
from functools import lru_cache
from pathlib import Path

import kcm_lite
from kcm_lite.notebook.downloads import archives, wheel
from kcm_lite.sim.manifests import examples
from kcm_lite.workbook import images
from kcm_lite.workbook.cells import FOLDER

PACKAGE = Path(kcm_lite.__file__).parent
NAME = archives.wheel_name(PACKAGE.name, kcm_lite.__version__)
PREBUILT = PACKAGE / "library.zip"
"""The site supplies this file, because the browser has only compiled modules."""
SUFFIXES = (
    ".py",
    ".pyi",
    ".typed",
    ".yaml",
    ".yml",
    ".json",
    ".toml",
    ".txt",
    ".html",
    ".css",
    ".js",
    ".mjs",
)
"""The modules, and the package data in ``pyproject.toml``."""
FIELDS = ("Name", "Summary", "License-", "Requires-", "Provides-")

type Files = tuple[tuple[str, bytes], ...]


def build() -> bytes:
    """Return the wheel of the package that is running, whether from a checkout or installed."""
    if PREBUILT.exists():
        return PREBUILT.read_bytes()
    from importlib.metadata import distribution

    files = _read(PACKAGE, "", _sources())
    files |= _read(examples.FOLDER, "examples/", _listed(examples.FOLDER, examples.LIST))
    files |= _read(FOLDER, "chapters/", _listed(FOLDER, images.LIST))
    installed = distribution("kcm-lite")
    header = (installed.read_text("METADATA") or installed.read_text("PKG-INFO") or "").split("\n")
    metadata = ["Metadata-Version: 2.4", f"Version: {kcm_lite.__version__}"]
    metadata += [line for line in header[: header.index("")] if line.startswith(FIELDS)]
    info = {
        **wheel.licenses(),
        "METADATA": "\n".join([*metadata, ""]).encode(),
        "entry_points.txt": (installed.read_text("entry_points.txt") or "").encode(),
    }
    return _wheel(tuple(sorted(files.items())), tuple(info.items()))


@lru_cache(maxsize=1)
def _wheel(files: Files, info: Files) -> bytes:
    """Compressing takes most of a second, and a reader downloads again after each edit."""
    content = archives.wheel_files(PACKAGE.name, kcm_lite.__version__, dict(files), dict(info))
    return archives.zipped(content, compress=True)


def _sources() -> list[Path]:
    """An installed package also has the listed files, in two folders that a checkout lacks."""
    return [
        path
        for path in PACKAGE.rglob("*")
        if path.suffix in SUFFIXES
        and not any(part.startswith(".") for part in path.relative_to(PACKAGE).parts)
        and path.relative_to(PACKAGE).parts[0] not in ("examples", "chapters")
    ]


def _listed(folder: Path, listing: Path) -> list[Path]:
    paths = (folder / name for name in listing.read_text(encoding="utf-8").splitlines())
    return [path for path in paths if path.exists()]


def _read(folder: Path, prefix: str, paths: Iterable[Path]) -> dict[str, bytes]:
    return {
        f"{PACKAGE.name}/{prefix}{path.relative_to(folder).as_posix()}": path.read_bytes()
        for path in paths
    }
