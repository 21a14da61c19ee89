"""Sign service account tokens with the key in ``--service-account-private-key-file``.

See: upstream ``pkg/serviceaccount/jwt.go``; RFC 7515 (JSON Web Signature), RFC 7518 (algorithms).
"""

from __future__ import annotations

import json
from base64 import urlsafe_b64encode
from collections.abc import Callable, Mapping
from hashlib import sha256
from typing import Any

from kcm_lite._extras import install_hint
from kcm_lite.controllers.registry import Sign
from kcm_lite.manager.config import Config
from kcm_lite.manager.files import refuse
from kcm_lite.manager.privatekey import NO_KEY, check_private_key

FLAG = "service-account-private-key-file"


def token_signer(config: Config) -> Sign | None:
    """Return a function that signs tokens, or None if no key file is configured.

    Raises:
        InvalidOptions: The file has no usable signing key, or the ``tls`` extra is not installed.
    """
    path = config.component.sa_controller.service_account_key_file
    if not path:
        return None
    blocks = check_private_key(path, FLAG)
    try:
        return _signer(blocks)
    except ImportError:
        refuse(f"signing tokens needs the tls extra: {install_hint('tls')}", FLAG)
    except ValueError as error:
        refuse(f"error reading private key file {path}: {error}", FLAG)


def _signer(blocks: list[bytes]) -> Sign:
    """Return a signer that uses the first readable key, as upstream does."""
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives.serialization import (
        Encoding,
        PublicFormat,
        load_der_private_key,
    )

    for block in blocks:
        try:
            key = load_der_private_key(block, None)
            break
        except (ValueError, TypeError, UnsupportedAlgorithm):
            continue
    else:
        raise ValueError(NO_KEY)
    algorithm, signature = _algorithm(key)
    public = key.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
    header = _part({"alg": algorithm, "kid": _base64(sha256(public).digest())})

    def sign(claims: Mapping[str, str]) -> str:
        text = f"{header}.{_part(claims)}"
        return f"{text}.{_base64(signature(text.encode()))}"

    return sign


def _algorithm(key: Any) -> tuple[str, Callable[[bytes], bytes]]:
    """Return the JSON Web Signature algorithm name and the signing function for a private key."""
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives import hashes
    from cryptography.hazmat.primitives.asymmetric import ec, padding, rsa
    from cryptography.hazmat.primitives.asymmetric.utils import decode_dss_signature

    if isinstance(key, rsa.RSAPrivateKey):
        return "RS256", lambda text: key.sign(text, padding.PKCS1v15(), hashes.SHA256())
    if not isinstance(key, ec.EllipticCurvePrivateKey):
        raise ValueError("unknown private key type, must be RSA or ECDSA")
    digests: dict[str, hashes.HashAlgorithm] = {
        "secp256r1": hashes.SHA256(),
        "secp384r1": hashes.SHA384(),
        "secp521r1": hashes.SHA512(),
    }
    if key.curve.name not in digests:
        raise ValueError("unknown private key curve, must be 256, 384, or 521")
    digest, size = digests[key.curve.name], (key.curve.key_size + 7) // 8
    try:  # sign deterministically, so that the same seed produces the same token
        how = ec.ECDSA(digest, deterministic_signing=True)
    except (TypeError, UnsupportedAlgorithm):  # older library versions use a random nonce
        how = ec.ECDSA(digest)

    def signature(text: bytes) -> bytes:
        numbers = decode_dss_signature(key.sign(text, how))
        return b"".join(number.to_bytes(size, "big") for number in numbers)

    return f"ES{digest.digest_size * 8}", signature


def _part(content: Mapping[str, str]) -> str:
    return _base64(json.dumps(content, separators=(",", ":"), sort_keys=True).encode())


def _base64(data: bytes) -> str:
    return urlsafe_b64encode(data).rstrip(b"=").decode()
