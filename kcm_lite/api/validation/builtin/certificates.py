"""The API server's rules for CertificateSigningRequests (CSRs).

See: upstream ``pkg/apis/certificates/validation`` and ``pkg/registry/certificates``.
"""

from __future__ import annotations

import dataclasses
import warnings
from base64 import b64decode
from collections.abc import Sequence
from datetime import datetime
from typing import TYPE_CHECKING, Any

from kcm_lite.api.codec.pem import der_blocks
from kcm_lite.api.codec.serial import format_time
from kcm_lite.api.golang import quote
from kcm_lite.api.meta import Object, OpenObject, replace
from kcm_lite.api.validation.builtin.formats import indexed, validate_first_use
from kcm_lite.api.validation.builtin.notation import (
    ANY,
    Checks,
    Errors,
    Raw,
    Rule,
    check,
    default,
    enum,
    in_spec,
    must,
)
from kcm_lite.api.validation.content import is_dns1123_label, is_dns1123_subdomain, is_path_segment
from kcm_lite.api.validation.field import forbidden, invalid

if TYPE_CHECKING:
    from cryptography import x509

    from kcm_lite.api.scheme import Strategy


MIN_SECONDS = 600
KEY_USAGES = {
    "signing": "digital_signature",
    "digital signature": "digital_signature",
    "content commitment": "content_commitment",
    "key encipherment": "key_encipherment",
    "key agreement": "key_agreement",
    "data encipherment": "data_encipherment",
    "cert sign": "key_cert_sign",
    "crl sign": "crl_sign",
    "encipher only": "encipher_only",
    "decipher only": "decipher_only",
}
"""The usages that set a bit in a certificate's key usage extension."""

EXTENDED_USAGES = {
    "any": "2.5.29.37.0",
    "server auth": "1.3.6.1.5.5.7.3.1",
    "client auth": "1.3.6.1.5.5.7.3.2",
    "code signing": "1.3.6.1.5.5.7.3.3",
    "email protection": "1.3.6.1.5.5.7.3.4",
    "s/mime": "1.3.6.1.5.5.7.3.4",
    "ipsec end system": "1.3.6.1.5.5.7.3.5",
    "ipsec tunnel": "1.3.6.1.5.5.7.3.6",
    "ipsec user": "1.3.6.1.5.5.7.3.7",
    "timestamping": "1.3.6.1.5.5.7.3.8",
    "ocsp signing": "1.3.6.1.5.5.7.3.9",
    "microsoft sgc": "1.3.6.1.4.1.311.10.3.3",
    "netscape sgc": "2.16.840.1.113730.4.1",
}
"""The usages that are extended key usages, with their object identifiers, in upstream's order."""

DECISIONS = ("Approved", "Denied")
FINAL = (*DECISIONS, "Failed")
CONDITIONS, CERTIFICATE = "status.conditions", "status.certificate"


def status_of(csr: OpenObject) -> Raw:
    """Return a CSR's status, which may be empty."""
    return csr.status or {}


def conditions_of(csr: OpenObject) -> Sequence[Raw]:
    """Return a CSR's conditions."""
    return status_of(csr).get("conditions") or ()


def parse_request(text: str) -> x509.CertificateSigningRequest:
    """Parse ``spec.request``, which is a PEM-encoded PKCS #10 request in base64.

    Raises:
        ValueError: The request is malformed.
        ImportError: The request is PEM-encoded, but ``cryptography`` is not installed.
    """
    blocks = der_blocks(b64decode(text), b"CERTIFICATE REQUEST")
    if not blocks:
        raise ValueError("PEM block type must be CERTIFICATE REQUEST")
    from cryptography import exceptions, x509

    try:
        request = x509.load_der_x509_csr(blocks[0])
        # The library parses these parts on first use, and not all of its errors are ValueErrors.
        _ = (
            subject_of(request),
            request.extensions,
            request.public_key(),
            request.is_signature_valid,
        )
    except (
        exceptions.UnsupportedAlgorithm,
        x509.DuplicateExtension,
        x509.InvalidVersion,
        x509.UnsupportedGeneralNameType,
        TypeError,
    ) as error:
        raise ValueError(f"x509: {error}") from None
    return request


def subject_of(request: x509.CertificateSigningRequest) -> x509.Name:
    """Return a request's subject, without the warning that a long node name would cause."""
    with warnings.catch_warnings(action="ignore"):
        return request.subject


# ---- the spec


def validate_request_spec(spec: Raw, path: str) -> Errors:
    """Check a CSR's spec. Without ``cryptography``, the request's content is not checked."""
    text = spec.get("request", "")
    try:
        if not parse_request(text).is_signature_valid:
            raise ValueError("x509: the signature of the request is invalid")
    except ValueError as error:
        yield invalid(f"{path}.request", text, str(error))
    except ImportError:
        pass
    usage = enum(*sorted([*KEY_USAGES, *EXTENDED_USAGES]))
    used: set[str] = set()
    detail = "may not specify a duration less than 600 seconds (10 minutes)"
    rule: Rule = {
        "usages!": [(usage, lambda name, at: validate_first_use(name, used, at))],
        "signerName": default("", _validate_signer_name),
        "expirationSeconds": must(lambda seconds: seconds >= MIN_SECONDS, detail),
    }
    yield from check(rule, spec, path)


