"""The permission checks that depend on what a request writes, not only on its URL.

They are admission plugins, so they see the same object whether it came from a create, an update, a
patch or a server-side apply. Requests from inside the process have no user, and are exempt.
"""

from kcm_lite.api.golang import quote
from kcm_lite.api.kinds.lookup import untyped
from kcm_lite.api.meta import Object, OpenObject
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import resource_of
from kcm_lite.apiserver.auth.escalation import check_escalation
from kcm_lite.apiserver.auth.rbac import KINDS, Attributes, Denied, authorize, require
from kcm_lite.apiserver.auth.users import MASTERS, UserRequest
from kcm_lite.apiserver.plugins.chain import CREATE, UPDATE, WRITE
from kcm_lite.apiserver.registry import Plugin, Registry


def _attributes(request: Request, verb: str) -> Attributes:
    resource = resource_of(request.type)
    return Attributes(verb, resource.group, resource.plural, "", request.namespace, request.name)


def _authorize_create(reg: Registry, request: Request, obj: Object, old: Object | None) -> None:
    """Require ``create`` of an update or a patch that creates. Only their URLs have a name."""
    if isinstance(request, UserRequest) and request.name:
        require(reg.store, request.user, _attributes(request, "create"))


def _prevent_escalation(reg: Registry, request: Request, obj: Object, old: Object | None) -> Object:
    """Check a role or a binding. As upstream, this comes before validation."""
    if isinstance(request, UserRequest) and MASTERS not in request.user.groups:
        assert isinstance(obj, OpenObject) and isinstance(old, OpenObject | None)
        check_escalation(reg.store, request.user, _attributes(request, request.verb), obj, old)
    return obj


def _check_signer(reg: Registry, request: Request, new: Object, old: Object | None) -> None:
    """Require the permission to approve or sign for a CertificateSigningRequest's signer."""
    assert isinstance(new, OpenObject) and isinstance(old, OpenObject)
    verb = "approve" if request.subresource == "approval" else "sign"
    unchanged = verb == "sign" and (new.status or {}) == (old.status or {})
    if unchanged or not isinstance(request, UserRequest):
        return
    signer, attributes = old.extra["spec"]["signerName"], _attributes(request, request.verb)
    for name in (signer, f"{signer.partition('/')[0]}/*"):
        required = Attributes(verb, attributes.group, "signers", name=name)
        if authorize(reg.store, request.user, required).allowed:
            return
    why = f"user not permitted to {verb} requests with signerName {quote(signer)}"
    raise Denied(attributes, why)


_RBAC = frozenset(resource.type for resource in KINDS.values())
_CSRS = frozenset({untyped("certificates.k8s.io/v1", "CertificateSigningRequest")})

AUTHORIZATION = (
    Plugin("CreateAuthorization", CREATE, check=_authorize_create),
    Plugin("CertificateApproval", UPDATE, _CSRS, frozenset({"approval"}), check=_check_signer),
    Plugin("CertificateSigning", UPDATE, _CSRS, frozenset({"status"}), check=_check_signer),
    Plugin("RBACEscalation", WRITE, _RBAC, admit=_prevent_escalation),
)
