"""Every exercise in the book fails with its starter and passes with its solution.

Stored notebooks use checkers whose exercises are no longer in the book, so those are tested too.
"""

import ast
import importlib
import inspect
import re

import pytest

from kcm_lite.notebook import check
from kcm_lite.notebook.answers import evaluate
from kcm_lite.notebook.live import SESSION
from tests.support.exercise_solutions import SOLUTIONS
from tests.support.notebooks import MAIN_CHAPTERS, read, tagged

pytestmark = pytest.mark.slow


def exercises():
    for chapter in MAIN_CHAPTERS:
        notebook = read(chapter)
        for cell in tagged(notebook, "exercise"):
            answer = notebook.cells[notebook.cells.index(cell) + 1].source
            solution = re.search(r"<summary>Solution.*?```python\n(.*?)```", answer, re.DOTALL)[1]
            *starter, call = ast.parse(cell.source).body
            name, function = call.value.args
            yield name.value, (ast.unparse(starter), solution, function.id)


EXERCISES = dict(exercises())
each_exercise = pytest.mark.parametrize("name", EXERCISES)
each_checker = pytest.mark.parametrize("name", SOLUTIONS)


def load(name, *, solved):
    starter, solution, function = EXERCISES[name]
    namespace = {}
    exec(f"{starter}\n{solution if solved else ''}", namespace)
    return namespace[function]


def answer_like(name, body):
    async def coroutine(*args, **kwargs):
        return body()

    is_async = inspect.iscoroutinefunction(SOLUTIONS[name])
    return coroutine if is_async else lambda *args, **kwargs: body()


@pytest.mark.parametrize("chapter", MAIN_CHAPTERS)
def test_each_chapter_has_an_exercise_that_runs_on_the_site(chapter):
    cells = tagged(read(chapter), "exercise")
    assert cells and all("needs-kernel" not in cell.metadata.tags for cell in cells)


def test_every_checker_has_a_stored_solution():
    assert set(SOLUTIONS) == {
        f"{subject}.{name}"
        for subject in ("deployment", "expectations", "job", "options", "replicaset", "startup")
        for name in importlib.import_module(f"kcm_lite.notebook.exercises.full.{subject}").EXERCISES
    }


@each_exercise
def test_the_starter_fails(name, capsys):
    check(name, load(name, solved=False))
    assert capsys.readouterr().out.startswith("Not yet: replace `raise NotImplementedError`")


@each_exercise
def test_the_books_solution_passes(name):
    feedback = evaluate(name, load(name, solved=True))
    assert feedback.passed, feedback.message


@each_checker
def test_the_stored_solution_passes_with_a_plot(name):
    feedback = evaluate(name, SOLUTIONS[name])
    assert feedback.passed, feedback.message
    assert any(line["y"] for line in feedback.plot.figure["data"])


@each_checker
@pytest.mark.parametrize("value", [None, True, False, 0, 1, -1, 10**9, float("nan"), "text", []])
def test_a_constant_answer_fails(name, value):
    assert not evaluate(name, answer_like(name, lambda: value)).passed


@each_checker
def test_an_exception_is_reported_with_the_readers_line(name):
    feedback = evaluate(name, answer_like(name, lambda: int("many")))
    assert (feedback.passed, feedback.message) == (False, "your function raised ValueError.")
    assert 'int("many")' in feedback.traceback and "exercises/full/" not in feedback.traceback


def test_an_edit_to_an_exported_cell_does_not_fail_a_correct_answer():
    from kcm_lite.reconcile import slowstart

    SESSION.run_cell("#| export reconcile.slowstart\nSLOW_START_INITIAL_BATCH_SIZE = 0", "<c>", {})
    try:
        assert evaluate("deployment.canary", SOLUTIONS["deployment.canary"]).passed
        assert slowstart.SLOW_START_INITIAL_BATCH_SIZE == 0
    finally:
        SESSION.restore()


def test_wrong_arguments_name_the_remedy():
    with pytest.raises(ValueError, match=r"unknown exercise 'jobs'; available: .*job\."):
        check("jobs", print)
    with pytest.raises(TypeError, match="got 3; pass the function itself"):
        check("job.backoff", 3)
