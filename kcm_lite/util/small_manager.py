"""Recognize the reader's manager, which they can export under any name."""

import sys


def is_small_manager(package: str) -> bool:
    """Return whether an imported package has the modules from the book's first chapter."""
    modules = (f"{package}.{name}" for name in ("informer", "workqueue"))
    return package == "my_manager" or all(name in sys.modules for name in modules)
