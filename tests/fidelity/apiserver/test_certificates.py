"""CertificateSigningRequests are validated and updated as on a real API server."""

from base64 import b64encode
from datetime import UTC, datetime

import pytest

from tests.support.certificates import PEM, csr, decision, write_ca

pytestmark = pytest.mark.slow

REQUESTS = "/apis/certificates.k8s.io/v1/certificatesigningrequests"
MERGE = {"Content-Type": "application/merge-patch+json"}
SIGNER = "example.com/signer"  # no controller signs or approves these requests


def outcome(response):
    body = response.json()
    if response.status >= 300:
        return response.status, body["message"]
    status = body.get("status") or {}
    conditions = [
        {key: key.endswith("Time") or value for key, value in condition.items()}
        for condition in status.get("conditions", ())
    ]
    return body["spec"]["usages"], conditions, status.get("certificate")


@pytest.mark.parametrize(
    "spec",
    [
        {"request": b64encode(b"not PEM").decode()},
        {"usages": []},
        {"usages": ["flying"]},
        {"usages": ["any", "any"]},
        {"expirationSeconds": 599},
        {"signerName": "signer"},
        {"signerName": "example/signer"},
        {"signerName": "Example.com/a_b"},
        {"signerName": "kubernetes.io/legacy-unknown"},
    ],
    ids=str,
)
def test_an_invalid_request_is_rejected(both, spec):
    assert both.compare("POST", REQUESTS, csr("a", SIGNER, **spec), view=outcome).status == 422


def test_each_subresource_changes_only_its_part(both, namespace, tmp_path):
    first, second = (
        {"status": {"certificate": b64encode(made.public_bytes(PEM)).decode()}}
        for made in (write_ca(tmp_path / "ca", datetime.now(UTC)) for _ in range(2))
    )
    both.compare("POST", REQUESTS, csr(namespace, SIGNER), view=outcome)
    for subresource, patch, code in [
        ("", {"spec": {"usages": ["any"]}, **decision("Approved")}, 200),
        ("/status", decision("Approved"), 422),
        ("/approval", decision("Approved", status="False"), 422),
        ("/approval", decision("Approved", "Denied"), 422),
        ("/approval", decision("Approved", "Approved"), 422),
        ("/approval", first, 200),
        ("/approval", decision("Approved", reason="First"), 200),
        ("/status", decision("Approved", "Checked", reason="Second"), 200),
        ("/approval", decision("Denied"), 422),
        ("/status", {"status": {"certificate": b64encode(b"junk").decode()}}, 422),
        ("/status", first, 200),
        ("/status", second, 422),
    ]:
        path = f"{REQUESTS}/{namespace}{subresource}"
        assert both.compare("PATCH", path, patch, MERGE, view=outcome).status == code
