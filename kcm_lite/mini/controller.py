# Generated from the book's first part by tools/tangle.py; edit it there.
"""What all controllers share: workers, status updates and Events."""

from collections.abc import Awaitable, Callable
from typing import Any

from . import log
from .client import Client, ignoring, log_failure
from .expectations import Expectations, newer_than
from .informer import Informers
from .objects import Object, changed, key_of, timestamp
from .workqueue import RetryQueue

Sync = Callable[["Controller", str], Awaitable[None]]


class Controller:
    """Enqueues the key of every object of one kind that changes."""

    def __init__(self, client: Client, informers: Informers, kind: str, sync: Sync):
        self.client = client
        self.informers = informers
        self.kind = kind
        self.sync = sync
        self.cache = informers[kind].cache
        self.queue = RetryQueue()
        self.expectations = Expectations(informers, self.queue)
        informers[kind].handlers.append(self.enqueue)

    def enqueue(self, old: Object | None, new: Object | None) -> None:
        """Handle a watch event."""
        if obj := new or old:
            self.queue.add(key_of(obj))


Builder = Callable[[Client, Informers], Controller]


async def worker(controller: Controller) -> None:
    """Sync one key after another, forever."""
    queue = controller.queue
    while True:
        key = await queue.get()
        try:
            if controller.expectations.satisfied(key):
                await controller.sync(controller, key)
                queue.forget(key)
                controller.expectations.satisfied(key)  # requeue for the timeout
        except Exception as error:
            log_failure(f"Syncing {controller.kind} {key}", error)
            queue.add_rate_limited(key)
        queue.done(key)


def status_differs(obj: Object, fields: Object) -> bool:
    """Return whether writing these fields would change the stored status."""
    status = obj.get("status", {})
    if "." in obj["apiVersion"]:
        return any(status.get(name) != fields[name] for name in fields)
    return any((status.get(name) or None) != (fields[name] or None) for name in fields)


async def update_status(controller: Controller, obj: Object, **fields: Any) -> Object:
    """Write status fields if they have changed, and return the updated object."""
    if not status_differs(obj, fields):
        return obj
    new = await controller.client.update(changed(obj, "status", **fields), "/status")
    if newer_than(obj)(new):  # the API server ignores a write that changes nothing
        controller.expectations.expect(key_of(obj), obj, newer_than(obj))
    return new


async def report_unsupported(client: Client, obj: Object, message: str) -> None:
    """Log a warning, and record one Event for each version of the object's spec."""
    log.warning("%s %s: %s", obj["kind"], key_of(obj), message)
    metadata = obj["metadata"]
    reference = {f: metadata[f] for f in ("namespace", "name", "uid") if f in metadata}
    name = f"{metadata['uid']}.{metadata.get('generation', 0)}"
    event = {
        "metadata": {"namespace": metadata.get("namespace", "default"), "name": name},
        "involvedObject": reference | {f: obj[f] for f in ("apiVersion", "kind")},
        "type": "Warning",
        "reason": "Unsupported",
        "message": message,
        "firstTimestamp": timestamp(client.now()),
    }
    with ignoring("AlreadyExists"):
        await client.create("Event", event)
