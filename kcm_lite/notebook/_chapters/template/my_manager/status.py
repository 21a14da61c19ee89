"""Tell users what is happening, in conditions and Events. This works for any kind."""

from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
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
# The keys whose last sync has written a failure to the status.
JUST_REPORTED: WeakKeyDictionary[Informer, set[str]] = WeakKeyDictionary()


@asynccontextmanager
async def reporting(
    controller: Controller, obj: Object, status_of: StatusOf
) -> AsyncIterator[None]:
    """Write the status after a block. If the block raises an error, report that and raise it."""

    async def report(readiness: Readiness | None) -> None:
        computed, fields = status_of(controller, obj)
        conditions = with_condition(controller.client, obj, "Ready", *(readiness or computed))
        common = {"conditions": conditions} | observed_generation(obj)
        # A status update ignores managedFields, and its expectation would keep them in memory.
        trimmed = changed(obj, "metadata", managedFields=None)
        await update_status(controller, trimmed, **(fields | common))

    just_reported = JUST_REPORTED.setdefault(controller.informers[controller.kind], set())
    follows_report = key_of(obj) in just_reported
    just_reported.discard(key_of(obj))
    try:
        yield
    except Exception as error:
        reason, message = describe_error(error)
        if reason == "Conflict":  # that is only a stale cache
            raise
        history = history_of(controller.informers[controller.kind], key_of(obj))
        old = condition(obj, "Ready")
        generation = obj["metadata"].get("generation")
        is_current = bool(old) and old.get("observedGeneration") == generation
        stored = old.get("status") == "True", old.get("reason", ""), old.get("message", "")
        is_too_soon = controller.client.now() < history.reported_at + MESSAGE_INTERVAL
        if is_current and stored == (False, reason, message):
            await report(stored)
        elif is_current and is_too_soon:
            # Each status update triggers a sync, so reporting every new failure immediately would
            # bypass the backoff. So would a timer in the sync that our own update has triggered.
            if not follows_report:
                controller.queue.add_after(key_of(obj), MESSAGE_INTERVAL)
            await report(stored)
        else:
            await record_event(controller.client, obj, "Warning", reason, message)
            await report((False, reason, message))
            history.reported_at = controller.client.now()
            just_reported.add(key_of(obj))
        raise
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
