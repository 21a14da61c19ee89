"""Run a student's code outside a check, where it can also raise an error or never finish."""

from __future__ import annotations

from collections.abc import Callable
from typing import TypeVar

from kcm_lite._workbook import pythons
from kcm_lite._workbook.cells import CellError
from kcm_lite.notebook._guard.lines import raising_lines
from kcm_lite.notebook._guard.watchdog import Endless, watchdog

T = TypeVar("T")


class Failure(Exception):
    """The student's code has failed. The message names the cell, if that is known."""


def attempt(function: Callable[[], T]) -> T:
    """Return the result of a function, or raise a `Failure`."""
    try:
        with watchdog():
            return function()
    except Endless as error:
        error.release()
        raise Failure(_with_place(error, f"the code {error}.")) from None
    except (Exception, SystemExit) as error:
        if isinstance(error, ImportError):  # in an exercise too
            pythons.add_possible_cause(error)
        cause = pythons.possible_cause(error)
        raise Failure(f"{_describe(error)} ({cause})" if cause else _describe(error)) from None


def _describe(error: BaseException) -> str:
    if isinstance(error, CellError):
        return str(error)
    if isinstance(error, SyntaxError):
        return f"{error.filename}, line {error.lineno}: SyntaxError: {error.msg}"
    return _with_place(error, f"{type(error).__name__}: {error}")


def _with_place(error: BaseException, problem: str) -> str:
    places = [f"{each.code.co_filename}, line {each.number}" for each in raising_lines(error)]
    return ": ".join([*places[-1:], problem])
