"""Questions to the API server that leave no object behind: who am I, may I, give me a token.

Whoever knows the server's token may do everything.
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
    """Return a question with its answer.

    Args:
        live: Whose time a token's life is measured with.
        kind: What is asked.
        raw: The question.
        token: The server's own.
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
    """Return a request for a certificate as its user may send it: signed by name, not approved."""
    given = raw.get("spec")
    spec = {**(given if isinstance(given, Mapping) else {}), **USER}
    return {**{key: value for key, value in raw.items() if key != "status"}, "spec": spec}
