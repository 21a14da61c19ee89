"""Arrange recorded calls as the lines of a tree: merge repeats, and choose what is unfolded."""

from collections import Counter
from collections.abc import Collection, Hashable, Iterator
from dataclasses import dataclass, field
from itertools import groupby

from kcm_lite.notebook.calls.call import Call
from kcm_lite.notebook.calls.names import INFORMER

MAX_GAP = 0.1
"""Repeats that are more seconds apart are not merged, because their delays tell a story."""
MIN_SIMILAR = 3
"""How many calls it takes to merge them although their arguments differ."""
MAX_ARGUMENTS = 40  # characters


@dataclass
class Line:
    """A call, or several consecutive calls that did the same.

    Attributes:
        calls: The calls that the line stands for.
        similar: Whether their arguments differ. The children are then the calls themselves.
    """

    calls: list[Call]
    similar: bool = False
    children: list[Line] = field(default_factory=list)
    unfolded: bool = False

    @property
    def arguments(self) -> str:
        """The arguments of the calls, or only the first call's if that is too long."""
        first, *others = dict.fromkeys(call.arguments for call in self.calls)
        every = " | ".join([first, *others])
        return f"{first} and others" if others and len(every) > MAX_ARGUMENTS else every

    @property
    def result(self) -> str:
        """The result. An error's message appears only at the call in which it arose."""
        first = self.calls[0]
        passed_on = any(child.result == first.result for child in first.children)
        return "error" if first.result.startswith("error: ") and passed_on else first.result

    def requests(self, *, with_children: bool) -> str:
        """Describe the API requests that each of the line's calls sent."""
        first = self.calls[0]
        if with_children:
            sent = [request for _, call in first.walk() for request in call.requests]
        else:
            sent = [] if self.similar else first.requests
        return ", ".join(text + times(count) for text, count in Counter(sent).items())


def times(count: int) -> str:
    """Return the suffix for something that happened ``count`` times."""
    return "" if count == 1 else f" ×{count}"


def handlers_by_controller(roots: list[Call]) -> list[Call]:
    """Put each controller's handlers together if they ran at the same instant.

    Upstream runs each controller's handlers in its own goroutine, so their interleaving has no
    meaning, and it would keep repeats from being merged.
    """
    ordered = []
    for (is_handler, _), group in groupby(
        roots, lambda call: (INFORMER in call.function.callers, call.time)
    ):
        calls = list(group)
        if is_handler:
            controllers = [call.function.subject for call in calls]
            calls.sort(key=lambda call: controllers.index(call.function.subject))
        ordered += calls
    return ordered


def merged(calls: list[Call]) -> list[Line]:
    """Return the lines for a list of sibling calls."""
    lines = []
    for repeats in _repeats(calls):
        if len({_signature(call, arguments=True) for call in repeats}) == 1:
            lines.append(Line(repeats, children=merged(repeats[0].children)))
            continue
        each = [Line([call], children=merged(call.children)) for call in repeats]
        if len(repeats) >= MIN_SIMILAR:
            lines.append(Line(repeats, similar=True, children=each))
        else:
            lines += each
    return lines


def _repeats(calls: list[Call]) -> Iterator[list[Call]]:
    """Yield each series of calls that differ at most in their arguments."""
    for _, group in groupby(calls, lambda call: _signature(call, arguments=False)):
        series: list[Call] = []
        for call in group:
            if series and call.time - series[-1].time > MAX_GAP:
                yield series
                series = []
            series.append(call)
        yield series


def _signature(call: Call, *, arguments: bool) -> Hashable:
    return tuple(
        (
            depth,
            id(each.function),
            each.batch,
            each.result,
            each.arguments if arguments else "",
            *each.requests,
        )
        for depth, each in call.walk()
    )


def unfold_all(lines: list[Line]) -> None:
    """Unfold every line, except those that merge similar calls or repeat the first batch."""
    for line in lines:
        repeats_first_batch = line.calls[0].batch > 1 and not line.result
        line.unfolded = not line.similar and not repeats_first_batch
        unfold_all(line.children)


def unfold_around(lines: list[Line], names: Collection[str]) -> bool:
    """Unfold the calls with these names and their callers. Return whether there are any."""
    found = False
    for line in lines:
        function = line.calls[0].function
        if function.name in names or function.full_name in names:
            unfold_all([line])
            found = True
        elif unfold_around(line.children, names):
            line.unfolded = found = True
    return found


def as_text(lines: list[Line], depth: int = 0, callers_time: str = "") -> Iterator[str]:
    """Yield the visible lines. Each has its time, unless that is also its caller's."""
    for line in lines:
        call = line.calls[0]
        time = f"{call.time:7.3f} s"
        margin = ("" if time == callers_time else time).ljust(11 + 2 * depth)
        if depth == 0:
            margin = f"{time}  {call.function.subject}: "
        text = f"{margin}{call.function.name}({line.arguments})"
        if line.result:
            text += f" -> {line.result}"
        if requests := line.requests(with_children=not line.unfolded):
            text += f" [{requests}]"
        text += times(len(line.calls))
        if call.batch:
            text += f" in batch {call.batch}"
        if line.children and not line.unfolded:
            yield f"{text} ..."
        else:
            yield text
            yield from as_text(line.children, depth + 1, time)
