"""TLS verification: the certificates that we issue, and the servers that we accept."""

import asyncio
import socket
import ssl
from contextlib import suppress
from datetime import UTC, datetime, timedelta

import pytest
from aiohttp import web
from aiohttp.test_utils import TestServer
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from kcm_lite.client.kubeconfig import Access
from kcm_lite.manager.pki import self_signed
from kcm_lite.remote.credentials import Identity, ssl_context
from kcm_lite.remote.requests import Call
from kcm_lite.remote.transport import ONE_CALL, HttpTransport, new_socket

PEM = serialization.Encoding.PEM


@pytest.fixture(autouse=True)
def strict_by_default(monkeypatch):
    """Verify strictly, as Python does by default."""
    create = ssl.create_default_context

    def strict(**arguments):
        context = create(**arguments)
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        return context

    monkeypatch.setattr(ssl, "create_default_context", strict)


@pytest.fixture
def handshake(tmp_path):
    def connect(context, chain, key, host="localhost"):
        (tmp_path / "pair.pem").write_bytes(chain + key)
        serving = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        serving.load_cert_chain(tmp_path / "pair.pem")
        up, down = ssl.MemoryBIO(), ssl.MemoryBIO()
        client = context.wrap_bio(down, up, server_hostname=host)
        for side in (client, serving.wrap_bio(up, down, server_side=True)) * 2:
            with suppress(ssl.SSLWantReadError):
                side.do_handshake()
        client.do_handshake()

    return connect


def remote(authority, **settings):
    return ssl_context(Access("https://localhost", authority=authority, **settings), Identity())


def issue(age=timedelta(0)):
    return self_signed("localhost", [], datetime.now(UTC) - age, elliptic=True)


def without_key_identifiers(ca_issuer):
    ca_key, key = (ec.generate_private_key(ec.SECP256R1()) for _ in range(2))
    now, day = datetime.now(UTC), timedelta(days=1)

    def sign(issuer, subject, subject_key, extension):
        names = (x509.Name.from_rfc4514_string(f"CN={name}") for name in (issuer, subject))
        builder = x509.CertificateBuilder(*names, subject_key.public_key(), 1)
        builder = builder.not_valid_before(now - day).not_valid_after(now + day)
        return builder.add_extension(extension, True).sign(ca_key, hashes.SHA256())

    ca = sign(ca_issuer, "ca", ca_key, x509.BasicConstraints(True, None))
    leaf = sign("ca", "server", key, x509.SubjectAlternativeName([x509.DNSName("localhost")]))
    pem = key.private_bytes(PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    return ca.public_bytes(PEM), leaf.public_bytes(PEM), pem


@pytest.mark.parametrize("elliptic", [True, False])
def test_our_certificates_pass_strict_verification(handshake, elliptic):
    chain, key = self_signed("localhost", ["127.0.0.1"], datetime.now(UTC), elliptic=elliptic)
    for trusted in (chain, x509.load_pem_x509_certificates(chain)[-1].public_bytes(PEM)):
        handshake(ssl.create_default_context(cadata=trusted.decode()), chain, key, "127.0.0.1")


@pytest.mark.parametrize("ca_issuer", ["ca", "root"], ids=["root", "intermediate"])
def test_a_ca_without_key_identifiers_is_accepted(handshake, ca_issuer):
    ca, leaf, key = without_key_identifiers(ca_issuer)
    handshake(remote(ca), leaf, key)


def test_an_unknown_ca_is_rejected_unless_verification_is_disabled(handshake):
    for trusted in (issue()[0], b""):
        with pytest.raises(ssl.SSLCertVerificationError):
            handshake(remote(trusted), *issue())
    handshake(remote(b"", verify=False), *issue())


def test_a_certificate_for_another_host_is_rejected(handshake):
    chain, key = issue()
    with pytest.raises(ssl.SSLCertVerificationError, match="mismatch"):
        handshake(remote(chain), chain, key, "example.com")


def test_an_expired_certificate_is_rejected(handshake):
    chain, key = issue(timedelta(days=400))
    with pytest.raises(ssl.SSLCertVerificationError, match="expired"):
        handshake(remote(chain), chain, key)


def test_a_service_account_sends_its_token_and_no_client_certificate(tmp_path):
    chain, key = self_signed("localhost", ["127.0.0.1"], datetime.now(UTC), elliptic=True)
    ca, certificate, private = without_key_identifiers("ca")
    (tmp_path / "pair.pem").write_bytes(chain + key)
    serving = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    serving.load_cert_chain(tmp_path / "pair.pem")
    serving.load_verify_locations(cadata=ca.decode())
    serving.verify_mode = ssl.CERT_OPTIONAL
    seen, connections = {}, set()

    async def handle(request):
        seen.setdefault(request.path.rpartition("/")[2], set()).add(
            (
                bool(request.transport.get_extra_info("peercert")),
                request.headers.get("Authorization"),
                request.headers.get("Impersonate-User"),
            )
        )
        connections.add(request.transport.get_extra_info("peername"))
        return web.json_response({"status": {"token": "of-the-account"}})

    async def main():
        app = web.Application()
        app.router.add_route("*", "/{path:.*}", handle)
        server = TestServer(app, host="127.0.0.1")
        await server.start_server(ssl=serving)
        access = Access(
            f"https://127.0.0.1:{server.port}",
            authority=chain,
            certificate=certificate,
            key=private,
            headers=(("Impersonate-User", "admin"),),
        )
        async with server, HttpTransport(access, {"job-controller": "job-controller"}) as transport:
            for _ in range(3):
                await transport.ask(Call("GET", "/account", {}), "job-controller")
                await transport.ask(Call("GET", "/manager", {}), "shared-informers")

    asyncio.run(main())
    assert seen["account"] == {(False, "Bearer of-the-account", None)}
    assert seen["manager"] == seen["token"] == {(True, None, "admin")}
    assert len(connections) == 2


@pytest.mark.parametrize("has_answered", [True, False], ids=["watch", "canceled request"])
def test_closing_leaves_no_connection_in_its_tls_shutdown(tmp_path, monkeypatch, has_answered):
    chain, key = self_signed("localhost", ["127.0.0.1"], datetime.now(UTC), elliptic=True)
    (tmp_path / "pair.pem").write_bytes(chain + key)
    serving = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    serving.load_cert_chain(tmp_path / "pair.pem")
    sockets = []

    def recorded_socket(address):
        sockets.append(new_socket(address))
        return sockets[-1]

    def accept_and_stall(listener):
        connection = serving.wrap_socket(listener.accept()[0], server_side=True)
        connection.recv(4096)
        if has_answered:
            connection.sendall(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n")
        return connection

    async def main(listener):
        access = Access(f"https://127.0.0.1:{listener.getsockname()[1]}", authority=chain)
        async with HttpTransport(access) as transport:
            request = asyncio.create_task(transport.open(Call("GET", "/", {}), "", ONE_CALL))
            connection = await asyncio.to_thread(accept_and_stall, listener)
            if has_answered:
                (await request).close()
            else:
                request.cancel()
                await asyncio.wait([request])
        return connection

    monkeypatch.setattr("kcm_lite.remote.transport.new_socket", recorded_socket)
    with socket.create_server(("127.0.0.1", 0)) as listener, asyncio.run(main(listener)):
        assert [each.fileno() for each in sockets] == [-1]
