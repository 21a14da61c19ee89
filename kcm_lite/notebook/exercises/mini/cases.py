"""Call a reader's function with random arguments, and explain a small case that fails."""

import inspect
import math
from collections.abc import Callable
from copy import deepcopy
from decimal import Decimal
from functools import partial
from numbers import Real
from random import Random
from typing import Any, NamedTuple

from kcm_lite.notebook.answers import (
    Answer,
    Checker,
    Feedback,
    Mistake,
    explain_error,
    unwrapped,
)
from kcm_lite.notebook.package import loading, uses
from kcm_lite.workbook import editions
from kcm_lite.workbook.edits import Originals
from kcm_lite.workbook.modules import assemble

CASES = 300
DIFFERS = "differs"
"""Stands for the diagnosis of a wrong result, until all cases have run."""


class Case(NamedTuple):
    """One call of the reader's function.

    Attributes:
        args: The arguments.
        expected: A correct result, or the exception to raise.
        hint: The rule to state if no other diagnosis fits.
        mistakes: For each diagnosis, the wrong result that it explains, or a test for it.
        text: Describes arguments that are too long to print.
        judge: Replaces the comparison with ``expected``. It returns a diagnosis or "".
        outcome: Says what is wrong with a result, without guessing the cause.
    """

    args: tuple[Any, ...]
    expected: Any
    hint: str = ""
    mistakes: dict[str, Any] | None = None
    text: str = ""
    judge: Callable[[Any], str] | None = None
    outcome: Callable[[Any], str] = lambda _: "the result is wrong."


type NewCase = Callable[[Random, int], Case]


def random_cases(
    parameters: str, show: Callable[[Any], str] = repr
) -> Callable[[NewCase], Checker]:
    """Make a checker from a function that returns a random case of a size from 1 to 30."""
    return lambda new_case: partial(_check, new_case, parameters, show)


def _check(
    new_case: NewCase, parameters: str, show: Callable[[Any], str], function: Answer
) -> Feedback:
    if inspect.iscoroutinefunction(function):
        raise Mistake("define this function with `def`, without `async`.")
    random, names = Random(parameters), parameters.split(", ")
    failures = []
    for number in range(CASES):
        case = new_case(random, 1 + 30 * number // CASES)
        args = deepcopy(case.args)
        try:
            actual = unwrapped(function)(*args)
        except NotImplementedError as error:
            return explain_error(error)
        except Exception as error:
            actual = error
        for name, before, after in zip(names, case.args, args, strict=True):
            if before != after:
                advice = "Its caller still uses the original, so change a copy."
                raise Mistake(f"your function modified its argument `{name}`. {advice}")
        if diagnosis := _diagnose(case, actual):
            failures.append((case, actual, diagnosis))
    if not failures:
        return Feedback(True, f"all {CASES} random cases are correct.")
    case, actual, diagnosis = failures[0]
    if diagnosis == DIFFERS:
        results = [(each, result) for each, result, problem in failures if problem == DIFFERS]
        diagnosis = f"{case.outcome(actual)} {_cause(results) or case.hint}".strip()
    text = case.text or ", ".join(f"{n}={v!r}" for n, v in zip(names, case.args, strict=True))
    label = "One valid answer" if case.judge and not case.hint else "Expected"
    lines = [diagnosis, f"Case: {text}"]
    lines += [f"{label}: {_describe(case.expected, show)}", f"Actual: {_describe(actual, show)}"]
    traceback = explain_error(actual).traceback if isinstance(actual, Exception) else ""
    return Feedback(False, "\n".join([*lines, *_edits_used_by(function)]), traceback=traceback)


def _edits_used_by(function: Answer) -> list[str]:
    """Name the package's edited definitions that an answer uses, because it may be correct."""
    function = unwrapped(function)
    namespace = loading.current | getattr(function, "__globals__", {})
    names = uses.reachable(uses.names_used_by(function), namespace)
    cells = next(filter(None, map(loading.cells_of, loading.current.values())), ())
    originals = Originals(editions.current().cells)
    return [
        f"Your function uses {each.name} from {each.cell.filename}, which differs from the "
        "book's version. The expected results are for the book's version."
        for module in assemble(cells).values()
        for each in module.body
        if each.name in names and not each.cell.target and originals.is_edited(each)
    ]


def _diagnose(case: Case, actual: Any) -> str:
    """Return what is wrong with a result, or "" for a correct one."""
    if isinstance(case.expected, Exception):
        if not isinstance(actual, type(case.expected)):
            return case.hint
    elif isinstance(actual, Exception):
        return f"your function raised {type(actual).__name__}. {case.hint}".strip()
    elif _kind(actual) != _kind(case.expected):
        return f"your function must return {_kind(case.expected)}."
    elif not case.judge and not _same(actual, case.expected):
        return DIFFERS
    return case.judge(actual) if case.judge else ""


def _cause(results: list[tuple[Case, Any]]) -> str:
    """Return a mistake that explains every wrong result, because one can fit by chance."""
    for text in results[0][0].mistakes or {}:
        known = ((actual, case.mistakes or {}) for case, actual in results)
        if all(_fits(actual, mistakes[text]) for actual, mistakes in known if text in mistakes):
            return text
    return ""


def _kind(value: object) -> str:
    kinds = (
        (bool, "True or False"),
        (Real | Decimal, "a number"),
        (list, "a list"),
        (dict, "a dict"),
    )
    return next((text for kind, text in kinds if isinstance(value, kind)), "")


def _fits(actual: Any, wrong: Any) -> bool:
    try:
        return bool(wrong(actual)) if callable(wrong) else _same(actual, wrong)
    except LookupError, TypeError:  # the result does not have the expected structure
        return False


def _same(actual: Any, other: Any) -> bool:
    if isinstance(other, float) and abs(actual) < 1e100:
        return math.isclose(actual, other, abs_tol=1e-6)
    return bool(actual == other)


def _describe(value: Any, show: Callable[[Any], str]) -> str:
    if isinstance(value, Exception):
        return f"raises {value!r:.200}"
    try:
        return show(round(value, 7) if isinstance(value, float) else value)[:400]
    except LookupError, TypeError:  # the result does not have the expected structure
        return f"{value!r:.200}"
