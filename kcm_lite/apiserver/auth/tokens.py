"""Issue service account tokens, and find the user of a bearer token.

The tokens are JSON Web Tokens with upstream's claims. Only this server verifies them, so they are
signed with HMAC, and the administrator's token is the key. They expire by the cluster's clock.

See: kubernetes ``pkg/serviceaccount`` and ``pkg/registry/core/serviceaccount/storage``.
"""

import hmac
import json
import random
from base64 import b64encode, urlsafe_b64decode
from collections.abc import Mapping, Sequence
from typing import Any

from kcm_lite.api.codec.pem import base64url, jws_segment
from kcm_lite.api.codec.serial import format_time
from kcm_lite.api.core import Node, Pod
from kcm_lite.api.errors import BadRequest, Invalid, NotFound, Unauthorized
from kcm_lite.api.golang import quote
from kcm_lite.api.kinds.lookup import untyped
from kcm_lite.api.meta import Object, OpenObject
from kcm_lite.api.names import new_uid
from kcm_lite.api.objects.timestamps import add_seconds
from kcm_lite.api.services import ServiceAccount
from kcm_lite.api.validation.field import aggregate, invalid
from kcm_lite.apiserver.auth.users import ADMINISTRATOR, User, account_user, account_username
from kcm_lite.apiserver.registry import Registry, conflict, find, key_of

ISSUER = "https://kubernetes.default.svc.cluster.local"
"""The issuer of tokens, which is also the audience that the API server accepts."""

MIN_SECONDS, DEFAULT_SECONDS, MAX_SECONDS = 600, 3600, 2**32

_LEEWAY = 60
"""The seconds that a token outlasts its expiry, or the deletionTimestamp of its objects."""

_SECRET = untyped("v1", "Secret")
_BINDABLE: Mapping[str, type[Object]] = {"pod": Pod, "secret": _SECRET, "node": Node}
_REQUEST = "TokenRequest.authentication.k8s.io"
_LEGACY = "kubernetes.io/serviceaccount/"
_EXTRA = "authentication.kubernetes.io/"

JSON = Mapping[str, Any]


def sign(key: str, claims: JSON) -> str:
    """Return a token with the given claims."""
    return _with_signature(key, f"{jws_segment({'alg': 'HS256'})}.{jws_segment(claims)}")


def _with_signature(key: str, text: str) -> str:
    return f"{text}.{base64url(hmac.digest(key.encode(), text.encode(errors='replace'), 'sha256'))}"


def _equal(given: str, expected: str) -> bool:
    return hmac.compare_digest(given.encode(errors="replace"), expected.encode(errors="replace"))


# ---- TokenRequest


def issue(reg: Registry, key: str, namespace: str, name: str, request: JSON) -> dict[str, Any]:
    """Answer a TokenRequest for a ServiceAccount.

    Raises:
        StatusError: The request is invalid, or the account or the bound object does not exist.
    """
    meta, spec = request.get("metadata") or {}, request.get("spec") or {}
    if meta.get("name") not in (None, "", name):
        why = "must match the service account name if specified"
        raise _invalid(name, "metadata.name", meta["name"], why)
    account = find(reg.store.tables[ServiceAccount], namespace, name)
    uid = account.metadata.uid
    if meta.get("uid") not in (None, "", uid):
        why = f"the UID in the token request ({meta['uid']}) does not match the UID of the"
        raise conflict(_REQUEST, name, f"{why} service account ({uid})")
    seconds = spec.get("expirationSeconds", DEFAULT_SECONDS)
    if not MIN_SECONDS <= seconds <= MAX_SECONDS:
        limit = "less than 10 minutes" if seconds < MIN_SECONDS else "larger than 2^32 seconds"
        raise _invalid("", "spec.expirationSeconds", seconds, f"may not specify a duration {limit}")
    private = {"namespace": namespace, "serviceaccount": _reference(account)}
    if (ref := spec.get("boundObjectRef")) is not None:
        private |= _bind(reg, account, ref)
    now, audiences = reg.clock.timestamp(), spec.get("audiences") or [ISSUER]
    issued = int(now.timestamp())
    claims = {
        "aud": audiences,
        "exp": issued + seconds,
        "iat": issued,
        "iss": ISSUER,
        # The run's generator is left alone, so that a token does not change generated names.
        "jti": new_uid(random.SystemRandom()),
        "kubernetes.io": private,
        "nbf": issued,
        "sub": account_username(namespace, name),
    }
    filled = {"name": name, "namespace": namespace, "uid": uid}
    return {
        "metadata": {**meta, **filled, "creationTimestamp": format_time(now)},
        "spec": {**spec, "audiences": audiences, "expirationSeconds": seconds},
        "status": {
            "token": sign(key, claims),
            "expirationTimestamp": format_time(add_seconds(now, seconds)),
        },
    }


def _invalid(name: str, path: str, value: object, why: str) -> Invalid:
    causes = (invalid(path, value, why),)
    return Invalid(f"{_REQUEST} {quote(name)} is invalid: {aggregate(causes)}", causes=causes)


def _reference(obj: Object) -> dict[str, str]:
    return {"name": obj.metadata.name, "uid": obj.metadata.uid}


