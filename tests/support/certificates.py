"""Builders for CAs, CertificateSigningRequests and bootstrap tokens."""

import warnings
from base64 import b64decode, b64encode
from datetime import timedelta

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa

PEM = serialization.Encoding.PEM
CLIENT = "kubernetes.io/kube-apiserver-client"
KUBELET_CLIENT = "kubernetes.io/kube-apiserver-client-kubelet"
KUBELET_SERVING = "kubernetes.io/kubelet-serving"
NODE = "CN=system:node:worker,O=system:nodes"
KEYS = {
    "rsa": lambda: rsa.generate_private_key(65537, 2048),
    "p256": lambda: ec.generate_private_key(ec.SECP256R1()),
    "p384": lambda: ec.generate_private_key(ec.SECP384R1()),
    "ed25519": ed25519.Ed25519PrivateKey.generate,
}


def _digest(key):
    return None if isinstance(key, ed25519.Ed25519PrivateKey) else hashes.SHA256()


def write_ca(path, now, *, key="p256", days=3650):
    """Write ``PATH.crt`` and ``PATH.key``, and return the certificate."""
    key, name = KEYS[key](), x509.Name.from_rfc4514_string(f"CN={path.name}")
    validity = now - timedelta(days=2), now + timedelta(days=days)
    certificate = (
        x509.CertificateBuilder(name, name, key.public_key(), 1, *validity)
        .add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True)
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), False)
        .sign(key, _digest(key))
    )
    private = key.private_bytes(
        PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    path.with_suffix(".crt").write_bytes(certificate.public_bytes(PEM))
    path.with_suffix(".key").write_bytes(private)
    return certificate


def csr(name, signer=CLIENT, subject="CN=jane", *, names=(), key="p256", extensions=(), **spec):
    """Return a CSR manifest, by default with the usages that the signer requires."""
    key = KEYS[key]()
    if isinstance(subject, str):
        subject = x509.Name.from_rfc4514_string(subject)
    builder = x509.CertificateSigningRequestBuilder(subject)
    for extension in (*extensions, *([x509.SubjectAlternativeName(names)] if names else ())):
        builder = builder.add_extension(extension, critical=False)
    request = b64encode(builder.sign(key, _digest(key)).public_bytes(PEM)).decode()
    usages = ["digital signature", "server auth" if signer == KUBELET_SERVING else "client auth"]
    return {
        "apiVersion": "certificates.k8s.io/v1",
        "kind": "CertificateSigningRequest",
        "metadata": {"name": name},
        "spec": {"request": request, "signerName": signer, "usages": usages, **spec},
    }


def decision(*types, **fields):
    """Return a merge patch that sets a CSR's conditions."""
    return {"status": {"conditions": [{"type": t, "status": "True", **fields} for t in types]}}


def certificate_of(status):
    return x509.load_pem_x509_certificate(b64decode(status["certificate"]))


def describe(certificate):
    """Return the fields of a certificate that do not depend on keys or on the current time."""
    with warnings.catch_warnings(action="ignore"):  # about long common names
        subject = [sorted(a.rfc4514_string() for a in rdn) for rdn in certificate.subject.rdns]
    return {
        "subject": subject,
        "issuer": certificate.issuer.rfc4514_string(),
        "algorithm": certificate.signature_algorithm_oid.dotted_string,
        "seconds": (
            certificate.not_valid_after_utc - certificate.not_valid_before_utc
        ).total_seconds(),
        "extensions": [
            (
                type(each.value).__name__,
                each.critical,
                isinstance(each.value, x509.AuthorityKeyIdentifier)
                or each.value.public_bytes().hex(),
            )
            for each in certificate.extensions
        ],
    }


def bootstrap_token(token_id, namespace="kube-system", **changes):
    """Return the Secret of the token ``TOKEN_ID.0123456789abcdef``."""
    data = {
        "token-id": token_id,
        "token-secret": "0123456789abcdef",
        "usage-bootstrap-signing": "true",
        "usage-bootstrap-authentication": "true",
        **changes,
    }
    return {
        "apiVersion": "v1",
        "kind": "Secret",
        "metadata": {"name": f"bootstrap-token-{token_id}", "namespace": namespace},
        "type": "bootstrap.kubernetes.io/token",
        "data": {key: b64encode(value.encode()).decode() for key, value in data.items()},
    }


def cluster_info(kubeconfig, **data):
    return {
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": "cluster-info", "namespace": "kube-public"},
        "data": {"kubeconfig": kubeconfig, **data},
    }
