"""Populate service account token Secrets, and delete those whose ServiceAccount is gone.

Pods do not need such Secrets: kubelets request short-lived tokens for them. Programs outside the
cluster do need these Secrets, and some Helm charts wait for them to be populated. See: upstream
``pkg/controller/serviceaccount``.
"""

from base64 import b64encode
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

from kcm_lite.api.codec.serial import decode, encode
from kcm_lite.api.errors import Conflict, NotFound
from kcm_lite.api.meta import DeleteOptions, Object, Preconditions, replace
from kcm_lite.api.services import ServiceAccount
from kcm_lite.client.cache import NAMESPACE_INDEX, Tombstone, last_state
from kcm_lite.client.clientset import Client
from kcm_lite.client.informer import Cache
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Idle, Run, Sign

AGENT, QUEUE = "tokens-controller", "serviceaccount_tokens_service"
TYPE = "kubernetes.io/service-account-token"
ACCOUNT, ACCOUNT_UID = "kubernetes.io/service-account.name", "kubernetes.io/service-account.uid"
"""The annotations that identify a token's ServiceAccount."""
ISSUER, CLAIM = "kubernetes/serviceaccount", "kubernetes.io/serviceaccount/"


@dataclass(frozen=True, slots=True, eq=False)
class TokenController:
    """The controller's state, passed as the first argument to its functions.

    Attributes:
        secrets: The cache of all Secrets. Only token Secrets are modified.
        sign: Creates a signed token from its claims.
        root_ca: The API server's CA bundle, which may be empty.
    """

    client: Client
    secrets: Cache[Object]
    accounts: Cache[ServiceAccount]
    sign: Sign
    root_ca: bytes = b""


async def sync_token(tc: TokenController, key: str) -> None:
    """Populate a token Secret, or delete it if its ServiceAccount no longer exists.

    Args:
        key: Has the form ``namespace/account/secret``.

    Raises:
        StatusError: The API server rejected a write.
    """
    namespace, _, rest = key.partition("/")
    account_name, _, name = rest.rpartition("/")
    secret = tc.secrets.indexer.get(f"{namespace}/{name}")
    if secret is None:
        await drop_reference(tc, namespace, account_name, name)
    elif (account := await account_of(tc, secret)) is not None:
        await _populate_secret(tc, secret, account)
    else:
        options = DeleteOptions(preconditions=Preconditions(uid=secret.metadata.uid))
        with suppress(NotFound, Conflict):  # deleted already, or replaced by another one
            await tc.client.delete(type(secret), namespace, name, options)


async def account_of(tc: TokenController, secret: Object) -> ServiceAccount | None:
    """Return the account that a Secret is for; None if it no longer exists.

    Helm charts create both objects together, so the cache may not have the ServiceAccount yet. A
    cache miss therefore falls back to the API server.
    """
    meta = secret.metadata
    name, uid = meta.annotations[ACCOUNT], meta.annotations.get(ACCOUNT_UID)
    account = tc.accounts.indexer.get(f"{meta.namespace}/{name}")
    if account is None or (uid and uid != account.metadata.uid):
        try:
            account = await tc.client.get(ServiceAccount, meta.namespace, name)
        except NotFound:
            return None
    return None if uid and uid != account.metadata.uid else account


async def _populate_secret(tc: TokenController, secret: Object, account: ServiceAccount) -> None:
    """Add missing data to a token Secret. An existing token is kept."""
    raw, meta = encode(secret), account.metadata
    data = raw.get("data") or {}
    more: dict[str, bytes] = {}
    if tc.root_ca and data.get("ca.crt") != _text(tc.root_ca):
        more["ca.crt"] = tc.root_ca
    if not data.get("namespace"):
        more["namespace"] = meta.namespace.encode()
    if not data.get("token"):
        more["token"] = tc.sign(claims_of(account, secret.metadata.name)).encode()
    if not more:
        return
    raw["data"] = {**data, **{key: _text(value) for key, value in more.items()}}
    raw["metadata"]["annotations"] |= {ACCOUNT: meta.name, ACCOUNT_UID: meta.uid}
    with suppress(NotFound, Conflict):  # stale cache; the next event triggers another sync
        await tc.client.update(decode(raw, type(secret), keep=True))


def _text(value: bytes) -> str:
    return b64encode(value).decode()


def claims_of(account: ServiceAccount, secret: str) -> dict[str, str]:
    """Return a token's claims: its ServiceAccount, and the Secret that keeps it valid."""
    meta = account.metadata
    return {
        "iss": ISSUER,
        "sub": f"system:serviceaccount:{meta.namespace}:{meta.name}",
        f"{CLAIM}namespace": meta.namespace,
        f"{CLAIM}secret.name": secret,
        f"{CLAIM}service-account.name": meta.name,
        f"{CLAIM}service-account.uid": meta.uid,
    }


async def drop_reference(tc: TokenController, namespace: str, account: str, secret: str) -> None:
    """Remove a deleted Secret from its ServiceAccount's ``secrets`` list."""
    found = tc.accounts.indexer.get(f"{namespace}/{account}")
    if found is None or all(ref.name != secret for ref in found.secrets):
        return
    left = tuple(ref for ref in found.secrets if ref.name != secret)
    with suppress(NotFound):
        await tc.client.update(replace(found, secrets=left))


# ---- event handlers


def _build(context: ControllerContext, secret: type[Object], sign: Sign) -> Run:
    loop = ControlLoop(context, AGENT, queue=QUEUE)
    secrets, accounts = loop.informer(secret), loop.informer(ServiceAccount)

    def on_secret(found: Object | Tombstone[Object]) -> None:
        obj = last_state(found)
        account = obj.metadata.annotations.get(ACCOUNT)  # few Secrets have it: encode only those
        if account and encode(obj).get("type") == TYPE:
            loop.queue.add(f"{obj.metadata.namespace}/{account}/{obj.metadata.name}")

    def on_account_deleted(found: ServiceAccount | Tombstone[ServiceAccount]) -> None:
        meta = last_state(found).metadata
        for obj in secrets.indexer.by_index(NAMESPACE_INDEX, meta.namespace):
            if obj.metadata.annotations.get(ACCOUNT) == meta.name:
                on_secret(obj)

    def on_account(old: ServiceAccount, new: ServiceAccount) -> None:
        if old.metadata.uid != new.metadata.uid:  # replaced while the watch was broken
            on_account_deleted(new)

    secrets.add_event_handler(
        lambda obj, initial: on_secret(obj), lambda old, new: on_secret(new), on_secret
    )
    accounts.add_event_handler(on_update=on_account, on_delete=on_account_deleted)
    tc = TokenController(loop.client, secrets, accounts, sign, context.root_ca())
    workers = context.setting("concurrent-serviceaccount-token-syncs", 5)
    loop.add_workers(partial(sync_token, tc), workers)
    return loop.run


def build(context: ControllerContext) -> Run:
    """Build the token controller, if there is a key to sign with."""
    sign = context.token_signer()
    if sign is None:
        return Idle("disabled because there is no private key")
    secret = context.kinds.find("v1", "Secret")
    assert secret is not None, "every cluster has Secrets"
    return _build(context, secret.type, sign)