def _bind(reg: Registry, account: Object, ref: JSON) -> dict[str, Any]:
    """Return the claims that tie a token to the lifetime of a Pod, Secret or Node."""
    kind, name, meta = ref.get("kind", ""), ref.get("name", ""), account.metadata
    group, _, version = ref.get("apiVersion", "").rpartition("/")
    if group or kind not in ("Pod", "Secret", "Node"):
        raise BadRequest(f"cannot bind token to object of type {group}/{version}, Kind={kind}")
    table = reg.store.tables[_BINDABLE[kind.lower()]]
    obj = find(table, meta.namespace if table.resource.namespaced else "", name)
    claims = {kind.lower(): _reference(obj)}
    if isinstance(obj, Pod):
        if (obj.spec.service_account_name or "default") != meta.name:
            raise BadRequest(
                f"cannot bind token for serviceaccount {quote(meta.name)} to pod running with"
                " different serviceaccount name."
            )
        if node_name := obj.spec.node_name:
            node = reg.store.tables[Node].objects.get(node_name)
            claims["node"] = _reference(node) if node else {"name": node_name}
    if ref.get("uid") not in (None, "", obj.metadata.uid):
        raise conflict(
            kind,
            name,
            f"the UID in the bound object reference ({ref['uid']}) does not match the UID in"
            " record. The object might have been deleted and then recreated",
        )
    return claims


# ---- authentication


def authenticate(
    reg: Registry, key: str, token: str, audiences: Sequence[str] = (ISSUER,)
) -> tuple[User, list[str]]:
    """Return the user of a token, and those of the audiences that the token is valid for.

    Raises:
        Unauthorized: The token is not valid. The message is meant for a TokenReview.
    """
    if _equal(token, key):
        return ADMINISTRATOR, _common([ISSUER], audiences)
    text = token.rpartition(".")[0]
    if not _equal(token, _with_signature(key, text)):
        raise Unauthorized("invalid bearer token")
    claims = json.loads(urlsafe_b64decode(text.partition(".")[2] + "=="))
    try:
        valid_for = _common(claims.get("aud", [ISSUER]), audiences)
        user = _bound_user(reg, claims) if "exp" in claims else _legacy_user(reg, claims, token)
    except (Unauthorized, NotFound) as error:
        raise Unauthorized(f"[invalid bearer token, {error.message}]") from None
    return user, valid_for


def _common(own: Sequence[str], requested: Sequence[str]) -> list[str]:
    if found := [audience for audience in own if audience in requested]:
        return found
    ours, theirs = (" ".join(map(quote, audiences)) for audiences in (own, requested))
    raise Unauthorized(f"token audiences [{ours}] is invalid for the target audiences [{theirs}]")


def _bound_user(reg: Registry, claims: JSON) -> User:
    """Check a token from a TokenRequest."""
    private, cutoff = claims["kubernetes.io"], reg.clock.now().timestamp() - _LEEWAY
    if claims["exp"] < cutoff:
        raise Unauthorized("service account token has expired")
    namespace, ref = private["namespace"], private["serviceaccount"]
    if _deleted_before(_account(reg, namespace, ref["name"], ref["uid"]), cutoff):
        raise Unauthorized(f"service account {namespace}/{ref['name']} has been deleted")
    # A pod's token also names the node, but does not depend on it.
    if kind := next((kind for kind in _BINDABLE if kind in private), None):
        name, uid = private[kind]["name"], private[kind]["uid"]
        key = name if kind == "node" else key_of(namespace, name)
        obj = reg.store.tables[_BINDABLE[kind]].objects.get(key)
        if obj is None or _deleted_before(obj, cutoff):
            raise Unauthorized("service account token has been invalidated")
        if obj.metadata.uid != uid:
            claim = f"service account {kind} ref claim ({uid})"
            raise Unauthorized(f"{kind} UID ({obj.metadata.uid}) does not match {claim}")
    extra = {f"{_EXTRA}credential-id": [f"JTI={claims['jti']}"]}
    for kind in ("node", "pod"):
        extra |= {f"{_EXTRA}{kind}-{k}": [value] for k, value in private.get(kind, {}).items()}
    return account_user(namespace, ref["name"], ref["uid"])._replace(extra=extra)


def _legacy_user(reg: Registry, claims: JSON, token: str) -> User:
    """Check a token from a Secret, which is valid for as long as the Secret holds it."""
    namespace, name = claims[f"{_LEGACY}namespace"], claims[f"{_LEGACY}secret.name"]
    secret = reg.store.tables[_SECRET].objects.get(key_of(namespace, name))
    if not isinstance(secret, OpenObject) or secret.metadata.deletion_timestamp:
        raise Unauthorized("Token has been invalidated")
    if (secret.extra.get("data") or {}).get("token") != b64encode(token.encode()).decode():
        raise Unauthorized("Token does not match server's copy")
    name, uid = (claims[f"{_LEGACY}service-account.{field}"] for field in ("name", "uid"))
    if _account(reg, namespace, name, uid).metadata.deletion_timestamp:
        raise Unauthorized(f"ServiceAccount {namespace}/{name} has been deleted")
    return account_user(namespace, name, uid)


def _account(reg: Registry, namespace: str, name: str, uid: str) -> Object:
    account = find(reg.store.tables[ServiceAccount], namespace, name)
    if (current := account.metadata.uid) != uid:
        raise Unauthorized(f"service account UID ({current}) does not match claim ({uid})")
    return account


def _deleted_before(obj: Object, cutoff: float) -> bool:
    deleted = obj.metadata.deletion_timestamp
    return deleted is not None and deleted.timestamp() < cutoff
