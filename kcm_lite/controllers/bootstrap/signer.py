"""Sign the ``cluster-info`` ConfigMap with each bootstrap token.

A joining node reads the ConfigMap before it can verify the API server's certificate. The signature
for its token proves that the CA certificate in the ConfigMap is the cluster's.
"""

import hmac
import re
from collections.abc import Iterable
from contextlib import suppress
from datetime import datetime

from kcm_lite.api.codec.pem import base64url, jws_segment
from kcm_lite.api.core import ConfigMap
from kcm_lite.api.errors import Conflict, NotFound
from kcm_lite.api.meta import OpenObject, object_key, replace
from kcm_lite.client.cache import NAMESPACE_INDEX
from kcm_lite.controllers.bootstrap.tokens import (
    NAMESPACE,
    SECRET,
    data_of,
    is_token,
    seconds_left,
)
from kcm_lite.reconcile.loop import ControllerContext, ControlLoop, Run

CLUSTER_INFO, PREFIX = "kube-public/cluster-info", "jws-kubeconfig-"
SECRET_NAME = re.compile(r"bootstrap-token-([a-z0-9]{6})")


def detached_signature(content: str, token_id: str, key: bytes) -> str:
    """Return a JSON Web Signature whose payload is left out (RFC 7515, appendix F)."""
    header = jws_segment({"alg": "HS256", "kid": token_id})
    signed = f"{header}.{base64url(content.encode())}".encode()
    return f"{header}..{base64url(hmac.digest(key, signed, 'sha256'))}"


def signing_keys(secrets: Iterable[OpenObject], now: datetime) -> dict[str, bytes]:
    """Return the secret part of each valid token that may be used for signing, by token ID."""
    return {
        name[1]: data_of(secret, "token-secret")
        for secret in secrets
        if is_token(secret)
        and (name := SECRET_NAME.fullmatch(secret.metadata.name))
        and data_of(secret, "token-id") == name[1].encode()
        and data_of(secret, "token-secret")
        and data_of(secret, "usage-bootstrap-signing") == b"true"
        and seconds_left(secret, now) > 0
    }


def build(context: ControllerContext) -> Run:
    """Build the bootstrap signer."""
    loop = ControlLoop(context, "bootstrap-signer", queue="bootstrap_signer_queue")
    config_maps = loop.reconciles(
        ConfigMap, on=("add", "update"), when=lambda found: object_key(found) == CLUSTER_INFO
    )
    secrets = loop.watches(SECRET, lambda secret: CLUSTER_INFO if is_token(secret) else None)

    async def sync(key: str) -> None:
        info = config_maps.indexer.get(key)
        if info is None or (content := info.data.get("kubeconfig")) is None:
            return
        data = {name: value for name, value in info.data.items() if not name.startswith(PREFIX)}
        tokens = secrets.indexer.by_index(NAMESPACE_INDEX, NAMESPACE)
        for token_id, secret in signing_keys(tokens, loop.clock.now()).items():
            data[PREFIX + token_id] = detached_signature(content, token_id, secret)
        if data != info.data:
            with suppress(NotFound, Conflict):  # stale cache; the next event triggers another sync
                await loop.client.update(replace(info, data=data))

    loop.add_workers(sync)
    return loop.run
