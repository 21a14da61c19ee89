"""On a real API server, RBAC decides who may read the manager's metrics."""

import asyncio
import socket
import ssl
from datetime import UTC, datetime, timedelta
from http.client import HTTPSConnection
from types import SimpleNamespace

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from kcm_lite.api.errors import Forbidden
from kcm_lite.cli import main
from kcm_lite.client.kubeconfig import read_access
from kcm_lite.manager.endpoints import Endpoints, handle_get
from kcm_lite.manager.options import new_options
from kcm_lite.testing.served import served
from tests.support.manifests import manifest
from tests.support.remote import manager, read_until

pytestmark = pytest.mark.slow

PEM = serialization.Encoding.PEM
RBAC = "rbac.authorization.k8s.io"


def issue(path, subject, issuer=None):
    """Write a certificate with its key, and return its name and key. By default, it is a CA."""
    name, key = x509.Name.from_rfc4514_string(subject), ec.generate_private_key(ec.SECP256R1())
    issuer_name, issuer_key = issuer or (name, key)
    now, day = datetime.now(UTC), timedelta(days=1)
    certificate = (
        x509.CertificateBuilder(issuer_name, name, key.public_key(), 1, now - day, now + day)
        .add_extension(x509.BasicConstraints(ca=issuer is None, path_length=None), critical=True)
        .sign(issuer_key, hashes.SHA256())
    )
    private = key.private_bytes(
        PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
    )
    path.write_bytes(certificate.public_bytes(PEM) + private)
    return name, key


def get(port, path, token="", certificate=None):
    context = ssl.create_default_context()
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    if certificate:
        context.load_cert_chain(certificate)
    connection = HTTPSConnection("127.0.0.1", port, context=context, timeout=60)
    try:
        connection.request(
            "GET", path, headers={"Authorization": f"Bearer {token}"} if token else {}
        )
        return connection.getresponse().status
    except OSError:
        return "disconnected"
    finally:
        connection.close()


def test_tokens_and_certificates_are_reviewed(control_plane, tmp_path, free_port):
    def create(path, body):
        response = control_plane.request("POST", path, body)
        assert response.status == 201, response.text
        return response.json()

    def token_of(name):
        accounts = "/api/v1/namespaces/default/serviceaccounts"
        create(accounts, manifest("v1", "ServiceAccount", name))
        return create(f"{accounts}/{name}/token", {"spec": {}})["status"]["token"]

    scraper, other = token_of("scraper"), token_of("not-a-scraper")
    binding = manifest(
        f"{RBAC}/v1",
        "ClusterRoleBinding",
        "scraper",
        roleRef={"apiGroup": RBAC, "kind": "ClusterRole", "name": "system:monitoring"},
        subjects=[{"kind": "ServiceAccount", "name": "scraper", "namespace": "default"}],
    )
    create(f"/apis/{RBAC}/v1/clusterrolebindings", binding)
    # The authorizer reads bindings from a cache.
    control_plane.using(scraper).wait_for("/metrics", lambda response: response.status == 200)
    ca = issue(tmp_path / "ca", "CN=ca")
    issue(tmp_path / "monitor", "CN=ann,O=system:monitoring", ca)
    issue(tmp_path / "user", "CN=bob", ca)
    issue(tmp_path / "untrusted", "CN=eve,O=system:masters", issue(tmp_path / "ca2", "CN=ca"))
    kubeconfig, port = control_plane.kubeconfig, free_port
    flags = [
        *(f"--{what}-kubeconfig={kubeconfig}" for what in ("authentication", "authorization")),
        *(f"--client-ca-file={tmp_path}/ca", f"--secure-port={port}", "--token=own"),
        *("--controllers=ttl-after-finished", "--leader-elect=false"),
    ]

    async def run():
        async with manager(kubeconfig, *flags) as process:
            await read_until(process, "token own")
            tokens = [read_access(kubeconfig).token, scraper, "own", other, "", "wrong"]
            assert [get(port, "/metrics", t) for t in tokens] == [200, 200, 200, 403, 403, 401]
            assert (get(port, "/healthz"), get(port, "/configz", scraper)) == (200, 403)
            users = [tmp_path / name for name in ("monitor", "user", "untrusted")]
            assert [get(port, "/metrics", "", user) for user in users] == [200, 403, "disconnected"]
            process.terminate()
            return (await process.communicate())[1].decode()

    log = asyncio.run(run())
    assert "Traceback" not in log and "without effect" not in log


def test_a_failed_review_grants_nothing():
    def fail(*_):
        raise Forbidden("details")

    authority = SimpleNamespace(authenticate=fail, allows=fail)
    endpoints = Endpoints(new_options(), str, _authority=authority)
    for header in ("", "Bearer a"):
        response = handle_get(endpoints, "/metrics", header)
        assert response.code == 500 and "details" not in response.body
    assert handle_get(endpoints, "/healthz").code == 200


def test_a_client_ca_file_without_certificates_aborts_startup(tmp_path, capsys):
    (tmp_path / "ca").write_text("no certificate")
    with served(controllers="-*") as cluster, socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        flags = [f"--kubeconfig={cluster.kubeconfig}", f"--secure-port={taken.getsockname()[1]}"]
        assert main(["controller-manager", f"--client-ca-file={tmp_path}/ca", *flags]) == 1
    assert "ca: the file contains no PEM certificate" in capsys.readouterr().err
