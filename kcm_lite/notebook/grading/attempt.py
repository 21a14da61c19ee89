"""Run a student's code outside a check, where it can also raise an error or never finish."""

from collections.abc import Callable

from kcm_lite.notebook.guard.lines import raising_lines
from kcm_lite.notebook.guard.watchdog import Endless, release, watchdog
from kcm_lite.workbook.cells import CellError


class Failure(Exception):
    """The student's code has failed. The message names the cell, if that is known."""


def attempt[T](function: Callable[[], T]) -> T:
    """Return the result of a function, or raise a `Failure`."""
    try:
        with watchdog():
            return function()
    except CellError as error:
        raise Failure(str(error)) from None
    except SyntaxError as error:
        raise Failure(f"{error.filename}, line {error.lineno}: SyntaxError: {error.msg}") from None
    except (Exception, SystemExit) as error:
        problem = f"{type(error).__name__}: {error}"
        if isinstance(error, Endless):
            release(error)
            problem = f"the code {error}."
        places = [f"{each.code.co_filename}, line {each.number}" for each in raising_lines(error)]
        raise Failure(": ".join([*places[-1:], problem])) from None
