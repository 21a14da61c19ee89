"""Draw the steps of a recording as a run for the player, with the scene ``manager``."""

import math
from collections.abc import Callable, Iterator, Sequence

from kcm_lite.notebook.steps import moments
from kcm_lite.notebook.steps.causes import DIRTY, cause_of, outcome
from kcm_lite.notebook.steps.facts import Names, difference, facts_of, state_of, verb_of
from kcm_lite.notebook.steps.moments import Moment, Objects, View
from kcm_lite.notebook.steps.narration import (
    changed_facts,
    expected,
    objects_of,
    sentence,
    target_of,
)
from kcm_lite.sim.report.wording import counted
from kcm_lite.viz.film.beats import Beat, Change, Run, chip_of, drop, mark, put

MAX_CHIPS, MAX_WAITING, MAX_TOKENS = 12, 5, 30
"""How many objects of a kind or keys a box shows, events the watch, and tokens the bucket."""
SECONDS, WORDS_PER_SECOND = 2.6, 4
"""How long a step lasts during playback: at least this, and long enough to read it."""
ACTIVE = {
    "write": ["api"],
    "event": ["informer"],
    "task": ["tasks"],
    "enqueue": ["queue"],
    "expect": ["expectations"],
    "wait": ["bucket"],
    "take": ["workers"],
    "idle": ["workers"],
    "done": ["workers"],
}


class Step(Beat, omit_defaults=True):
    """A label makes it a key step, which has a button."""

    label: str = ""


def draw(
    title: str,
    first: View,
    steps: Sequence[Moment],
    desired: int | None,
    hide: Callable[[str], str],
) -> Run:
    """Return the run. All of the reader's text passes through ``hide``."""
    result = outcome(first, steps, desired)
    if result and steps[-1].action not in ("cut", "error"):
        steps = [*steps, Moment(steps[-1].time, "outcome", steps[-1].view)]
    painter = Painter([first, *(step.view for step in steps)], steps)
    shown = _by_chip(painter.picture(first, None), hide)
    start, beats = list(shown.values()), []
    for step in steps:
        picture = _by_chip(painter.picture(step.view, step), hide)
        changes = [drop(chip) for chip in shown if chip not in picture]
        changes += [change for chip, change in picture.items() if shown.get(chip) != change]
        label, before, after = cause_of(step, painter.names)
        if step.action in ("outcome", "cut"):
            label, after = "Outcome", result
        report = sentence(step, painter.names, painter.parts["tasks"])
        if before and not before.endswith("."):  # the report completes that sentence
            report = report[0].lower() + report[1:]
        say = hide(f"{before} {report} {after}".strip())
        seconds = max(SECONDS, len(say.split()) / WORDS_PER_SECOND)
        beats.append(Step(round(step.time, 3), seconds, say, changes=changes, label=label))
        shown = picture
    if {beat.label for beat in beats} - {"", DIRTY, "Outcome"}:
        for beat in beats:
            beat.label = "" if beat.label == DIRTY else beat.label
    return Run("steps", hide(title), start, beats)


def _by_chip(changes: Iterator[Change], hide: Callable[[str], str]) -> dict[str, Change]:
    return {chip_of(change): _hidden(change, hide) for change in changes}


def _hidden(change: Change, hide: Callable[[str], str]) -> Change:
    match change:
        case "put", place, chip, text, tone:
            return put(place, chip, hide(text), tone)
    return change


