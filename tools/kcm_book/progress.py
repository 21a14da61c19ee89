"""Progress messages for ``make book``, which turns off Sphinx's own line for every file."""

from sphinx.application import Sphinx


def report(message: str) -> None:
    """Print a message even in a quiet build. Unlike a warning, it does not fail the build."""
    print(message, flush=True)  # noqa: T201


def setup(app: Sphinx) -> None:
    """Announce the two long phases that follow notebook execution."""
    app.connect("env-before-read-docs", lambda *_: report("Reading pages"), priority=900)
    app.connect(
        "env-updated",
        lambda *_: report("Writing the site; this can take a few minutes"),
        priority=100,
    )
