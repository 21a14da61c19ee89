"""Check a student's blanks, exercises, rules and features, so that a mistake counts only once."""

from collections.abc import Callable, Collection
from functools import partial
from pathlib import Path
from typing import Any

from kcm_lite.notebook.answers import UNANSWERED, Feedback
from kcm_lite.notebook.chapter import blanks
from kcm_lite.notebook.grading import exercises, magics, work
from kcm_lite.notebook.grading.attempt import Failure, attempt
from kcm_lite.notebook.grading.catalog import EXERCISES, FEATURE_CELLS, Exercise
from kcm_lite.notebook.grading.grade import Grade
from kcm_lite.notebook.package import loading
from kcm_lite.notebook.rules.check import check_manager
from kcm_lite.notebook.rules.result import NOT_STARTED, NOT_YET, PASSED, CheckResult, RuleResult
from kcm_lite.workbook.cells import CHAPTERS, SHIPPED_CHAPTERS, Cell
from kcm_lite.workbook.edits import unused_definitions
from kcm_lite.workbook.modules import answer_in, parse

FEATURE_OF = {cell_id: name for name, ids in FEATURE_CELLS.items() for cell_id in ids}


class Grader:
    """Fills in a grade.

    Args:
        path: The folder of the notebooks.
        grade: An empty grade.
        on_step: Receives the name of each step before it starts.

    Raises:
        Failure: The work cannot be graded.
    """

    def __init__(self, path: Path, grade: Grade, on_step: Callable[[str], None]) -> None:
        self._folder = work.StudentFolder(path)
        self._workbook = self._folder.workbook()
        self._grade = grade
        self._on_step = on_step
        self._broken: dict[str, Cell] = {}

    @magics.with_builtins()
    def check_all(self) -> None:
        grade = self._grade
        grade.notes += [*self._folder.notes(), *self._workbook.warnings]
        self._replace_cells_that_do_not_load()
        book = self._workbook.book
        grade.notes += unused_definitions(book, self._workbook.cells)
        written = [*self._broken.values(), *self._written()]
        for cell in written:
            is_blank = cell.target or any(each.target and each.id == cell.id for each in book)
            if not is_blank and cell.id not in FEATURE_OF:
                grade.edits[cell.id] = NOT_YET if cell.id in self._broken else PASSED
        grade.blanks = {cell.target: self._check_blank(cell) for cell in book if cell.target}
        grade.exercises = {each.name: self._check_exercise(each) for each in EXERCISES}
        if any(cell.chapter <= SHIPPED_CHAPTERS for cell in written):
            self._check_manager()
        else:  # the rules would test only the book's code
            grade.features = dict.fromkeys(FEATURE_CELLS, NOT_STARTED)
        if damaged := [path.name for path in self._folder.damaged()]:
            grade.error = f"Ask for another copy of these damaged files: {', '.join(damaged)}"

    def _replace_cells_that_do_not_load(self) -> None:
        for last in SHIPPED_CHAPTERS, len(CHAPTERS):
            while error := work.load_error(self._workbook, last):
                cell = work.culprit(self._workbook, last, error)
                self._broken[cell.id] = cell
                self._workbook = work.without(self._workbook, [cell.id])
                if cell.filename not in error:
                    error = f"With the change to {cell.filename}, {error}"
                self._grade.notes.append(error)

    def _written(self) -> list[Cell]:
        changed = work.changed_cells(self._workbook)
        return [cell for cell in changed if (answer_in(cell) if cell.target else parse(cell))]

    def _check_blank(self, original: Cell) -> str:
        name = original.target
        answers = [cell for cell in self._written() if cell.target == name]
        if not answers:
            is_broken = any(c.id == original.id or c.target == name for c in self._broken.values())
            return NOT_YET if is_broken else NOT_STARTED
        blank = answers[-1]
        if self._status(name, blank, partial(blanks.check_answer, blank)) == PASSED:
            return PASSED
        rest = work.without(self._workbook, [cell.id for cell in answers])
        if not work.load_error(rest, len(CHAPTERS)):  # another cell may need a helper in this one
            self._workbook = rest
        return NOT_YET

    def _check_exercise(self, exercise: Exercise) -> str:
        cells = self._folder.cells()
        for place in exercises.places(exercise, cells):
            chapter = [cell for cell in cells if cell.chapter == place.chapter]
            status = self._status(exercise.name, place, partial(exercises.check, exercise, chapter))
            if status != NOT_STARTED:
                return status
        return NOT_STARTED

    def _status(self, name: str, cell: Cell, check: Callable[[], Feedback]) -> str:
        self._on_step(name)
        try:
            if work.load_error(work.without(self._workbook, FEATURE_OF), cell.chapter):
                work.load(self._workbook, len(CHAPTERS))  # the student's code needs a later cell
            feedback = attempt(check)
        except Failure as failure:
            feedback = Feedback(False, str(failure))
        if feedback.passed:
            return PASSED
        if feedback.message == UNANSWERED and not cell.target:
            return NOT_STARTED
        self._grade.notes.append(f"{name}: {feedback.message.splitlines()[0]}")
        return NOT_YET

    def _check_manager(self) -> None:
        """Check all features together. After a failure, find out whose fault it is."""
        self._on_step("the rules")
        written = {FEATURE_OF[cell.id] for cell in self._written() if cell.id in FEATURE_OF}
        together = self._run_rules(written)
        plain = together
        if written and not together.passed:
            plain = self._run_rules([], with_features=False)
        rules = [each for each in plain.rules.values() if _group(each) not in FEATURE_CELLS]
        self._grade.rules = {each.name: each.status for each in rules}
        if not plain.passed:
            self._grade.notes.append(f"The manager fails {_named(plain.failures[0])}")
        lost = [e.name for e in together.failures if self._grade.rules.get(e.name) == PASSED]
        features = {}
        for name, status in together.features.items():
            self._on_step(name)
            if self._broken.keys() & FEATURE_CELLS[name]:
                features[name] = NOT_YET
            elif status == PASSED and not (lost and name in written):
                features[name] = PASSED
            elif name in written or (status != NOT_STARTED and plain.passed):
                features[name] = self._check_feature(name, name in written, lost)
            else:
                features[name] = NOT_STARTED
        if lost and all(features[name] == PASSED for name in written):
            self._grade.rules |= dict.fromkeys(lost, NOT_YET)
            self._grade.notes.append(f"Together, the features break {_named(plain.rules[lost[0]])}")
        self._grade.features = features

    def _check_feature(self, name: str, is_written: bool, lost: list[str]) -> str:
        """Check a feature alone, including the chapters' rules that some feature has broken."""
        result = self._run_rules([name], feature=name)
        if result.features[name] == NOT_STARTED and not is_written:
            return NOT_STARTED
        for rule in lost:
            if result.passed:
                result = self._run_rules([name], rule=rule)
        if result.passed:
            return PASSED
        problem = "its cell has code, but the manager shows no sign of the feature."
        if result.failures:
            problem = f"it fails {_named(result.failures[0])}"
        self._grade.notes.append(f"{name}: {problem}")
        return NOT_YET

    def _run_rules(self, features: Collection[str], **selection: Any) -> CheckResult:
        others = [cell_id for cell_id, name in FEATURE_OF.items() if name not in features]
        if work.load_error(work.without(self._workbook, others), SHIPPED_CHAPTERS):
            work.load(self._workbook, SHIPPED_CHAPTERS)  # one feature uses a helper of another
        run = loading.namespace_of("manager")["run"]
        new_config = loading.namespace_of("options")["new_config"]
        return check_manager(run, new_config, show=False, **selection)


def _group(rule: RuleResult) -> str:
    return rule.name.partition(".")[0]


def _named(rule: RuleResult) -> str:
    return f"{rule.name} ({rule.sentence.removesuffix('.')})."
