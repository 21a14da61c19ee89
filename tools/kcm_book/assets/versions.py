"""Give a version to the addresses of the scripts for which Sphinx has none.

A browser keeps a script for as long as its host allows. After a new release, it would otherwise
run the old worker with the new Python modules. Sphinx adds ``?v=`` only to the scripts that are
registered with it and exist when it writes the page.
"""

import hashlib
import re
from collections.abc import Iterable
from functools import cache
from pathlib import Path

from sphinx.application import Sphinx

from kcm_book.assets.runtime import FOLDER

WORKER = Path(__file__).parents[1] / "static/kcm_live_worker.mjs"
WITHOUT_VERSION = re.compile(r'(<script src=")([^"?:]+)"')


@cache
def of_live_files(site: Path) -> str:
    """Return the version of the files that ``kcm_live.js`` and the bundles load later.

    The archives are not among them, because the worker always asks whether they have changed.
    """
    folder = site / FOLDER
    paths = [*folder.glob("*.mjs"), *folder.glob("*.html"), *folder.glob("files-*.json")]
    return _digest([WORKER, *sorted(paths)])


def add_to_search_page(app: Sphinx, exception: Exception | None) -> None:
    """The theme lists these scripts itself, and the index is written after the page."""
    page = Path(app.outdir, "search.html")
    if exception is not None or app.builder.format != "html" or not page.exists():
        return

    def with_version(match: re.Match[str]) -> str:
        script = page.parent / match[2]
        return f'{match[1]}{match[2]}?v={_digest([script])}"' if script.exists() else match[0]

    text = WITHOUT_VERSION.sub(with_version, page.read_text(encoding="utf-8"))
    page.write_text(text, encoding="utf-8")


def _digest(paths: Iterable[Path]) -> str:
    digest = hashlib.sha256()
    for path in paths:
        digest.update(path.read_bytes())
    return digest.hexdigest()[:8]
