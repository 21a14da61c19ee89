"""Offer the PDF and the EPUB on the home page, if ``tools/documents.py`` has built them."""

from __future__ import annotations

import shutil
from pathlib import Path
from typing import Any

from sphinx.application import Sphinx
from sphinx.environment import BuildEnvironment

FOLDER = "documents"
FILES = {"pdf": "kcm-lite.pdf", "epub": "kcm-lite.epub"}
MARKER = "<!-- documents -->"
"""An HTML comment, so that JupyterLab shows nothing in its place."""


def _copy_files(app: Sphinx, env: BuildEnvironment) -> list[str]:
    """Return the home page, which Sphinx then writes again even if its source is unchanged."""
    if app.builder.name not in ("html", "dirhtml"):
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
