"""Collect what validation has to tell the client about a request that it does not reject.

See: k8s.io/apiserver ``pkg/warning``.
"""

import warnings
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import NamedTuple

from kcm_lite.api.kinds.releases import using


class SimulationWarning(UserWarning):
    """A result may mislead, because the simulator assumed, ignored or foresees something.

    To make a script fail instead, call ``warnings.simplefilter("error", SimulationWarning)``.
    """


class CheckSkippedWarning(SimulationWarning):
    """A check that a real API server makes was skipped."""


class Notices(NamedTuple):
    """The warnings for the client, the skipped checks, and the warnings about dropped fields."""

    warnings: list[str]
    skipped: list[str]
    dropped: list[str]


_current: ContextVar[Notices | None] = ContextVar("notices", default=None)


@contextmanager
def collect() -> Iterator[Notices]:
    """Collect the notices of the requests that are handled in this block."""
    with using(_current, notices := Notices([], [], [])):
        yield notices


def warn(text: str) -> None:
    """Add a warning to the response, if the caller collects warnings."""
    if (notices := _current.get()) is not None and text not in notices.warnings:
        notices.warnings.append(text)


def warn_dropped(text: str) -> None:
    """Report a dropped field. A caller that does not collect notices gets a Python warning."""
    if (notices := _current.get()) is None:
        warnings.warn(text, SimulationWarning, stacklevel=2)
    elif text not in notices.dropped:
        notices.dropped.append(text)
        warn(text)


def skip(text: str) -> None:
    """Report a skipped check. A caller that does not collect notices gets a Python warning."""
    if (notices := _current.get()) is None:
        warnings.warn(text, CheckSkippedWarning, stacklevel=2)
    elif text not in notices.skipped:
        notices.skipped.append(text)
