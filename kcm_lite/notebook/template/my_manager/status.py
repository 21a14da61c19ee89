"""Tell users what is happening, in conditions and Events. This works for any kind."""

from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass
from weakref import WeakKeyDictionary

from .client import APIError, Client, ignoring, log_failure
from .controller import Controller, update_status
from .fields import fingerprint
from .history import history_of
from .informer import Informer
from .names import OPERATOR
from .objects import Object, changed, condition, key_of, timestamp

Readiness = tuple[bool, str, str]  # whether an object is ready, the reason and the message
StatusOf = Callable[[Controller, Object], tuple[Readiness, Object]]  # with other status fields
MESSAGE_INTERVAL = 5  # seconds between two reports of a failure, unless the spec changes
PROMPT_REPORTS = 3  # in a row; further failures are reported at the pace of the backoff
STABLE_PERIOD = 120  # seconds without a report, after which the count starts again


@dataclass(slots=True)
class Streak:
    """The failures that we have written to one object's status in a row."""

    reports: int = 0
    just_reported: bool = False  # whether the last sync wrote one, which triggers the next sync


STREAKS: WeakKeyDictionary[Informer, dict[str, Streak]] = WeakKeyDictionary()


def streaks_of(controller: Controller) -> dict[str, Streak]:
    """Return the streak of each key whose last sync failed."""
    streaks = STREAKS.setdefault(controller.informers[controller.kind], {})
    if len(streaks) > 2 * len(controller.cache) + 1000:
        for deleted in streaks.keys() - controller.cache.keys():
            del streaks[deleted]
    return streaks


@asynccontextmanager
async def reporting(
    controller: Controller, obj: Object, status_of: StatusOf
) -> AsyncIterator[None]:
    """Write the status after a block. If the block raises an error, report that and raise it.

    `status_of` also runs after an error, so it must not assume that a child exists.
    """

    async def report(readiness: Readiness | None) -> None:
        computed, fields = status_of(controller, obj)
        conditions = with_condition(controller.client, obj, "Ready", *(readiness or computed))
        common = {"conditions": conditions} | observed_generation(obj)
        # A status update ignores managedFields, and its expectation would keep them in memory.
        trimmed = changed(obj, "metadata", managedFields=None)
        await update_status(controller, trimmed, **(fields | common))

    key = key_of(obj)
    try:
        yield
    except Exception as error:
        streak = streaks_of(controller).setdefault(key, Streak())
        # Each status update triggers a sync. If that sync could always report another failure,
        # or set a timer to do so, errors that keep changing would bypass the backoff.
        must_back_off = streak.just_reported and streak.reports > PROMPT_REPORTS
        streak.just_reported = False
        reason, message = describe_error(error)
        if reason == "Conflict":  # that is only a stale cache
            raise
        history = history_of(controller.informers[controller.kind], key)
        old = condition(obj, "Ready")
        generation = obj["metadata"].get("generation")
        is_current = bool(old) and old.get("observedGeneration") == generation
        stored = old.get("status") == "True", old.get("reason", ""), old.get("message", "")
        since_report = controller.client.now() - history.reported_at
        if is_current and (stored == (False, reason, message) or must_back_off):
            await report(stored)
        elif is_current and since_report < MESSAGE_INTERVAL:
            remaining = MESSAGE_INTERVAL - since_report
            controller.queue.add_after(key, remaining + 0.01)  # a timer can be slightly early
            await report(stored)
        else:
            await record_event(controller.client, obj, "Warning", reason, message)
            await report((False, reason, message))
            history.reported_at = controller.client.now()
            if not is_current or since_report > STABLE_PERIOD:
                streak.reports = 0
            streak.reports += 1
            streak.just_reported = True
        raise
    streaks_of(controller).pop(key, None)
    await report(None)


def observed_generation(obj: Object) -> Object:
    """Return that field of a status. Some kinds, such as Service, have no generation."""
    generation = obj["metadata"].get("generation")
    return {"observedGeneration": generation} if generation else {}


def describe_error(error: Exception) -> tuple[str, str]:
    """Return a reason and a message that users may see."""
    if isinstance(error, APIError):
        message = str(error)
        if len(message) > 1000:  # a rejection names the field first, and the cause after its value
            message = f"{message[:500]} ... {message[-495:]}"
        return error.reason or "Rejected", message
    # The text of any other error could have a secret, such as a URL with a password.
    return "SyncFailed", f"{type(error).__name__}; see the operator's log"


def with_condition(
    client: Client, obj: Object, name: str, status: bool, reason: str, message: str
) -> list[Object]:
    """Return the object's conditions, with one of them added or updated."""
    old = condition(obj, name)
    since = old.get("lastTransitionTime") if old.get("status") == str(status) else None
    new: Object = {"type": name, "status": str(status), "reason": reason, "message": message}
    new["lastTransitionTime"] = since or timestamp(client.now())
    new |= observed_generation(obj)
    existing = obj.get("status", {}).get("conditions", [])
    return list({each["type"]: each for each in [*existing, new]}.values())


async def record_event(
    client: Client, obj: Object, severity: str, reason: str, message: str
) -> None:
    """Record a `Normal` or `Warning` Event, once for each version of the spec."""
    metadata, now = obj["metadata"], timestamp(client.now())
    reference = {f: metadata[f] for f in ("namespace", "name", "uid") if f in metadata}
    name = f"{metadata['uid']}.{fingerprint([metadata.get('generation'), reason, message])}"
    event: Object = {
        "metadata": {"namespace": metadata.get("namespace", "default"), "name": name},
        "involvedObject": reference | {f: obj[f] for f in ("apiVersion", "kind")},
        "source": {"component": OPERATOR},
    }
    event |= {"type": severity, "reason": reason, "message": message}
    event |= {"firstTimestamp": now, "lastTimestamp": now, "count": 1}
    try:
        with ignoring("AlreadyExists"):
            await client.create("Event", event)
    except (APIError, OSError) as error:  # a lost Event must not stop the sync
        log_failure("Recording an Event", error)
