"""The identity of a client. See: k8s.io/apiserver ``pkg/authentication``."""

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from kcm_lite.api.request import Request
from kcm_lite.api.validation.content import is_dns1123_label, is_dns1123_subdomain

MASTERS = "system:masters"
AUTHENTICATED, UNAUTHENTICATED = "system:authenticated", "system:unauthenticated"

_ACCOUNT_PREFIX = "system:serviceaccount:"


class User(NamedTuple):
    """An authenticated or impersonated user."""

    name: str
    groups: Sequence[str] = ()
    uid: str = ""
    extra: Mapping[str, Sequence[str]] = {}

    def info(self) -> dict[str, Any]:
        """Return the user as the API's UserInfo."""
        fields = {"username": self.name, "uid": self.uid, "groups": list(self.groups)}
        return {key: value for key, value in {**fields, "extra": self.extra}.items() if value}


class UserRequest(Request, frozen=True, kw_only=True):
    """A request from an external client."""

    user: User


ADMINISTRATOR = User("kcm-lite", (MASTERS, AUTHENTICATED))
"""The user of the kubeconfig that the server writes."""


def account_username(namespace: str, name: str) -> str:
    """Return the username of a ServiceAccount."""
    return f"{_ACCOUNT_PREFIX}{namespace}:{name}"


def account_groups(namespace: str) -> tuple[str, ...]:
    """Return the groups of the ServiceAccounts in a namespace."""
    return "system:serviceaccounts", f"system:serviceaccounts:{namespace}"


def account_user(namespace: str, name: str, uid: str = "") -> User:
    """Return the user that a ServiceAccount authenticates as."""
    return User(account_username(namespace, name), (*account_groups(namespace), AUTHENTICATED), uid)


def account_of(username: str) -> tuple[str, str] | None:
    """Return the namespace and name in a ServiceAccount's username, or None for other users."""
    namespace, _, name = username.removeprefix(_ACCOUNT_PREFIX).partition(":")
    malformed = is_dns1123_label(namespace) or is_dns1123_subdomain(name)
    return (namespace, name) if username.startswith(_ACCOUNT_PREFIX) and not malformed else None
