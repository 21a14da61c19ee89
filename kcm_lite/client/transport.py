"""The transport interface between a client and an API server.

The simulated cluster uses an in-memory transport. Other implementations can use HTTP.
"""

from typing import Any, Protocol

from kcm_lite.api.meta import Object
from kcm_lite.api.request import Request, WatchEvent


class Watch(Protocol):
    """An open watch, which delivers events until it fails, closes or is stopped."""

    async def next(self) -> list[WatchEvent]:
        """Wait for at least one event, and return the available events, oldest first.

        Raises:
            StatusError: The server reported an error. ``Expired`` means that it no longer has the
                requested history.
            WatchClosed: The server closed the watch normally.
            OSError: The connection was lost.
        """

    def stop(self) -> None:
        """Stop the watch, so that it delivers no more events. This method is idempotent."""


class Transport(Protocol):
    """A connection to an API server."""

    async def call(self, request: Request) -> Any:
        """Send a request and return the response: an object, an ``ObjectList`` or None.

        Raises:
            StatusError: The server rejected the request.
            OSError: The server could not be reached.
        """

    def watch(
        self,
        type: type[Object],
        *,
        namespace: str = "",
        resource_version: str = "",
        label_selector: Any = None,
        field_selector: Any = None,
        send_initial_events: bool = False,
        client: str = "",
    ) -> Watch:
        """Start a watch. Any errors are raised by the watch's ``next`` method.

        Args:
            type: The type of object to watch.
            namespace: The namespace to watch, or an empty string for all namespaces.
            resource_version: Send only changes made after this ``resourceVersion``.
            label_selector: Watch only objects whose labels match.
            field_selector: Watch only objects whose fields match.
            send_initial_events: Start by sending existing objects as ADDED events, followed by a
                BOOKMARK with the ``k8s.io/initial-events-end`` annotation.
            client: The name of the watching client.
        """
