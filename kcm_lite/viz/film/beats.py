"""The data model of an animation: places, chips and beats.

A *place* is a named area of the diagram, such as ``node-1``. A *chip* is an item shown in a place,
such as a pod, a key or a line of text. A chip can contain other chips, as a row contains its
values. A *beat* is one animation step: a message in transit and the changes that it causes.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import Any

import msgspec

Change = tuple[str, ...]
"""``("put", place, chip, text, tone)``, ``("drop", chip)`` or ``("mark", place, tone)``."""

Way = tuple[str, ...]
"""The places that a message passes through, starting with the sender."""


class Flight(msgspec.Struct, frozen=True, array_like=True):
    """An animated message, with its route, label and color."""

    way: Way
    label: str
    tone: str = ""


class Beat(msgspec.Struct, omit_defaults=True):
    """One step of an animation.

    Attributes:
        t: The simulated time of the step, in seconds since the start of the animation.
        hold: The step's playback duration, in seconds.
        say: The narration. If empty, the previous narration remains.
        flights: The messages to animate concurrently.
        changes: The changes to apply after the messages arrive.
    """

    t: float
    hold: float = 1.0
    say: str = ""
    flights: Sequence[Flight] = ()
    changes: Sequence[Change] = ()


class Run(msgspec.Struct, omit_defaults=True):
    """An animation's initial state and steps."""

    id: str
    title: str
    start: Sequence[Change]
    beats: Sequence[Beat]


def put(place: str, chip: str, text: str = "", tone: str = "") -> Change:
    """Add or update a chip, moving it from its previous place if necessary."""
    return ("put", place, chip, text, tone)


def drop(chip: str) -> Change:
    """Remove a chip."""
    return ("drop", chip)


def mark(place: str, tone: str = "") -> Change:
    """Apply a style such as ``down`` to a place. An empty ``tone`` resets the style."""
    return ("mark", place, tone)


def chip_of(change: Change) -> str:
    """Return the chip or place that a change applies to."""
    return change[2] if change[0] == "put" else change[1]


def fold(changes: Iterable[Change]) -> list[Change]:
    """Keep only the last change to each chip, which produces the same final state."""
    return list({chip_of(change): change for change in changes}.values())


@dataclass
class Draft:
    """Similar events that occur close enough together to be animated as one step.

    Attributes:
        t: The time of the first event.
        kind: The event type, such as ``create``. If empty, the changes are not narrated.
        about: The affected object. Events for other objects get separate steps.
        ways: The route of each message.
        changes: The resulting changes, in order.
        facts: Values from the first event, for use in the narration.
        size: The desired replica count after the last event.
    """

    t: float
    kind: str
    about: str = ""
    ways: list[Way] = field(default_factory=list)
    changes: list[Change] = field(default_factory=list)
    facts: dict[str, Any] = field(default_factory=dict)
    size: int = 0


def gather(drafts: Iterable[Draft], within: float) -> list[Draft]:
    """Merge similar events that occur close together into a single animation step.

    Two drafts are merged if they have the same kind and object, and their start times differ by no
    more than the number of seconds given by ``within``.

    The merged draft takes the position of the first one. This reorders any intervening events by
    milliseconds, which is not noticeable. Drafts are not merged if an intervening event changes the
    same chip.
    """
    joined: list[Draft] = []
    latest: dict[tuple[str, str], int] = {}
    for draft in drafts:
        if not draft.kind:
            joined.append(draft)
            continue
        key = (draft.kind, draft.about)
        chips = {chip_of(change) for change in draft.changes}
        if (index := latest.get(key)) is not None:
            first = joined[index]
            between = {chip_of(c) for later in joined[index + 1 :] for c in later.changes}
            if draft.t - first.t <= within and not chips & between:
                first.ways += draft.ways
                first.changes += draft.changes
                first.size = draft.size
                continue
        latest[key] = len(joined)
        joined.append(draft)
    return joined


def absorb(drafts: Iterable[Draft]) -> list[Draft]:
    """Merge each draft that has no narration into the preceding step.

    If there is no preceding step, the draft is merged into the first step.
    """
    narrated: list[Draft] = []
    early: list[Change] = []
    for draft in drafts:
        if draft.kind:
            narrated.append(draft)
        elif narrated:
            narrated[-1].changes += draft.changes
        else:
            early += draft.changes
    if narrated:
        narrated[0].changes[:0] = early
    return narrated
