"""Run cells as the site's worker does, in a process that has only the browser's libraries.

It reads a list of requests for ``in_lesson.run`` from standard input, and prints the items of
output of each. A request is the first to run in its process.
"""

import asyncio
import json
import multiprocessing
import sys
from pathlib import Path
from types import ModuleType

IN_BROWSER = {*sys.stdlib_module_names, "kcm_book", "kcm_lite", "msgspec", "tzdata", "yaml"}


class OtherLibraries:
    """An import hook that hides them."""

    @staticmethod
    def find_spec(name, path=None, target=None):
        if name.partition(".")[0] not in IN_BROWSER and not name.startswith("_sysconfigdata"):
            raise ModuleNotFoundError(f"No module named {name!r}", name=name)


def run(request):
    from kcm_book.in_pyodide import in_lesson

    items = []
    asyncio.run(in_lesson.run(json.dumps(request), lambda item: items.append(json.loads(item))))
    return items


if __name__ == "__main__":
    sys.meta_path.insert(0, OtherLibraries)
    # The site omits the package's __init__.py, which needs Sphinx.
    sys.modules["kcm_book"] = ModuleType("kcm_book")
    sys.modules["kcm_book"].__path__ = [str(Path(__file__).parents[2] / "tools/kcm_book")]
    from kcm_book.in_pyodide import warm_up

    list(warm_up.cell())
    with multiprocessing.get_context("fork").Pool(1, maxtasksperchild=1) as pool:
        print(json.dumps(pool.map(run, json.load(sys.stdin), chunksize=1)))