class Painter:
    """Lays out every state of a run in the same way, so that nothing jumps.

    Attributes:
        parts: Whether the manager has each part at some point of the run.
    """

    def __init__(self, views: Sequence[View], steps: Sequence[Moment]) -> None:
        self.names = Names()
        has_queue = any(view.queued is not None for view in views)
        has_cache = any(view.cached is not None for view in views)
        self.parts = {
            "informer": has_cache,
            "watch": has_cache,
            "tasks": any(view.tasks for view in views),
            "queue": has_queue,
            "workers": has_queue,
            "expectations": any(view.expecting for view in views),
            "bucket": any(step.action == "wait" for step in steps),
        }
        self._cached = {kind for view in views for kind, _ in view.cached or ()}
        self._cached.update(*(view.watched for view in views))
        written = {(new or old or {})["kind"] for step in steps for old, new in step.changes}
        self._kinds = sorted(self._cached | written, key=lambda kind: (kind == "Pod", kind))
        self._ids: dict[object, str] = {}

    def picture(self, view: View, step: Moment | None) -> Iterator[Change]:
        """Yield the marks and the chips of one state."""
        active = ACTIVE.get(step.action, []) if step else []
        active = [*active, "queue"] if step and step.keys and step.action == "event" else active
        for place, exists in (self.parts | {"api": True}).items():
            state = "on" if place in active else ""
            yield mark(place, state if exists else "absent")
        yield mark("manager", "down" if view.is_down else "")
        for kind in self._kinds:
            yield from self._row("api", kind, view.stored, view.stored)
            if kind in self._cached:
                yield from self._row("cache", kind, view.cached or {}, view.stored, view.is_down)
            elif self.parts["informer"]:
                yield put("cache", f"cache-{self._id(kind)}", f"{kind}: not watched", "kind")
        if self.parts["bucket"] and view.bucket:
            tokens = round(view.bucket.tokens_at(step.time if step else view.bucket.refilled_at), 2)
            yield from _bucket(tokens, int(view.bucket.burst))
        yield from self._messages(view, step)
        for task in view.tasks[:MAX_CHIPS]:
            text = f"task {task.number}: counted {counted(task.seen, 'pod')}, created {task.writes}"
            tone = "key" if step and step.task == task.number else "object kcm-plain"
            if not task.is_running:
                text += " (done)"
            yield put("tasks", f"task-{task.number}", text, tone)
        queued = [f"{key} (dirty)" if key in view.syncing else key for key in view.queued or ()]
        yield from self._keys("queue", queued)
        yield from self._keys("workers", view.syncing)
        pending = [f"{key}: {expected(*counts)}" for key, counts in (view.expecting or {}).items()]
        yield from self._keys("expectations", pending)
        yield from _code(step, self._id(step and step.source))

    def _messages(self, view: View, step: Moment | None) -> Iterator[Change]:
        """Yield the events that wait in the watch, and the message that a step is about."""
        waiting = [change for change in view.waiting if _is_visible(change)]
        for change in waiting[:MAX_WAITING]:
            text = self._event([change])
            version = (change[1] or change[0] or {})["metadata"]["resourceVersion"]
            yield put("watch", f"watch-{self._id((text, version))}", text, "event")
        if more := len(waiting[MAX_WAITING:]):
            yield put("watch", f"watch-more-{more}", f"and {more} more", "text")
        if step and (message := self._message(step)):
            yield put(message[0], f"message-{self._id(message)}", *message[1:])

    def _message(self, step: Moment) -> tuple[str, str, str] | None:
        """Return its place, text and tone."""
        match step.action:
            case "event" if step.detail == "list":
                return "informer", f"list: {objects_of(step.changes, self.names)}", "list"
            case "event":
                return "informer", f"event: {self._event(step.changes)}", "event"
            case "read" if "/" in target_of(step.detail):
                return "requests", f"get {target_of(step.detail)}", "request"
            case "read":
                return "requests", f"list {target_of(step.detail)}", "list"
            case "write" if not step.agent:
                verb = "delete" if step.detail else verb_of(step.changes[0])
                return "requests", f"{verb} {objects_of(step.changes, self.names)}", "request"
            case "idle" if step.keys[0] in (step.view.expecting or {}):
                return "workers", f"{step.keys[0]} (skipped)", "object kcm-missing"
            case "failure":
                method, _, reason = step.detail.split(" ", 2)
                return "requests", f"{method}: {reason}", "request kcm-failed"
        return None

    def _event(self, changes: Sequence[moments.Change]) -> str:
        words = {"create": "added", "remove": "removed", "delete": "terminating"}
        what = words.get(verb_of(changes[0])) or changed_facts(changes[0]) or "modified"
        return f"{objects_of(changes, self.names).removeprefix('the ')} · {what}"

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
                if newer := difference(obj, actual) if actual else "removed":
                    text, tone = f"{text} (stale; server: {newer})", f"{tone} kcm-stale"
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


def _bucket(tokens: float, burst: int) -> Iterator[Change]:
    """Yield a full or an empty circle for each token that fits, and the requests that wait."""
    for number in range(1, min(burst, MAX_TOKENS) + 1):
        yield put("bucket", f"token-{number}", "●" if number <= tokens else "○", "token")
    yield put("bucket", "tokens", f"tokens: {tokens:zg}", "object kcm-plain")
    if tokens < 0:
        waiting = counted(math.ceil(-tokens), "request")
        yield put("bucket", "debt", f"{waiting} waiting", "object kcm-pending")


def _is_visible(change: moments.Change) -> bool:
    """Return whether an event matters. Any change to an owner does, because it triggers a sync."""
    old, new = change
    return not (old and new) or new["kind"] != "Pod" or bool(difference(old, new))


def _code(step: Moment | None, suffix: str) -> Iterator[Change]:
    """Each source has its own chips, because a chip that stays flashes when its text changes."""
    if step is None or (source := step.source) is None:
        return
    yield put(
        "code",
        f"code-title-{suffix}",
        source.title,
        "title kcm-solution" if source.is_solution else "title",
    )
    current = "line kcm-current kcm-raises" if step.action == "error" else "line kcm-current"
    for index, line in enumerate(source.lines):
        tone = current if index == source.current else "line"
        yield put("code", f"code-{index}-{suffix}", line, tone)
    if source.values:
        yield put("code", f"code-values-{suffix}", f"# here, {source.values}", "values")
