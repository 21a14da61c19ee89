"""The release that request bodies are checked against, and how the user can select another."""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar

from kcm_lite.api.kinds.catalog import Release

SERVED_RELEASE: ContextVar[Release | None] = ContextVar("served release", default=None)
"""The release of the server that is handling an HTTP request."""

RELEASE_OPTION: ContextVar[str] = ContextVar("release option", default='Cluster(release="{}")')
"""The syntax that selects a release where the current input comes from."""


@contextmanager
def using[T](variable: ContextVar[T], value: T) -> Iterator[None]:
    """Set a context variable in this block."""
    token = variable.set(value)
    try:
        yield
    finally:
        variable.reset(token)


def how_to_select(release: Release) -> str:
    """Return an instruction such as ``use --release 1.37``."""
    return "use " + RELEASE_OPTION.get().format("{}.{}".format(*release))
