"""Offer the PDF and the EPUB on the home page, if ``tools/documents.py`` has built them."""

import json
import shutil
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from sphinx.application import Sphinx
from sphinx.environment import BuildEnvironment

from kcm_book.progress import report
from kcm_lite.reconcile.trackers.digests import file_digest

FOLDER = "documents"
FILES = {"pdf": "kcm-lite.pdf", "epub": "kcm-lite.epub"}
BUILDERS = ("html", "dirhtml")
MARKER = "<!-- documents -->"
"""An HTML comment, so that JupyterLab shows nothing in its place."""


def digests(root: Path, names: Iterable[str]) -> dict[str, str]:
    """Return the digest of each of these files that exists, by its path from ``root``."""
    found = (name for name in names if (root / name).is_file())
    return {name: file_digest((root / name).read_bytes()) for name in found}


def record_of(document: Path) -> Path:
    """Return the file with the `digests` of a document's sources."""
    return document.with_name(f"{document.name}.json")


def why_outdated(document: Path, root: Path) -> str | None:
    """Return why a document may differ from the book in ``root``, or ``None`` if it is current."""
    try:
        recorded = json.loads(record_of(document).read_bytes())
    except FileNotFoundError, ValueError:
        return "its sources were not recorded"
    current = digests(root, recorded)
    changed = [name for name in recorded if current.get(name) != recorded[name]]
    return f"{', '.join(changed)} changed after it was built" if changed else None


def _report_outdated(app: Sphinx, error: Exception | None) -> None:
    site = Path(app.outdir)
    if error or app.builder.name not in BUILDERS:
        return
    for kind, name in FILES.items():
        built = site.parent / FOLDER / name
        if built.exists() and (reason := why_outdated(built, Path(app.srcdir))):
            report(
                f"Warning: the site's {name} may be out of date, because {reason}. "
                f"To update it, run: make {kind} book"
            )


def _copy_files(app: Sphinx, env: BuildEnvironment) -> list[str]:
    """Return the home page, which Sphinx then writes again even if its source is unchanged."""
    if app.builder.name not in BUILDERS:
        return []
    site = Path(app.outdir)
    for name in FILES.values():
        if (built := site.parent / FOLDER / name).exists():
            shutil.copyfile(built, site / name)
        else:
            (site / name).unlink(missing_ok=True)
    return [app.config.root_doc]


def _add_links(
    app: Sphinx, pagename: str, templatename: str, context: dict[str, Any], doctree: object
) -> None:
    if MARKER not in context.get("body", ""):
        return
    links = [
        f'<a href="{context["pathto"](name, resource=True)}">{kind.upper()}</a>'
        for kind, name in FILES.items()
        if Path(app.outdir, name).exists()
    ]
    if links:
        offer = f"<p>To read these chapters offline, download the {' or the '.join(links)}.</p>"
        context["body"] = context["body"].replace(MARKER, offer)


def setup(app: Sphinx) -> None:
    """Register the listeners."""
    app.connect("env-updated", _copy_files)
    app.connect("html-page-context", _add_links)
    app.connect("build-finished", _report_outdated, priority=990)  # below Sphinx's long log
