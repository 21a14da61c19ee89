"""ConfigMaps, Secrets and ServiceAccounts. See: kubernetes ``pkg/apis/core/validation``."""

from base64 import b64decode
from typing import Any

from kcm_lite.api.codec.strictjson import loads
from kcm_lite.api.core import ConfigMap
from kcm_lite.api.meta import Object, OpenObject
from kcm_lite.api.objects.paths import value_at
from kcm_lite.api.scheme import Rules
from kcm_lite.api.services import ServiceAccount
from kcm_lite.api.validation.builtin.formats import validate_format
from kcm_lite.api.validation.builtin.notation import Checks, Errors, Raw
from kcm_lite.api.validation.content import is_config_map_key
from kcm_lite.api.validation.field import Causes, forbidden, invalid, required, too_long
from kcm_lite.api.validation.meta import immutable, validate_meta, validate_meta_update

MAX_DATA = 1 << 20


def validate_config_map(config: ConfigMap) -> Causes:
    """Check a new ConfigMap."""
    causes = validate_meta(config.metadata)
    for key in sorted(config.data):
        causes += validate_format(key, is_config_map_key, f"data[{key}]")
        if key in config.binary_data:
            detail = "duplicate of key present in binaryData"
            causes.append(invalid(f"data[{key}]", key, detail))
    for key in sorted(config.binary_data):
        causes += validate_format(key, is_config_map_key, f"binaryData[{key}]")
    values = (*config.data.values(), *config.binary_data.values())
    if sum(len(value.encode()) for value in values) > MAX_DATA:
        causes.append(too_long("[]", MAX_DATA))  # upstream's field path for the whole object
    return causes


def validate_config_map_update(new: ConfigMap, old: ConfigMap) -> Causes:
    """Check a ConfigMap update. An immutable ConfigMap's data cannot change."""
    causes = validate_meta_update(new.metadata, old.metadata)
    causes += _validate_immutable(new, old, "data", "binaryData")
    return causes + validate_config_map(new)


def _validate_immutable(new: Object, old: Object, *data_fields: str) -> Errors:
    """Reject a change to the flag or the data of an immutable ConfigMap or Secret."""
    for field in ("immutable", *data_fields):
        if value_at(old, "immutable") and value_at(new, field) != value_at(old, field):
            yield forbidden(field, "field is immutable when `immutable` is set")


CONFIG_MAP = Rules[ConfigMap](
    validate=validate_config_map,
    validate_update=validate_config_map_update,
)

SECRET_KEYS: dict[str, tuple[str, ...]] = {
    "kubernetes.io/dockercfg": (".dockercfg",),
    "kubernetes.io/dockerconfigjson": (".dockerconfigjson",),
    "kubernetes.io/ssh-auth": ("ssh-privatekey",),
    "kubernetes.io/tls": ("tls.crt", "tls.key"),
}
"""The required data keys for each Secret type."""

_ACCOUNT_NAME = "kubernetes.io/service-account.name"


def _validate_secret(raw: Raw, path: str) -> Errors:
    data, kind = {**raw.get("data", {}), **raw.get("stringData", {})}, raw.get("type", "")
    for key in data:
        yield from validate_format(key, is_config_map_key, f"data[{key}]")
    if sum(map(_decoded_size, data.values())) > MAX_DATA:
        yield too_long("data", MAX_DATA)
    needed = SECRET_KEYS.get(kind, ())
    if kind == "kubernetes.io/basic-auth" and not data.keys() & {"username", "password"}:
        needed = ("username", "password")
    for key in needed:
        if key not in data or (key == "ssh-privatekey" and not data[key]):
            yield required(f"data[{key}]")
        elif key.startswith(".docker") and not _is_json_object(raw, key):
            yield invalid(f"data[{key}]", "<secret contents redacted>", "must be a JSON object")
    annotations = raw["metadata"].get("annotations", {})
    if kind == "kubernetes.io/service-account-token" and not annotations.get(_ACCOUNT_NAME):
        yield required(f"metadata.annotations[{_ACCOUNT_NAME}]")


def _is_json_object(secret: Raw, key: str) -> bool:
    text = (secret.get("stringData") or {}).get(key)
    try:
        content = b64decode(secret["data"][key] or "") if text is None else text.encode()
        return isinstance(loads(content), dict | None)
    except KeyError, ValueError:
        return False


def _decoded_size(text: Any) -> int:
    """Return the decoded size of a base64 string in bytes."""
    return len(str(text)) * 3 // 4 - str(text)[-2:].count("=")


def _validate_secret_update(new: OpenObject, old: OpenObject) -> Errors:
    yield from immutable(new.extra.get("type"), old.extra.get("type"), "type")
    yield from _validate_immutable(new, old, "data")


KINDS = {"Secret": Checks(_validate_secret, _validate_secret_update)}

SERVICE_ACCOUNT = Rules[ServiceAccount]()
