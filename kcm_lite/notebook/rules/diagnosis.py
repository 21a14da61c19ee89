"""Explain why a rule has failed."""

import textwrap
from collections.abc import Iterable, Iterator
from itertools import groupby

from kcm_lite.notebook.guard.lines import Line, raising_lines, waiting_lines
from kcm_lite.notebook.guard.watchdog import Endless
from kcm_lite.notebook.rules.expected import Broken, in_words
from kcm_lite.notebook.rules.output import Output
from kcm_lite.notebook.rules.rule import Group, Rule
from kcm_lite.notebook.rules.show import fill
from kcm_lite.notebook.rules.story import Exited, Story
from kcm_lite.notebook.rules.timeline import last_steps

MAX_LINES = 5
"""How many of the reader's calls, and of the lines that they have printed, are shown."""


def explain(rule: Rule, story: Story | None, error: BaseException, output: Output) -> str:
    """Return the rule, its story, what has gone wrong, and where to look."""
    lines = [fill(rule.sentence, "Not yet: "), "", fill(rule.story, "Story: ")]
    if story and story.case:
        lines.append(fill(story.case, "Case:  "))
    lines += ["", *_finding(story, error)]
    if story:
        lines += _history(story, error)
    lines += _clues(story, output)
    functions = story.functions if story and story.functions else rule.functions
    if isinstance(error, Broken | Endless) and functions:
        lines += ["", fill(f"In the book, this is the work of {', '.join(functions)}.")]
    return "\n".join(lines)


def explain_absence(
    group: Group, story: Story | None, obstacle: Broken | None, output: Output
) -> str:
    """Say why a feature counts as not started, with anything that could be a failed attempt."""
    if obstacle:
        problem = (
            "Your manager fails before the story reaches this feature. To find out why, check the "
            "six chapters with check_manager(run, new_config)."
        )
        lines = [fill(problem, "Not started: "), "", *_finding(story, obstacle)]
    else:
        lines = [fill(group.first_sign, "Not started: ")]
    return "\n".join([*lines, *_clues(story, output)])


def _clues(story: Story | None, output: Output) -> Iterator[str]:
    if story:
        rejections = story.traffic.invalid
        yield from _last("The API server has rejected:", map(str, rejections))
        errors = {str(sent.error) for sent in story.traffic.sent if sent.error and sent.is_write}
        errors |= {each.message for each in rejections}
        news = [text for text in story.messages if not text.endswith(tuple(filter(None, errors)))]
        yield from _last("Your manager has logged:", news)
    yield from _last("Python has warned:", output.warnings)
    yield from _last("Your code has last printed:", output.printed.strip().splitlines())


def _last(heading: str, texts: Iterable[str]) -> list[str]:
    last = [text for text, _ in groupby(texts)][-MAX_LINES:]
    return ["", heading, *(fill(text[:400], "  ") for text in last)] if last else []


def _time(story: Story, error: BaseException) -> float:
    if isinstance(error, Broken) and error.time is not None:
        return error.time
    return story.now


def _finding(story: Story | None, error: BaseException) -> Iterator[str]:
    when = f"At {_time(story, error):.1f} s" if story else "Before the start"
    if isinstance(error, Broken):
        yield fill(f"{when}, {error.subject}:")
        yield fill(textwrap.shorten(in_words(error.expected), 400), "  Expected: ")
        yield fill(textwrap.shorten(in_words(error.actual), 400), "  Actual:   ")
    elif isinstance(error, Endless):
        yield fill(f"{when}, your manager {error}.")
        yield from _quoted(error.lines)
    elif isinstance(error, Exited):
        yield fill(f"{when}, your manager has exited. It should run until it loses the Lease.")
        yield from _quoted(error.lines)
    else:
        lines = raising_lines(error)
        problem = "your manager has raised" if lines else "the story could not continue because of"
        yield fill(f"{when}, {problem} {type(error).__name__}: {str(error)[:400]}".rstrip(": "))
        yield from _quoted(lines)


def _quoted(lines: Iterable[Line]) -> list[str]:
    return [textwrap.indent(str(line), "  ") for line in list(lines)[-MAX_LINES:]]


def _history(story: Story, error: BaseException) -> Iterator[str]:
    subject = error.subject if isinstance(error, Broken) else "status"
    # A Job's status is its controller's memory, so it matters to all that the controller does.
    with_status = (
        any(word in subject for word in ("status", "condition", "requests"))
        or story.created("jobs") > 0
    )
    if steps := last_steps(story, _time(story, error), with_status):
        yield "\nThe last steps until then:"
        for time, text in steps:
            yield fill(text, f"{time:7.1f} s  ")
    has_acted = any(each.is_write and each.resource != "leases" for each in story.traffic.sent)
    if isinstance(error, Broken) and not has_acted:
        yield "\nNo controller has written anything."
        if story.log and not story.messages:
            yield fill(story.log[-1][2], "The last log message: ")
        stacks = filter(None, map(waiting_lines, story.clock._tasks))
        if waiting := list(dict.fromkeys(stack[-1] for stack in stacks)):
            yield "Your manager's tasks are waiting here:"
            yield from _quoted(waiting[:MAX_LINES])
