"""The names in the table of Go names still exist."""

import importlib
from collections.abc import Iterator
from functools import reduce
from typing import Any

from kcm_book.reference import go_names
from kcm_book.style.book import Book
from kcm_lite.notebook.calls.names import go_functions

TABLE = "kcm_lite/notebook/calls/go_names.toml"


def check(book: Book) -> Iterator[str]:
    """Yield the problems."""
    for row in go_functions():
        for path in (*row.python, *row.parts, *row.recorded, *(f"mini.{p}" for p in row.mini)):
            if resolve(path) is None:
                yield f"{TABLE}: kcm_lite has no {path}; update the row for {row.full_name}"
        try:
            go_names.place(row)
        except ValueError, OSError:
            yield f"{TABLE}: there is no section {row.page}; update the row for {row.full_name}"


def resolve(path: str) -> Any:
    """Return the object that ``module:name`` means within ``kcm_lite``, if there is one."""
    module, _, name = path.partition(":")
    outer, _, local = name.partition(".<locals>.")
    try:
        found: Any = reduce(
            getattr, outer.split("."), importlib.import_module(f"kcm_lite.{module}")
        )
    except ImportError, AttributeError:
        return None
    if local and local not in [getattr(each, "co_name", "") for each in found.__code__.co_consts]:
        return None
    return found
