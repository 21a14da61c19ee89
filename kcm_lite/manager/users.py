"""The clients of the controller manager's HTTPS endpoints."""

from collections.abc import Mapping
from typing import Any, Protocol

import msgspec


class User(msgspec.Struct, frozen=True):
    """A client's identity, as in the status of a TokenReview."""

    username: str = ""
    uid: str = ""
    groups: tuple[str, ...] = ()
    extra: Mapping[str, list[str]] = {}


ANONYMOUS = User("system:anonymous", groups=("system:unauthenticated",))


class Authority(Protocol):
    """Authenticates and authorizes clients. Its methods may raise `StatusError` or `OSError`."""

    @property
    def client_ca(self) -> bytes:
        """The DER-encoded CA certificates that verify client certificates, if any."""

    def authenticate(self, token: str) -> User | None:
        """Return a bearer token's user, or None if the token is not valid."""

    def allows(self, user: User, path: str) -> bool:
        """Whether a user may read a path."""


def user_of(certificate: Mapping[str, Any] | None) -> User | None:
    """Return the user that a verified certificate from ``SSLSocket.getpeercert`` names."""
    subject = [pair for part in (certificate or {}).get("subject", ()) for pair in part]
    if not (name := dict(subject).get("commonName")):
        return None
    groups = [value for key, value in subject if key == "organizationName"]
    return User(name, groups=(*groups, "system:authenticated"))
