"""Read bootstrap tokens from their Secrets. See: ``k8s.io/cluster-bootstrap/util/secrets``."""

import math
from base64 import b64decode
from datetime import datetime

from kcm_lite.api.codec.scalars import DecodeError, parse_time
from kcm_lite.api.kinds.lookup import untyped
from kcm_lite.api.meta import OpenObject

NAMESPACE, TYPE = "kube-system", "bootstrap.kubernetes.io/token"
SECRET = untyped("v1", "Secret")


def is_token(secret: OpenObject) -> bool:
    """Return whether a Secret is a bootstrap token."""
    return secret.metadata.namespace == NAMESPACE and secret.extra.get("type") == TYPE


def data_of(secret: OpenObject, key: str) -> bytes:
    """Return a decoded value from a Secret, or empty bytes if it is missing."""
    return b64decode((secret.extra.get("data") or {}).get(key) or "")


def seconds_left(secret: OpenObject, now: datetime) -> float:
    """Return the time until a token expires. A token with an invalid expiration has expired."""
    expiration = data_of(secret, "expiration")
    if not expiration:
        return math.inf
    try:
        return (parse_time(expiration.decode(errors="replace")) - now).total_seconds()
    except DecodeError:
        return 0.0