def _validate_signer_name(name: str, path: str) -> Errors:
    if name == "kubernetes.io/legacy-unknown":
        yield invalid(path, name, "the legacy signerName is not allowed via this API version")
    elif name.count("/") != 1:
        detail = "must be a fully qualified domain and path of the form 'example.com/signer-name'"
        yield invalid(path, name, detail)
    else:
        domain, rest = name.split("/")
        for part, rule in ((domain, is_dns1123_label), (rest, is_dns1123_subdomain)):
            if (label := next(filter(rule, part.split(".")), None)) is not None:
                for error in rule(label):
                    yield invalid(path, part, f"validating label {quote(label)}: {error}")
        if "." not in domain:
            detail = "should be a domain with at least two segments separated by dots"
            yield invalid(path, domain, detail)


# ---- the strategy


def is_request(kind: type[Object]) -> bool:
    """Return whether a class is that of CSRs."""
    return kind.KIND == "CertificateSigningRequest" and kind.API_VERSION == "certificates.k8s.io/v1"


def strategy(
    base: Strategy[Any], subresource: str, requester: Raw | None, now: datetime
) -> Strategy[Any]:
    """Add the rules of CSRs to the strategy of an untyped kind.

    The spec never changes. Only the ``approval`` subresource can approve or deny a request, and
    only ``status`` can set its certificate.

    Args:
        requester: The client's UserInfo, or None for a caller in this process, which is trusted.
        now: The time of the write.
    """
    approval = subresource == "approval"
    return dataclasses.replace(
        base,
        prepare_for_create=lambda csr: base.prepare_for_create(_with_requester(csr, requester)),
        prepare_for_update=lambda new, old: base.prepare_for_update(
            replace(new, extra=old.extra), old
        ),
        prepare_for_status_update=lambda new, old: _prepare_status(new, old, approval, now),
        validate_status_update=lambda new, old: [
            *base.validate_update(replace(new, status=old.status), old),
            *_validate_status(new, old, approval),
        ],
    )


def _with_requester(csr: OpenObject, requester: Raw | None) -> OpenObject:
    if requester is None:
        return csr
    given = (csr.extra.get("spec") or {}).items()
    spec = {k: v for k, v in given if k not in ("username", "uid", "groups", "extra")}
    return replace(csr, extra={**csr.extra, "spec": {**spec, **requester}})


def _prepare_status(new: OpenObject, old: OpenObject, approval: bool, now: datetime) -> OpenObject:
    before = {condition.get("type"): condition for condition in conditions_of(old)}
    conditions = [
        before[kind]
        if (kind := condition.get("type")) in DECISIONS and kind in before and not approval
        else _with_timestamps(condition, before.get(kind, {}), format_time(now))
        for condition in conditions_of(new)
    ]
    certificate = status_of(old if approval else new).get("certificate")
    status = {"conditions": conditions, "certificate": certificate}
    return replace(new, extra=old.extra, status={k: v for k, v in status.items() if v})


def _validate_status(new: OpenObject, old: OpenObject, approval: bool) -> Errors:
    kinds: set[str] = set()
    for condition, at in indexed(conditions_of(new), CONDITIONS):
        kind = condition.get("type", "")
        allowed = ("True",) if kind in FINAL else ("False", "True", "Unknown")
        yield from check({"type!": ANY, "status!": enum(*allowed)}, condition, at)
        if kind in DECISIONS and {kind, *kinds}.issuperset(DECISIONS):
            yield invalid(CONDITIONS, kind, "Approved and Denied conditions are mutually exclusive")
        yield from validate_first_use(kind, kinds, f"{at}.type")
    certificate, issued = (status_of(csr).get("certificate") for csr in (new, old))
    is_new = certificate and certificate != issued
    if is_new and not der_blocks(b64decode(certificate or ""), b"CERTIFICATE"):
        detail = "must contain at least one CERTIFICATE PEM block"
        yield invalid(CERTIFICATE, "<certificate data>", detail)
    before = {condition.get("type") for condition in conditions_of(old)}
    for kind in FINAL:
        if kind in before and kind not in kinds:
            yield forbidden(CONDITIONS, f"updates may not remove a condition of type {quote(kind)}")
    for kind in DECISIONS:
        if kind in kinds and kind not in before and not approval:
            yield forbidden(CONDITIONS, f"updates may not add a condition of type {quote(kind)}")
    if issued and certificate != issued:
        yield forbidden(CERTIFICATE, "updates may not modify existing certificate content")


def _with_timestamps(condition: Raw, old: Raw, now: str) -> Raw:
    unchanged = old.get("status") == condition.get("status")
    transition = condition.get("lastTransitionTime") or (
        unchanged and old.get("lastTransitionTime")
    )
    updated = condition.get("lastUpdateTime")
    return {**condition, "lastUpdateTime": updated or now, "lastTransitionTime": transition or now}


KINDS = {"CertificateSigningRequest": Checks(in_spec(validate_request_spec), name=is_path_segment)}
