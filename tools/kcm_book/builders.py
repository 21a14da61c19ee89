"""Say what the result of each builder other than ``html`` lacks, and which command works.

These are messages and not warnings, so that a build with ``-W`` still completes.
"""

import sys
from collections.abc import Iterator
from contextlib import contextmanager

import click
from sphinx.application import Sphinx

from kcm_book.assets import node
from kcm_book.progress import report

COMPLETE = ("html", "linkcheck", "dummy", "gettext", "changes")
"""The site's builder, and those whose result is not a book."""
LACKS = {
    "dirhtml": "the plots, the widgets, and working links from cells and players",
    "singlehtml": "the styles, the plots, the widgets and cells that run",
}
OTHERS_LACK = "the plots, the widgets, the animations and cells that run"
COMMANDS = (
    "For the complete site, run: make book\n"
    "For the first part as one document, run: make pdf, or make epub"
)


def _require_node(app: Sphinx) -> None:
    """Fail before the notebooks run, and not with a site whose cells cannot."""
    if app.builder.format == "html":
        node.require()


def _report_gaps(app: Sphinx, error: Exception | None = None) -> None:
    name = app.builder.name
    if name in COMPLETE:
        return
    if error:  # the theme does not support json, for example
        sys.exit(f"The {name} builder cannot build this book: {error}\n{COMMANDS}")
    report(f"The {name} builder's result lacks {LACKS.get(name, OTHERS_LACK)}.\n{COMMANDS}")


@contextmanager
def _exiting_on_error(problem: str) -> Iterator[None]:
    try:
        yield
    except Exception:  # Jupyter Book and Playwright raise several types for a missing program
        sys.exit(f"{problem}\n{COMMANDS}")


def _requested_builder() -> str | None:
    """Return Jupyter Book's option. For a PDF, Sphinx knows only the intermediate format."""
    command = click.get_current_context(silent=True)
    return command.params.get("builder") if command else None


def _check_pdfhtml(app: Sphinx) -> None:
    """Fail early, because this builder overwrites the site before it looks for its browser."""
    if _requested_builder() != "pdfhtml":
        return
    problem = "pdfhtml cannot start Playwright's own browser, and its PDF would lack the plots."
    with _exiting_on_error(problem):
        from playwright.sync_api import sync_playwright

        with sync_playwright() as playwright:
            playwright.chromium.launch()


def _explain_failed_conversion(app: Sphinx, error: Exception | None) -> None:
    """Jupyter Book converts the result after Sphinx has finished, in the same Click command."""
    problems = {
        "pdfhtml": "Playwright could not print the book.",
        "pdflatex": "TeX is not installed, or could not typeset the book. See the output above.",
    }
    if error is None and (problem := problems.get(_requested_builder() or "")):
        click.get_current_context().with_resource(_exiting_on_error(problem))


def setup(app: Sphinx) -> None:
    """Report before the notebooks run, and again below Sphinx's long log."""
    app.connect("builder-inited", _require_node, priority=100)
    app.connect("builder-inited", _check_pdfhtml, priority=100)
    app.connect("builder-inited", _report_gaps)
    app.connect("build-finished", _report_gaps, priority=990)
    app.connect("build-finished", _explain_failed_conversion, priority=990)
