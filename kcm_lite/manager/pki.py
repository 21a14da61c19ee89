"""Serving certificates, the root CA bundle, and the key that signs service account tokens.

``cryptography`` and ``ssl`` are imported on first use, because they may not be installed.

See: client-go ``util/cert`` and ``util/keyutil``; upstream ``pkg/serviceaccount/jwt.go``; RFC 7515
(JSON Web Signature) and RFC 7518 (algorithms).
"""

from __future__ import annotations

import ipaddress
import tempfile
from collections.abc import Callable, Mapping
from datetime import datetime, timedelta
from hashlib import sha256
from pathlib import Path
from typing import TYPE_CHECKING, Any

from kcm_lite.api.codec.pem import base64url, der_blocks, jws_segment
from kcm_lite.api.golang import quote
from kcm_lite.manager.files import read, refuse
from kcm_lite.manager.groups import SecureServingOptions
from kcm_lite.reconcile.loop import Sign
from kcm_lite.util.extras import install_hint
from kcm_lite.util.files import os_error

if TYPE_CHECKING:
    import ssl

    from cryptography.hazmat.primitives.asymmetric import ec, rsa
    from cryptography.x509 import CertificateBuilder

    Key = rsa.RSAPrivateKey | ec.EllipticCurvePrivateKey


# ---- certificates


def serving_certificate(serving: SecureServingOptions, now: datetime) -> tuple[bytes, bytes]:
    """Load or generate the serving certificate and key, and return both in PEM format.

    Args:
        serving: The serving options. If they specify neither files nor a certificate directory, the
            generated pair is kept only in memory.
        now: The current time, used for the validity period of a generated certificate.
    """
    if serving.min_tls_version not in ("", *(f"VersionTLS1{minor}" for minor in range(4))):
        refuse(f"unknown tls version {quote(serving.min_tls_version)}", "tls-min-version")
    if serving.cert_file or serving.key_file:
        if not (serving.cert_file and serving.key_file):
            refuse("missing filename for serving cert", "tls-cert-file")
        key = read(serving.key_file, "tls-private-key-file")
        return read(serving.cert_file, "tls-cert-file"), key
    stem = Path(serving.cert_directory, serving.pair_name)
    files = [stem.with_suffix(end) for end in (".crt", ".key")] if serving.cert_directory else []
    if files and all(file.exists() for file in files):
        return read(str(files[0]), "cert-dir"), read(str(files[1]), "cert-dir")
    problem = "error creating self-signed certificates"
    for present, missing in zip(files, reversed(files), strict=True):
        if present.exists() and present.stat().st_size:
            text = f"error reading {missing}, certificate and key must be supplied as a pair"
            refuse(f"{problem}: {text}; add that file, or move {present}", "cert-dir")
    anywhere = serving.bind_address in ("0.0.0.0", "::")
    try:
        made = self_signed("localhost", ["127.0.0.1", *[serving.bind_address][anywhere:]], now)
        for file, content in zip(files, made, strict=False):
            file.parent.mkdir(parents=True, exist_ok=True)
            file.touch(0o600 if file.suffix == ".key" else 0o644)
            file.write_bytes(content)
    except ImportError:
        text = f"they need cryptography; {install_hint('tls')}, or pass --tls-cert-file and"
        refuse(f"{problem}: {text} --tls-private-key-file, or --secure-port=0", "secure-port")
    except OSError as error:
        refuse(f"{problem}: {os_error(error)}", "cert-dir")
    return made


