"""Download rarely used modules on their first import; `kcm_live_worker.mjs` imports this module."""

import encodings
import json
import sys
from collections.abc import Callable
from importlib.machinery import FileFinder


class Finder:
    """Unpacks the archive that has a module, and leaves the import to Python's own finders."""

    def __init__(self, modules: dict[str, list[str]], unpack: Callable[[str], None]) -> None:
        self._archives = {name: archive for archive, names in modules.items() for name in names}
        self._unpack = unpack

    def find_spec(self, name: str, path: object = None, target: object = None) -> None:
        """Unpack the module's archive, if it has one."""
        if archive := self._archives.get(name):
            try:
                self._unpack(archive)
            except Exception as error:
                # Not an ImportError, which the package would take for a missing optional module.
                remedy = "Check your connection, and run the cell again."
                raise OSError(f"{name} could not be downloaded. {remedy}") from error
            self._archives = {n: a for n, a in self._archives.items() if a != archive}
            # importlib.invalidate_caches() would import importlib.metadata, which is slow.
            for folder, finder in list(sys.path_importer_cache.items()):
                if finder is None or isinstance(finder, FileFinder):
                    del sys.path_importer_cache[folder]


def install(modules: str, folder: str, unpack: Callable[[str], None]) -> None:
    """Make the modules of archives that are not loaded yet importable.

    Args:
        modules: A JSON object with the names of the modules in each archive.
        folder: Where the archives are unpacked, which must be in ``sys.path``.
        unpack: Downloads and unpacks an archive.
    """
    # First, or Python would import a folder that has only data so far as an empty package.
    sys.meta_path.insert(0, Finder(json.loads(modules), unpack))
    encodings.__path__.append(f"{folder}/encodings")
