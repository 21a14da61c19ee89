"""The permission checks that depend on what a request writes, not only on its URL."""

from __future__ import annotations

from kcm_lite.api._codec.fieldtable import normalize, type_of
from kcm_lite.api._codec.serial import decode, encode
from kcm_lite.api._kinds.strategy import STRATEGIES
from kcm_lite.api.golang import quote
from kcm_lite.api.meta import Object, OpenObject, replace
from kcm_lite.api.request import Request
from kcm_lite.api.scheme import resource_of
from kcm_lite.apiserver._auth.escalation import check_escalation
from kcm_lite.apiserver._auth.rbac import GROUP, Attributes, Denied, authorize, require
from kcm_lite.apiserver._auth.users import MASTERS, User
from kcm_lite.apiserver.registry import key_of
from kcm_lite.apiserver.server import APIServer

_CSR = "certificates.k8s.io", "certificatesigningrequests"


def admit_write(server: APIServer, user: User, request: Request) -> Request:
    """Check a user's request, and return it with the fields that record who sent it.

    Raises:
        StatusError: The user lacks a permission, or the write would fail for another reason.
    """
    if request.verb not in ("create", "update", "patch"):
        return request
    resource = resource_of(request.type)
    group = resource.api_version.rpartition("/")[0]
    namespace, name, subresource = request.namespace, request.name, request.subresource
    is_csr = (group, resource.plural) == _CSR
    if is_csr and request.verb == "create":
        return replace(request, body=_with_requester(request.body, user))
    if MASTERS in user.groups:
        return request
    attributes = Attributes(request.verb, group, resource.plural, subresource, namespace, name)
    old = server.store.tables[request.type].objects.get(key_of(namespace, name))
    if old is None and request.verb != "create":
        upserts = request.verb == "update" and STRATEGIES[request.type].create_on_update
        if subresource or not (upserts or request.patch_type == "apply"):
            return request  # the server responds with 404
        require(server.store, user, attributes._replace(verb="create"))
    if group == GROUP:
        assert old is None or isinstance(old, OpenObject)
        check_escalation(server.store, user, attributes, _written(server, request), old)
    elif is_csr and subresource and isinstance(old, OpenObject):
        _check_signer(server, user, attributes, _written(server, request), old)
    return request


def _written(server: APIServer, request: Request) -> OpenObject:
    """Return the object that a request wants to store."""
    obj = server.handle(replace(request, dry_run=True)) if request.verb == "patch" else request.body
    raw = normalize(encode(obj), type_of(obj.API_VERSION, obj.KIND))
    written = STRATEGIES[request.type].default(decode(raw, request.type))
    assert isinstance(written, OpenObject)
    return written


def _with_requester(csr: Object, user: User) -> Object:
    """Record the requester in a CertificateSigningRequest, and drop its status."""
    assert isinstance(csr, OpenObject)
    given = (csr.extra.get("spec") or {}).items()
    spec = {k: v for k, v in given if k not in ("username", "uid", "groups", "extra")}
    return replace(csr, status=None, extra={**csr.extra, "spec": spec | user.info()})


def _check_signer(
    server: APIServer, user: User, request: Attributes, new: OpenObject, old: OpenObject
) -> None:
    """Require the permission to approve or sign for a CertificateSigningRequest's signer."""
    if request.subresource == "status" and (new.status or {}) == (old.status or {}):
        return
    verb = "approve" if request.subresource == "approval" else "sign"
    signer = old.extra["spec"]["signerName"]
    for name in (signer, f"{signer.partition('/')[0]}/*"):
        wanted = Attributes(verb, request.group, "signers", name=name)
        if authorize(server.store, user, wanted).allowed:
            return
    raise Denied(request, f"user not permitted to {verb} requests with signerName {quote(signer)}")
