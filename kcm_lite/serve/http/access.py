"""Translate an HTTP request into a user and the permission that the request needs.

See: k8s.io/apiserver ``pkg/endpoints/request`` and ``pkg/endpoints/filters``.
"""

from urllib.parse import unquote

from aiohttp import web

from kcm_lite.api.codec.strictjson import sanitize
from kcm_lite.api.errors import Unauthorized
from kcm_lite.apiserver.auth.attributes import request_attributes
from kcm_lite.apiserver.auth.impersonation import impersonate
from kcm_lite.apiserver.auth.rbac import require
from kcm_lite.apiserver.auth.tokens import authenticate
from kcm_lite.apiserver.auth.users import User
from kcm_lite.apiserver.registry import Registry
from kcm_lite.apiserver.requests.url import ParsedRequest

_EXTRA_HEADER = "impersonate-extra-"


def authorized_user(reg: Registry, key: str, request: web.Request, parsed: ParsedRequest) -> User:
    """Return the user that a request runs as. ``key`` is the administrator's token.

    Raises:
        Unauthorized: The request has no valid token.
        Denied: The user may not make the request.
    """
    scheme, _, token = request.headers.get("Authorization", "").partition(" ")
    try:
        user, _ = authenticate(reg, key, token if scheme.lower() == "bearer" else "")
    except Unauthorized:
        raise Unauthorized("Unauthorized") from None
    user = impersonate(reg.store, user, _impersonated(request))
    require(reg.store, user, request_attributes(parsed))
    return user


def _impersonated(request: web.Request) -> User:
    """Return the user in the Impersonate headers, whose fields are empty if there are none."""
    name, uid, groups, extra = "", "", list[str](), dict[str, list[str]]()
    for header, value in request.headers.items():
        match header := header.lower():
            case "impersonate-user":
                name = name or sanitize(value)
            case "impersonate-uid":
                uid = uid or sanitize(value)
            case "impersonate-group":
                groups.append(sanitize(value))
            case _ if header.startswith(_EXTRA_HEADER):
                key = unquote(header.removeprefix(_EXTRA_HEADER))
                extra.setdefault(key, []).append(sanitize(value))
    return User(name, groups, uid, extra)
