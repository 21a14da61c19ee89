"""Draw the steps of a recording as a run for the player, with the scene ``manager``."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence

from kcm_lite.notebook._steps.facts import Names, facts_of, state_of
from kcm_lite.notebook._steps.moments import Moment, Objects, View
from kcm_lite.notebook._steps.narration import expected, sentence
from kcm_lite.notebook._steps.parts import is_stale
from kcm_lite.viz.film.beats import Beat, Change, Flight, Run, chip_of, drop, mark, put

MAX_CHIPS = 12
"""How many objects of a kind, or keys, a box shows."""
SECONDS = 2.6
"""How long a step lasts during playback."""
ACTIVE = {
    "write": ["api"],
    "event": ["cache"],
    "enqueue": ["queue"],
    "expect": ["expectations"],
    "take": ["workers"],
    "idle": ["workers"],
    "done": ["workers"],
}


def draw(title: str, first: View, steps: Sequence[Moment], hide: Callable[[str], str]) -> Run:
    """Return the run. All of the reader's text passes through ``hide``."""
    painter = Painter([first, *(step.view for step in steps)], steps)
    has_tasks = painter.parts["queue"] is False and len({s.task for s in steps} - {0}) > 1
    shown = _by_chip(painter.picture(first, None), hide)
    start, beats = list(shown.values()), []
    for step in steps:
        picture = _by_chip(painter.picture(step.view, step), hide)
        changes = [drop(chip) for chip in shown if chip not in picture]
        changes += [change for chip, change in picture.items() if shown.get(chip) != change]
        say = hide(sentence(step, painter.names, has_tasks))
        beats.append(Beat(round(step.time, 3), SECONDS, say, painter.flights(step), changes))
        shown = picture
    return Run("steps", hide(title), start, beats)


def _by_chip(changes: Iterator[Change], hide: Callable[[str], str]) -> dict[str, Change]:
    return {
        chip_of(change): put(change[1], change[2], hide(change[3]), change[4])
        if change[4:]
        else change
        for change in changes
    }


class Painter:
    """Lays out every state of a run in the same way, so that nothing jumps.

    Attributes:
        parts: Whether the manager has each part at some point of the run.
    """

    def __init__(self, views: Sequence[View], steps: Sequence[Moment]) -> None:
        self.names = Names()
        has_queue = any(view.queued is not None for view in views)
        self.parts = {
            "cache": any(view.cached is not None for view in views),
            "queue": has_queue,
            "workers": has_queue,
            "expectations": any(view.expecting is not None for view in views),
        }
        self._cached = {kind for view in views for kind, _ in view.cached or ()}
        written = {(new or old or {})["kind"] for step in steps for old, new in step.changes}
        self._kinds = sorted(self._cached | written, key=lambda kind: (kind == "Pod", kind))
        self._ids: dict[object, str] = {}

    def picture(self, view: View, step: Moment | None) -> Iterator[Change]:
        """Yield the marks and the chips of one state."""
        active = ACTIVE.get(step.action, []) if step else []
        active = [*active, "queue"] if step and step.keys and step.action == "event" else active
        for place, exists in (self.parts | {"api": True}).items():
            yield mark(place, "absent" if not exists else "on" * (place in active))
        yield mark("manager", "down" * view.is_down)
        for kind in self._kinds:
            yield from self._row("api", kind, view.stored, view.stored)
            if kind in self._cached:
                yield from self._row("cache", kind, view.cached or {}, view.stored, view.is_down)
        queued = [f"{key} (dirty)" if key in view.syncing else key for key in view.queued or ()]
        yield from self._keys("queue", queued)
        yield from self._keys("workers", view.syncing)
        pending = [f"{key}: {expected(*counts)}" for key, counts in (view.expecting or {}).items()]
        yield from self._keys("expectations", pending)
        yield from _code(step, self._id(step and step.source))

    def flights(self, step: Moment) -> list[Flight]:
        """Return the message that travels during a step, if any."""
        sender = "workers" if self.parts["workers"] and step.view.syncing else "manager"
        if step.action in ("write", "failure") and not step.agent:
            return [Flight((sender, "api"), "request", "failed" * (step.action == "failure"))]
        if step.action == "event":
            return [Flight(("api", "cache"), "event", "news")]
        return []

    def _row(
        self, place: str, kind: str, objects: Objects, stored: Objects, is_down: bool = False
    ) -> Iterator[Change]:
        row = f"{place}-{self._id(kind)}"
        yield put(place, row, kind, "kind")
        keys = [] if is_down else [key for key in objects | stored if key[0] == kind]
        keys.sort(key=lambda key: int(self._id(key)))
        for key in keys[:MAX_CHIPS]:
            obj, actual = objects.get(key), stored.get(key)
            name = self.names.of(obj or stored[key])
            if obj is None:
                text, tone = f"{name} · not here yet", "object kcm-missing"
            else:
                text = " · ".join([name, *facts_of(obj).values()])
                tone = f"object kcm-{state_of(obj) or 'plain'}"
                if is_stale(obj, actual):
                    text, tone = f"{text} · stale", f"{tone} kcm-stale"
            yield put(row, f"{place}-{self._id(key)}", text, tone)
        if keys[MAX_CHIPS:]:
            yield put(row, f"{row}-more", f"and {len(keys) - MAX_CHIPS} more", "text")

    def _keys(self, place: str, keys: Sequence[str]) -> Iterator[Change]:
        for key in keys[:MAX_CHIPS]:
            yield put(place, f"{place}-{self._id(key)}", key, "key")
        if keys[MAX_CHIPS:]:
            yield put(place, f"{place}-more", f"and {len(keys) - MAX_CHIPS} more", "text")

    def _id(self, thing: object) -> str:
        """Number things in the order in which they appear, so that no ID has the reader's text."""
        return self._ids.setdefault(thing, str(len(self._ids)))


def _code(step: Moment | None, suffix: str) -> Iterator[Change]:
    """Each source has its own chips, because a chip that stays flashes when its text changes."""
    if step is None or (source := step.source) is None:
        idle = "None of your code runs in this step." if step else "Your code will appear here."
        yield put("code", f"code-idle-{bool(step)}", idle, "title")
        return
    yield put("code", f"code-title-{suffix}", source.title, "title")
    current = "line kcm-current" + " kcm-raises" * (step.action == "error")
    for index, line in enumerate(source.lines):
        tone = current if index == source.current else "line"
        yield put("code", f"code-{index}-{suffix}", line, tone)
    if source.values:
        yield put("code", f"code-values-{suffix}", f"# here, {source.values}", "values")
