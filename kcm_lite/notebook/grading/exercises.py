"""Check an exercise as Run All would: where the notebook calls ``check``, with its variables."""

import asyncio
from collections.abc import Sequence
from dataclasses import replace
from functools import lru_cache, partial
from types import CodeType
from unittest.mock import patch

from kcm_lite.notebook.answers import UNANSWERED, Answer, Feedback, evaluate
from kcm_lite.notebook.grading.attempt import Failure, attempt
from kcm_lite.notebook.grading.catalog import Exercise
from kcm_lite.notebook.grading.magics import get_ipython
from kcm_lite.notebook.grading.statements import Statement, is_own, needed, split
from kcm_lite.notebook.package import loading
from kcm_lite.workbook.cells import Cell


def places(exercise: Exercise, cells: Sequence[Cell]) -> list[Cell]:
    """Return a cell of each chapter that has an exercise, the last chapter first."""
    found = [c for c in cells if c.id == exercise.cell_id or f"mini.{exercise.name}" in c.source]
    return list({cell.chapter: cell for cell in reversed(found)}.values())


def check(exercise: Exercise, cells: Sequence[Cell]) -> Feedback:
    """Return the feedback for an exercise, given the cells of its chapter."""
    statements = _statements(tuple(cell for cell in cells if not cell.module))
    run = _Run(exercise, statements)
    if not run.is_checked:  # the student has removed the call, or has replaced `check`
        run = _Run(exercise, _with_checks(exercise, cells, statements))
    return run.feedback()


@lru_cache(maxsize=1)
def _statements(cells: tuple[Cell, ...]) -> list[Statement]:
    return list(split(cells))


def _with_checks(
    exercise: Exercise, cells: Sequence[Cell], statements: Sequence[Statement]
) -> list[Statement]:
    """Add a check to the book's cell, and to each other one that defines its function."""
    call = f"__check__('mini.{exercise.name}', {exercise.function})"
    result: list[Statement] = []
    for cell in cells:
        result += (own := [each for each in statements if each.cell == cell])
        if cell.id == exercise.cell_id or any(exercise.function in each.binds for each in own):
            result += split([replace(cell, source=call)])
    return result


class _Run:
    """Runs the statements that an exercise needs. An error costs only its own statement."""

    def __init__(self, exercise: Exercise, statements: Sequence[Statement]) -> None:
        self.is_checked = False
        self._name = f"mini.{exercise.name}"
        self._function = exercise.function
        self._verdicts: dict[str, Feedback] = {}
        self._problems: dict[Statement, str] = {}
        self._namespace = loading.current | {"__name__": "__main__", "get_ipython": get_ipython}
        self._namespace["check"] = self._namespace["__check__"] = self._check
        checking = {each.cell.id for each in statements if self._name in each.reads}
        with patch("kcm_lite.notebook.check", self._check):
            for each in needed(statements, self._name, exercise.function):
                if each.cell.id in checking and not is_own(each.cell):
                    checking.remove(each.cell.id)
                    self._put_variables_aside()
                self._run(each)

    def feedback(self) -> Feedback:
        """The last check of each function counts, and one correct function is enough."""
        verdicts = list(self._verdicts.values())
        if passed := [each for each in verdicts if each.passed]:
            return passed[0]
        attempts = [s for s in self._problems if self._function in s.binds or self._name in s.reads]
        if not verdicts and not attempts:
            return Feedback(False, UNANSWERED)
        for statement, problem in self._problems.items():
            if statement in attempts and "Skipped" not in problem:
                return Feedback(False, problem)
            if statement.binds or statement.changes or statement.receivers or not verdicts:
                return Feedback(False, f"the grader could not run code that it may need. {problem}")
        return verdicts[-1]

    def _check(self, exercise: str, function: Answer) -> None:
        if exercise == self._name:
            feedback = evaluate(exercise, function)
            self.is_checked = True
            if feedback.message != UNANSWERED:  # an untouched copy does not undo an answer
                is_usual = function is self._namespace.get(self._function)
                name = self._function if is_usual else getattr(function, "__name__", "")
                self._verdicts[name] = feedback

    def _put_variables_aside(self) -> None:
        """In the book's cells, a variable such as ``size = 3`` hides no function of the package."""
        for name, value in loading.current.items():
            if not name.isupper() and not callable(self._namespace.get(name)):
                self._namespace[name] = value

    def _run(self, statement: Statement) -> None:
        if isinstance(statement.code, str):
            place = f"{statement.cell.filename}, line {statement.line}"
            self._problems[statement] = f"{place}: {statement.code}"
            return
        before = dict(self._namespace)
        try:
            attempt(partial(self._execute, statement.code))
        except Failure as failure:
            self._problems[statement] = str(failure)
            # An outdated value must not earn credit.
            for name in (statement.binds | statement.changes) & before.keys():
                if self._namespace.get(name) is before[name]:
                    self._namespace.pop(name, None)

    def _execute(self, code: CodeType) -> None:
        if coroutine := eval(code, self._namespace):  # the statement has an `await`
            asyncio.run(coroutine)
