"""Remove the notebooks from the build's cache whose `inputs` have changed.

jupyter-cache compares only a notebook's own cells.
"""

from pathlib import Path
from weakref import WeakKeyDictionary

from jupyter_cache import get_cache
from sphinx.application import Sphinx
from sphinx.config import Config

import kcm_lite
from kcm_book.execution.inputs import IN_PACKAGE, TOOLS, Inputs, read_book, read_files

FOLDER = ".jupyter_cache"
"""``jupyter-book clean`` keeps only the folder with this name."""
inputs_of: WeakKeyDictionary[Sphinx, Inputs] = WeakKeyDictionary()


def remove_outdated(folder: Path, inputs: Inputs) -> None:
    """Remove the notebooks from a cache whose outputs may differ with these inputs."""
    last_build = folder / "inputs.txt"
    # A page that MyST-NB has executed by itself could show anything.
    unknown = {"text of everything": last_build.read_text("utf-8") if last_build.exists() else ""}
    cache = get_cache(folder)
    for record in cache.list_cache_records():
        if not inputs.are_unchanged(record.data.get("inputs", unknown)):
            cache.remove_cache(record.pk)
    last_build.write_text(inputs.digest("text of everything"), encoding="utf-8")


def _prepare(app: Sphinx, config: Config) -> None:
    folder = Path(app.outdir).parent / FOLDER
    files = read_files(Path(kcm_lite.__file__).parents[1], IN_PACKAGE)
    files |= read_files(Path(__file__).resolve().parents[3], TOOLS)
    inputs_of[app] = Inputs(files | read_book(Path(app.srcdir)), folder / "inputs.pickle")
    remove_outdated(folder, inputs_of[app])
    config.nb_execution_cache_path = str(folder)
    config.kcm_inputs = inputs_of[app].digest("text of everything")


def setup(app: Sphinx) -> None:
    """Register the event handler."""
    # When this value changes, Sphinx reads all pages again. That updates the reference, which
    # shows docstrings, and runs the notebooks that have been removed from the cache.
    app.add_config_value("kcm_inputs", "", "env")
    app.connect("config-inited", _prepare)
