"""The encodings of keys, certificates and signatures. They need no cryptography library."""

import json
import re
from base64 import b64decode, urlsafe_b64encode
from collections.abc import Mapping


def der_blocks(text: bytes, kind: bytes) -> list[bytes]:
    """Return the DER data of the PEM blocks whose type matches the regular expression ``kind``."""
    found = re.findall(rb"-----BEGIN (%b)-----(.*?)-----END \1-----" % kind, text, re.DOTALL)
    return [data for _, block in found if _is_der(data := _pem_body(block))]


def _pem_body(block: bytes) -> bytes:
    """Decode the base64 body of a PEM block, or return empty bytes if it is invalid."""
    try:
        return b64decode(b"".join(block.split()), validate=True)
    except ValueError:
        return b""


def _is_der(data: bytes) -> bool:
    """Return whether the data is a complete ASN.1 sequence."""
    if len(data) < 2 or data[0] != 0x30:
        return False
    if data[1] < 0x80:
        return len(data) == 2 + data[1]
    size = data[1] & 0x7F
    return len(data) == 2 + size + int.from_bytes(data[2 : 2 + size], "big")


def jws_segment(content: Mapping[str, str]) -> str:
    """Encode the header or the claims of a JSON Web Signature."""
    return base64url(json.dumps(content, separators=(",", ":"), sort_keys=True).encode())


def base64url(data: bytes) -> str:
    """Encode bytes as URL-safe base64 without padding."""
    return urlsafe_b64encode(data).rstrip(b"=").decode()
