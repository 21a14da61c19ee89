"""Report what a client may swallow, but the person who runs the server needs to see.

Most of it is checks that a real API server would run for a request, but kcm-lite does not.
"""

import logging
from collections.abc import Iterable

from kcm_lite.api.errors import InternalError, StatusError
from kcm_lite.api.kinds.notices import collect
from kcm_lite.api.meta import replace
from kcm_lite.api.request import Request
from kcm_lite.apiserver.plugins.skipped import report_skipped_admission, skipped_outside_admission
from kcm_lite.apiserver.requests.external import Response, respond
from kcm_lite.apiserver.server import APIServer
from kcm_lite.serve.webhooks.client import Services
from kcm_lite.serve.webhooks.dispatch import Webhooks

MAX_NOTICES = 1000

log = logging.getLogger("kcm_lite.serve")


class Notices:
    """The most recent distinct messages of one category, each of which is logged once."""

    def __init__(self, category: str) -> None:
        self._category = category
        self._messages: dict[str, None] = {}

    def add(self, message: str) -> None:
        """Record and log a message, unless it is already known."""
        if message in self._messages:
            return
        if len(self._messages) >= MAX_NOTICES:
            del self._messages[next(iter(self._messages))]
        self._messages[message] = None
        line = "".join(char if char.isprintable() else " " for char in message[:2000])
        log.warning("kcm-lite: %s: %s", self._category, line)

    def take(self) -> list[str]:
        """Return the messages and forget them, so that each is logged again if it recurs."""
        messages, self._messages = self.messages(), {}
        return messages

    def messages(self) -> list[str]:
        """Return the messages, oldest first."""
        return list(self._messages)


class SkippedChecks:
    """Logs each skipped check once, and warns every client that it affects.

    Args:
        reject: Whether to reject a client's request instead of warning the client.
        services: The Services whose webhooks are called instead of skipped.
    """

    webhooks: Webhooks

    def __init__(self, *, reject: bool = False, services: Services | None = None) -> None:
        self._reject, self._services = reject, services or {}
        self.log = Notices("skipped")
        self._of_request: list[str] | None = None

    def observe(self, server: APIServer) -> None:
        """Start to call the webhooks for a server's writes, and to report the skipped checks."""
        report_skipped_admission(server, self._report)
        ignored = Notices("ignored by failurePolicy")
        self.webhooks = Webhooks(server, self._services, self.log.add, ignored.add)

    def _report(self, message: str) -> None:
        self.log.add(message)
        if self._of_request is not None:
            self._of_request.append(message)

    def announce(self, messages: Iterable[str]) -> list[str]:
        """Log a request's skipped checks, and return the warnings for its client.

        Raises:
            InternalError: A check was skipped, and such requests are rejected.
        """
        distinct = list(dict.fromkeys(messages))
        for message in distinct:
            self.log.add(message)
        if distinct and self._reject:
            raise InternalError(f"rejected by --skipped-checks=error: {'; '.join(distinct)}")
        return distinct

    def respond(self, server: APIServer, request: Request) -> Response:
        """Handle a client's request, and add the skipped checks to the response's warnings."""
        if self._reject and not request.dry_run and request.verb not in ("get", "list"):
            self.respond(server, replace(request, dry_run=True))  # a rejection must store nothing
        skipped = self._of_request = list(skipped_outside_admission(server, request))
        try:
            with collect() as notices:
                response = respond(server, request)
        except StatusError as error:
            error._warnings = notices.warnings
            raise
        finally:
            self._of_request = None
        warnings = [*response.warnings, *notices.warnings]
        return response._replace(warnings=warnings + self.announce(skipped + notices.skipped))