def self_signed(
    host: str, addresses: list[str], now: datetime, *, elliptic: bool = False
) -> tuple[bytes, bytes]:
    """Generate a certificate chain (leaf, then self-signed CA) and its key, in PEM format.

    Args:
        host: The DNS name to issue the certificate for.
        addresses: IP addresses to add as subject alternative names.
        now: The current time. The certificate is valid for one year, starting an hour earlier.
        elliptic: Use an elliptic curve key, which takes the server a tenth of the time. Upstream
            uses RSA.

    Raises:
        ImportError: The ``tls`` extra is not installed.
    """
    from cryptography import x509
    from cryptography.hazmat.primitives import hashes, serialization
    from cryptography.hazmat.primitives.asymmetric import ec, rsa
    from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

    def common_name(text: str) -> x509.Name:
        stamp = f"{text}@{int(now.timestamp())}"
        return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, stamp)])

    def builder(subject: str, key: Key, ca: bool) -> CertificateBuilder:
        start = now - timedelta(hours=1)
        # Strict verification, which is Python's default, requires key usage and identifiers.
        key_usage = x509.KeyUsage(
            digital_signature=True,
            content_commitment=False,
            key_encipherment=not elliptic,
            data_encipherment=False,
            key_agreement=False,
            key_cert_sign=ca,
            crl_sign=False,
            encipher_only=False,
            decipher_only=False,
        )
        key_id = x509.SubjectKeyIdentifier.from_public_key(key.public_key())
        issuer_id = x509.AuthorityKeyIdentifier.from_issuer_public_key(authority.public_key())
        return (
            x509.CertificateBuilder(
                common_name(f"{host}-ca"), common_name(subject), key.public_key()
            )
            .serial_number(x509.random_serial_number())
            .not_valid_before(start)
            .not_valid_after(start + timedelta(days=365))
            .add_extension(x509.BasicConstraints(ca=ca, path_length=None), critical=True)
            .add_extension(key_usage, critical=True)
            .add_extension(key_id, critical=False)
            .add_extension(issuer_id, critical=False)
        )

    def new_key() -> Key:
        if elliptic:
            return ec.generate_private_key(ec.SECP256R1())
        return rsa.generate_private_key(65537, 2048)

    authority, key = new_key(), new_key()
    ca = builder(f"{host}-ca", authority, True)
    subject = [x509.IPAddress(ipaddress.ip_address(address)) for address in addresses]
    names = x509.SubjectAlternativeName([x509.DNSName(host), *subject])
    usage = x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH])
    leaf = builder(host, key, False).add_extension(names, False).add_extension(usage, False)
    pem = serialization.Encoding.PEM
    form = serialization.PrivateFormat.TraditionalOpenSSL
    chain = b"".join(each.sign(authority, hashes.SHA256()).public_bytes(pem) for each in (leaf, ca))
    return chain, key.private_bytes(pem, form, serialization.NoEncryption())


def server_tls_context(chain: bytes, key: bytes) -> ssl.SSLContext:
    """Return a server's TLS context. The key is on disk only while it is being loaded."""
    import ssl

    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    # ssl loads certificates only from files, and Windows cannot reopen a NamedTemporaryFile.
    with tempfile.TemporaryDirectory() as folder:
        pair = Path(folder, "pair.pem")
        pair.write_bytes(chain + b"\n" + key)
        context.load_cert_chain(pair)
    return context


def load_root_ca(path: str, default: bytes) -> bytes:
    """Return the root CA certificates in PEM format, or ``default`` if the path is empty.

    Raises:
        InvalidOptions: The ``--root-ca-file`` file contains no certificates.
    """
    flag = "root-ca-file"
    if not path:
        return default
    found = read(path, flag)
    if not der_blocks(found, b"CERTIFICATE"):
        why = "data does not contain any valid RSA or ECDSA certificates"
        refuse(f"error parsing root-ca-file at {path}: {why}", flag)
    return found


# ---- PEM files

NO_KEY = "data does not contain a valid RSA or ECDSA private key"


def read_private_keys(path: str, flag: str) -> list[bytes]:
    """Return the DER-encoded private keys in a file, without checking that they are usable.

    Raises:
        InvalidOptions: The file contains no PEM-encoded private key.
    """
    found = der_blocks(read(path, flag), b"(?:RSA |EC )?PRIVATE KEY")
    if not found:
        refuse(f"error reading private key file {path}: {NO_KEY}", flag)
    return found


# ---- service account tokens

SIGNING_KEY_FLAG = "service-account-private-key-file"


def load_token_signer(path: str) -> Sign | None:
    """Return a function that signs tokens, or None if no key file is configured.

    Raises:
        InvalidOptions: The file has no usable signing key, or the ``tls`` extra is not installed.
    """
    if not path:
        return None
    blocks = read_private_keys(path, SIGNING_KEY_FLAG)
    try:
        return _signer(blocks)
    except ImportError:
        refuse(f"signing tokens needs cryptography; {install_hint('tls')}", SIGNING_KEY_FLAG)
    except ValueError as error:
        refuse(f"error reading private key file {path}: {error}", SIGNING_KEY_FLAG)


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
        except ValueError, TypeError, UnsupportedAlgorithm:
            continue
    else:
        raise ValueError(NO_KEY)
    algorithm, signature = _algorithm(key)
    public = key.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
    header = jws_segment({"alg": algorithm, "kid": base64url(sha256(public).digest())})

    def sign(claims: Mapping[str, str]) -> str:
        text = f"{header}.{jws_segment(claims)}"
        return f"{text}.{base64url(signature(text.encode()))}"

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
        ecdsa = ec.ECDSA(digest, deterministic_signing=True)
    except TypeError, UnsupportedAlgorithm:  # older library versions use a random nonce
        ecdsa = ec.ECDSA(digest)

    def signature(text: bytes) -> bytes:
        numbers = decode_dss_signature(key.sign(text, ecdsa))
        return b"".join(number.to_bytes(size, "big") for number in numbers)

    return f"ES{digest.digest_size * 8}", signature
