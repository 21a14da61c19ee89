"""Keep the reader's experiments visible.

An experiment outlasts the line that started it, so each later cell that runs the manager, or that
uses the changed name, says once whether it has that experiment::

    Experiment in effect: BACKOFF_BASE = 1. To end it, run `del BACKOFF_BASE`.
    This example runs without your experiment with BACKOFF_BASE.

A sandbox reports when a manager runs, so the line precedes the results. Any other use is estimated
by ``package/uses.py``, when the cell ends. A change that the running cell has made itself needs no
reminder.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import contextmanager
from contextvars import copy_context

from kcm_lite.notebook.package.loading import Experiment, Package
from kcm_lite.notebook.package.patches import Patch, is_simple

type Change = Experiment | Patch


class Notices:
    """Prints the lines about experiments, in the words for Jupyter.

    Attributes:
        earlier: The changes that existed before the running cell or callback.
    """

    def __init__(self) -> None:
        self.earlier: list[Change] = []
        self._is_example = False
        self._said: set[tuple[str, bool]] = set()
        self._collected: list[str] | None = None
        self._context = copy_context()

    def start(self, earlier: Iterable[Change], is_example: bool) -> None:
        """Begin a new output, in which nothing has been said yet."""
        self.earlier = list(earlier)
        self._is_example = is_example
        self._said = set()
        self._context = copy_context()

    @contextmanager
    def collected(self) -> Iterator[list[str]]:
        """Put a block's lines into a list, for a widget that has no place for printed text."""
        lines: list[str] = []
        self._collected = lines
        try:
            yield lines
        finally:
            self._collected = None

    def announce(self, experiment: Experiment, module: str) -> None:
        """Say that the running cell has started an experiment."""
        name = experiment.name
        if (name, True) not in self._said:
            self._said.add((name, True))
            self._say(
                f"Experiment: this {name} replaces the one in {module}.py {self.until(name)}."
            )

    def explain_unshared(self, name: str, module: str) -> None:
        """Say that one of the book's examples assigns the name of a global variable."""
        self._say(f"This example assigns its own {name}, so that is not {module}.{name}.")

    def remind(self, changes: Sequence[Change], running: Package) -> None:
        """Say which of some changes the package that is running has."""
        present: list[Change] = []
        absent: list[Change] = []
        for change in changes:
            is_present = running.has(change)
            if (change.target, is_present) not in self._said:
                self._said.add((change.target, is_present))
                (present if is_present else absent).append(change)
        sentences = []
        if present:
            subject = "Experiment" if len(present) == 1 else "Experiments"
            sentences.append(f"{subject} in effect: {', '.join(map(_describe, present))}.")
            sentences.append(self._how_to_end(present))
        if absent:
            subject = "This example" if self._is_example else "This"
            targets = ", ".join(change.target for change in absent)
            sentences.append(f"{subject} runs without your experiment with {targets}.")
        if absent and not self._is_example:
            sentences.append(self._how_to_end(absent))
        if sentences:
            # In its own context, a manager prints to the cell that started it.
            self._context.copy().run(self._say, " ".join(sentences))

    def unmentioned(self, changes: Sequence[Change], names: Collection[str]) -> list[Change]:
        """Return the changes to some names about which this output has said nothing."""
        mentioned = {target for target, _ in self._said}
        return [each for each in changes if each.name in names and each.target not in mentioned]

    def _say(self, line: str) -> None:
        """Print a line, unless the lines are being collected."""
        if self._collected is None:
            print(line)
        else:
            self._collected.append(line)

    def until(self, name: str) -> str:
        """Return how long a new experiment lasts."""
        return f"until `del {name}`"

    def remedy(self, changes: Sequence[Change]) -> str:
        """Return what the reader does to end some changes."""
        if all(isinstance(change, Experiment) for change in changes):
            return f"run `del {', '.join(change.name for change in changes)}`"
        if len(changes) == 1 and is_simple(changes[0].original):
            return f"set it to {changes[0].original!r}"
        return "run the chapter again"

    def _how_to_end(self, changes: Sequence[Change]) -> str:
        return f"To end {'it' if len(changes) == 1 else 'them'}, {self.remedy(changes)}."


def _describe(change: Change) -> str:
    if is_simple(change.value):
        return f"{change.target} = {change.value!r}"
    return f"your {change.target}"
