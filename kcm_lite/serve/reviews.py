"""Authentication reviews, access reviews and token requests, none of which are stored.

Any client that has the server's token has full access.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from kcm_lite.api._timestamps import add_seconds
from kcm_lite.api.serial import format_time
from kcm_lite.serve.live import Live

USER = {"username": "kcm-lite", "groups": ["system:masters", "system:authenticated"]}

QUESTIONS = frozenset(
    {
        *("TokenReview", "SelfSubjectReview", "SelfSubjectRulesReview", "SubjectAccessReview"),
        *("SelfSubjectAccessReview", "LocalSubjectAccessReview"),
    }
)

EVERYTHING = {
    "resourceRules": [{"verbs": ["*"], "apiGroups": ["*"], "resources": ["*"]}],
    "nonResourceRules": [{"verbs": ["*"], "nonResourceURLs": ["*"]}],
    "incomplete": False,
}


def answered(live: Live, kind: str, raw: Mapping[str, Any], token: str) -> dict[str, Any]:
    """Return a review or token request with its status filled in.

    Args:
        live: The cluster, whose clock determines when a token expires.
        kind: The kind of the request, such as ``TokenReview``.
        raw: The request body.
        token: The server's bearer token.
    """
    spec = raw.get("spec") or {}
    status: dict[str, Any]
    match kind:
        case "TokenReview":
            known = spec.get("token") == token
            status = {"authenticated": True, "user": USER} if known else {"user": {}}
        case "TokenRequest":
            seconds = int(spec.get("expirationSeconds") or 3600)
            end = add_seconds(live.clock.timestamp(), seconds)
            status = {"token": token, "expirationTimestamp": format_time(end)}
        case "SelfSubjectReview":
            status = {"userInfo": USER}
        case "SelfSubjectRulesReview":
            status = EVERYTHING
        case _:
            status = {"allowed": True}
    return {**raw, "metadata": {**(raw.get("metadata") or {})}, "status": status}


def signed(raw: Mapping[str, Any]) -> dict[str, Any]:
    """Add the requester's identity to a CertificateSigningRequest, and drop its status."""
    given = raw.get("spec")
    spec = {**(given if isinstance(given, Mapping) else {}), **USER}
    return {**{key: value for key, value in raw.items() if key != "status"}, "spec": spec}
