"""Play rules under a manager, whatever that manager does."""

from __future__ import annotations

import io
import warnings
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager, redirect_stderr, redirect_stdout
from dataclasses import replace
from typing import Any

from kcm_lite.notebook._rules.diagnosis import explain
from kcm_lite.notebook._rules.expected import Broken
from kcm_lite.notebook._rules.result import NOT_RUN, NOT_STARTED, NOT_YET, PASSED, RuleResult
from kcm_lite.notebook._rules.rule import Group, Rule
from kcm_lite.notebook._rules.show import fill
from kcm_lite.notebook._rules.story import Run, Start, Story
from kcm_lite.notebook._rules.watchdog import Endless, watchdog

MAX_ENDLESS = 3
"""Each endless loop takes seconds to detect, so a check ends after this many."""
ERRORS = Exception, SystemExit, BaseExceptionGroup

_failed_stories: list[Story] = []
"""They stay open until the next check, so that the reader can continue them."""


class Judge:
    """One check of a manager."""

    def __init__(self, run: Run, new_config: Callable[..., Any]) -> None:
        self._run = run
        self._new_config = new_config
        self._endless = 0
        self._crashes: set[str] = set()
        with self._guarded():
            while _failed_stories:
                _failed_stories.pop().close()

    def results(self, group: Group, rules: Sequence[Rule]) -> Iterator[RuleResult]:
        """Yield the result of each of some rules in a group, as soon as it is known."""
        absence = self._absence(group)
        for rule in rules:
            if absence == NOT_STARTED:
                yield _result(rule, NOT_STARTED, fill(group.first_sign, "Not started: "))
            elif absence or self._endless >= MAX_ENDLESS:
                yield _result(rule, NOT_RUN, "Not run, because of an earlier failure.")
            else:
                yield self._play(rule)

    def _absence(self, group: Group) -> str | None:
        """Return the status of all rules of a feature, unless they have to run."""
        if not group.is_started or self._endless >= MAX_ENDLESS:
            return None
        with self._guarded() as (start, _):
            try:
                return None if group.is_started(start) else NOT_STARTED
            except Broken:  # the story needs a controller that the manager lacks
                return NOT_STARTED
            except ERRORS as error:
                # An error that a chapter's rule has already met says nothing about the feature.
                return NOT_RUN if repr(error) in self._crashes else None

    def _play(self, rule: Rule) -> RuleResult:
        with self._guarded() as (start, printed):
            try:
                rule.play(start)
            except ERRORS as error:
                return self._failure(rule, start, error, printed.getvalue())
        return _result(rule, PASSED, fill(rule.sentence, "Passed: "))

    def _failure(self, rule: Rule, start: Start, error: BaseException, printed: str) -> RuleResult:
        story = start.story
        result = _result(rule, NOT_YET, explain(rule, story, error, printed))
        if not isinstance(error, Broken):
            self._endless += isinstance(error, Endless)
            self._crashes.add(repr(error))
            return replace(result, sandbox=story)
        if story:
            story.lift_limits()
            _failed_stories.append(story)
            start.story = None
        return replace(result, sandbox=story, plot=error.plot)

    @contextmanager
    def _guarded(self) -> Iterator[tuple[Start, io.StringIO]]:
        """Keep what the manager prints, such as the warning about a missing ``await``."""
        start = Start(self._run, self._new_config)
        printed = io.StringIO()

        def progress() -> object:
            story = start.story
            return story and (id(story), story.now, len(story.traffic.sent))

        with (
            redirect_stdout(printed),
            redirect_stderr(printed),
            warnings.catch_warnings(action="default"),
            watchdog(progress),
            closing(start),
        ):
            warnings.showwarning = _print_warning
            yield start, printed


def _print_warning(
    message: object, category: type, filename: str, lineno: int, *_: object, **__: object
) -> None:
    print(f"{filename}, line {lineno}: {category.__name__}: {message}")


def _result(rule: Rule, status: str, explanation: str) -> RuleResult:
    link = f"{rule.page}.ipynb#{rule.section.replace(' ', '-')}"
    return RuleResult(rule.name, rule.sentence, status, explanation, link)
