"""A certificate authority (CA), and the certificates that it issues.

See: upstream ``pkg/controller/certificates/authority``, and Go's ``x509.CreateCertificate``.
"""

import logging
import warnings
from collections.abc import Sequence
from contextlib import suppress
from datetime import datetime, timedelta
from pathlib import Path
from typing import NamedTuple

from cryptography import x509
from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from cryptography.x509.oid import NameOID

from kcm_lite.api.codec.pem import der_blocks
from kcm_lite.api.golang import quote
from kcm_lite.api.validation.builtin.certificates import EXTENDED_USAGES, KEY_USAGES, subject_of
from kcm_lite.controllers.certificates.policies import Request, alternative_names
from kcm_lite.util.files import os_error

Key = rsa.RSAPrivateKey | ec.EllipticCurvePrivateKey | ed25519.Ed25519PrivateKey

BACKDATE = timedelta(minutes=5)
"""How long before its issue a certificate becomes valid, to allow for clock skew."""
SHORT = timedelta(hours=8)
"""A certificate with a shorter lifetime gets the backdated minutes in addition."""

SUBJECT_LISTS = (
    NameOID.COUNTRY_NAME,
    NameOID.STATE_OR_PROVINCE_NAME,
    NameOID.LOCALITY_NAME,
    NameOID.STREET_ADDRESS,
    NameOID.POSTAL_CODE,
    NameOID.ORGANIZATION_NAME,
    NameOID.ORGANIZATIONAL_UNIT_NAME,
)

_log = logging.getLogger(__name__)


class Authority(NamedTuple):
    """A CA's certificate and private key."""

    certificate: x509.Certificate
    key: Key


# ---- loading


def parse_authority(certificate_pem: bytes, key_pem: bytes) -> Authority:
    """Parse the contents of a CA's two files.

    Raises:
        ValueError: There is not exactly one certificate, or no key that matches it.
    """
    certificates = der_blocks(certificate_pem, b"CERTIFICATE")
    if not certificates:
        raise ValueError("tls: failed to find any PEM data in certificate input")
    keys = der_blocks(key_pem, b"(?:RSA |EC )?PRIVATE KEY")
    if not keys:
        raise ValueError("tls: failed to find any PEM data in key input")
    try:
        key = serialization.load_der_private_key(keys[0], None)
    except ValueError, TypeError, UnsupportedAlgorithm:
        key = None
    if not isinstance(key, Key):
        raise ValueError("tls: failed to parse private key")
    with warnings.catch_warnings(action="ignore"):  # client-go's older CAs have the serial number 0
        certificate = x509.load_der_x509_certificate(certificates[0])
    if certificate.public_key() != key.public_key():
        raise ValueError("tls: private key does not match public key")
    if len(certificates) > 1:
        raise ValueError(f"expected 1 certificate, found {len(certificates)}")
    return Authority(certificate, key)


class AuthorityFiles:
    """A CA whose files can be replaced while the controller runs.

    Raises:
        ValueError: The files cannot be read, or are not a certificate and its key.
    """

    def __init__(self, certificate_file: str, key_file: str) -> None:
        self._files = certificate_file, key_file
        self._contents: tuple[bytes, ...] = ()
        self._load()

    def current(self) -> Authority:
        """Return the CA in the files, or the last valid one, such as halfway through a rotation."""
        try:
            self._load()
        except ValueError as error:
            _log.warning("%s; signing with the previous CA", error)
        return self._authority

    def _load(self) -> None:
        try:
            contents = tuple(Path(file).read_bytes() for file in self._files)
            if contents != self._contents:
                self._authority, self._contents = parse_authority(*contents), contents
        except (OSError, ValueError) as error:
            why = os_error(error) if isinstance(error, OSError) else error
            raise ValueError(f"error reading CA cert file {quote(self._files[0])}: {why}") from None


