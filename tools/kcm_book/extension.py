"""Register the extension's parts with Sphinx."""

import atexit
import gc
import os
from pathlib import Path
from typing import Any

from myst_nb.core import render
from sphinx.application import Sphinx
from sphinx.config import Config

import kcm_lite
from kcm_book import builders, progress
from kcm_book.assets import licenses, light, versions
from kcm_book.documents import manifest
from kcm_book.execution import cache, execute
from kcm_book.pages import (
    appendix,
    cell_links,
    cells,
    checks,
    downloads,
    finished_files,
    images,
    live,
    mathml,
    moved,
    navigation,
    opening,
    part_one,
    part_two,
    questions,
    repository,
    search,
    selection,
    widgets,
)
from kcm_book.reference import api, manual, source_pages

HERE = Path(__file__).parent
KERNEL_ENVIRONMENT = {
    "KCM_STATIC_BOOK": "1",  # an Explorer then computes all of its figures
    "PLOTLY_RENDERER": "plotly_mimetype",  # whichever renderer the reader has chosen
    "PYTHON_COLORS": "0",  # newer Pythons color messages that some cells parse
    "PYTHONSTARTUP": str(HERE / "kernel/in_kernel.py"),
}
# On a first visit, the theme decides this only after the page has loaded. The browser would then
# compute every style a second time.
CHOOSE_COLOR_SCHEME = """\
if (document.documentElement.dataset.theme === "auto")
  document.documentElement.dataset.theme =
    matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";"""


def set_version(app: Sphinx, config: Config) -> None:
    """Give the book the package's version."""
    config.version = config.release = kcm_lite.__version__


def add_footer(
    app: Sphinx, pagename: str, templatename: str, context: dict[str, Any], doctree: object
) -> None:
    """Say which version of the package a page's cells ran with, and link to the licenses."""
    if "theme_extra_footer" not in context:  # the epub builder has its own theme
        return
    address = context["pathto"](licenses.PAGE)
    context["theme_extra_footer"] += (
        f'<p class="kcm-version">kcm-lite {kcm_lite.__version__}; every output on this page '
        f'was made by running its cell. <a href="{address}">Licenses</a></p>'
    )


def add_static_files(app: Sphinx, config: Config) -> None:
    """Serve the page scripts, the style sheet, the icon and the templates.

    They live here because Jupyter Book loads everything in a ``_static`` folder on every page.
    """
    config.html_static_path.append(str(HERE / "static"))
    config.templates_path.append(str(HERE / "templates"))
    config.html_favicon = str(HERE / "static" / "icon.svg")


def drop_thebe(
    app: Sphinx, pagename: str, templatename: str, context: dict[str, Any], doctree: object
) -> None:
    """Leave out the scripts of sphinx-thebe, which fetch from another site."""
    context["script_files"] = [
        script
        for script in context["script_files"]
        if "thebe" not in str(getattr(script, "filename", script))
        and "THEBE" not in str(getattr(script, "attributes", {}).get("body"))
    ]


def drop_unused_tabs(
    app: Sphinx, pagename: str, templatename: str, context: dict[str, Any], doctree: object
) -> None:
    """Leave out sphinx-design's script for tabs, unless the page has some."""
    if "sd-tab-set" not in context.get("body", ""):
        context["script_files"] = [
            script
            for script in context["script_files"]
            if "design-tabs" not in str(getattr(script, "filename", script))
        ]


def setup(app: Sphinx) -> dict[str, Any]:
    """Register everything with Sphinx."""
    os.environ.update(KERNEL_ENVIRONMENT)
    gc.set_threshold(200_000)  # Sphinx keeps most of its objects, so collections free little
    atexit.register(gc.freeze)
    render.coalesce_streams = cells.join_streams
    if cells.FigureMime not in render.load_mime_renders():
        render.load_mime_renders().append(cells.FigureMime)
    app.add_post_transform(opening.RepeatOpening)
    app.add_post_transform(cells.FoldCode)
    app.add_post_transform(checks.DropStoredVerdicts)
    app.add_post_transform(part_one.MarkChapter)
    app.add_post_transform(part_two.MarkKernelCells)
    app.add_post_transform(finished_files.ShowFinishedFiles)
    app.add_post_transform(appendix.FoldAppendix)
    app.add_post_transform(cells.ExportBadge)
    app.add_post_transform(cells.BreakLongNames)
    app.add_post_transform(widgets.ExplainWidgets)
    app.add_post_transform(repository.LaunchLinks)
    app.setup_extension("sphinx.ext.autodoc")
    app.add_autodocumenter(api.StructDocumenter)
    app.connect("autodoc-process-signature", api.readable)
    app.add_directive("public-api", api.PublicApi)
    app.add_js_file(None, body=CHOOSE_COLOR_SCHEME)
    plotly: dict[str, Any] = {"data-plotly-version": light.PLOTLY.version}
    app.add_js_file("kcm_book.js", loading_method="defer", **plotly)
    for script in ("kcm_code.js", "kcm_lines.js", "kcm_link.js", "kcm_names.js", "kcm_phone.js"):
        app.add_js_file(script, loading_method="defer")
    app.add_css_file("kcm_book.css")
    for sheet in ("kcm_print.css", "kcm_print_site.css"):
        app.add_css_file(sheet, priority=900, media="print")
    cache.setup(app)
    for listener in (set_version, add_static_files, repository.configure, moved.add_redirects):
        app.connect("config-inited", listener)
    app.connect("html-page-context", add_footer)
    app.connect("html-page-context", drop_thebe, priority=900)
    app.connect("html-page-context", drop_unused_tabs, priority=900)
    app.connect("html-page-context", navigation.share_navigation({}))
    app.connect("html-page-context", navigation.skip_sections)
    app.connect("html-page-context", source_pages.correct_links_to_reference)
    app.connect("env-updated", source_pages.drop_modules_without_source)
    app.add_config_value("kcm_moved", {}, "html", (dict,))
    app.connect("env-before-read-docs", execute.fill_cache)
    progress.setup(app)
    builders.setup(app)
    cell_links.setup(app)
    downloads.setup(app)
    images.setup(app)
    licenses.setup(app)
    live.setup(app)
    manifest.setup(app)
    manual.setup(app)
    mathml.setup(app)
    questions.setup(app)
    search.setup(app)
    selection.setup(app)
    app.connect("build-finished", moved.write_old_addresses, priority=900)
    app.connect("build-finished", versions.add_to_search_page, priority=900)
    app.connect("build-finished", light.lighten, priority=950)  # when every page is there
    return {
        "version": "1",
        "env_version": 2,
        "parallel_read_safe": True,
        "parallel_write_safe": True,
    }
