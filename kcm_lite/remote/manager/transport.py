"""The controller manager's transport, which logs failed requests, and others with ``-v``."""

import asyncio
import logging
from typing import Any

from kcm_lite.api.errors import StatusError
from kcm_lite.api.meta import Object
from kcm_lite.client.log import READS, WRITES, log_failure, logger, was_logged
from kcm_lite.remote.manager.rivals import Rivals
from kcm_lite.remote.requests import Call
from kcm_lite.remote.transport import HttpTransport
from kcm_lite.remote.watch import Observer

ROUTINE_CODES = (404, 409, 410, 429)
"""The responses that controllers and clients expect, and handle by moving on or retrying."""

REPORT_SECONDS = 1.0
"""How long a controller has to report a failed request itself, along with its key."""


class ManagerTransport(HttpTransport):
    """Drops ``managedFields``, and logs requests, even failed ones that a controller ignores."""

    rivals: Rivals | None = None

    async def ask(self, call: Call, agent: str = "") -> Any:
        """Send a request and log its outcome."""
        source, level = agent or "kcm-lite", READS if call.method == "GET" else WRITES
        try:
            response = await super().ask(call, agent)
        except (StatusError, OSError) as error:
            if isinstance(error, StatusError) and error.code in ROUTINE_CODES:
                logger.log(level, "%s: %s %s: %s", source, call.method, call.path, error)
            else:
                loop = asyncio.get_running_loop()
                loop.call_later(REPORT_SECONDS, _log_unreported, source, call, error)
            raise
        logger.log(level, "%s: %s %s", source, call.method, call.path)
        return response

    def _observer(self, kind: type[Object], agent: str, *, from_scratch: bool) -> Observer | None:
        # A controller's own list can be ahead of the watch, so it would look like a change.
        if self.rivals and agent == "shared-informers":
            return self.rivals.observer(kind, from_scratch)
        return None

    def _decode(self, raw: dict[str, Any], kind: type[Object]) -> Object:
        """Drop ``managedFields``, as upstream's informers do, because no controller reads them.

        They are half of a cached pod. The server keeps them if an update leaves them out.
        """
        if isinstance(metadata := raw.get("metadata"), dict):
            metadata.pop("managedFields", None)
        return super()._decode(raw, kind)


def _log_unreported(source: str, call: Call, error: Exception) -> None:
    if not was_logged(error):
        log_failure(source, call.method, error, key=call.path, level=logging.WARNING)
