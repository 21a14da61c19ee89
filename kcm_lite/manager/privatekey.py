"""Find private keys and certificates in PEM files without a cryptography library.

See: k8s.io/client-go ``util/keyutil``.
"""

from __future__ import annotations

import base64
import re

from kcm_lite.manager.files import read, refuse

NO_KEY = "data does not contain a valid RSA or ECDSA private key"


def check_private_key(path: str, flag: str) -> list[bytes]:
    """Return the DER-encoded private keys in a file, without checking that they are usable.

    Raises:
        InvalidOptions: The file contains no PEM-encoded private key.
    """
    found = der_blocks(read(path, flag), b"(?:RSA |EC )?PRIVATE KEY")
    if not found:
        refuse(f"error reading private key file {path}: {NO_KEY}", flag)
    return found


def der_blocks(text: bytes, kind: bytes) -> list[bytes]:
    """Return the DER data of the PEM blocks whose type matches the regular expression ``kind``."""
    found = re.findall(rb"-----BEGIN (%b)-----(.*?)-----END \1-----" % kind, text, re.DOTALL)
    return [data for _, block in found if _is_der(data := _decoded(block))]


def _decoded(block: bytes) -> bytes:
    """Decode the base64 body of a PEM block, or return empty bytes if it is invalid."""
    try:
        return base64.b64decode(b"".join(block.split()), validate=True)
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
