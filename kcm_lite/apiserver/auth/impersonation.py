"""Let one user act as another, as ``kubectl --as`` does.

See: k8s.io/apiserver ``pkg/endpoints/filters/impersonation``.
"""

from kcm_lite.api.errors import BadRequest
from kcm_lite.apiserver.auth.rbac import Attributes, require
from kcm_lite.apiserver.auth.users import (
    AUTHENTICATED,
    UNAUTHENTICATED,
    User,
    account_groups,
    account_of,
)
from kcm_lite.apiserver.store import Store

_GROUP = "authentication.k8s.io"


def impersonate(store: Store, requester: User, target: User) -> User:
    """Return the user that a request runs as. That is the requester if ``target`` is empty.

    Raises:
        BadRequest: ``target`` has attributes but no name.
        Denied: The requester may not impersonate the name or one of the attributes.
    """
    if not any(target):
        return requester
    if not target.name:
        raise BadRequest("requested groups, extra fields or a UID without impersonating a user")

    def check(group: str, resource: str, name: str, key: str = "", namespace: str = "") -> None:
        require(store, requester, Attributes("impersonate", group, resource, key, namespace, name))

    groups = target.groups
    if account := account_of(target.name):
        check("", "serviceaccounts", account[1], namespace=account[0])
        groups = groups or account_groups(account[0])
    else:
        check("", "users", target.name)
    for name in target.groups:
        check("", "groups", name)
    for key, values in target.extra.items():
        for value in values:
            check(_GROUP, "userextras", value, key)
    if target.uid:
        check(_GROUP, "uids", target.uid)
    implied = UNAUTHENTICATED if target.name == "system:anonymous" else AUTHENTICATED
    if implied not in groups and UNAUTHENTICATED not in groups:
        groups = (*groups, implied)
    return target._replace(groups=groups)
