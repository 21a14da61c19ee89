"""A rule, and the group of rules that a chapter or a feature has."""

from __future__ import annotations

import inspect
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from kcm_lite.workbook.cells import NOTEBOOKS

if TYPE_CHECKING:
    from kcm_lite.notebook.rules.story import Start

type Play = Callable[["Start"], None]


@dataclass(frozen=True)
class Rule:
    """One promise, and the story that tests it.

    Attributes:
        name: Its group's name and its own, as in ``job.backs_off``.
        play: Runs the story, and raises `Broken` if the manager breaks the promise.
        page: The name of the notebook that teaches it.
        section: The heading on that page.
        functions: The book's definitions that keep the promise, the most likely culprit first.
    """

    name: str
    play: Play
    page: str
    section: str
    functions: tuple[str, ...]

    @property
    def sentence(self) -> str:
        """The promise."""
        return _paragraphs(self.play)[0]

    @property
    def story(self) -> str:
        """What happens to the cluster."""
        return " ".join(_paragraphs(self.play)[1:])


def _paragraphs(function: Play) -> list[str]:
    return [" ".join(text.split()) for text in (inspect.getdoc(function) or "").split("\n\n")]


@dataclass
class Group:
    """The rules of a chapter or of a feature.

    Attributes:
        name: The prefix of its rules' names.
        title: Its name in the result.
        chapter: The number of its page.
        is_started: For a feature, returns whether the manager shows any sign of it.
        first_sign: What ``is_started`` looks for, in a sentence.
    """

    name: str
    title: str
    chapter: int
    is_started: Callable[[Start], bool] | None = None
    first_sign: str = ""
    rules: list[Rule] = field(default_factory=list)

    def rule(self, section: str, *functions: str) -> Callable[[Play], Play]:
        """Return a decorator that adds a rule to this group."""

        def add(play: Play) -> Play:
            name = f"{self.name}.{play.__name__}"
            self.rules.append(Rule(name, play, NOTEBOOKS[self.chapter - 1], section, functions))
            return play

        return add
