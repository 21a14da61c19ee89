"""Show the progress and the result of a check, in a terminal, in Jupyter or on the site."""

import ast
import asyncio
import textwrap
from collections.abc import Callable, Iterator, Sequence
from html import escape

from kcm_lite.notebook import answers, places
from kcm_lite.notebook.package import loading
from kcm_lite.notebook.rules.result import (
    NOT_RUN,
    NOT_STARTED,
    NOT_YET,
    PASSED,
    CheckResult,
    RuleResult,
)
from kcm_lite.notebook.rules.rule import Group, Rule
from kcm_lite.sim import sandbox as sandboxes
from kcm_lite.sim.sandbox import Sandbox
from kcm_lite.viz.jupyter import current_shell
from kcm_lite.viz.show import WIDTH, is_static
from kcm_lite.workbook import editions
from kcm_lite.workbook.cells import SHIPPED_CHAPTERS, Cell
from kcm_lite.workbook.modules import answer_in, parse

MAX_LISTED = 10
"""One bug can break most rules, and a long list would push its explanation out of sight."""


def fill(text: str, first: str = "") -> str:
    """Wrap text, and align its further lines with the end of a prefix."""
    rest = " " * len(first)
    return textwrap.fill(
        text, WIDTH, initial_indent=first, subsequent_indent=rest, break_on_hyphens=False
    )


def announce_experiments() -> None:
    """Let a chapter name the reader's experiments now, because a story's output is hidden."""
    if sandboxes.observer:
        with Sandbox(controllers=[], nodes=0) as sandbox:
            sandbox.call(lambda connection: asyncio.sleep(0))


def rule_line(result: RuleResult) -> None:
    if result.status in (PASSED, NOT_YET):
        print(fill(result.sentence, "ok    " if result.status == PASSED else "FAIL  "), flush=True)


def group_line(group: Group, results: Sequence[RuleResult], status: str) -> None:
    if group.is_started:
        print(f"+ {group.title:<21} {status}", flush=True)
        return
    count = sum(result.status == PASSED for result in results)
    summary = NOT_RUN if status == NOT_RUN and not count else f"{count} of {len(results)}"
    print(f"{group.chapter} {group.title:<21} {summary}", flush=True)


def blanks(run: object) -> None:
    """Say which blanks the reader has written, if the manager comes from their cells."""
    found = [c for c in loading.cells_of(run) if c.target and c.chapter < SHIPPED_CHAPTERS]
    if not found or is_static():
        return
    written = [cell.target for cell in found if answer_in(cell)]
    names = f": {', '.join(written)}" if written else ""
    print("\n" + fill(f"You wrote {len(written)} of {len(found)} blanks{names}."))
    if unanswered := [cell for cell in found if not answer_in(cell)]:
        print("The book's cells stand in for:")
        for cell in unanswered:
            print(f"  {cell.target} (chapter {cell.chapter})")


def verdict(result: CheckResult, rules: Sequence[Rule], run: object) -> None:
    """Explain the earliest failure, and only list the others."""
    statuses = [each.status for each in result.rules.values()]
    if set(statuses) == {NOT_STARTED}:
        places.say(result.rules[rules[0].name].explanation)
        return
    if not result.failures:
        count = statuses.count(PASSED)
        amount = "this rule" if count == 1 else f"all {count} rules"
        print()
        if is_static():  # a stored output knows nothing about the reader's code
            print(f"The book's manager follows {amount}. Run this cell to check yours.")
            return
        answers.show_verdict(True)
        print(f"Passed: your manager follows {amount}.")
        return
    if result.passed:
        print("\nThe six chapters pass, but a feature is unfinished.")
    print()
    answers.show_verdict(False)
    first, *others = result.failures
    places.say(first.explanation)
    failed = [rule for rule in rules if result.rules[rule.name].status == NOT_YET]
    renderer(first, failed[0].section)
    if others:
        print("\nThese rules also fail, perhaps for the same reason:")
        for other in others[:MAX_LISTED]:
            print(fill(f"{other.sentence} ({other.name})", "- "))
    if len(others) > MAX_LISTED:
        print(f"- and {len(others) - MAX_LISTED} more")
    if others and (suspects := _in_common(failed, _edited_names(run))):
        print(fill(f"Several of these failures involve {' and '.join(suspects)}, so start there."))
    if NOT_RUN in statuses:
        print(f"\n{statuses.count(NOT_RUN)} rules have not run, because they would fail likewise.")
    print("\n" + fill(f'To check only this rule, call check_manager with rule="{first.name}".'))
    if first.sandbox:
        print("Its result's `sandbox` is the cluster in which the rule has failed.")


def _edited_names(run: object) -> set[str]:
    """Return the functions and methods in a manager's cells whose code is not the book's."""
    cells = [cell for cell in loading.cells_of(run) if cell.module]
    if not cells:
        return set()
    written = {cell.target for cell in cells if cell.target and answer_in(cell)}
    changed = set(_functions(cells)) - set(_functions(editions.current().cells))
    return written | {name for name, _ in changed}


def _functions(cells: Sequence[Cell]) -> Iterator[tuple[str, str]]:
    """Yield the name and the syntax tree of each definition, apart from the blanks."""
    for statement in (each for cell in cells if not cell.target for each in parse(cell)):
        yield statement.name, ast.dump(statement.node)
        if isinstance(statement.node, ast.ClassDef):
            for node in statement.node.body:
                if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
                    yield f"{statement.name}.{node.name}", ast.dump(node)


def _in_common(failed: Sequence[Rule], edited: set[str]) -> list[str]:
    """Return those of the first rule's edited functions that the most other failed rules share."""
    names = [name for name in failed[0].functions if name in edited]
    counts = {name: sum(name in r.functions for r in failed[1:]) for name in names}
    most = max(counts.values(), default=0)
    return [name for name, count in counts.items() if count == most > 0]


def _show_in_jupyter(failure: RuleResult, section: str) -> None:
    if current_shell() is None:
        print(f"See book/{failure.link}")
        return
    from IPython.display import display

    html = f'See <a href="{escape(failure.link)}">{escape(section)}</a>.'
    display({"text/html": html, "text/plain": f"See book/{failure.link}"}, raw=True)
    if failure.plot:
        failure.plot.show()


renderer: Callable[[RuleResult, str], None] = _show_in_jupyter
"""Shows a failure's plot, and the link to its section. The static site replaces it."""
record: Callable[[object, CheckResult], None] | None = None
"""Receives a manager and its result for whole groups of rules. The static site remembers them."""
