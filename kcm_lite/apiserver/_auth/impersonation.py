"""Let one user act as another, as ``kubectl --as`` does.

See: k8s.io/apiserver ``pkg/endpoints/filters/impersonation``.
"""

from __future__ import annotations

from kcm_lite.api.errors import BadRequest
from kcm_lite.apiserver._auth.rbac import Attributes, require
from kcm_lite.apiserver._auth.users import (
    AUTHENTICATED,
    UNAUTHENTICATED,
    User,
    account_groups,
    account_of,
)
from kcm_lite.apiserver.store import Store

_GROUP = "authentication.k8s.io"


def impersonate(store: Store, requester: User, wanted: User) -> User:
    """Return the user that a request runs as. That is the requester if ``wanted`` is empty.

    Raises:
        BadRequest: ``wanted`` has attributes but no name.
        Denied: The requester may not impersonate the name or one of the attributes.
    """
    if not any(wanted):
        return requester
    if not wanted.name:
        raise BadRequest("requested groups, extra fields or a UID without impersonating a user")

    def check(group: str, resource: str, name: str, key: str = "", namespace: str = "") -> None:
        require(store, requester, Attributes("impersonate", group, resource, key, namespace, name))

    groups = wanted.groups
    if account := account_of(wanted.name):
        check("", "serviceaccounts", account[1], namespace=account[0])
        groups = groups or account_groups(account[0])
    else:
        check("", "users", wanted.name)
    for name in wanted.groups:
        check("", "groups", name)
    for key, values in wanted.extra.items():
        for value in values:
            check(_GROUP, "userextras", value, key)
    if wanted.uid:
        check(_GROUP, "uids", wanted.uid)
    implied = UNAUTHENTICATED if wanted.name == "system:anonymous" else AUTHENTICATED
    if implied not in groups and UNAUTHENTICATED not in groups:
        groups = (*groups, implied)
    return wanted._replace(groups=groups)
