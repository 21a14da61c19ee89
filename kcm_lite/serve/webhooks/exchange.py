"""Let a synchronous request wait for webhooks without blocking other requests.

A request that needs an answer raises `Suspended` before it has stored anything. The webhook is
called while the server goes on, and the request then runs again with the answers so far.
"""

import asyncio
import json
import time
from collections.abc import Callable, Coroutine, Hashable, Mapping, Sequence
from functools import partial
from typing import Any, NamedTuple
from uuid import uuid4

import msgspec

from kcm_lite.api.errors import Cause, InternalError, ServerTimeout
from kcm_lite.api.golang import quote
from kcm_lite.api.meta import Object
from kcm_lite.serve.webhooks.client import CallError, Endpoint, WebhookClient

REQUEST_TIMEOUT = 60.0
"""Real seconds after which a request, such as one whose object keeps changing, is abandoned."""


class Call(NamedTuple):
    """A review to send.

    Attributes:
        key: Identifies the call when the request runs again.
        request: The review's ``request``, without a UID.
    """

    key: Hashable
    endpoint: Endpoint
    api_version: str
    kind: str
    request: Mapping[str, Any]
    timeout: int


class Suspended(BaseException):
    """The request needs answers. This is not an error, so ``except Exception`` lets it through.

    Attributes:
        send: Calls the webhooks, records their answers, and returns the errors of the failed calls.
    """

    def __init__(self, send: Callable[[], Coroutine[Any, Any, list[CallError]]]) -> None:
        self.send = send


class InvalidResponse(CallError):
    """The webhook answered with a review that breaks the protocol."""

    context = "received invalid webhook response"


class Response(msgspec.Struct, rename="camel"):
    """What the responses of all reviews have in common."""

    uid: str | None = None


class _Review[T: Response](msgspec.Struct, rename="camel"):
    api_version: str | None = None
    kind: str | None = None
    response: T | None = None


class Exchange:
    """The answers that one request has received."""

    def __init__(self, client: WebhookClient) -> None:
        self._client = client
        self._answers: dict[Hashable, tuple[str, bytes] | CallError] = {}
        self._deadline = time.monotonic() + REQUEST_TIMEOUT

    def require(self, calls: Sequence[Call]) -> None:
        """Suspend the request unless all of these calls, which run concurrently, have finished."""
        if missing := [call for call in calls if call.key not in self._answers]:
            if time.monotonic() > self._deadline:
                raise ServerTimeout("Timeout: request did not complete within requested timeout")
            raise Suspended(partial(self._send, missing))

    def response[T: Response](self, call: Call, kind: type[T]) -> T:
        """Return the response to a call, or suspend the request.

        Raises:
            CallError: The call failed.
        """
        self.require([call])
        if isinstance(answer := self._answers[call.key], CallError):
            raise answer
        uid, body = answer
        try:
            review = msgspec.json.decode(body, type=_Review[kind])  # type: ignore[valid-type]
        except (ValueError, RecursionError) as error:
            raise CallError(f"couldn't get version/kind; json parse error: {error}") from None
        response: T | None = review.response
        if response is None:
            raise InvalidResponse("webhook response was absent")
        if call.api_version.endswith("/v1"):  # v1beta1 requires neither the UID nor the kind
            if response.uid != uid:
                got = quote(response.uid or "")
                raise InvalidResponse(f"expected response.uid={quote(uid)}, got {got}")
            expected = f"{call.api_version}, Kind={call.kind}"
            if (got := f"{review.api_version or '/'}, Kind={review.kind or ''}") != expected:
                raise InvalidResponse(f"expected webhook response of {expected}, got {got}")
        return response

    async def _send(self, calls: Sequence[Call]) -> list[CallError]:
        await asyncio.gather(*map(self._send_one, calls))
        return [a for call in calls if isinstance(a := self._answers[call.key], CallError)]

    async def _send_one(self, call: Call) -> None:
        request = {"uid": (uid := str(uuid4())), **call.request}
        review = {"kind": call.kind, "apiVersion": call.api_version, "request": request}
        try:
            body = await self._client.post(call.endpoint, json.dumps(review).encode(), call.timeout)
            self._answers[call.key] = uid, body
        except CallError as error:
            self._answers[call.key] = error


class Progress(Exchange):
    """What a write keeps between its attempts.

    Attributes:
        seed: Gives every attempt the same generated name and UID.
        dry_run: Whether the client asked for a dry run. ``--skipped-checks=error`` adds its own.
        deletions: The objects that a deletecollection has yet to delete, and those it has deleted.
    """

    def __init__(self, client: WebhookClient, seed: int, *, dry_run: bool) -> None:
        super().__init__(client)
        self.seed, self.dry_run = seed, dry_run
        self.deletions: dict[bool, tuple[list[Object], list[Object]]] = {}


def review_version(accepted: Sequence[str]) -> str:
    """Return the first version of a review that both the webhook and the server support."""
    return next((version for version in accepted if version in ("v1", "v1beta1")), "v1")


def internal_error(problem: str) -> InternalError:
    """Return the error for a request that fails because of a webhook."""
    message = f"Internal error occurred: {problem}"
    return InternalError(message, causes=(Cause(message=problem),))
