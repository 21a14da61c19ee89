"""One recorded call."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from types import CodeType

from kcm_lite.notebook.calls.names import GoFunction

type Site = tuple[CodeType, int]
"""One of the functions in a call's ``lines``, and a line number in its file."""


@dataclass(eq=False)
class Call:
    """One call, under its Go name.

    Attributes:
        module, code: The Python function that ran.
        result: A summary of the return value or the error.
        requests: The API requests that it sent, other than through its children.
        resumed: Whether it began before the recording did.
        finished: Whether it has returned or raised.
        batch: The number of the slow start batch to which it belongs, or 0.
        lines: The numbers of the lines that ran, in ``code`` and in the Go function's other parts.
        site: The line of its caller's code that led to it, if that is known.
    """

    function: GoFunction
    module: str
    code: CodeType
    time: float
    arguments: str
    resumed: bool
    result: str = ""
    finished: bool = False
    batch: int = 0
    caller: Call | None = field(default=None, repr=False)
    site: Site | None = None
    lines: dict[CodeType, set[int]] = field(default_factory=dict)
    requests: list[str] = field(default_factory=list)
    children: list[Call] = field(default_factory=list)

    def walk(self, depth: int = 0) -> Iterator[tuple[int, Call]]:
        """Yield this call and everything inside it, each with its depth."""
        yield depth, self
        for child in self.children:
            yield from child.walk(depth + 1)
