"""Tell users what is happening, in conditions and Events. This works for any kind."""

from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager

from .client import APIError, Client, ignoring, log_failure
from .controller import Controller, update_status
from .fields import fingerprint
from .history import history_of
from .names import OPERATOR
from .objects import Object, changed, condition, key_of, timestamp

Readiness = tuple[bool, str, str]  # whether an object is ready, the reason and the message
StatusOf = Callable[[Controller, Object], tuple[Readiness, Object]]  # with other status fields
MESSAGE_INTERVAL = 5  # seconds between two messages for the same reason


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

    try:
        yield
    except Exception as error:
        reason, message = describe_error(error)
        if reason == "Conflict":  # that is only a stale cache
            raise
        old = condition(obj, "Ready")
        is_known = old.get("reason") == reason
        is_known &= old.get("observedGeneration") == obj["metadata"].get("generation")
        # Each status update triggers a sync. If every message differed, that would bypass the
        # backoff, so a new message for a known failure waits for a later retry.
        history = history_of(controller.informers[controller.kind], key_of(obj))
        if is_known and controller.client.now() < history.reported_at + MESSAGE_INTERVAL:
            message = old["message"]
        if not is_known or message != old["message"]:
            await record_event(controller.client, obj, "Warning", reason, message)
            history.reported_at = controller.client.now()
        await report((False, reason, message))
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
