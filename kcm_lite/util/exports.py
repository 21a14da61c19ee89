"""Export a package's documented names, and import each one on first use.

The list is the package's ``__init__.pyi``, so Python, type checkers and the API reference all
read the same one. Importing the names eagerly would load the whole package and its optional
dependencies for a program that needs only one module.
"""

import os
import re
import sys
from collections.abc import Callable
from importlib import import_module


def lazy_exports(
    package: str, *submodules: str
) -> tuple[list[str], Callable[[str], object], Callable[[], set[str]]]:
    """Return ``__all__``, ``__getattr__`` and ``__dir__`` for a package and its submodules."""
    module = sys.modules[package]
    # The loader also reads from a ZIP file, and importlib.resources would slow down the import.
    path = os.path.join(module.__path__[0], "__init__.pyi")
    stub = vars(module)["__spec__"].loader.get_data(path).decode()
    imports = re.findall(r"^from (\S+) import \(?\s*(\w+) as", stub, re.MULTILINE)
    sources = {name: source for source, name in imports if name not in submodules}

    def lookup(name: str) -> object:
        if name in submodules:
            return import_module(f"{package}.{name}")
        if name not in sources:
            raise AttributeError(f"module {package!r} has no attribute {name!r}", name=name)
        # The value is not cached, because a live cell can replace it.
        return getattr(import_module(sources[name]), name)

    return list(sources), lookup, lambda: {*vars(module), *sources, *submodules}
