"""Play rules under a manager, whatever that manager does."""

import traceback
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import replace
from typing import Any, NamedTuple

from kcm_lite.notebook.guard.lines import DEBUGGERS
from kcm_lite.notebook.guard.watchdog import (
    TURN,
    Endless,
    OutOfMemory,
    release,
    watchdog,
    without_real_sleep,
)
from kcm_lite.notebook.package import loading
from kcm_lite.notebook.rules.diagnosis import explain, explain_absence
from kcm_lite.notebook.rules.expected import Broken
from kcm_lite.notebook.rules.output import captured
from kcm_lite.notebook.rules.result import NOT_RUN, NOT_STARTED, NOT_YET, PASSED, RuleResult
from kcm_lite.notebook.rules.rule import Group, Rule
from kcm_lite.notebook.rules.show import fill
from kcm_lite.notebook.rules.story import Run, Start, Story
from kcm_lite.workbook.modules import names_in

MAX_ENDLESS = 3
"""Each endless loop takes seconds to detect, so a check ends after this many."""
ERRORS = Exception, SystemExit, BaseExceptionGroup

_open_stories: list[Story] = []
"""They stay open until the next check, so that the reader can continue them."""


class Absence(NamedTuple):
    """Why some rules do not have to run."""

    status: str
    explanation: str
    story: Story | None = None


POINTLESS = Absence(NOT_RUN, "Not run, because of an earlier failure.")


class Judge:
    """One check of a manager."""

    def __init__(self, run: Run, new_config: Callable[..., Any]) -> None:
        self._run = run
        self._new_config = new_config
        self._endless = 0
        self._has_ended = False
        self._crashes: set[str] = set()
        with self._guarded():
            while _open_stories:
                _open_stories.pop().close()

    def results(self, group: Group, rules: Sequence[Rule]) -> Iterator[RuleResult]:
        """Yield the result of each of some rules in a group, as soon as it is known."""
        absence = self._absence(group)
        for rule in rules:
            if self._has_ended:
                absence = POINTLESS
            if absence:
                result = _result(rule, absence.status, absence.explanation)
                yield replace(result, sandbox=absence.story)
            else:
                yield self._play(rule)

    def _absence(self, group: Group) -> Absence | None:
        """Return the result of all rules of a feature, unless they have to run."""
        if not group.is_started or self._has_ended:
            return None
        with self._guarded() as start:
            obstacle = None
            try:
                if group.is_started(start):
                    return None
            except Broken as error:  # the story needs a controller that the manager lacks
                obstacle = error
            except ERRORS as error:
                _end(start, error)
                # An error that a chapter's rule has already met says nothing about the feature.
                return POINTLESS if repr(error) in self._crashes else None
            explanation = explain_absence(group, start.story, obstacle, start.output)
            return Absence(NOT_STARTED, explanation, _keep_open(start))

    def _play(self, rule: Rule) -> RuleResult:
        with self._guarded() as start:
            try:
                rule.play(start)
            except ERRORS as error:
                return self._failure(rule, start, error)
        return _result(rule, PASSED, fill(rule.sentence, "Passed: "))

    def _failure(self, rule: Rule, start: Start, error: BaseException) -> RuleResult:
        story = start.story
        rule = _without_later_functions(rule, self._run)
        result = _result(rule, NOT_YET, explain(rule, story, error, start.output))
        if isinstance(error, Broken):
            return replace(result, sandbox=_keep_open(start), plot=error.plot)
        self._endless += isinstance(error, Endless)
        self._has_ended = self._endless >= MAX_ENDLESS or _is_final(error)
        self._crashes.add(repr(error))
        _end(start, error)
        if isinstance(error, OutOfMemory):
            return result  # its sandbox could hold that memory
        return replace(result, sandbox=story)

    @contextmanager
    def _guarded(self) -> Iterator[Start]:
        """Keep what the manager prints, and interrupt it if it would never finish."""

        def progress(_: object) -> object:
            story = start.story
            return story and (id(story), story.now, len(story.traffic.sent))

        with TURN, captured() as output:
            start = Start(self._run, self._new_config, output)
            with watchdog(progress), without_real_sleep(), closing(start):
                yield start


def _without_later_functions(rule: Rule, run: Run) -> Rule:
    """A chapter's hint must not name a function that only a later chapter defines."""
    names = {name for cell in loading.cells_of(run) for name in names_in(cell)}
    known = tuple(name for name in rule.functions if name.partition(".")[0] in names)
    return replace(rule, functions=known or rule.functions)


def _is_final(error: BaseException) -> bool:
    """Another story could take more memory, or open the debugger that the reader has just quit."""
    *_, (innermost, _) = traceback.walk_tb(error.__traceback__)
    return isinstance(error, OutOfMemory) or innermost.f_globals.get("__name__") in DEBUGGERS


def _end(start: Start, error: BaseException) -> None:
    start.close()
    if isinstance(error, Endless):
        release(error)


def _keep_open(start: Start) -> Story | None:
    story = start.story
    if story:
        story.lift_limits()
        _open_stories.append(story)
        start.story = None
    return story


def _result(rule: Rule, status: str, explanation: str) -> RuleResult:
    link = f"{rule.page}.ipynb#{rule.section.replace(' ', '-')}"
    return RuleResult(rule.name, rule.sentence, status, explanation, link)
