"""The public functions. They import the rules on first use, because most pages need none."""

from collections.abc import Awaitable, Callable
from typing import Any

from kcm_lite.notebook.chapter import kernel
from kcm_lite.notebook.rules import show as display
from kcm_lite.notebook.rules.result import (
    NOT_RUN,
    NOT_STARTED,
    NOT_YET,
    PASSED,
    CheckResult,
    RuleResult,
)
from kcm_lite.util.values import plain_arguments


@plain_arguments
def check_manager(
    run: Callable[..., Awaitable[object]],
    new_config: Callable[..., Any],
    *,
    chapter: int | None = None,
    feature: str | None = None,
    rule: str | None = None,
    show: bool = True,
    with_features: bool = True,
) -> CheckResult:
    """Test a manager against the promises of the six chapters, and explain the first failure.

    Each rule runs a short story in a sandbox, and judges only what reaches the API server. An
    error or an endless loop in the manager is a failure of that rule, and not an exception.

    Args:
        run: The manager's main function, which takes a connection and a config.
        new_config: Takes the flags of chapter 2, and returns the config.
        chapter: Check only this chapter, from 1 to 6.
        feature: Check only ``events``, ``suspend``, ``ttl``, ``proportional`` or ``indexed``.
        rule: Check only the rule with this name; see `manager_rules`.
        show: Whether to print the progress and the result.
        with_features: Whether a check of all chapters includes the optional features.

    Raises:
        TypeError: ``run`` or ``new_config`` is not a function.
        ValueError: The chapter, feature or rule does not exist.
    """
    from kcm_lite.notebook.rules import catalog
    from kcm_lite.notebook.rules.judge import Judge

    for name, function in ("run", run), ("new_config", new_config):
        if not callable(function):
            raise TypeError(
                f"{name}: got a value of type {type(function).__name__}; pass the function itself, "
                "without calling it"
            )
    selection = catalog.select(chapter, feature, rule)
    is_whole = len(selection) > 1
    if is_whole and not with_features:
        selection = selection[: len(catalog.CHAPTERS)]
    if show and kernel.opened:
        kernel.opened.announce_unsaved()
    display.announce_experiments()
    judge = Judge(run, new_config)
    rules: dict[str, RuleResult] = {}
    features = {}
    passed = True
    for group, selected in selection:
        results = []
        for result in judge.results(group, selected):
            results.append(result)
            if show and not is_whole:
                display.rule_line(result)
        rules |= {result.name: result for result in results}
        statuses = {result.status for result in results}
        status = next(each for each in (NOT_YET, NOT_RUN, NOT_STARTED, PASSED) if each in statuses)
        if group.is_started:
            features[group.name] = status
        if status != PASSED and not (is_whole and group.is_started):
            passed = False
        if show and is_whole:
            display.group_line(group, results, status)
    outcome = CheckResult(passed, rules, features)
    if display.record and rule is None:
        display.record(run, outcome)
    if show and is_whole:
        display.blanks(run)
    if show:
        display.verdict(outcome, [each for _, selected in selection for each in selected], run)
    return outcome


def manager_rules() -> dict[str, str]:
    """Return the sentence of each rule of `check_manager`, by the rule's name."""
    from kcm_lite.notebook.rules.catalog import RULES

    return {name: rule.sentence for name, rule in RULES.items()}