def generate_authority(seed: bytes, now: datetime) -> Authority:
    """Derive a CA for a simulated cluster from 32 bytes. It is valid for ten years."""
    key = ed25519.Ed25519PrivateKey.from_private_bytes(seed)
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, "kubernetes")])
    validity = now - BACKDATE, now + timedelta(days=3650)
    builder = x509.CertificateBuilder(name, name, key.public_key(), 1, *validity)
    builder = builder.add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True)
    return Authority(builder.sign(key, None), key)


# ---- issuing


def issue(
    ca: Authority,
    request: Request,
    usages: Sequence[str],
    lifetime: timedelta,
    now: datetime,
    serial_number: int,
) -> bytes:
    """Return a PEM-encoded certificate that expires no later than the CA's.

    Only the subject, the alternative names and the public key are taken from the request. Its other
    extensions are ignored, so a request cannot obtain a CA certificate.

    Raises:
        ValueError: The request's signature or a usage is invalid, or the CA has expired.
    """
    if not request.is_signature_valid:
        raise ValueError("unable to verify certificate request signature")
    limit = ca.certificate.not_valid_after_utc
    if now >= limit:
        raise ValueError(f"the signer has expired: NotAfter={limit:%Y-%m-%d %H:%M:%S} +0000 UTC")
    end = min(now + (lifetime if lifetime < SHORT else lifetime - BACKDATE), limit)
    subject = _subject(subject_of(request))
    builder = x509.CertificateBuilder(
        ca.certificate.subject, subject, request.public_key(), serial_number, now - BACKDATE, end
    )
    if bits := {KEY_USAGES[usage] for usage in usages if usage in KEY_USAGES}:
        key_usage = x509.KeyUsage(**{bit: bit in bits for bit in KEY_USAGES.values()})
        builder = builder.add_extension(key_usage, critical=True)
    if oids := dict.fromkeys(oid for usage, oid in EXTENDED_USAGES.items() if usage in usages):
        purposes = x509.ExtendedKeyUsage(map(x509.ObjectIdentifier, oids))
        builder = builder.add_extension(purposes, critical=False)
    builder = builder.add_extension(x509.BasicConstraints(ca=False, path_length=None), True)
    with suppress(x509.ExtensionNotFound):
        key_id = ca.certificate.extensions.get_extension_for_class(x509.SubjectKeyIdentifier).value
        issuer_id = x509.AuthorityKeyIdentifier.from_issuer_subject_key_identifier(key_id)
        builder = builder.add_extension(issuer_id, critical=False)
    if names := alternative_names(request):
        builder = builder.add_extension(x509.SubjectAlternativeName(names), critical=not subject)
    return _sign(builder, ca.key).public_bytes(serialization.Encoding.PEM)


def _subject(requested: x509.Name) -> x509.Name:
    """Rebuild a subject as Go does, which drops other attributes, such as an email address."""
    groups = [requested.get_attributes_for_oid(oid) for oid in SUBJECT_LISTS]
    for oid in (NameOID.COMMON_NAME, NameOID.SERIAL_NUMBER):
        groups.append(requested.get_attributes_for_oid(oid)[-1:])
    return x509.Name(x509.RelativeDistinguishedName(dict.fromkeys(g)) for g in groups if g)


def _sign(builder: x509.CertificateBuilder, key: Key) -> x509.Certificate:
    if isinstance(key, ed25519.Ed25519PrivateKey):
        return builder.sign(key, None)
    if isinstance(key, rsa.RSAPrivateKey):
        return builder.sign(key, hashes.SHA256())
    bits = key.curve.key_size
    digest = hashes.SHA512() if bits > 384 else hashes.SHA384() if bits > 256 else hashes.SHA256()
    try:  # so that the same seed produces the same certificate
        return builder.sign(key, digest, ecdsa_deterministic=True)
    except TypeError, UnsupportedAlgorithm:  # older library versions use a random nonce
        return builder.sign(key, digest)
