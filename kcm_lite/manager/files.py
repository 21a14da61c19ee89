"""Load the files that options refer to: certificates, kubeconfigs and leader migration config.

Any problem with a file raises `InvalidOptions`, which identifies the flag.

See: chapter *Options to config*; upstream ``client-go/util/cert``, ``client-go/tools/clientcmd``,
``controller-manager/pkg/leadermigration/config``.
"""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Mapping
from datetime import datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Literal, NoReturn

import msgspec

from kcm_lite._extras import install_hint
from kcm_lite.api.golang import quote
from kcm_lite.api.yaml import ManifestError, load_documents
from kcm_lite.manager.checks import os_error
from kcm_lite.manager.groups import (
    DelegatingAuthenticationOptions,
    DelegatingAuthorizationOptions,
    SecureServingOptions,
)
from kcm_lite.manager.validation import InvalidOptions, Problem

if TYPE_CHECKING:
    from cryptography.hazmat.primitives.asymmetric import ec, rsa
    from cryptography.x509 import CertificateBuilder

    Key = rsa.RSAPrivateKey | ec.EllipticCurvePrivateKey


def refuse(message: str, flag: str) -> NoReturn:
    """Raise `InvalidOptions` with one problem."""
    raise InvalidOptions([Problem(message, flag)]) from None


def read(path: str, flag: str) -> bytes:
    """Read the file specified by a flag."""
    try:
        return Path(path).read_bytes()
    except OSError as error:
        refuse(os_error(error), flag)


def read_document(path: str, flag: str, problem: str) -> Mapping[str, Any]:
    """Read the first YAML document in the file specified by a flag."""
    try:
        return load_documents(Path(path).read_text("utf-8"), path)[0].raw
    except OSError as error:
        refuse(f"{problem}: {os_error(error)}", flag)
    except (ManifestError, UnicodeDecodeError) as error:
        refuse(f"{problem}: {error}", flag)
    except IndexError:
        refuse(f"{problem}: the file is empty", flag)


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
        text = f"they need the tls extra: {install_hint('tls')}, or pass --tls-cert-file and"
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

    def named(text: str) -> x509.Name:
        stamp = f"{text}@{int(now.timestamp())}"
        return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, stamp)])

    def begin(subject: str, key: Key, ca: bool) -> CertificateBuilder:
        start = now - timedelta(hours=1)
        # Strict verification, the default since Python 3.13, requires key usage and identifiers.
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
            x509.CertificateBuilder(named(f"{host}-ca"), named(subject), key.public_key())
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
    above = begin(f"{host}-ca", authority, True).sign(authority, hashes.SHA256())
    subject = [x509.IPAddress(ipaddress.ip_address(address)) for address in addresses]
    names = x509.SubjectAlternativeName([x509.DNSName(host), *subject])
    usage = x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH])
    below = begin(host, key, False).add_extension(names, False).add_extension(usage, False)
    pem = serialization.Encoding.PEM
    form = serialization.PrivateFormat.TraditionalOpenSSL
    chain = below.sign(authority, hashes.SHA256()).public_bytes(pem) + above.public_bytes(pem)
    return chain, key.private_bytes(pem, form, serialization.NoEncryption())


# ---- the API server


def server_address(master: str, kubeconfig: str) -> str:
    """Return the API server URL from the flags, or an empty string for the in-process server."""
    host = _server_of(kubeconfig, "kubeconfig") if kubeconfig else ""
    if master:
        host = master if "://" in master else f"http://{master}"
        name = re.split("[/?#]", host.partition("://")[2])[0].rpartition("@")[2]
        if not name.startswith("[") and not re.fullmatch(r"[^:]*(:\d*)?", name, re.A):
            port = quote(name[name.index(":") :])
            refuse(f"parse {quote(host)}: invalid port {port} after host", "master")
    return host


def _server_of(path: str, flag: str, prefix: str = "") -> str:
    """Return the server of a kubeconfig's current context."""
    if not Path(path).exists():
        refuse(f"{prefix}stat {path}: no such file or directory", flag)
    problem = f"{prefix}error loading config file {quote(path)}"
    raw = read_document(path, flag, problem)
    try:
        context = next(c for c in raw["contexts"] if c["name"] == raw["current-context"])
        cluster = next(c for c in raw["clusters"] if c["name"] == context["context"]["cluster"])
        return str(cluster["cluster"]["server"])
    except (KeyError, StopIteration, TypeError):
        refuse(f"{problem}: it has no current context with a cluster and a server", flag)


def check_delegation(
    authentication: DelegatingAuthenticationOptions, authorization: DelegatingAuthorizationOptions
) -> None:
    """Check that the authentication and authorization files are readable.

    Their contents are not otherwise used.
    """
    for what, group in (("authentication", authentication), ("authorization", authorization)):
        if path := group.remote_kubeconfig_file:
            prefix = f"failed to get delegated {what} kubeconfig: "
            _server_of(path, f"{what}-kubeconfig", prefix)
    for flag, purpose, path in (
        ("client-ca-file", "client-ca-bundle", authentication.client_ca),
        ("requestheader-client-ca-file", "request-header", authentication.request_header_ca),
    ):
        if path and not read(path, flag):
            refuse(f"missing content for CA bundle {quote(f'{purpose}::{path}')}", flag)


# ---- leader migration


Name = Annotated[str, msgspec.Meta(min_length=1)]


class ControllerLeader(msgspec.Struct, frozen=True, rename="camel", forbid_unknown_fields=True):
    """The component that runs a controller during leader migration.

    ``*`` means whichever component holds the lease.
    """

    name: Name
    component: Name


class LeaderMigration(msgspec.Struct, frozen=True, rename="camel", forbid_unknown_fields=True):
    """The configuration for migrating controllers between managers under a separate lease."""

    leader_name: Name
    resource_lock: Literal["leases", "endpoints"]
    controller_leaders: tuple[ControllerLeader, ...] = ()
    kind: Literal["LeaderMigrationConfiguration"] = "LeaderMigrationConfiguration"
    api_version: str = "controllermanager.config.k8s.io/v1"


CLOUD_LOOPS = ("route-controller", "service-controller", "cloud-node-lifecycle-controller")

DEFAULT_MIGRATION = LeaderMigration(
    "cloud-provider-extraction-migration",
    "leases",
    tuple(ControllerLeader(name, "*") for name in CLOUD_LOOPS),
)


def read_leader_migration(path: str) -> LeaderMigration:
    """Read a leader migration config.

    If the path is empty, return upstream's default, which covers the cloud provider controllers.
    """
    if not path:
        return DEFAULT_MIGRATION
    flag = "leader-migration-config"
    problem = f"unable to read leader migration configuration from {quote(path)}"
    try:
        return msgspec.convert(read_document(path, flag, problem), LeaderMigration)
    except msgspec.ValidationError as error:
        refuse(f"{problem}: {error}", flag)
