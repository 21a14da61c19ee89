"""One student's results."""

from dataclasses import dataclass, field
from typing import NamedTuple

from kcm_lite.notebook.rules.result import NOT_STARTED, NOT_YET, PASSED


class Count(NamedTuple):
    """The answers of one type. Those that have passed are among the written ones."""

    passed: int
    written: int
    total: int


def count(statuses: dict[str, str]) -> Count:
    values = list(statuses.values())
    return Count(values.count(PASSED), len(values) - values.count(NOT_STARTED), len(values))


@dataclass
class Grade:
    """The status of each answer and rule, by its name. A part that was not graded is empty.

    Attributes:
        edits: Whether each of the other edited exported cells loads.
        notes: Why answers have failed, and what the teacher must know about the files.
        error: Why the grade is incomplete.
        step: What is being checked, until the grade is complete.
    """

    blanks: dict[str, str] = field(default_factory=dict)
    exercises: dict[str, str] = field(default_factory=dict)
    rules: dict[str, str] = field(default_factory=dict)
    features: dict[str, str] = field(default_factory=dict)
    edits: dict[str, str] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)
    error: str = ""
    step: str = "the notebooks"

    @property
    def answers(self) -> dict[str, str]:
        return self.blanks | self.exercises | self.features

    @property
    def has_failure(self) -> bool:
        parts = self.blanks, self.exercises, self.rules, self.features, self.edits
        return bool(self.error) or any(NOT_YET in part.values() for part in parts)

    @property
    def verdict(self) -> str:
        """How much the student has written, and how much of that is right."""
        if self.error:
            return "graded in part" if self.blanks else "not graded"
        answers = count(self.answers)
        if not answers.written and not self.edits:
            return "wrote nothing"
        text = f"wrote {answers.written} of {answers.total} answers, {answers.passed} correct"
        if self.edits:
            text += f"; edited {len(self.edits)} other cell{'s' if len(self.edits) > 1 else ''}"
        return text
