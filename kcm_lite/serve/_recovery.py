"""Report unexpected exceptions, so that a bug fails one request or sync but not the server."""

from __future__ import annotations

import logging
import traceback

from kcm_lite.api.errors import InternalError

log = logging.getLogger("kcm_lite.serve")


class ErrorLog:
    """Logs every unexpected exception.

    Only the first exception raised at each source line is logged with a traceback.
    """

    def __init__(self) -> None:
        self._seen: set[tuple[str, int | None]] = set()

    def report(self, error: Exception, during: str) -> InternalError:
        """Log an exception, and return the error to send to the client, if there is a client."""
        frame = traceback.extract_tb(error.__traceback__)[-1]
        place = frame.filename, frame.lineno
        details = None if place in self._seen else error
        self._seen.add(place)
        log.error("kcm-lite: internal error in %s: %.300r", during, error, exc_info=details)
        return InternalError(
            f"Internal error occurred: {error!r:.300} (this is a bug in kcm-lite;"
            " the server's output has the traceback)"
        )
