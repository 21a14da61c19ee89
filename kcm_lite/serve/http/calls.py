"""Send an HTTP request to the API server."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from kcm_lite.api.kinds.releases import SERVED_RELEASE, using
from kcm_lite.api.meta import Object
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import Resource
from kcm_lite.apiserver.auth.reviews import review
from kcm_lite.apiserver.auth.users import ADMINISTRATOR, User, UserRequest
from kcm_lite.apiserver.requests.external import Response
from kcm_lite.apiserver.requests.rest import Reply, RequestInfo, is_review, parse, reply_to
from kcm_lite.serve.cluster.live import Live
from kcm_lite.serve.http.codecs import PATCH_TYPES, media_of, read_body, read_patch, repeated_keys


@dataclass(frozen=True)
class Call:
    """An HTTP request for a resource, before its query and body are parsed.

    Attributes:
        query: The query parameters. If a parameter is repeated, its first value is used.
        agent: The client's name, from the User-Agent header.
        token: The administrator's bearer token.
        user: The user that the request runs as.
    """

    place: RequestInfo
    verb: str
    query: Mapping[str, str]
    body: bytes = b""
    content_type: str = ""
    agent: str = "user"
    token: str = ""
    user: User = ADMINISTRATOR


@dataclass(frozen=True)
class _Bytes:
    """A `Body` in any media type."""

    data: bytes
    content_type: str

    @property
    def patch_type(self) -> str:
        return PATCH_TYPES.get(media_of(self.content_type), "")

    def __bool__(self) -> bool:
        return bool(self.data)

    def read(self, kind: type[Object]) -> Any:
        return read_body(self.data, self.content_type, kind)

    def read_patch(self, resource: Resource) -> Any:
        return read_patch(self.data, self.patch_type, resource)

    def repeated_keys(self) -> list[str]:
        return repeated_keys(self.data, self.content_type)


async def dispatch(live: Live, call: Call) -> Reply:
    """Send any request except a watch to the API server.

    Raises:
        StatusError: The request is malformed, or the server rejected it.
    """
    info, kinds, body = call.place, live.server.kinds, _Bytes(call.body, call.content_type)
    start = UserRequest(user=call.user, verb=call.verb, type=info.resource.type, agent=call.agent)
    request, warnings = parse(kinds, info, start, call.query, body)
    if is_review(request):
        return Reply(review(live.server.registry, call.token, call.user, request), 201)

    def handle(request: Request) -> Response:
        live.snapshots.check(request)
        with using(SERVED_RELEASE, kinds.release):
            return live.skipped.respond(live.server, request)

    reply = reply_to(kinds, info, request, await live.call(request, handle))
    reply.warnings[:0] = warnings
    return reply
